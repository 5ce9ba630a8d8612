"""End-to-end scenarios for the built-in Raft, such as failover, partitions, freezes and restarts.

Most scenarios use a ``Counter``, whose expected value is the sum of the increments that were committed.
"""

from __future__ import annotations

import pytest

from groupkit import (
    Cluster,
    CommandLost,
    ConsensusConfig,
    Counter,
    Cursor,
    OutcomeUnknown,
    QueryError,
    StateMachine,
    reluctant,
)
from tests.helpers import INC, led, others, virtual
from tests.stories.storm import Ledger


async def assert_converges_to(cluster: Cluster, value: float) -> None:
    await cluster.when().converged(timeout=30)
    for peer in cluster:
        if peer.alive:
            assert await peer.group.query(Counter.Value(), "weak") == value, peer
    assert cluster.violations == []


@virtual
async def test_failover_keeps_committed_commands_and_the_old_leader_rejoins_as_a_follower() -> None:
    # given five peers that agree on a leader and a command
    cluster, leader = await led(5)
    await cluster[leader].group.execute(INC(3))
    # when the leader is killed
    changed = cluster.when().leader_changed()
    cluster.kill(leader)
    new = await changed
    # then another one leads in a later term, holds the command, and commits more
    assert new != leader and cluster[new].group.term() > 1
    assert await cluster[new].group.query(Counter.Value()) == 3
    await cluster[new].group.execute(INC(4))
    # and the old leader restarts from its disk, follows the new one and catches up
    cluster.restart(leader)
    await assert_converges_to(cluster, 7)
    assert cluster[leader].group.leader() == new


@virtual
async def test_the_minority_side_of_a_partition_commits_nothing() -> None:
    # given a leader that is left with one follower
    cluster, leader = await led(5)
    friend = others(cluster, leader)[0]
    cluster.partition({leader, friend})
    # when both sides are asked to work
    lost = cluster[leader].group.execute(INC(1000))
    new = cluster[await cluster.when().leader_changed()].group
    await new.execute(INC(1))
    assert cluster[leader].group.committed() == 0 and cluster[friend].group.committed() == 0
    with pytest.raises(QueryError):
        await cluster[friend].group.query(Counter.Value(), timeout=3)
    # then the majority's history holds after the heal
    cluster.heal()
    with pytest.raises(CommandLost):
        await lost
    await assert_converges_to(cluster, 1)


@virtual
async def test_an_isolated_leader_steps_down_within_an_election_timeout() -> None:
    cluster, leader = await led(5)
    began = cluster.clock.now
    cluster.isolate(leader)
    await cluster[leader].group.when().is_follower()
    timeout = cluster[leader].group.config().election_timeout
    assert cluster.clock.now - began <= timeout + 0.1
    assert cluster[leader].group.leader() is None


@virtual
async def test_isolated_follower_rejoins_without_changing_the_leader_or_the_term() -> None:
    cluster, leader = await led(3)
    away = others(cluster, leader)[0]
    cluster.isolate(away)
    await cluster.clock.advance(60)
    assert cluster[away].group.term() == 1, "pre-vote: its term did not run away"
    cluster.heal()
    await cluster.when().converged(timeout=10)
    assert (cluster.leader(), cluster[leader].group.term()) == (leader, 1)


@virtual
async def test_a_leader_that_receives_nothing_steps_down_although_it_can_send() -> None:
    # given: everything the others send to the leader is lost
    cluster, leader = await led(3)
    for name in others(cluster, leader):
        cluster.cut(name, leader, one_way=True)
    # then it steps down, and the others elect a new leader
    new = await cluster.when().leader_changed(timeout=20)
    assert new != leader
    await cluster[new].group.execute(INC(2))
    cluster.heal()
    await assert_converges_to(cluster, 2)


@virtual
async def test_a_leader_that_cannot_send_is_replaced() -> None:
    cluster, leader = await led(5)
    for name in others(cluster, leader):
        cluster.cut(leader, name, one_way=True)
    new = await cluster.when().leader_changed(timeout=20)
    assert await cluster[new].group.execute(INC()) >= 1
    cluster.heal()
    await assert_converges_to(cluster, 1)


@virtual
async def test_cut_link_between_two_followers_affects_neither_the_leader_nor_commits() -> None:
    cluster, leader = await led(3)
    cluster.cut(*others(cluster, leader))
    await cluster.clock.advance(60)
    assert cluster.leader() == leader and cluster[leader].group.term() == 1
    assert await cluster[others(cluster, leader)[0]].group.execute(INC()) == 1


