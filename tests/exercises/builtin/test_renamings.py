"""Tests that the graders' renamings of small states expose bugs that small values would hide.

A renaming replaces the terms, indexes or commands of a state, for example with larger numbers. Each rule here is
written by hand, and is either correct or has one known bug.
"""

import json
import statistics

import pytest

from groupkit import Node
from groupkit.exercises.builtin.paxos.acceptor import sequences
from groupkit.exercises.builtin.raft import small_states
from groupkit.exercises.builtin.raft.renamings import RENAMINGS
from groupkit.exercises.builtin.raft.small_states import appends, commits, votes
from groupkit.exercises.small_cases import LAST_SHARED_NUMBER as SHARED
from groupkit.textbook import Raft
from tests.exercises.builtin.single_parts import only

pytestmark = pytest.mark.further


def voter(key):
    """A Raft that compares the ends of logs by ``key(term, index)``."""

    class Mine(Raft):
        def grants_vote(self, candidate, term, last_index, last_term):
            complete = key(last_term, last_index) >= key(self.term_at(len(self.log)), len(self.log))
            return complete and term == self.term and self.vote in (None, candidate)

    return votes, Mine


def follower(differs):
    """A Raft that removes its entry if ``differs(own, new)``."""

    class Mine(Raft):
        def take(self, prev_index, entries):
            for place, entry in enumerate(entries, prev_index):
                if place >= len(self.log) or differs(self.log[place], entry):
                    self.log[place:] = [entry]

    return appends, Mine


def leader(has=lambda stored, index: stored >= index, own=lambda entry, term: entry[0] == term):
    class Mine(Raft):
        def can_commit(self, index):
            on_majority = statistics.median_low([has(stored, index) for stored in self.match.values()])
            return on_majority and own(self.log[index - 1], self.term)

    return commits, Mine


def acceptor(accepts=lambda self, sender, ballot: ballot >= self.promised, stores=lambda value: value):
    class Mine(Node):
        durable = ("promised", "proposer", "accepted")
        promised, proposer, accepted = 0, None, None

        def on_prepare(self, sender, ballot):
            if ballot > self.promised:
                self.promised, self.proposer = ballot, sender
                self.send(sender, "promise", ballot=ballot, accepted=self.accepted)

        def on_accept(self, sender, ballot, value):
            if accepts(self, sender, ballot):
                self.promised, self.proposer = max(self.promised, ballot), sender
                self.accepted = ballot, stores(value)
                self.send(sender, "accepted", ballot=ballot)

    return sequences, Mine


# Each rule is paired with text that its smallest wrong case must contain, or with "" if the rule is correct.
RULES = {
    "index as text": (voter(lambda term, index: (term, str(index))), "With one digit"),
    "term as text": (voter(lambda term, index: (str(term), index)), "With one digit"),
    "times 10": (voter(lambda term, index: term * 10 + index), "last_index=12, last_term=1) granted"),
    "times a million": (voter(lambda term, index: term * 10**6 + index), "An index can be any number"),
    "two digits": (voter(lambda term, index: (f"{term % 100:02}", index)), "assume a highest number"),
    "64 bits": (voter(lambda term, index: term << 64 | index), ""),
    "0 is an empty slot": (follower(lambda own, new: not own[1] or own != new), "[(1, 0), (1, 0)]"),
    "'' is an empty slot": (follower(lambda own, new: own[1] == "" or own != new), "The empty text"),
    "is not": (follower(lambda own, new: own[0] is not new[0]), f"[(1000, 'xx')] * {SHARED} + [(1100, 'xx')] * 2"),
    "command is not": (follower(lambda own, new: own[0] != new[0] or own[1] is not new[1]), "`is`"),
    "entries in order": (follower(lambda own, new: own < new or own > new), ""),
    "entries as JSON": (follower(lambda own, new: json.dumps(own) != json.dumps(new)), ""),
    "match is index": (leader(has=lambda stored, index: stored > index or stored is index), f"commit({SHARED + 1})"),
    "match as text": (leader(has=lambda stored, index: str(stored) >= str(index)), "With one digit"),
    "term is": (leader(own=lambda entry, term: entry[0] is term), "`is`"),
    "only true commands": (leader(own=lambda entry, term: entry[1] and entry[0] == term), "The command 0"),
    "median": (leader(), ""),
    "forgets 0": (acceptor(stores=lambda value: value or None), "you have accepted 0 in ballot 1"),
    "first letter": (acceptor(stores=lambda value: value[:1] if isinstance(value, str) else value), "'word'"),
    "ballot as text": (acceptor(lambda self, sender, ballot: str(ballot) >= str(self.promised)), "ballot=9"),
    "ballot is": (acceptor(lambda self, sender, ballot: ballot > self.promised or ballot is self.promised), "`is`"),
    "trusts": (acceptor(lambda self, sender, ballot: ballot >= self.promised or sender == self.proposer), "One prop"),
    "own proposer": (acceptor(lambda self, sender, ballot: (ballot, sender) == (self.promised, self.proposer)), ""),
}  # fmt: skip


def test_python_caches_exactly_the_small_integers_that_the_graders_assume():
    assert [number for number in range(5000) if int(str(number)) is int(str(number))] == list(range(SHARED + 1))


def first_wrong_case(name):
    (search, solution), words = RULES[name]
    return next((case.text for case in search(solution)), ""), words


@pytest.mark.slow(ci=6)
@pytest.mark.parametrize("name", [name for name, (_, words) in RULES.items() if words])
def test_grader_exposes_a_bug_that_small_values_hide_by_substituting_other_values(name, monkeypatch):
    monkeypatch.setattr(small_states, "RENAMINGS", RENAMINGS[1:])  # Skip the slow, unchanged states.
    text, words = first_wrong_case(name)
    assert words in text


@pytest.mark.slow
@pytest.mark.parametrize("name", RULES)
def test_grader_describes_the_smallest_counterexample_to_a_buggy_rule_and_finds_none_for_a_correct_one(name):
    text, words = first_wrong_case(name)
    assert words in text and bool(text) == bool(words)


@pytest.mark.slow
def test_grader_feedback_uses_small_values_if_they_are_enough_to_show_the_bug():
    _, solution = voter(lambda term, index: str(index))
    (part,) = only("vote", "the log of the candidate").check(solution).parts
    assert "Your log is [(2, 'x')]" in part.text and "digit" not in part.text
