"""Tests ``cluster.when()``, whose conditions apply to the cluster as a whole."""

from __future__ import annotations

import pytest

from groupkit import Cluster, ConsensusConfig, textbook
from groupkit.cluster.waits.convergence import Convergence
from tests.helpers import INC, led, others, virtual


@virtual
async def test_cluster_leader_elected_waits_until_a_majority_follows_the_leader() -> None:
    cluster = Cluster(5)
    leader = await cluster.when().leader_elected()
    following = [peer.id for peer in cluster if peer.group.leader() == leader]
    assert len(following) >= 3 and cluster.leader() == leader
    assert cluster.when().leader_elected().done()


@virtual
async def test_cluster_leader_is_the_leader_with_the_highest_term() -> None:
    cluster, leader = await led(5)
    cluster.isolate(leader)
    changed = cluster.when().leader_changed()
    new = await changed
    assert new != leader and cluster.leader() == new
    assert cluster[new].group.term() > 1


@virtual
async def test_cluster_leader_changed_waits_for_the_next_change() -> None:
    cluster, leader = await led()
    changed = cluster.when().leader_changed()
    await cluster.clock.advance(10)
    assert not changed.done()
    cluster.kill(leader)
    assert await changed == cluster.leader() != leader


@virtual
async def test_cluster_has_no_leader_without_a_connected_majority() -> None:
    cluster, leader = await led()
    for name in others(cluster, leader):
        cluster.isolate(name)
    await cluster.clock.advance(10)
    assert cluster.leader() is None
    assert not cluster.when().leader_elected().done()


@virtual
async def test_converged_resolves_as_soon_as_all_commit_indexes_are_equal() -> None:
    cluster, leader = await led()
    assert cluster.when().converged().done()
    await cluster[leader].group.execute(INC())
    wait = cluster.when().converged()
    assert not wait.done(), "the followers do not know yet"
    assert await wait is None
    assert {int(peer.group.committed()) for peer in cluster} == {1}


@virtual
async def test_converged_ignores_killed_and_isolated_peers() -> None:
    cluster, leader = await led(5)
    dead, away = others(cluster, leader)[:2]
    cluster.kill(dead)
    cluster.isolate(away)
    await cluster[leader].group.execute(INC())
    await cluster.when().converged(timeout=5)
    assert cluster[away].group.committed() == 0


@virtual
async def test_converged_waits_until_both_sides_of_a_partition_agree() -> None:
    cluster, leader = await led(5)
    cluster.partition({leader, others(cluster, leader)[0]})
    await cluster.when().leader_changed()
    await cluster[cluster.leader()].group.execute(INC())  # type: ignore[index]
    assert not cluster.when().converged().done()
    cluster.heal()
    await cluster.when().converged(timeout=20)


@virtual
async def test_timeout_of_a_cluster_wait_reports_the_state_of_each_peer() -> None:
    cluster = Cluster(2, config=ConsensusConfig(election_timeout=50))
    with pytest.raises(TimeoutError) as caught:
        await cluster.when().leader_elected(timeout=1)
    text = str(caught.value)
    assert text.startswith("leader_elected() of the cluster: nothing within 1 virtual seconds; a follower of term 0")
    assert "b follower of term 0, leader None, committed 0" in text


@virtual
async def test_peers_have_a_change_listener_only_while_a_cluster_wait_is_pending() -> None:
    cluster = Cluster(3, seed=1)
    hosts = [peer.group._host for peer in cluster]
    assert [host.listener for host in hosts] == [None] * 3
    elected = cluster.when().leader_elected()
    assert None not in [host.listener for host in hosts]
    await elected
    assert [host.listener for host in hosts] == [None] * 3, "a command would call it for every entry of every log"
    waiting = cluster.when().leader_changed()
    cluster.kill(await elected)
    assert await waiting != await elected


@virtual
async def test_peers_that_follow_one_leader_in_different_terms_have_not_converged() -> None:
    cluster, leader = await led(3, seed=0)
    late, other = others(cluster, leader)
    cluster.link(leader, late).latency = cluster.link(other, late).latency = 0.5
    await cluster[leader].group.transfer_leadership(other, timeout=1)
    await cluster[other].group.transfer_leadership(leader, timeout=1)
    assert cluster[late].group.status().term == 1 and cluster[leader].group.status().term == 3
    await cluster.when().converged(timeout=5)
    assert cluster[late].group.status().term == 3


@pytest.mark.slow(main=2)
@pytest.mark.parametrize("node", [None, pytest.param(textbook.Raft, marks=pytest.mark.slow)], ids=["Raft", "nodes"])
@pytest.mark.parametrize("seed", range(3))
@virtual
async def test_cluster_wait_is_never_pending_while_its_condition_holds_under_random_faults(seed, node):
    cluster = Cluster(3, seed=seed, node=node)
    cluster.client(every=0.7)
    cluster.random_faults(seed)
    changes = cluster._changes
    conditions = {"converged": Convergence(changes).check, "leader_elected": lambda: changes.leader() is not None}
    waits = {}
    while cluster.clock.now < 60:
        for name, holds in conditions.items():
            assert name not in waits or waits[name].done() or not holds(), (name, cluster.clock.now)
            waits[name] = getattr(cluster.when(), name)()
        await cluster.clock.advance(0.05)
