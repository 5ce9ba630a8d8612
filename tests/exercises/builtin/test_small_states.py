"""Tests how the graders' exhaustive checks of small states affect a grade, and when they give no verdict.

Each solution is written by hand, and is either correct or has a known bug.
"""

from copy import copy
from itertools import combinations

import pytest

from groupkit import Node, exercises
from groupkit.exercises.builtin.raft.small_states import Rule, needless_attributes
from groupkit.textbook import Raft
from tests.exercises import mistakes
from tests.exercises.builtin.single_parts import AlwaysAborts, only
from tests.exercises.solutions import acceptor, commit, two_phase_commit, vote
from tests.helpers import unwrapped

pytestmark = pytest.mark.further


@pytest.mark.slow
def test_exercise_part_that_fails_only_on_a_constructed_state_keeps_the_timeline_of_its_last_run():
    (part,) = only("vote", "one vote in each term").check(mistakes.IgnoresTheTerm).parts
    assert part.text.startswith("The smallest wrong case: ") and not part.passed
    assert part.timeline is not None and not part.cluster.violations


def test_paxos_acceptor_bug_that_needs_no_crash_is_also_explained_in_the_feedback_on_crashes():
    printed = str(exercises.acceptor.check(mistakes.AcceptsOnce))
    assert "You did not accept" in printed.partition("FAILED  with crashes")[2]


@pytest.mark.slow
@pytest.mark.parametrize(
    "name, solution, failed",
    [
        ("vote", mistakes.IgnoresTheTerm, ["one vote in each term"]),
        ("append", mistakes.ComparesCommands, ["entries differ"]),
        ("commit", mistakes.ThreeAreEnough, ["a majority has the entry"]),
        ("acceptor", mistakes.SavesNoPromise, ["with crashes"]),
    ],
)
def test_solution_with_a_single_bug_fails_only_the_exercise_part_about_that_bug(name, solution, failed):
    grade = getattr(exercises, name).check(solution)
    assert [part.name for part in grade.parts if not part.passed] == failed and not grade.doubt


class Loyal(vote.StepByStep):
    """Ignores candidates while it hears from a leader (dissertation 4.2.3), and old requests."""

    heard = -1.0

    def on_append_entries(self, sender, **fields):
        self.heard = self.now
        super().on_append_entries(sender, **fields)

    def on_request_vote(self, sender, **fields):
        if self.now - self.heard > 0.15 and fields["term"] >= self.term:
            super().on_request_vote(sender, **fields)


class Prints:
    def on_request_vote(self, sender, **fields):
        print(sender, fields)
        super().on_request_vote(sender, **fields)


class PreVote:
    """Begins a term only if a majority would vote for it (dissertation 9.6). So a search cannot make it a candidate."""

    def start_election(self):
        self.wait_for_leader()
        self.polls = {self.id}
        self.broadcast("poll", end=(self.term_at(len(self.log)), len(self.log)))

    def on_poll(self, sender, end):
        if end >= (self.term_at(len(self.log)), len(self.log)):
            self.send(sender, "polled")

    def on_polled(self, sender):
        self.polls.add(sender)
        if len(self.polls) == len(self.peers) // 2 + 1:
            super().start_election()


class OnlyItsOwnLength(vote.StepByStep):
    """Safe, but refuses a log that is much longer than its own."""

    def grants_vote(self, candidate, term, last_index, last_term):
        return super().grants_vote(candidate, term, last_index, last_term) and last_index < len(self.log) + 1000


class GivesUpItsOwnVote(mistakes.Vote):
    def grants_vote(self, candidate, term, last_index, last_term):
        return term == self.term and self.vote in (None, candidate, self.id) and self.is_complete(last_index, last_term)


class RaisesOldTerms:
    def on_request_vote(self, sender, term, **fields):
        super().on_request_vote(sender, max(term, self.term), **fields)


class BeginsWithBlank:
    """A new leader logs an empty entry (Raft 8). So it never has a log without an entry of its term."""

    def count_votes(self):
        super().count_votes()
        if self.role == "leader":
            self.log.append((self.term, None))
            self.blank = self.match[self.id] = len(self.log)


class CommitsFromItsBlank(BeginsWithBlank, Raft):
    def can_commit(self, index):
        return index >= self.blank and 2 * sum(stored >= index for stored in self.match.values()) > len(self.peers)


class CommitsBeforeItsBlank(BeginsWithBlank, Raft):
    def can_commit(self, index):
        return 2 * sum(stored >= index for stored in self.match.values()) > len(self.peers)


class HandlerChecksTheTerm(mistakes.IgnoresTheTerm):
    def on_request_vote(self, sender, term, **fields):
        if term >= self.term:
            super().on_request_vote(sender, term, **fields)


class Adds:
    total = 0

    def apply(self, index, command):
        self.total += command


def small_states_only(name, *bases):
    """Grades a class with these bases on the small states only, without the simulated runs."""
    exercise = copy(getattr(exercises, name))
    parts = [part._replace(runs=[run for run in part.runs if isinstance(run, Rule)]) for part in exercise._parts]
    exercise._parts, exercise._advice = [part for part in parts if part.runs], ()
    exercise._remarks = ()
    return exercise.check(type("Mine", bases, {}))


@pytest.mark.slow
@pytest.mark.parametrize("rule", [mistakes.IgnoresTheTerm, OnlyItsOwnLength, vote.StepByStep])
def test_handler_that_only_delegates_to_textbook_raft_does_not_change_the_grade(rule):
    assert small_states_only("vote", Prints, rule) == small_states_only("vote", rule)


