"""Runs the chaos test in ``storm.py`` with many seeds, and checks that it notices when a safety rule is off."""

from __future__ import annotations

import pytest

import groupkit
from tests.stories.storm import storm

SEEDS = range(60)
BATCH = 10


@pytest.mark.slow
@pytest.mark.parametrize("first", [0, *(pytest.param(first, marks=pytest.mark.long) for first in SEEDS[BATCH::BATCH])])
def test_all_peers_apply_each_acknowledged_command_exactly_once_after_random_faults(first: int) -> None:
    acknowledged = 0
    for seed in range(first, first + BATCH):
        played = groupkit.run(lambda seed=seed: storm(seed), seed=seed)  # type: ignore[misc]
        acknowledged += len(played.acknowledged)
    assert acknowledged > 20 * BATCH, "too few commands were committed to test anything"


def test_fault_storm_with_the_same_seed_has_the_same_faults_and_acknowledged_commands() -> None:
    one, two = (groupkit.run(lambda: storm(5, 10.0), seed=5) for _ in range(2))
    assert str(one) == str(two) and one.acknowledged == two.acknowledged


@pytest.mark.parametrize(
    ("rule", "seeds"),
    [("one_vote_a_term", range(2, 8)), ("log_up_to_date", range(2, 12)), ("log_matching", range(4)),
     ("higher_term_steps_down", range(4)), ("applied_once", range(4))],
)  # fmt: skip
def test_fault_storm_finds_a_failure_if_a_raft_safety_rule_is_off(rule: str, seeds: range) -> None:
    """This shows that the checks can fail, so that a passing storm is meaningful."""
    found = []
    for seed in seeds:
        try:
            groupkit.run(lambda seed=seed: storm(seed, without=rule), seed=seed)  # type: ignore[misc]
        except AssertionError as error:
            found.append(str(error))
            break
    assert found, f"{len(seeds)} storms without {rule} passed unnoticed"
    assert "replay it: groupkit.run(" in found[0]
