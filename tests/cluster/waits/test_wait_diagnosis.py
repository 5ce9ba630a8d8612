"""The reasons against a wait beside a client are compared with what the run does next."""

from itertools import product

import pytest

from groupkit import Cluster, Counter, Rules
from tests.helpers import others, virtual


async def started(peers=3, **options):
    cluster = Cluster(peers, machine=Counter, seed=1, **options)
    await cluster.when().converged()
    return cluster, cluster.leader(), *others(cluster, cluster.leader())


async def ends_without_a_reason(cluster, wait):
    """Whether ``wait`` ends, and has no reason against it after any event until then."""
    end = cluster.clock.now + 30  # with ``timeout=`` no reason would be certain
    await cluster.when().holds(lambda nodes: wait.done() or bool(wait.stuck()) or cluster.clock.now > end)
    return wait.done()


@pytest.mark.parametrize(("check_quorum", "client_at"), list(product([True, False], range(3))))
@virtual
async def test_in_a_split_group_exactly_the_positions_that_stay_have_a_reason(check_quorum, client_at):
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
async def test_a_single_write_beside_a_reader_is_awaited_until_the_peer_has_committed_it(writer, watcher):
    cluster, *peers = await started()
    cluster.client(every=1, reads=1)
    group = cluster[peers[watcher]].group
    cluster[peers[writer]].group.feed(Counter.Increment(1))
    assert await ends_without_a_reason(cluster, group.when().committed().advanced())
    await cluster.when().converged()
    assert "only reads" in group.when().committed().advanced().stuck()


@pytest.mark.parametrize(("lost", "later"), [(1, 3), (6, 1)])
@virtual
async def test_a_log_that_differs_from_the_leaders_may_be_reverted_beside_a_client(lost, later):
    cluster, old, follower, _ = await started()
    cluster.isolate(old)
    for _ in range(lost):
        cluster[old].group.feed(Counter.Increment(1))
    for _ in range(2):  # a second leader knows nothing of the old one's log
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
async def test_a_peer_that_lacks_a_change_of_the_voters_may_get_it_beside_a_client(changed):
    cluster, leader, late, *rest = await started(5)
    cluster.client(every=5, reads=1, peer=leader)
    for change in (cluster[leader].group.remove_voter, cluster[leader].group.add_voter):
        cluster.isolate(late)
        await change(rest[changed])
        cluster.heal()
        assert await ends_without_a_reason(cluster, cluster[late].group.when().voters_changed())
        await cluster.clock.advance(2)


@virtual
async def test_only_the_reasons_beside_a_client_speak_of_clients():
    cluster, leader, *_ = await started()
    group = cluster[leader].group
    waits = [group.when().committed().advanced(), cluster.when().holds(lambda nodes: False)]
    assert all("no command is under way" in wait._overdue() for wait in waits)
    cluster.client(every=1, reads=1)
    assert all("only reads" in wait._overdue() for wait in waits)
    cluster.client(every=1)
    assert [("calls of clients" in wait._overdue()) for wait in waits] == [False, True]


@virtual
async def test_a_wait_of_the_cluster_for_any_change_has_a_reason_only_without_writes():
    cluster, *_ = await started()
    cluster.client(every=1, reads=1)
    assert "only reads" in cluster.when().changed().stuck()
    cluster.client(every=1)
    assert await ends_without_a_reason(cluster, cluster.when().changed())


@virtual
async def test_a_bond_to_the_other_side_of_a_partition_may_end_beside_a_client():
    cluster, leader, follower, _ = await started()
    cluster.client(every=1, peer=leader)
    cluster.isolate(follower)
    assert await ends_without_a_reason(cluster, cluster[leader].group.bonds().changed())


@pytest.mark.parametrize("with_client", [False, True])
@virtual
async def test_no_client_is_blamed_while_the_group_has_work_of_its_own(with_client):
    cluster, leader, *_ = await started()
    if with_client:
        cluster.client(every=1)
        cluster.kill(leader)
    else:
        cluster[leader].group.feed(Counter.Increment(1))
    assert not cluster.when().holds(lambda nodes: False)._overdue()


@virtual
async def test_a_planned_restart_may_end_a_wait_without_a_majority():
    cluster, leader, *followers = await started()
    for peer in followers:
        cluster.kill(peer)
    wait = cluster[leader].group.when().committed().advanced()
    assert wait.stuck()
    cluster.at(cluster.clock.now + 10, "restart", followers[0])
    assert not wait.stuck()


@virtual
async def test_a_client_that_waits_at_a_frozen_peer_is_a_likely_reason():
    cluster = Cluster(3, machine=Counter, seed=1)
    client = cluster.client(timeout=10_000)
    cluster.freeze(client.peer)
    await cluster.clock.advance(10)
    wait = cluster[cluster.leader()].group.when().committed().advanced()
    assert not wait.stuck() and "calls of clients" in wait._overdue()


@virtual
async def test_without_a_majority_the_log_grows_only_at_peers_that_the_leader_reaches():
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
async def test_a_former_leader_appends_nothing_although_a_peer_still_follows_it(how):
    cluster, leader, third, follower = await started()
    if how == "removed":
        await cluster[leader].group.remove_voter(leader)
    else:
        cluster.kill(leader)
        cluster.restart(leader)
        cluster.cut(follower, leader, one_way=True)
    cluster.kill(third)  # a removed leader hands over to this peer
    cluster.client(every=0.5, peer=follower, timeout=0.5)
    await cluster.clock.advance(0.1)
    assert cluster[follower].group.leader() == leader
    wait = cluster[follower].group.when().log().advanced()
    assert wait.stuck()
    await cluster.clock.advance(10)
    assert not wait.done()
