"""Checks ``explore`` against the SPIN model checker, using the model from the benchmarks."""

import pytest

from benchmarks import search


@pytest.mark.slow
@pytest.mark.skipif(not search.find_spin(), reason="needs the commands spin and gcc")
def test_explore_and_spin_find_the_same_verdict_and_number_of_states():
    assert search.run_spin(search.CASES[0])[:2] == search.search(search.CASES[0])[:2] == ("holds", 8_816)
