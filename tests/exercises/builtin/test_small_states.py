"""What the checks on all small states add to a grade, and whom they do not judge."""

from itertools import combinations

import pytest

from groupkit import exercises
from groupkit.exercises.builtin.raft.small_states import needless_attributes
from groupkit.textbook import Raft
from tests.exercises import mistakes
from tests.exercises.builtin.test_solutions import AlwaysAborts, only
from tests.exercises.solutions import acceptor, two_phase_commit, vote


@pytest.mark.slow
def test_a_mistake_that_no_run_shows_keeps_the_last_run_of_its_part():
    (part,) = only("vote", "one vote in each term").check(mistakes.IgnoresTheTerm).parts
    assert part.text.startswith("The smallest wrong case: ") and not part.passed
    assert part.timeline is not None and not part.cluster.violations


def test_an_acceptor_that_is_wrong_without_a_crash_gets_a_reason_in_both_parts():
    printed = str(exercises.acceptor.check(mistakes.AcceptsOnce))
    assert "you did not accept" in printed.partition("FAILED  with crashes")[2]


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
def test_one_mistake_costs_one_part(name, solution, failed):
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


@pytest.mark.slow
def test_a_solution_that_changes_more_of_raft_keeps_its_marks_and_the_grade_says_what_was_not_judged():
    grade = exercises.vote.check(Loyal)
    assert grade and "since the class replaces on_append_entries and on_request_vote" in str(grade)


@pytest.mark.slow
def test_the_whole_raft_gets_the_small_states_of_the_rules_in_it():
    class Mine(Raft):
        grants_vote, is_complete = mistakes.IgnoresTheTerm.grants_vote, mistakes.Vote.is_complete

    assert "The request is of an earlier term" in only("raft", "elections").check(Mine).parts[0].text


def test_figure_2_of_all_sets_of_attributes_only_committed_may_be_saved_too():
    further = ("role", "leader", "committed", "applied", "votes", "next", "match", "requests")
    sets = [names for size in range(len(further) + 1) for names in combinations(further, size)]
    classes = {names: type("Mine", (Raft,), {"durable": (*Raft.durable, *names)}) for names in sets}
    assert [names for names, cls in classes.items() if not list(needless_attributes(cls))] == [(), ("committed",)]


def test_full_marks_for_a_whole_protocol_are_called_no_proof():
    whole = only("two_phase_commit", "votes")
    grade = whole.check(*two_phase_commit.PAIRS[0])
    assert "no proof" in str(grade) and "no proof" in grade._repr_html_()
    assert "no proof" not in str(whole.check(AlwaysAborts, two_phase_commit.Worker))


@pytest.mark.parametrize("stop", [SystemExit, KeyboardInterrupt])
def test_what_ends_a_program_is_no_wrong_case(stop):
    class Mine(acceptor.Usual):
        def on_accept(self, sender, ballot, value):
            raise stop

    with pytest.raises(stop):
        exercises.acceptor.check(Mine)
