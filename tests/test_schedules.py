"""Tests ``groupkit.schedules``, which has one scripted scenario to show why each Raft rule is needed.

Each schedule must cause harm when its rule is off, and none when the rule is on.
"""

from __future__ import annotations

from dataclasses import fields

import pytest

from groupkit import Rules, run, schedules

SAFETY = {
    "Term and Vote Kept",
    "Election Safety",
    "Leader Append-Only",
    "Log Matching",
    "Leader Completeness",
    "State Machine Safety",
}


def test_every_raft_rule_has_a_counterexample_scenario_that_cites_the_paper_or_the_dissertation() -> None:
    assert set(schedules.ALL) == {field.name for field in fields(Rules)}
    for schedule in schedules.ALL.values():
        assert schedule.section.startswith(("Raft", "dissertation")), schedule


@pytest.mark.parametrize("rule", schedules.ALL)
def test_counterexample_scenario_causes_the_expected_failure_when_its_raft_rule_is_off(rule: str) -> None:
    schedule = schedules.ALL[rule]

    async def main() -> None:
        played = await schedule.play()
        assert not played and played.harm, f"{schedule} did no harm"
        assert played.cluster.timeline.meta["rules"] == {rule: False}
        for violation in played.cluster.violations:
            assert (
                violation.property != "Machines Equal"
                or "applied different commands. Counter.value is " in violation.text
            )
        if schedule.falls in SAFETY:
            assert played.cluster.violations[0].property == schedule.falls
            assert schedule.falls in played.harm

    run(main)


@pytest.mark.further(main=19)
@pytest.mark.parametrize("rule", schedules.ALL)
@pytest.mark.parametrize("seed", [1, 2, 3])
def test_counterexample_scenario_causes_no_failure_when_its_raft_rule_is_on(rule: str, seed: int) -> None:
    schedule = schedules.ALL[rule]

    async def main() -> None:
        cluster = schedule.cluster(rule=True, seed=seed)
        played = await schedule.play(cluster)
        assert played, played.harm
        assert cluster.violations == []

    run(main)
