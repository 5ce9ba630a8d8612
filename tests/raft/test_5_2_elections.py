"""Tests leader election. The expected behaviour is from sections 5.2 and 5.4.1 of the Raft paper."""

from __future__ import annotations

from groupkit.raft.bonded import BondedRaft
from groupkit.raft.config import ALL_RULES, ConsensusConfig
from groupkit.raft.messages import Append, PreVote, Vote, VoteReply
from groupkit.raft.protocol import CANDIDATE, ELECTION_TIMER, FOLLOWER, HARD_STATE, HEARTBEAT_TIMER, LEADER
from tests.raft.nodes import Nodes, fill


def test_5_2_a_majority_of_votes_makes_a_leader() -> None:
    nodes = Nodes("abcde")
    nodes["a"].timeout_now("test")
    nodes.deliver("vote", dst="b")
    nodes.deliver("vote_reply", src="b")
    assert nodes["a"].role == CANDIDATE
    nodes.deliver("vote", dst="c")
    nodes.deliver("vote_reply", src="c")
    assert nodes["a"].role == LEADER


def test_5_2_a_candidate_raises_its_term_votes_for_itself_and_asks_all_others() -> None:
    nodes = Nodes("abc")
    nodes["a"].timeout_now("test")
    assert (nodes["a"].term, nodes["a"].vote, nodes["a"].leader) == (1, "a", None)
    assert nodes["a"].dirty & HARD_STATE
    assert nodes["a"].dirty & ELECTION_TIMER, "its election timer starts again"
    assert {dst for _, dst, m in nodes.collect() if m.kind == "vote"} == {"b", "c"}


def test_5_2_peer_votes_for_at_most_one_candidate_per_term() -> None:
    nodes = Nodes("abc")
    nodes["a"].receive("b", Vote(1, 0, 0))
    nodes["a"].receive("c", Vote(1, 0, 0))
    granted = {dst: m.granted for _, dst, m in nodes.collect()}  # type: ignore[attr-defined]
    assert granted == {"b": True, "c": False}
    assert nodes["a"].vote == "b"


def test_5_2_repeated_vote_request_from_the_same_candidate_is_granted_again() -> None:
    nodes = Nodes("abc")
    nodes["a"].receive("b", Vote(1, 0, 0))
    nodes["a"].receive("b", Vote(1, 0, 0))
    assert [m.granted for _, _, m in nodes.collect()] == [True, True]  # type: ignore[attr-defined]


def test_5_2_duplicated_vote_reply_is_counted_only_once() -> None:
    nodes = Nodes("abcde")
    nodes["a"].timeout_now("test")
    for _ in range(5):
        nodes["a"].receive("b", VoteReply(1, False, True, ""))
    assert nodes["a"].role == CANDIDATE


def test_5_2_votes_from_another_term_or_election_phase_do_not_count() -> None:
    nodes = Nodes("abc")
    nodes["a"].timeout_now("test")
    nodes["a"].receive("b", VoteReply(1, True, True, "a pre-vote"))
    nodes["a"].receive("b", VoteReply(0, False, True, "an old vote"))
    assert nodes["a"].role == CANDIDATE


def test_5_2_granting_a_vote_restarts_the_election_timer_and_persists_the_vote() -> None:
    nodes = Nodes("abc")
    nodes["a"].dirty = 0
    nodes["a"].receive("b", Vote(1, 0, 0))
    assert nodes["a"].dirty & ELECTION_TIMER and nodes["a"].dirty & HARD_STATE
    nodes["a"].dirty = 0
    nodes["a"].receive("c", Vote(1, 0, 0))
    assert not nodes["a"].dirty & ELECTION_TIMER, "a refusal does not"


def test_5_2_new_leader_sends_its_first_heartbeat_immediately() -> None:
    nodes = Nodes("abc")
    nodes["a"].timeout_now("test")
    nodes.deliver("vote", dst="b")
    nodes.deliver("vote_reply", src="b")
    assert {dst for _, dst, m in nodes.collect() if m.kind == "append"} == {"b", "c"}
    assert nodes["a"].dirty & HEARTBEAT_TIMER


def test_5_2_a_candidate_that_hears_the_leader_of_its_term_follows_it() -> None:
    nodes = Nodes("abc")
    nodes["b"].timeout_now("test")
    nodes["b"].receive("a", Append(1, 0, 0, (), 0, 1))
    assert (nodes["b"].role, nodes["b"].leader, nodes["b"].term) == (FOLLOWER, "a", 1)


def test_5_2_a_split_vote_is_tried_again_in_a_new_term() -> None:
    nodes = Nodes("abcd")
    nodes["a"].timeout_now("test")
    nodes["b"].timeout_now("test")
    nodes.deliver("vote", "a", "c")
    nodes.deliver("vote", "b", "d")
    nodes.settle()
    assert LEADER not in nodes.roles().values()
    nodes.elect("a")
    assert nodes["a"].term == 2


