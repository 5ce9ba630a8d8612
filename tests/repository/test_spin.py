"""The model of the benchmark for SPIN has the same states as ``explore`` finds."""

import pytest

from benchmarks import search


@pytest.mark.slow
@pytest.mark.skipif(not search.find_spin(), reason="needs the commands spin and gcc")
def test_spin_finds_the_same_states():
    assert search.run_spin(search.CASES[0])[:2] == search.search(search.CASES[0])[:2] == ("holds", 8_816)
