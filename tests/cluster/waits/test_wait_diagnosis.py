"""Tests the diagnosis of why a wait cannot end, mostly while a client is running.

``stuck()`` returns a reason that is certain, and ``_overdue()`` one that is likely. Most tests compare the diagnosis
with what the run does next.
"""

from itertools import product

import pytest

from groupkit import Cluster, Counter, Rules
from tests.helpers import others, virtual


async def started(peers=3, **options):
    cluster = Cluster(peers, machine=Counter, seed=1, **options)
    await cluster.when().converged()
    return cluster, cluster.leader(), *others(cluster, cluster.leader())


async def ends_without_a_reason(cluster, wait):
    """Returns whether ``wait`` resolves without being diagnosed as stuck after any event."""
    end = cluster.clock.now + 30  # passing ``timeout=`` instead would make every diagnosis uncertain
    await cluster.when().holds(lambda nodes: wait.done() or bool(wait.stuck()) or cluster.clock.now > end)
    return wait.done()


@pytest.mark.parametrize(("check_quorum", "client_at"), list(product([True, False], range(3))))
@virtual
async def test_in_a_partition_exactly_the_log_and_commit_waits_that_cannot_resolve_are_diagnosed_as_stuck(
    check_quorum, client_at
):
    cluster, *peers = await started(5, rules=Rules(check_quorum=check_quorum))
    cluster.partition(peers[:2], peers[2:])  # the leader keeps one follower
    cluster.client(every=0.5, peer=peers[client_at], timeout=0.5)
    await cluster.clock.advance(10)
    whens = [cluster[peer].group.when() for peer in peers[:4]]
    waits = [position.advanced() for when in whens for position in (when.log(), when.committed())]
    reasons = [wait._overdue() for wait in waits]
    await cluster.clock.advance(5)
    assert [not reason for reason in reasons] == [wait.done() for wait in waits]


@pytest.mark.parametrize(("writer", "watcher"), list(product(range(2), range(3))))
@virtual
async def test_commit_wait_beside_a_read_only_client_is_not_stuck_while_a_write_is_pending(writer, watcher):
    cluster, *peers = await started()
    cluster.client(every=1, reads=1)
    group = cluster[peers[watcher]].group
    cluster[peers[writer]].group.feed(Counter.Increment(1))
    assert await ends_without_a_reason(cluster, group.when().committed().advanced())
    await cluster.when().converged()
    assert "only reads" in group.when().committed().advanced().stuck()


@pytest.mark.parametrize(("lost", "later"), [(1, 3), (6, 1)])
@virtual
async def test_wait_for_a_log_truncation_is_not_diagnosed_as_stuck_while_the_log_conflicts_with_the_leaders(
    lost, later
):
    cluster, old, follower, _ = await started()
    cluster.isolate(old)
    for _ in range(lost):
        cluster[old].group.feed(Counter.Increment(1))
    for _ in range(2):  # the second new leader knows nothing about the old leader's log
        await cluster.clock.advance(8)
        for _ in range(later):
            await cluster[follower].group.execute(Counter.Increment(1))
        cluster.kill(leader := cluster[follower].group.leader())
        cluster.restart(leader)
    await cluster.clock.advance(8)
    cluster.client(every=5, reads=1, peer=follower)
    cluster.heal()
    assert await ends_without_a_reason(cluster, cluster[old].group.when().log().reverted())


@pytest.mark.parametrize("changed", range(3))
@virtual
async def test_wait_for_a_voter_change_is_not_diagnosed_as_stuck_while_the_peer_has_yet_to_receive_one(changed):
    cluster, leader, late, *rest = await started(5)
    cluster.client(every=5, reads=1, peer=leader)
    for change in (cluster[leader].group.remove_voter, cluster[leader].group.add_voter):
        cluster.isolate(late)
        await change(rest[changed])
        cluster.heal()
        assert await ends_without_a_reason(cluster, cluster[late].group.when().voters_changed())
        await cluster.clock.advance(2)


