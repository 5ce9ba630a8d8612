"""Tests that the headings of generated scenarios are true, blame no bystander, and say what the user did.

The expected values come from the run's public DataFrames; see ``heading_oracle``.
"""

import pytest

from tests.seeds import seeds
from tests.timeline.content.heading_oracle import complaints
from tests.timeline.content.heading_scenarios import observe

MAIN_SEEDS, FURTHER_SEEDS = 3, 40
# A repair of two kinds of fault, a read at a peer that is down, and a leader that returns in a rolling restart.
RARE_CASES = (185, 256, 265)


def marks_of(seed):
    if seed < MAIN_SEEDS:
        return ()
    return pytest.mark.further if seed < FURTHER_SEEDS or seed in RARE_CASES else pytest.mark.long


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=marks_of(seed)) for seed in seeds(300)])
def test_every_wording_of_a_heading_agrees_with_the_data_frames(seed):
    heading, scenario, tables = observe(seed)
    assert heading.headline.texts
    assert not complaints(heading, scenario, tables), heading.headline