def test_5_2_candidate_becomes_a_follower_as_soon_as_a_majority_refuses_to_vote_for_it() -> None:
    nodes = Nodes("abc")
    nodes["a"].timeout_now("test")
    for peer in "bc":
        nodes["a"].receive(peer, VoteReply(1, False, False, "no"))
    assert nodes["a"].role == FOLLOWER
    assert nodes["a"].vote == "a", "its vote of this term is spent"


def test_5_2_heartbeat_restarts_the_election_timer_of_a_follower() -> None:
    nodes = Nodes("abc")
    nodes.elect("a")
    nodes["b"].dirty = 0
    nodes["a"].send_heartbeats()
    nodes.settle()
    assert nodes["b"].dirty & ELECTION_TIMER


def test_5_2_peer_votes_twice_in_a_term_if_the_one_vote_a_term_rule_is_off() -> None:
    nodes = Nodes("abc", rules=ALL_RULES.without("one_vote_a_term"))
    nodes["a"].receive("b", Vote(1, 0, 0))
    nodes["a"].receive("c", Vote(1, 0, 0))
    assert [m.granted for _, _, m in nodes.collect()] == [True, True]  # type: ignore[attr-defined]


def test_5_4_1_votes_and_pre_votes_are_granted_only_if_the_candidates_log_is_up_to_date() -> None:
    cases = {(2, 3): True, (3, 1): True, (2, 4): True, (2, 2): False, (1, 9): False, (0, 0): False}
    for (last_term, last_index), granted in cases.items():
        for kind in (Vote, PreVote):
            nodes = Nodes("abc")
            fill(nodes["a"], 1, 1, 2)
            nodes["a"].receive("b", kind(4, last_term, last_index))
            (reply,) = nodes.of("vote_reply", "a", "b")
            assert reply.granted is granted, (last_term, last_index)  # type: ignore[attr-defined]
            assert nodes["a"].vote == ("b" if granted and kind is Vote else None)


def test_5_4_1_refused_vote_reports_the_last_term_and_index_of_both_logs() -> None:
    nodes = Nodes("abc")
    fill(nodes["a"], 1, 2)
    nodes["a"].receive("b", Vote(3, 1, 5))
    (reply,) = nodes.of("vote_reply", "a", "b")
    assert reply.reason == ("log_behind", 1, 5, 2, 2)  # type: ignore[attr-defined]


def test_5_4_1_candidate_with_an_empty_log_gets_a_vote_if_the_log_up_to_date_rule_is_off() -> None:
    nodes = Nodes("abc", rules=ALL_RULES.without("log_up_to_date"))
    fill(nodes["a"], 1, 2)
    nodes["a"].receive("b", Vote(3, 0, 0))
    assert nodes.of("vote_reply", "a", "b")[0].granted  # type: ignore[attr-defined]


def test_5_2_single_peer_becomes_leader_at_its_first_election_timeout() -> None:
    nodes = Nodes("a")
    nodes["a"].on_election_timeout()
    assert (nodes["a"].role, nodes["a"].term) == (LEADER, 1)


def test_5_2_vote_is_persisted_even_if_the_term_does_not_change() -> None:
    nodes = Nodes("abc")
    nodes["a"].become_follower(1, None)
    nodes["a"].dirty = 0
    nodes["a"].receive("b", Vote(1, 0, 0))
    assert nodes["a"].vote == "b" and nodes["a"].dirty & HARD_STATE


def test_5_2_a_follower_votes_for_no_other_candidate_in_its_leaders_term() -> None:
    nodes = Nodes("abc")
    nodes["b"].receive("a", Append(1, 0, 0, (), 0, 1))
    nodes["b"].on_lease_timeout()
    nodes["b"].receive("c", Vote(1, 0, 0))
    (reply,) = nodes.of("vote_reply", "b", "c")
    assert reply.reason == ("term_has_leader", 1, "a")  # type: ignore[attr-defined]


def test_5_2_vote_from_a_peer_that_is_not_a_voter_does_not_count() -> None:
    nodes = Nodes("abco", voters="abc")
    nodes["a"].timeout_now("test")
    nodes["a"].receive("o", VoteReply(1, False, True, ""))
    assert nodes["a"].role == CANDIDATE


def test_5_2_bonded_candidate_wins_alone_if_all_other_peers_are_observers() -> None:
    node = BondedRaft("a", ConsensusConfig())
    node.on_connected("o", passive=True)
    node.on_connected("p", passive=True)
    node.on_election_timeout()
    assert node.role == LEADER, "it is the only one that counts"