@pytest.mark.slow
@pytest.mark.parametrize(
    "name, bases, points, words",
    [
        ("vote", (Loyal,), 3, "3 of 3"),
        ("vote", (PreVote, vote.StepByStep), 3, "Not reached: a verdict on the class as a whole"),
        ("vote", (PreVote, mistakes.IgnoresTheTerm), 2, "The request is of an earlier term"),
        ("vote", (RaisesOldTerms, vote.StepByStep), 2, "The request is of an earlier term"),
        ("vote", (BeginsWithBlank, HandlerChecksTheTerm), 3, "Not reached: a verdict on the class as a whole"),
        ("commit", (CommitsFromItsBlank,), 3, "3 of 3"),
        ("commit", (CommitsBeforeItsBlank,), 2, "A later leader can still replace this old entry"),
        ("commit", (BeginsWithBlank, mistakes.ThreeAreEnough), 2, "This entry is only on"),
        ("commit", (Adds, commit.Counted), 3, "3 of 3"),
    ],
)
def test_solution_that_overrides_other_raft_methods_is_graded_by_its_behaviour(name, bases, points, words):
    grade = small_states_only(name, *bases)
    assert grade.points(3) == points and words in unwrapped(grade)


@pytest.mark.slow
@pytest.mark.parametrize("name, rule", [("vote", GivesUpItsOwnVote), ("commit", mistakes.ThreeAreEnough)])
def test_solution_is_not_graded_if_its_rule_is_wrong_only_in_states_that_it_may_never_reach(name, rule):
    grade = small_states_only(name, PreVote, rule)
    with pytest.raises(exercises.NotGraded, match="not all reached, since the class replaces start_election"):
        grade.points()
    assert not grade and "Not graded: " in str(grade) and "The smallest wrong case" in str(grade)


def test_grade_reports_why_an_exercise_part_is_undecided_even_if_another_part_failed():
    undecided = exercises.Part("undecided", False, "Not graded: the reason.\nA case.", missed=("the reason.",))
    assert exercises.Grade("vote", (exercises.Part("failed", False, "wrong"), undecided)).doubt == "the reason."


@pytest.mark.slow
def test_full_raft_exercise_reports_a_vote_granted_to_a_request_from_an_earlier_term():
    class Mine(Raft):
        grants_vote, is_complete = mistakes.IgnoresTheTerm.grants_vote, mistakes.Vote.is_complete

    assert "The request is of an earlier term" in only("raft", "elections").check(Mine).parts[0].text


@pytest.mark.slow
def test_raft_written_from_scratch_is_checked_with_large_log_indexes_if_it_uses_the_textbook_messages():
    methods = {name: value for name, value in vars(Raft).items() if name == "__init__" or not name.startswith("_")}
    own = type("Own", (Node,), methods)

    class Packs(own):
        def grants_vote(self, candidate, term, last_index, last_term):
            complete = last_term * 1000 + last_index >= self.term_at(len(self.log)) * 1000 + len(self.log)
            return complete and term == self.term and self.vote in (None, candidate)

    class CountsFromZero(own):
        """Right, but its requests name the place of the last entry."""

        def broadcast(self, kind, last_index, **fields):
            super().broadcast(kind, last_index=last_index - 1, **fields)

        def grants_vote(self, candidate, term, last_index, last_term):
            return super().grants_vote(candidate, term, last_index + 1, last_term)

    elections, log = small_states_only("raft", Packs).parts
    assert "last_index=10000000" in elections.text and log.passed
    assert small_states_only("raft", CountsFromZero)


def test_figure_2_grader_accepts_only_the_commit_index_as_additional_persistent_state():
    further = ("role", "leader", "committed", "applied", "votes", "next", "match", "requests")
    sets = [names for size in range(len(further) + 1) for names in combinations(further, size)]
    classes = {names: type("Mine", (Raft,), {"durable": (*Raft.durable, *names)}) for names in sets}
    assert [names for names, cls in classes.items() if not list(needless_attributes(cls))] == [(), ("committed",)]


def test_grade_for_a_whole_protocol_says_that_it_is_not_a_proof_only_if_the_solution_passes():
    whole = only("two_phase_commit", "votes")
    grade = whole.check(*two_phase_commit.PAIRS[0])
    assert "does not prove" in str(grade) and "does not prove" in grade._repr_html_()
    assert "does not prove" not in str(whole.check(AlwaysAborts, two_phase_commit.Worker))


@pytest.mark.parametrize("stop", [SystemExit, KeyboardInterrupt])
def test_system_exit_and_keyboard_interrupt_in_a_solution_propagate_from_check(stop):
    class Mine(acceptor.Usual):
        def on_accept(self, sender, ballot, value):
            raise stop

    with pytest.raises(stop):
        exercises.acceptor.check(Mine)


def durable_in_init(base, names):
    class Mine(base):
        durable = ()

        def __init__(self):
            super().__init__()
            self.durable = names

    return Mine


@pytest.mark.slow
def test_acceptor_that_sets_durable_in_init_passes():
    assert exercises.acceptor.check(durable_in_init(acceptor.Usual, ("promised", "accepted")))


def test_unnecessary_durable_attribute_is_reported_if_durable_is_set_in_init():
    (case,) = needless_attributes(durable_in_init(exercises.disk.Start, ("term", "vote", "log", "match")))
    assert case.text.startswith("'match' is durable")
