"""Tests the event in which a restarted peer reads its log. The expected logs come from the peers themselves."""

from random import Random

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, Timeline, textbook
from groupkit.cluster.network import raft_of
from groupkit.experiments.storm.evidence import last_events
from tests.helpers import virtual

pytestmark = pytest.mark.further


def reloads(timeline):
    return [text for text in timeline.events().text if "from its disk" in text]


@pytest.mark.parametrize(("peers", "snapshot_every"), [(1, None), (3, None), (3, 4)])
@virtual
async def test_only_the_log_that_a_peer_had_before_its_restart_is_said_to_come_from_its_disk(
    tmp_path, peers, snapshot_every
):
    random, expected = Random(peers), []
    config = ConsensusConfig(snapshot_every=snapshot_every)
    async with Cluster(peers, machine=Counter, config=config, latency=0, strict=False) as cluster:
        cluster.client(every=0.7)
        for _ in range(6):
            peer, wipe = random.choice("abc"[:peers]), peers > 1 and random.random() < 0.3
            log = raft_of(cluster).host(peer).node.log
            if log.entries and not wipe:
                size = "1 entry" if len(log.entries) == 1 else f"{len(log.entries)} entries"
                end = f"up to index {int(log.last_index)} (term {int(log.last_term)})"
                expected.append(f"{peer} read its log from its disk: {size}, {end}")
            cluster.kill(peer)
            cluster.restart(peer, wipe=wipe)
            await cluster.clock.advance(4)
    cluster.timeline.save(tmp_path / "run.jsonl")
    assert expected and reloads(cluster.timeline) == reloads(Timeline.load(tmp_path / "run.jsonl")) == expected


@virtual
async def test_events_of_a_violation_and_of_a_storm_say_that_a_log_came_from_the_disk():
    def b_is_never_restarted(nodes):
        assert not has_restarted

    has_restarted = False
    async with Cluster(3, machine=Counter, invariants=[b_is_never_restarted], strict=False) as cluster:
        await cluster["b"].group.execute(Counter.Increment(1))
        cluster.kill("b")
        cluster.restart("b")
        storm_events, has_restarted = last_events(cluster.recorder.rows, at_end=False), True
        await cluster.clock.advance(0.1)
    violation = cluster.violations[0]
    for text in str(storm_events), str(violation.events), violation._repr_html_():
        assert "b read its log from its disk: 1 entry" in text


@virtual
async def test_entries_that_a_restarted_node_receives_are_not_said_to_come_from_its_disk():
    async with Cluster(3, node=textbook.Raft, latency=0) as cluster:
        cluster.client(every=0.5)
        cluster.at(4, "kill", "b")
        cluster.at(6, "restart", "b")
        await cluster.clock.advance(8)
    assert cluster.timeline.last(2).events().text.str.startswith("b logged").any() and not reloads(cluster.timeline)
