"""Tests when a follower starts and stops counting towards a bonded quorum, while the leader keeps appending.

The follower's replies and the expected results are written by hand.
"""

import pytest

from groupkit.raft.bonded import BondedRaft
from groupkit.raft.config import ConsensusConfig
from groupkit.raft.messages import AppendReply


def lone_leader():
    leader = BondedRaft("a", ConsensusConfig())
    leader.timeout_now(("timeout_now",))
    write_up_to(leader, 10)
    leader.on_connected("b")
    return leader


def write_up_to(leader, last):
    leader.propose([(leader.entry_term, "x", None)] * (last - leader.log.last_index))


def counts_after(leader, ok, index, hint=0):
    leader.receive("b", AppendReply(leader.term, ok, index, 0, 0, hint))
    return leader.followers["b"].counts_for_quorum


def test_follower_counts_for_bonded_quorum_once_it_has_the_entries_committed_before_its_first_reply():
    leader = lone_leader()
    assert not counts_after(leader, True, 4)
    write_up_to(leader, 20)
    assert [counts_after(leader, True, index) for index in (9, 10)] == [False, True]
    write_up_to(leader, 30)
    assert leader.commit == 20


@pytest.mark.parametrize("again", ["connected", "other history"])
def test_reconnected_or_diverged_follower_must_catch_up_again_to_count_for_bonded_quorum(again):
    leader = lone_leader()
    if again == "connected":
        assert not counts_after(leader, True, 4)
        leader.on_connected("b")
    else:
        assert counts_after(leader, True, 10)
        assert not counts_after(leader, False, 3, hint=-1)
    write_up_to(leader, 20)
    assert [counts_after(leader, True, index) for index in (19, 20)] == [False, True]


@pytest.mark.parametrize("refused", [4, 10, 20])
def test_follower_still_counts_for_bonded_quorum_after_a_delayed_append_rejection(refused):
    leader = lone_leader()
    assert not counts_after(leader, True, 4)
    write_up_to(leader, 20)
    assert counts_after(leader, True, 10)
    assert counts_after(leader, False, refused, hint=1)
