"""Tests behaviour that shows only in one particular situation, which generated runs rarely reach."""

import pytest

from groupkit import Cluster, Counter, fork
from tests.helpers import led, others, virtual
from tests.timeline.eventful_runs import quietly


@virtual
async def test_a_peer_that_is_killed_while_frozen_works_after_its_restart():
    cluster, leader = await led()
    follower = others(cluster, leader)[0]
    cluster.freeze(follower)
    cluster.kill(follower)
    cluster.restart(follower)

    await cluster[leader].group.execute(Counter.Increment(1))
    await cluster.clock.advance(3)
    assert not cluster[follower].frozen
    assert cluster[follower].group.status().committed == cluster[leader].group.status().committed > 0


@virtual
async def test_recorded_write_latency_includes_forwarding_to_the_leader():
    cluster, leader = await led(latency=0.05)
    began = cluster.clock.now
    await cluster[others(cluster, leader)[0]].group.execute(Counter.Increment(1))

    [write] = cluster.timeline.commands().itertuples()
    assert write.submitted == began < write.indexed
    assert write.latency == pytest.approx(cluster.clock.now - began)


@virtual
async def test_fork_without_any_faults_keeps_the_original_leader():
    cluster, leader = await led()
    cluster.kill(leader)
    await cluster.clock.advance(5)

    other = fork(cluster.timeline, without="all")
    await other.clock.advance(5)
    assert other.timeline.faults().empty and other.leader() == leader


@virtual
async def test_queued_voter_change_is_validated_against_the_result_of_the_previous_change():
    cluster, leader = await led(5)
    group, peer = cluster[leader].group, others(cluster, leader)[0]
    removed, added = group.remove_voter(peer), group.add_voter(peer)
    await removed
    await added
    assert peer in group.voters()


@virtual
async def test_a_query_reports_the_last_applied_entry_and_not_the_end_of_the_log():
    cluster, leader = await led()
    group = cluster[leader].group
    await group.execute(Counter.Increment(1))
    cluster.isolate(leader)
    quietly(group.execute(Counter.Increment(1)))
    await cluster.clock.advance(0.1)

    response = await group.query(Counter.Value(), "weak")
    assert (response.result, response.at_position.index, group.log_position().index) == (1, 1, 2)


@virtual
async def test_last_sample_of_timeline_committed_is_not_lost_to_rounding():
    cluster = Cluster(3, seed=7)
    await cluster.clock.advance(0.3)  # 0.3 / 0.1 is 2.9999999999999996
    assert cluster.timeline.committed(every=0.1).index.tolist() == [0, 0.1, 0.2, 0.3]


@virtual
async def test_timeline_slice_without_bounds_keeps_its_end_time_while_the_run_continues():
    cluster = Cluster(3, seed=7)
    await cluster.clock.advance(5)
    part = cluster.timeline.between()
    await cluster.clock.advance(5)
    assert part.end == 5
