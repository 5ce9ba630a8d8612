"""Tests the extensions to elections that are described in Ongaro's dissertation.

The expected behaviour is from sections 3.10 (timeout now), 4.2.3 and 6.2 (leases and check-quorum), and 9.6 (pre-vote).
"""

from __future__ import annotations

import pytest

from groupkit import run
from groupkit.raft.config import ALL_RULES
from groupkit.raft.messages import Append, AppendReply, PreVote, Vote, VoteReply
from groupkit.raft.protocol import CANDIDATE, FOLLOWER, HARD_STATE, LEADER, QUORUM_TIMER
from tests.helpers import led, others
from tests.raft.nodes import Nodes, fill


def test_9_6_a_pre_vote_changes_no_term_and_no_vote() -> None:
    nodes = Nodes("abc")
    nodes["a"].dirty = 0
    nodes["a"].on_election_timeout()
    assert (nodes["a"].role, nodes["a"].in_pre_vote, nodes["a"].term, nodes["a"].vote) == (CANDIDATE, True, 0, None)
    assert not nodes["a"].dirty & HARD_STATE
    nodes.deliver("prevote", dst="b")
    assert (nodes["b"].term, nodes["b"].vote, nodes["b"].role) == (0, None, FOLLOWER)


def test_9_6_only_a_majority_of_pre_votes_leads_to_an_election() -> None:
    nodes = Nodes("abcde")
    nodes["a"].on_election_timeout()
    nodes.deliver("prevote", dst="b")
    nodes.deliver("vote_reply", src="b")
    assert nodes["a"].term == 0
    nodes.deliver("prevote", dst="c")
    nodes.deliver("vote_reply", src="c")
    assert (nodes["a"].term, nodes["a"].in_pre_vote, nodes["a"].vote) == (1, False, "a")


def test_9_6_pre_vote_keeps_an_isolated_peer_from_raising_its_term() -> None:
    nodes = Nodes("abc")
    nodes.elect("a")
    for _ in range(10):
        nodes["c"].on_lease_timeout()
        nodes["c"].on_election_timeout()
        nodes.settle("ab")
    assert nodes["c"].term == 1
    nodes["a"].send_heartbeats()
    nodes.settle()
    assert nodes["a"].role == LEADER and nodes["c"].leader == "a"
    assert {n.term for n in nodes.values()} == {1}


def test_9_6_a_peer_that_hears_a_leader_refuses_the_pre_vote() -> None:
    nodes = Nodes("abc")
    nodes.elect("a")
    nodes["b"].receive("c", PreVote(2, 0, 0))
    (reply,) = nodes.of("vote_reply", "b", "c")
    assert not reply.granted and reply.reason == ("leader_alive", "a")  # type: ignore[attr-defined]


def test_9_6_peer_learns_a_newer_term_from_the_reply_to_its_pre_vote() -> None:
    nodes = Nodes("abc")
    nodes["b"].receive("c", AppendReply(7, False, 0, 0))
    nodes["a"].on_election_timeout()
    nodes.settle("ab")
    assert nodes["a"].term == 7 and nodes["a"].role == FOLLOWER


def test_9_6_granted_pre_vote_does_not_count_as_a_real_vote() -> None:
    nodes = Nodes("abc")
    nodes["a"].timeout_now("test")
    nodes["a"].receive("b", VoteReply(2, True, True, ""))
    assert nodes["a"].role == CANDIDATE


def test_9_6_isolated_peer_raises_its_term_if_the_pre_vote_rule_is_off() -> None:
    nodes = Nodes("abc", rules=ALL_RULES.without("pre_vote"))
    for _ in range(3):
        nodes["c"].on_election_timeout()
        nodes.lose()
    assert nodes["c"].term == 3


