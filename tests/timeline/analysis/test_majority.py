"""Tests that ``events()`` reports when the majority is lost or regained. The reference is the live cluster."""

from __future__ import annotations

import random
from pathlib import Path

import pytest

from groupkit import Timeline
from groupkit.cluster.network import raft_of
from groupkit.cluster.waits.obstacles import NO_LEADER, no_majority
from groupkit.timeline.analysis.majority import majority_changes
from tests.helpers import led, others, virtual


@virtual
async def test_event_text_of_a_fault_says_if_it_lost_or_regained_the_majority(tmp_path: Path) -> None:
    cluster, _ = await led(5)
    cluster.kill("a", "b", "c", "d")
    await cluster.clock.advance(5)
    cluster.restart("a", "b", "c")
    cluster.timeline.save(tmp_path / "run.jsonl.gz")
    for timeline in (cluster.timeline, Timeline.load(tmp_path / "run.jsonl.gz")):
        assert [text for text in timeline.events()["text"] if "majority is" in text] == [
            "c was killed; the majority is lost: only 2 of 5 voters are running and connected",
            "b was restarted; the majority is regained: 3 of 5 voters are running and connected",
        ]


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", [pytest.param(seed, marks=[pytest.mark.slow] * (seed > 3)) for seed in range(12)])
@virtual
async def test_recorded_majority_changes_agree_with_the_live_cluster(seed: int) -> None:
    chance = random.Random(seed)
    cluster, leader = await led(chance.choice([3, 4, 5]), seed=seed)
    if seed % 3 == 0:
        await cluster[leader].group.remove_voter(others(cluster, leader)[0])
    elif seed % 3 == 1:
        await cluster[leader].group.add_voter(cluster.add_peer())
    for _ in range(30):
        a, b = chance.sample(others(cluster), 2)
        calls = [("kill", a), ("restart", a), ("freeze", a), ("thaw", a), ("isolate", a), ("cut", a, b, True)]
        verb, *arguments = chance.choice([*calls, ("partition", {a, b}), ("heal",), ("heal", a, b), ("recover",)])
        getattr(cluster, verb)(*arguments)
        await cluster.clock.advance(0.3)
        lost = [False, *(change.lost for change in majority_changes(cluster.timeline))][-1]
        assert lost == bool(no_majority(raft_of(cluster).election_hosts(), NO_LEADER))


@virtual
async def test_loss_of_the_majority_is_not_reported_as_an_event_under_bonded_quorum() -> None:
    cluster, _ = await led(3, quorum="bonded")
    cluster.kill("a", "b")
    assert not list(majority_changes(cluster.timeline))
