"""Tests that a result of ``explore`` pickled by 0.13.0 can be loaded and continued.

The expected values come from running the same search with the current version.
"""

import gzip
import pickle
import re

import cloudpickle
import pytest

from groupkit import explore
from tests.data.write_searches import FOLDER, SEARCHES, search, two_receipts_at_most
from tests.helpers import virtual


def stored(name):
    return pickle.loads(gzip.decompress((FOLDER / f"{name}.pickle.gz").read_bytes()))


def stored_again(name):
    return pickle.loads(cloudpickle.dumps(stored(name)))


def facts(result):
    return result.verdict, result.states, result.steps, result.unused


@pytest.mark.further
@pytest.mark.parametrize("name", SEARCHES)
def test_search_pickled_by_0_13_has_the_same_verdict_and_steps_as_a_new_search(name):
    old = stored(name)
    new = search(name)
    assert facts(old) == facts(new)
    step_rows = re.compile(r"(?m)^ +\d+\. .*")
    shown = step_rows.findall(repr(old))
    assert shown == step_rows.findall(repr(new)) and len(shown) == len(old.steps)


@pytest.mark.further
@pytest.mark.parametrize("load", [stored, stored_again])
@pytest.mark.parametrize("name", ["gave_up", "textbook"])
def test_unfinished_model_check_pickled_by_an_old_release_continues_like_a_new_one(name, load):
    begun = load(name)
    ended = explore(start=begun, progress=False)
    assert (begun.verdict, ended.verdict) == ("gave up", "holds")
    assert facts(ended) == facts(explore(start=search(name), progress=False))


@pytest.mark.further
def test_continued_search_of_an_old_release_says_that_it_ignores_earlier_leaders():
    for begun, is_old in (stored("textbook"), True), (search("textbook"), False):
        assert ("earlier leader or commit" in str(explore(start=begun, progress=False))) == is_old


def test_pickled_model_check_continues_from_its_violation_like_a_new_one():
    options = {"timers": 1, "crashes": 1, "invariants": [two_receipts_at_most], "progress": False}
    ended = explore(start=stored("broken"), **options)
    assert ended.verdict == "broken"
    assert facts(ended) == facts(explore(start=search("broken"), **options))


@virtual
async def test_counterexample_of_a_pickled_model_check_runs_in_a_cluster():
    old = stored("broken")
    assert old.cluster["b"].node.paid == 2
    assert old.timeline.digest() == search("broken").timeline.digest()
