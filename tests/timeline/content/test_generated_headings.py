"""Tests that the headings of generated scenarios are true, blame no bystander, and say what the user did.

The expected values come from the run's public DataFrames; see ``heading_oracle``.
"""

import pytest

from groupkit.runtime.diagnostics.overlooked_by_tests import oversights
from tests.seeds import seeds
from tests.timeline.content.heading_oracle import complaints
from tests.timeline.content.heading_scenarios import SITUATIONS, observe, observe_situation

MAIN_SEEDS, FURTHER_SEEDS = 1, 20
FURTHER_SEEDS_IN_SITUATION = 3
RARE_CASES = {
    185: "a repair of two kinds of fault, of which one caused the outage",
    256: "a read at a peer that is down",
    265: "a leader that is elected again during a rolling restart",
    5028: "a peer that catches up as the drift of its clock ends",
    5113: "a retry of a write that had not been committed",
    5260: "an older outage that ends during a rolling restart",
}


def marks_of(seed):
    if seed < MAIN_SEEDS:
        return ()
    return pytest.mark.further if seed < FURTHER_SEEDS or seed in RARE_CASES else pytest.mark.long


def marks_in_situation(seed):
    return pytest.mark.further if seed < FURTHER_SEEDS_IN_SITUATION else pytest.mark.long


SEEDS = [pytest.param(seed, marks=marks_of(seed)) for seed in sorted({*seeds(300), *RARE_CASES})]


@pytest.mark.parametrize("seed", SEEDS)
def test_every_wording_of_a_heading_agrees_with_the_data_frames(seed, monkeypatch):
    monkeypatch.setattr(oversights, "check_last", lambda check: None)  # Some scenarios make ``apply`` raise.
    heading, scenario, tables = observe(seed)
    assert heading.headline.texts
    assert not complaints(heading, scenario, tables), heading.headline


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=marks_in_situation(seed)) for seed in seeds(30)])
@pytest.mark.parametrize("situation", SITUATIONS)
def test_headings_of_a_rare_situation_agree_with_the_data_frames_in_each_view(situation, seed, monkeypatch):
    monkeypatch.setattr(oversights, "check_last", lambda check: None)  # Some situations make ``apply`` raise.
    for heading, scenario, tables in observe_situation(situation, seed):
        assert not complaints(heading, scenario, tables), heading.headline
