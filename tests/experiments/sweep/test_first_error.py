"""Tests the note that shows the first error of a sweep in which only some runs have failed."""

from random import Random

import pytest

from groupkit import SweepWarning, sweep
from groupkit.experiments.sweep import run_plan
from tests.seeds import seeds


async def divides(seed, failing):
    return {"share": 1 / (seed not in failing)}


@pytest.mark.parametrize("seed", seeds(3))
def test_first_error_and_its_line_are_logged_once(seed, caplog):
    random = Random(seed)
    failing = random.sample(range(10, 16), random.randint(1, 5))
    sweep(divides, {"failing": [failing]}, range(10, 16), progress=False)

    line = divides.__code__.co_firstlineno + 1
    assert caplog.messages == [
        f"{len(failing)} of 6 runs ended in an error; see the `error` column. The first is in row {min(failing) - 10}:"
        f"\nZeroDivisionError: division by zero (line {line} of divides)"
    ]


def test_nothing_is_logged_if_no_run_fails_or_if_the_warning_says_that_all_have(caplog):
    sweep(divides, {"failing": [[]]}, 2, progress=False)
    with pytest.warns(SweepWarning, match="every run"):
        sweep(divides, {"failing": [[0, 1]]}, 2, progress=False)
    assert not caplog.messages


async def looks_up(seed, known):
    return {"value": dict.fromkeys(known, 1)[seed]}


def run_in_reverse(plan, report):
    """Reports the last run first, as a pool of workers may do."""
    outcomes = []
    run_plan(plan, outcomes.append)
    for outcome in reversed(outcomes):
        report(outcome)
    return True


def test_first_error_is_that_of_the_first_row_whichever_run_finishes_first(monkeypatch, caplog):
    monkeypatch.setattr("groupkit.experiments.sweep.run_plan", run_in_reverse)
    sweep(looks_up, {"known": [[0, 2]]}, 4, progress=False)
    assert "The first is in row 1:\nKeyError: 1 " in caplog.text
    with pytest.warns(SweepWarning, match="the first: KeyError: 0 "):
        sweep(looks_up, {"known": [[]]}, 4, progress=False)