def test_4_2_3_a_peer_that_hears_a_leader_ignores_a_vote_request_of_a_higher_term() -> None:
    nodes = Nodes("abc")
    nodes.elect("a")
    nodes["b"].receive("c", Vote(9, 9, 9))
    assert (nodes["b"].term, nodes["b"].leader) == (1, "a")
    assert not nodes.of("vote_reply", "b", "c")[0].granted  # type: ignore[attr-defined]
    nodes["b"].on_lease_timeout()
    nodes["b"].receive("c", Vote(9, 9, 9))
    assert (nodes["b"].term, nodes["b"].vote) == (9, "c"), "an election timeout later the lease is over"


def test_4_2_3_a_leader_ignores_a_vote_request_of_a_higher_term() -> None:
    nodes = Nodes("abc")
    nodes.elect("a")
    nodes["a"].receive("c", Vote(9, 9, 9))
    assert (nodes["a"].role, nodes["a"].term) == (LEADER, 1)


def test_3_10_timeout_now_bypasses_pre_vote_and_leases() -> None:
    nodes = Nodes("abc")
    nodes.elect("a")
    nodes["b"].timeout_now("test")
    assert (nodes["b"].role, nodes["b"].term, nodes["b"].in_pre_vote) == (CANDIDATE, 2, False)
    nodes.settle()
    assert nodes.roles() == {"a": FOLLOWER, "b": LEADER, "c": FOLLOWER}
    assert {n.leader for n in nodes.values()} == {"b"}


def test_3_10_a_leader_ignores_timeout_now() -> None:
    nodes = Nodes("abc")
    nodes.elect("a")
    nodes["a"].timeout_now("test")
    assert (nodes["a"].role, nodes["a"].term) == (LEADER, 1)


def test_6_2_a_leader_without_a_quorum_steps_down() -> None:
    nodes = Nodes("abc")
    nodes.elect("a")
    nodes["a"].on_quorum_timeout()
    assert (nodes["a"].role, nodes["a"].leader, nodes["a"].term) == (FOLLOWER, None, 1)


def test_6_2_leader_renews_its_lease_only_after_replies_from_a_quorum_of_distinct_peers() -> None:
    nodes = Nodes("abcde")
    nodes.elect("a")
    nodes["a"].contacts, nodes["a"].contact_round = 0, nodes["a"].contact_round + 1
    nodes["a"].dirty = 0
    nodes["a"].receive("b", AppendReply(1, True, 0, 1))
    nodes["a"].receive("b", AppendReply(1, True, 0, 2))
    assert not nodes["a"].dirty & QUORUM_TIMER, "one peer twice is no quorum"
    nodes["a"].receive("c", AppendReply(1, True, 0, 1))
    assert nodes["a"].dirty & QUORUM_TIMER


def test_6_2_single_voter_stays_leader_when_its_check_quorum_timer_expires() -> None:
    nodes = Nodes("ab", voters="a")
    nodes["a"].on_election_timeout()
    nodes["a"].dirty = 0
    nodes["a"].on_quorum_timeout()
    assert nodes["a"].role == LEADER and nodes["a"].dirty & QUORUM_TIMER


def test_6_2_without_check_quorum_an_isolated_leader_stays_in_office() -> None:
    nodes = Nodes("abc", rules=ALL_RULES.without("check_quorum"))
    nodes.elect("a")
    nodes["a"].on_quorum_timeout()
    assert nodes["a"].role == LEADER


@pytest.mark.parametrize("one_way", [False, True])
@pytest.mark.parametrize("off", [(), ("check_quorum",), ("pre_vote",)])
def test_9_6_pre_vote_keeps_the_term_stable_while_one_follower_is_cut_off_from_the_leader(off, one_way) -> None:
    async def main() -> tuple[bool, bool]:
        cluster, leader = await led(5, rules=ALL_RULES.without(*off))
        term = cluster[leader].group.term()
        cluster.cut(leader, others(cluster, leader)[0], one_way=one_way)
        await cluster.clock.advance(40)
        return max(peer.group.term() for peer in cluster) == term, cluster.leader() == leader

    assert run(main) == ("pre_vote" not in off, True)


