"""Tests that each kind of fault in ``storm(faults=...)`` has its effect in groups of 2 to 9 peers.

The tables at the top list what each kind must leave in the recording, and where it cannot be used.
"""

from itertools import combinations
from random import Random

import pytest

from groupkit import Counter, Node, storm
from groupkit.cluster.peer import peer_names
from groupkit.experiments.storm.faults import ALL_KINDS, FAULTS, Span
from tests.helpers import unwrapped
from tests.verdicts import assert_no_verdict


class Led(Node):
    def __init__(self):
        self.role, self.term, self.leader = "leader" if self.id == "a" else "follower", 1, "a"


SUBJECTS = {
    "raft": {},
    "machine": {"machine": Counter, "commands": lambda random: Counter.Increment(1)},
    "node": {"node": Led, "invariants": []},
}
LEFT_OUT = {
    "raft": (),
    "machine": ("late messages", "old entries"),
    "node": ("early election", "late messages", "old entries", "full disk", "members"),
}
MIN_PEERS = {"bridge": 3, "old entries": 3, "ring": 4}
EFFECTS = {  # the words that each kind leaves in the recorded faults
    **dict.fromkeys(["crash", "restarts"], "kill restart"),
    **dict.fromkeys(["freeze", "frozen leader"], "freeze thaw"),
    **dict.fromkeys(["drift", "all drift"], "drift"),
    **dict.fromkeys(["flapping", "one way", "bridge", "ring"], "cut heal"),
    **{kind: kind for kind in ("loss", "duplicate", "reorder", "partition")},
    "slow": "latency",
    "isolated leader": "isolate",
    "early election": "timeout_now",
    "late messages": "timeout_now latency",
    "old entries": "partition kill isolate restart",
    "full disk": "fail_disk",
    "slow disk": "slow_disk",
    "unsynced disk": "unsynced_disk kill restart",
}
# A given seed might not draw these faults, or might draw them for a time at which there is no leader.
BY_CHANCE = ("full disk", "members", "isolated leader", "frozen leader")


def check_effect(kind, subject, peers):
    is_impossible = kind in LEFT_OUT[subject] or peers < MIN_PEERS.get(kind, 2)

    def effect_and_name(seed):
        result = storm(seed, peers=peers, seconds=3, faults=[kind], shrink=False, **SUBJECTS[subject])
        if is_impossible:
            assert_no_verdict(result, f"this storm had no faults: '{kind}' cannot be used with")
        else:
            assert result or kind == "unsynced disk"
        rows = result.cluster.recorder.rows
        if kind == "members":
            return any(row[1] in ("change", "transfer") for row in rows), kind in result.plan.kinds
        faults = repr([row for row in rows if row[1] == "fault"])
        return all(repr(word) in faults for word in EFFECTS[kind].split()), kind in result.plan.kinds

    if is_impossible:
        assert effect_and_name(0) == (False, False)
    elif kind in BY_CHANCE:
        assert (True, True) in map(effect_and_name, range(20))
    else:
        assert effect_and_name(peers) == (True, True), peers


@pytest.mark.slow
@pytest.mark.parametrize("subject", SUBJECTS)
@pytest.mark.parametrize("kind", ALL_KINDS)
def test_each_requested_kind_of_fault_appears_in_the_timeline_or_prevents_a_verdict(kind, subject):
    for peers in range(2, 10):
        check_effect(kind, subject, peers)


@pytest.mark.parametrize("kind", ["ring", "bridge"])
def test_storm_omits_ring_and_bridge_faults_if_there_are_too_few_peers(kind):
    for peers in range(2, 6):
        check_effect(kind, "node", peers)


def test_storm_with_a_custom_state_machine_reports_the_kinds_of_fault_that_it_cannot_inject():
    check_effect("old entries", "machine", 3)
    result = storm(0, peers=2, seconds=1, faults=["old entries", "partition"], **SUBJECTS["machine"])
    assert "some faults were left out: 'old entries' cannot be used with commands of your own" in unwrapped(result)


def neighbours(kind, count):
    names = peer_names(count)
    actions = FAULTS[kind](Random(count), names, Span(0, 1, (0.01, 0.01), 1))
    cut = [set(ends) for _, verb, *ends in actions if verb == "cut"]
    return [frozenset(other for other in names if {name, other} not in cut) for name in names]


@pytest.mark.parametrize(("count", "reached"), [(4, 3), (5, 3), (6, 5), (7, 5), (8, 5), (9, 7), (13, 9)])
def test_ring_fault_lets_each_peer_reach_a_different_majority(count, reached):
    assert all(
        len(one) == len(two) == reached and one != two for one, two in combinations(neighbours("ring", count), 2)
    )


@pytest.mark.parametrize("count", range(3, 10))
def test_bridge_fault_leaves_one_peer_that_reaches_both_halves(count):
    left, right, everybody = sorted(set(neighbours("bridge", count)), key=len)
    assert len(left & right) == 1 and left | right == everybody and len(right) - len(left) <= 1