@virtual
async def test_explanation_of_a_stuck_wait_mentions_clients_only_if_a_client_is_running():
    cluster, leader, *_ = await started()
    group = cluster[leader].group
    waits = [group.when().committed().advanced(), cluster.when().holds(lambda nodes: False)]
    assert all("no command is under way" in wait._overdue() for wait in waits)
    cluster.client(every=1, reads=1)
    assert all("only reads" in wait._overdue() for wait in waits)
    cluster.client(every=1)
    assert [("calls of clients" in wait._overdue()) for wait in waits] == [False, True]


@virtual
async def test_wait_for_any_cluster_change_is_diagnosed_as_stuck_with_a_reading_client_but_not_a_writing_one():
    cluster, *_ = await started()
    cluster.client(every=1, reads=1)
    assert "only reads" in cluster.when().changed().stuck()
    cluster.client(every=1)
    assert await ends_without_a_reason(cluster, cluster.when().changed())


@virtual
async def test_wait_for_a_connection_change_is_not_stuck_while_the_bond_to_an_isolated_peer_is_still_up():
    cluster, leader, follower, _ = await started()
    cluster.client(every=1, peer=leader)
    cluster.isolate(follower)
    assert await ends_without_a_reason(cluster, cluster[leader].group.bonds().changed())


@pytest.mark.parametrize("with_client", [False, True])
@virtual
async def test_long_pending_wait_is_not_diagnosed_as_stuck_during_a_failover_or_a_pending_command(with_client):
    cluster, leader, *_ = await started()
    if with_client:
        cluster.client(every=1)
        cluster.kill(leader)
    else:
        cluster[leader].group.feed(Counter.Increment(1))
    assert not cluster.when().holds(lambda nodes: False)._overdue()


@virtual
async def test_wait_without_a_majority_is_not_stuck_if_a_restart_is_scheduled():
    cluster, leader, *followers = await started()
    for peer in followers:
        cluster.kill(peer)
    wait = cluster[leader].group.when().committed().advanced()
    assert wait.stuck()
    cluster.at(cluster.clock.now + 10, "restart", followers[0])
    assert not wait.stuck()


@virtual
async def test_client_waiting_at_a_frozen_peer_is_a_likely_but_not_certain_cause_of_a_stuck_wait():
    cluster = Cluster(3, machine=Counter, seed=1)
    client = cluster.client(timeout=10_000)
    cluster.freeze(client.peer)
    await cluster.clock.advance(10)
    wait = cluster[cluster.leader()].group.when().committed().advanced()
    assert not wait.stuck() and "calls of clients" in wait._overdue()


@virtual
async def test_without_a_majority_a_wait_for_log_growth_is_stuck_only_on_peers_that_the_leader_cannot_reach():
    cluster, leader, near, far, *rest = await started(7, rules=Rules(check_quorum=False))
    for peer in rest:
        cluster.kill(peer)
    cluster.cut(leader, far)
    cluster.client(every=0.5, peer=leader, timeout=0.5)
    await cluster.clock.advance(10)
    waits = [cluster[peer].group.when().log().advanced() for peer in (near, far)]
    reasons = [wait.stuck() for wait in waits]
    await cluster.clock.advance(5)
    assert [not reason for reason in reasons] == [wait.done() for wait in waits] == [True, False]


@pytest.mark.parametrize("how", ["restarted", "removed"])
@virtual
async def test_wait_for_log_growth_is_diagnosed_as_stuck_on_a_peer_that_still_follows_a_former_leader(how):
    cluster, leader, third, follower = await started()
    if how == "removed":
        await cluster[leader].group.remove_voter(leader)
    else:
        cluster.kill(leader)
        cluster.restart(leader)
        cluster.cut(follower, leader, one_way=True)
    cluster.kill(third)  # a removed leader would hand over to this peer
    cluster.client(every=0.5, peer=follower, timeout=0.5)
    await cluster.clock.advance(0.1)
    assert cluster[follower].group.leader() == leader
    wait = cluster[follower].group.when().log().advanced()
    assert wait.stuck()
    await cluster.clock.advance(10)
    assert not wait.done()