def test_9_6_after_a_leader_is_gone_the_others_elect_the_longest_log() -> None:
    nodes = Nodes("abc")
    nodes.elect("a")
    nodes.propose("a", "x")
    nodes.settle("ab")
    for node in nodes.values():
        node.on_lease_timeout()
    nodes["c"].on_election_timeout()
    nodes.settle("bc")
    assert nodes["c"].role != LEADER, "refused by b, whose log is longer"
    nodes["b"].on_election_timeout()
    nodes.settle("bc")
    assert nodes["b"].role == LEADER and nodes["c"].log.entries == [(1, "x", None)]


def test_9_6_peer_becomes_a_follower_again_when_its_pre_vote_is_refused() -> None:
    nodes = Nodes("abc")
    fill(nodes["b"], 1)
    fill(nodes["c"], 1)
    nodes["a"].on_election_timeout()
    nodes.settle()
    assert (nodes["a"].role, nodes["a"].vote) == (FOLLOWER, None)


def test_5_2_peer_abandons_its_pre_vote_when_it_hears_from_the_leader_of_its_term() -> None:
    nodes = Nodes("abc")
    nodes["a"].term = nodes["b"].term = 3
    nodes["b"].on_election_timeout()
    nodes["b"].receive("a", Append(3, 0, 0, (), 0, 1))
    assert (nodes["b"].role, nodes["b"].leader) == (FOLLOWER, "a")


def test_9_6_a_pre_vote_granted_for_a_former_term_does_not_count() -> None:
    nodes = Nodes("abc")
    nodes["a"].become_follower(5, None)
    nodes["a"].on_election_timeout()
    nodes["a"].receive("b", VoteReply(3, True, True, "an answer that was late"))
    assert nodes["a"].term == 5 and nodes["a"].in_pre_vote
    nodes["a"].receive("b", VoteReply(6, True, True, ""))
    assert nodes["a"].term == 6


def test_4_2_3_lease_from_the_leader_of_an_older_term_does_not_prevent_a_vote() -> None:
    nodes = Nodes("abc")
    nodes.elect("a")
    nodes["b"].receive("c", AppendReply(4, True, 0, 1))
    nodes["b"].receive("c", Vote(4, 0, 0))
    assert nodes["b"].vote == "c"


def renews_lease(nodes: Nodes, *peers: str) -> bool:
    """Returns whether the leader ``a`` renews its lease when these peers reply."""
    nodes["a"].dirty = 0
    for peer in peers:
        nodes["a"].receive(peer, AppendReply(nodes["a"].term, True, 0, 1))
    return bool(nodes["a"].dirty & QUORUM_TIMER)


def test_6_2_each_renewal_of_the_leaders_lease_needs_new_replies_from_a_quorum() -> None:
    nodes = Nodes("abcde")
    nodes.elect("a")
    assert renews_lease(nodes, "b", "c")
    for _ in range(3):
        assert not renews_lease(nodes, "b")
        assert renews_lease(nodes, "c")


def test_6_2_replies_from_an_earlier_term_as_leader_do_not_count_towards_the_lease() -> None:
    nodes = Nodes("abcdefg")
    nodes["a"].timeout_now("test")
    nodes.deliver("vote")
    nodes.deliver("vote_reply")
    assert not renews_lease(nodes, "b", "c")
    nodes["a"].become_follower(1, None)
    nodes["a"].timeout_now("test")
    nodes.deliver("vote")
    nodes.deliver("vote_reply")
    assert not renews_lease(nodes, "d")
    assert renews_lease(nodes, "e", "f")


def test_6_2_reconnected_follower_counts_only_once_towards_the_leaders_lease() -> None:
    nodes = Nodes("abcde")
    nodes.elect("a")
    assert renews_lease(nodes, "b", "c")
    assert not renews_lease(nodes, "b")
    nodes["a"].on_connected("b")
    assert not renews_lease(nodes, "b")
    nodes["a"].on_disconnected("b")
    nodes["a"].on_connected("b")
    assert not renews_lease(nodes, "b")
    assert renews_lease(nodes, "c")
