"""Regression tests for bugs in membership changes and leadership transfer that were found by storms.

The numbers in the names refer to sections of Ongaro's dissertation.
"""

from __future__ import annotations

import pytest

from groupkit import Cluster, Counter, Offline, OutcomeUnknown, QueryError, TransferFailed
from groupkit.raft.messages import ChangeVoters, Forward, Read, Transfer
from groupkit.raft.protocol import LEADER, OBSERVER
from tests.helpers import virtual
from tests.raft.nodes import Nodes


def remove(nodes: Nodes, leader: str, peer: str, serial: int = 1) -> None:
    """Sends ``leader`` a request from a client of ``peer`` to remove that peer from the voters."""
    nodes[leader].receive(peer, ChangeVoters(nodes[leader].term, (peer, serial), (), (peer,)))


def test_4_2_2_leader_that_has_removed_itself_starts_no_further_membership_change() -> None:
    """The remaining requests are left to its successor. An entry appended while stepping down could be lost."""
    nodes = Nodes("abcde")
    nodes.elect("a")
    remove(nodes, "a", "a")
    remove(nodes, "a", "b")
    nodes.settle()
    assert nodes["a"].role == OBSERVER
    assert all(node.voters == ("b", "c", "d", "e") for node in nodes.values())


def test_4_2_2_leader_that_has_removed_itself_appends_no_more_commands() -> None:
    """The peer is still the leader for a short time after its removal is committed."""
    nodes = Nodes("abc")
    nodes.elect("a")
    nodes.propose("a", "early")  # a change waits for an entry of its leader's term
    nodes.settle()
    remove(nodes, "a", "a")
    nodes.deliver("append")
    nodes.deliver("append_reply")
    a, last = nodes["a"], nodes["a"].log.last_index
    a.receive("b", Read(a.term, 1))
    a.receive("b", Forward(a.term, [(0, "late", ("b", 1))]))
    assert (a.role, a.log.last_index, a.commit) == (LEADER, last, last)
    nodes.settle()
    assert a.role == OBSERVER and all(node.log.last_index == last for node in (a, nodes["b"]))


def test_4_1_refused_membership_change_is_refused_again_when_the_request_is_retried() -> None:
    """A client retries until it gets a response, so a retry can arrive after the response was sent."""
    nodes = Nodes("abc", voters="ab")
    nodes.elect("a")
    a = nodes["a"]
    add = ChangeVoters(a.term, ("b", 1), ("c",), ())
    a.on_disconnected("c")
    a.receive("b", add)
    for _ in range(9):  # c does not answer
        a.send_heartbeats()
        nodes.settle("ab")
    assert nodes["b"].refusals == [(("b", 1), ("no_answer_from", "c"))]
    a.on_connected("c")
    a.receive("b", add)
    nodes.settle()
    assert nodes["b"].refusals == [(("b", 1), ("no_answer_from", "c"))] * 2
    assert a.voters == ("a", "b")


def test_3_10_failed_leadership_transfer_is_not_restarted_by_a_retried_request() -> None:
    nodes = Nodes("abc")
    a = nodes.elect("a")
    transfer = Transfer(a.term, ("c", 1), "b")
    a.receive("c", transfer)
    a.on_transfer_timeout(("c", 1))
    a.receive("c", transfer)
    nodes.settle()
    assert a.role == LEADER and a.transfer is None
    assert nodes["c"].refusals == [(("c", 1), ("lacks_entries", "b"))] * 2


def test_4_1_delayed_duplicate_of_a_membership_change_is_ignored_after_log_compaction() -> None:
    """The same client has made a later change, and the original entry now exists only in a snapshot."""
    nodes = Nodes("abc")
    a = nodes.elect("a")
    add, remove = ChangeVoters(a.term, ("b", 2), ("c",), ()), ChangeVoters(a.term, ("b", 1), (), ("c",))
    for change in (remove, add):
        a.receive("b", change)
        nodes.settle()
    a.log.compact(a.commit)
    a.receive("b", remove)
    nodes.settle()
    assert a.voters == ("a", "b", "c")


@virtual
async def test_3_10_leader_frozen_during_a_leadership_transfer_accepts_commands_after_the_thaw() -> None:
    """The leader is frozen at the time when the transfer would have timed out."""
    async with Cluster(3, machine=Counter, seed=7) as cluster:
        leader = await cluster.when().leader_elected()
        group = cluster[leader].group
        await group.execute(Counter.Increment(1))
        target = next(peer.id for peer in cluster if peer.id != leader)
        cluster.kill(target)
        transfer = group.transfer_leadership(target)
        await cluster.clock.advance(1.95)
        cluster.freeze(leader)
        await cluster.clock.advance(0.1)
        cluster.thaw(leader)
        assert await group.execute(Counter.Increment(1), timeout=1) == 2
        with pytest.raises(TransferFailed):
            await transfer


@virtual
async def test_4_2_2_requests_to_an_isolated_observer_fail_instead_of_waiting_forever() -> None:
    """An observer never starts an election, but it must still notice that its leader is silent."""
    async with Cluster(3, machine=Counter, seed=7) as cluster:
        await cluster.when().leader_elected()
        group = cluster.add_peer("d").group
        await group.when().online()
        cluster.isolate("d")
        command, change, query = group.execute(Counter.Increment(1)), group.add_voter("d"), group.query(Counter.Value())
        with pytest.raises((Offline, OutcomeUnknown)):
            await command
        with pytest.raises((Offline, OutcomeUnknown)):
            await change
        with pytest.raises(QueryError):
            await query
        assert group.leader() is None and group.role() == "observer"
