"""Results that 0.16.0 pickled still work, even though they name private modules, classes and attributes."""

import json
import lzma
import pickle

import pytest

from groupkit import explore
from tests.data.write_results import FOLDER, facts_of
from tests.helpers import virtual

FACTS = json.loads((FOLDER / "facts.json").read_text(encoding="utf-8"))


def stored(name):
    return pickle.loads(lzma.decompress((FOLDER / f"{name}.pickle.xz").read_bytes()))


@pytest.mark.further(main=3)
@pytest.mark.parametrize("name", FACTS["stored"])
def test_result_object_pickled_by_0_16_keeps_its_content_and_can_be_displayed(name):
    result = stored(name)
    assert facts_of(name, result) == FACTS["stored"][name]
    assert repr(result) and str(result)
    if hasattr(result, "_repr_html_"):
        assert result._repr_html_()


@pytest.mark.parametrize("name", ["search_of_commands", "search_of_voters"])
def test_pickled_unfinished_model_check_of_raft_continues_to_the_same_number_of_states(name):
    # If a stored state no longer equalled the same state in this version, the search would count it twice.
    assert facts_of(name, explore(start=stored(name), progress=False)) == FACTS["continued"][name]


@virtual
async def test_a_stored_counterexample_of_the_built_in_raft_runs_in_a_cluster():
    assert stored("search_broken").timeline.digest() == FACTS["counterexample"]