@virtual
async def test_thawed_leader_follows_its_successor_and_returns_no_stale_read() -> None:
    cluster, leader = await led(5)
    cluster.freeze(leader)
    new = await cluster.when().leader_changed(timeout=20)
    await cluster[new].group.execute(INC(5))
    assert cluster[leader].group.role() == "leader", "it stands still, and does not know"
    cluster.thaw(leader)
    stale = cluster[leader].group.query(Counter.Value())
    await assert_converges_to(cluster, 5)
    assert cluster[leader].group.leader() == new
    assert await stale == 5


@virtual
async def test_leader_stays_in_office_after_a_freeze_shorter_than_the_election_timeout() -> None:
    cluster, leader = await led(3)
    cluster.freeze(leader)
    await cluster.clock.advance(0.5)
    cluster.thaw(leader)
    await cluster.clock.advance(20)
    assert cluster.leader() == leader and cluster[leader].group.term() == 1


@virtual
async def test_restarted_peer_keeps_its_log_and_relearns_its_commit_index_from_0() -> None:
    cluster, leader = await led(3)
    victim = others(cluster, leader)[0]
    await cluster[leader].group.execute_many([INC()] * 5)
    await cluster.when().converged()
    cluster.kill(victim)
    cluster.restart(victim)
    group = cluster[victim].group
    assert (group.committed(), group.log_position()) == (0, Cursor(1, 5)), (
        "the log is on its disk, the rest is learnt again"
    )
    assert await group.when().committed().reaches(5) == 5
    await assert_converges_to(cluster, 5)


@virtual
async def test_acknowledged_commands_survive_a_crash_of_all_peers() -> None:
    cluster, leader = await led(5)
    await cluster[leader].group.execute_many([INC()] * 20)
    for peer in cluster:
        cluster.kill(peer)
    await cluster.clock.advance(10)
    assert cluster.leader() is None
    for peer in cluster:
        cluster.restart(peer)
    await cluster["a"].group.when().committed().reaches(20, timeout=20)
    await assert_converges_to(cluster, 20)


@virtual
async def test_group_of_five_commits_with_two_peers_down_but_not_with_three() -> None:
    cluster, leader = await led(5)
    down = others(cluster, leader)[:3]
    for name in down[:2]:
        cluster.kill(name)
    await cluster[leader].group.execute(INC())
    cluster.kill(down[2])
    with pytest.raises(OutcomeUnknown):
        await cluster[leader].group.execute(INC(), timeout=1)
    await cluster[leader].group.when().offline()
    cluster.restart(down[0])
    await cluster.when().leader_elected(timeout=20)


@virtual
async def test_observers_replicate_the_log_but_neither_count_for_a_quorum_nor_start_elections() -> None:
    cluster, leader = await led(5, config=ConsensusConfig(voters=("a", "b", "c")))
    assert {peer.id: peer.group.role() for peer in cluster if peer.id in "de"} == {"d": "observer", "e": "observer"}
    await cluster["d"].group.execute(INC(2))
    await assert_converges_to(cluster, 2)
    for name in others(cluster, leader, "d", "e"):
        cluster.kill(name)
    with pytest.raises(OutcomeUnknown):
        await cluster[leader].group.execute(INC(), timeout=1)
    cluster.kill(leader)
    await cluster.clock.advance(20)
    assert cluster["d"].group.role() == cluster["e"].group.role() == "observer"
    assert not [row for row in cluster.recorder.rows if row[1] == "election" and row[2] in "de"]


@virtual
async def test_single_voter_leads_and_replicates_commands_to_its_observers() -> None:
    cluster, leader = await led(3, config=ConsensusConfig(voters=("b",)))
    assert leader == "b"
    assert await cluster["a"].group.execute(INC(2)) == 1
    await assert_converges_to(cluster, 2)


@virtual
async def test_peers_with_a_longer_election_timeout_are_elected_only_after_the_normal_peer_is_killed() -> None:
    class Shy(Counter):
        signature = "Counter"
        leadership = reluctant(4)

    for seed in range(5):
        made: list[StateMachine] = []

        def make(made: list[StateMachine] = made) -> StateMachine:
            made.append(Counter() if len(made) == 1 else Shy())
            return made[-1]

        cluster, leader = await led(3, machine=make, seed=seed)
        assert leader == "b"
        cluster.kill("b")
        assert await cluster.when().leader_changed(timeout=30) in "ac", "reluctant, not unable"


