"""Tests that the views of an outage are right although they reuse their predecessors, and that this saves memory.

The independent answer is a view that is built from scratch, after the same rows.
"""

import tracemalloc
from random import Random

import pytest

from groupkit import Cluster, run, textbook
from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.downtime.evidence import Evidence
from groupkit.timeline.analysis.downtime.view_builder import ViewBuilder
from groupkit.timeline.analysis.state import RunState
from tests.seeds import seeds
from tests.timeline.headline_ledger import ignore

OPTIONS = {"members": {}, "bonded": {"quorum": "bonded"}, "textbook": {"node": textbook.Raft}}


async def random_faults(kind, random):
    async with Cluster(random.randint(4, 6), **OPTIONS[kind]) as cluster:
        names = [peer.id for peer in cluster]
        leader = await cluster.when().leader_elected()
        if kind == "members":
            ignore(cluster[leader].group.change_voters([], [random.choice(names)]))
        for _ in range(3):
            await cluster.clock.advance(random.uniform(0.1, 4))
            first, *others = random.sample(names, len(names))
            random.choice([cluster.kill, cluster.freeze, cluster.isolate])(first)
            cluster.partition(set(others[:2]))
            await cluster.clock.advance(random.uniform(1, 12))
            cluster.recover()
        await cluster.clock.advance(3)
    return cluster.timeline


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=pytest.mark.slow if seed else ()) for seed in seeds(6)])
@pytest.mark.parametrize("kind", OPTIONS)
def test_each_view_equals_one_that_is_built_from_scratch(kind, seed):
    recording = run(lambda: random_faults(kind, Random(seed)), seed=seed)
    evidence = Evidence(recording, 0)
    rows, views = evidence.state_rows(0, recording.end), evidence.views(0, recording.end).between(0, recording.end)
    assert len(views) > 10
    for view in views:
        earlier = [row for row in rows if row[0] <= view.time]
        state = RunState.after(earlier, recording.peers, Latencies.from_meta(recording.meta))
        assert view == ViewBuilder(state, recording.meta).view(view.time)


def test_leader_without_a_majority_holds_only_the_running_peers_that_hear_it():
    async def main():
        async with Cluster(7, seed=1) as cluster:
            leader = await cluster.when().leader_elected()
            await cluster.clock.advance(1)
            follower, frozen, *_ = (peer.id for peer in cluster if peer.id != leader)
            cluster.partition({leader, follower, frozen})
            cluster.freeze(frozen)
            await cluster.clock.advance(0.1)
        return cluster.timeline, leader, follower

    timeline, leader, follower = run(main)
    views = Evidence(timeline, 0).views(0, timeline.end)
    assert views.at(timeline.end - 0.2).held == {}
    assert views.at(timeline.end).held == {leader: leader, follower: leader}


def memory_to_explain_even_split(peers):
    async def main():
        async with Cluster(peers, seed=1) as cluster:
            await cluster.when().leader_elected()
            cluster.partition({peer.id for peer in list(cluster)[::2]})
            await cluster.clock.advance(6)
            cluster.heal()
            await cluster.clock.advance(4)
        return cluster.timeline

    timeline = run(main)
    timeline.outages()
    tracemalloc.start()
    try:
        assert "no_majority" in set(timeline.downtime().phase)
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


@pytest.mark.further
def test_memory_for_an_even_split_grows_with_the_number_of_links():
    """Twice as many peers have four times as many links."""
    memory_to_explain_even_split(4)  # The first call imports modules.
    assert memory_to_explain_even_split(32) < 6 * memory_to_explain_even_split(16)


@pytest.mark.further
def test_checkpoints_of_a_large_cluster_reproduce_its_bonds_and_are_smaller_than_the_run():
    async def main():
        async with Cluster(30, seed=1) as cluster:
            for _ in range(2):
                await cluster.clock.advance(6)
                cluster.partition({peer.id for peer in list(cluster)[::2]})
                await cluster.clock.advance(6)
                cluster.heal()
        return cluster.timeline

    def bonds_after(rows):
        return {name: peer.bonds for name, peer in RunState.after(rows, timeline.peers).peers.items()}

    timeline = run(main)
    evidence = Evidence(timeline, 0)
    for time in range(1, 24):
        assert bonds_after(evidence.state_rows(time, time)) == bonds_after(evidence.state_rows(0, time))
    checkpoints = evidence._index.checkpoints
    assert len(checkpoints) > 2
    assert sum(len(checkpoint.rows) for checkpoint in checkpoints) < 1.5 * len(evidence.state_rows(0, timeline.end))