@pytest.mark.slow(main=2)
@pytest.mark.parametrize("seed", range(4))
def test_commands_are_applied_once_and_in_order_despite_loss_duplication_and_reordering(seed: int) -> None:
    @virtual
    async def go() -> None:
        cluster, _leader = await led(5, machine=Ledger, seed=seed)
        for one in cluster:
            for other in cluster:
                if one != other:
                    link = cluster.link(one, other)
                    link.loss, link.duplicate, link.reorder, link.latency = 0.2, 0.3, 0.3, (0.005, 0.1)
        waits = [peer.group.execute((peer.id, n)) for n in range(20) for peer in cluster]
        for wait in waits:
            await wait
        for one in cluster:
            for other in cluster:
                if one != other:
                    link = cluster.link(one, other)
                    link.loss = link.duplicate = link.reorder = 0
        await cluster.when().converged(timeout=30)
        books = [peer.group._host.replica.machine.lines for peer in cluster]  # type: ignore[attr-defined]
        assert all(book == books[0] for book in books) and len(books[0]) == len(set(books[0])) == 100
        for name in "abcde":
            assert [n for who, n in books[0] if who == name] == list(range(20)), "in the order of each handle"
        assert cluster.violations == []

    go()


@virtual
async def test_long_isolated_leader_loses_its_uncommitted_entry_and_catches_up_after_healing() -> None:
    # given a former leader with an entry that nobody else has, isolated until its bonds have closed
    cluster, leader = await led(5)
    await cluster[leader].group.execute(INC())
    cluster.isolate(leader)
    lost = cluster[leader].group.execute(INC(1000))
    new = cluster[await cluster.when().leader_changed()].group
    await cluster.clock.advance(10)
    # when the others have committed hundreds of entries
    await new.execute_many([INC()] * 700)
    cluster.heal()
    # then it learns all of them, and its own is lost
    with pytest.raises(CommandLost):
        await lost
    await assert_converges_to(cluster, 701)


@virtual
async def test_follower_with_a_fast_clock_keeps_starting_elections_but_does_not_depose_the_leader() -> None:
    cluster, leader = await led(3)
    fast = others(cluster, leader)[0]
    cluster.drift(fast, 20.0)
    for n in range(10):
        assert await cluster[leader].group.execute(INC(n), timeout=5) == n + 1
        await cluster.clock.advance(2)
    asked = [row for row in cluster.recorder.rows if row[1:3] == ("election", fast)]
    assert len(asked) > 100
    cluster.drift(fast, 1.0)
    await cluster.when().converged(timeout=30)
    assert cluster[leader].group.term() == 1 and cluster.violations == []


@virtual
async def test_commands_are_applied_once_or_reported_as_lost_during_rapid_leader_changes() -> None:
    cluster, _ = await led(5, machine=Ledger)
    waits = []
    for n, peer in enumerate([*cluster] * 3):
        waits.append(cluster["a"].group.execute(n))
        cluster.timeout_now(peer)
        await cluster.clock.advance(0.3)
    fates = []
    for wait in waits:
        try:
            fates.append(("kept", await wait))
        except CommandLost:
            fates.append(("lost", 0))
    await cluster.when().converged(timeout=20)
    lines = (await cluster["a"].group.query("all")).result
    for n, (fate, _) in enumerate(fates):
        assert lines.count(n) == (fate == "kept")
    assert cluster.violations == []


@virtual
async def test_retried_command_is_applied_once_after_log_compaction_and_a_restart() -> None:
    # given: a follower's command is committed and kept only in snapshots, and the follower never learns of it
    cluster, leader = await led(3, config=ConsensusConfig(snapshot_every=1))
    client, other = others(cluster, leader)
    deaf = cluster.drop(lambda message: message.dst == client)
    index = cluster[client].group.execute(INC(), timeout=60)
    await cluster[other].group.when().committed().reaches(1)
    assert [cluster.view()["peers"][name]["base"] for name in (leader, other, client)] == [1, 1, 0]
    # when the two that hold it start again from their disks, and the follower sends it again
    for name in (leader, other):
        cluster.kill(name)
        cluster.restart(name)
    deaf.remove()
    # then it is applied once
    assert await index == 1
    await assert_converges_to(cluster, 1)


@virtual
async def test_retried_command_is_applied_once_if_the_new_leader_received_it_in_a_snapshot() -> None:
    # given: a follower's command is committed, the follower never learns of it, and one peer was away meanwhile
    cluster, leader = await led(5, config=ConsensusConfig(snapshot_every=1))
    client, away, *_ = others(cluster, leader)
    cluster.kill(away)
    deaf = cluster.drop(lambda message: message.dst == client)
    index = cluster[client].group.execute(INC(), timeout=60)
    await cluster[leader].group.when().committed().reaches(1)
    cluster.restart(away)
    await cluster[away].group.when().committed().reaches(1)
    # when the one that was away becomes the leader, and the follower sends its command again
    cluster.kill(leader)
    cluster.timeout_now(away)
    deaf.remove()
    # then it is applied once
    assert await index == 1
    await assert_converges_to(cluster, 1)
