"""The Raft graders point out an election timer that restarts after a refused vote, and change no mark or file.

The expected answers come from figure 2 of the Raft paper: each solution here either follows its rule for the timer, or
is a correct solution to which one restart has been added.
"""

import json
from copy import copy

import pytest

from groupkit import exercises
from groupkit.exercises.__main__ import main
from groupkit.exercises.builtin.raft import written_runs
from groupkit.exercises.exercise import Section
from groupkit.exercises.grading.results import as_result
from groupkit.textbook import Raft
from tests.exercises import styles
from tests.exercises.solutions import raft
from tests.helpers import unwrapped

pytestmark = pytest.mark.further

REMARK = "Note: a refused vote should not restart the election timer (this costs no points)."
STYLES = ["", "slow", "nacks", "pre-vote", "heartbeats slow one-entry fast-backup no-op pre-vote nacks"]


class RestartsForEachRequest(Raft):
    def on_request_vote(self, sender, term, last_index, last_term):
        super().on_request_vote(sender, term, last_index, last_term)
        if self.role != "leader":
            self.wait_for_leader()


class RestartsForEachNewTerm(Raft):
    def see_term(self, term):
        if term > self.term:
            self.wait_for_leader()
        super().see_term(term)


class RestartsWhenItStepsDown(Raft):
    def see_term(self, term):
        if term > self.term and self.role != "follower":
            self.wait_for_leader()
        super().see_term(term)


class StyledWithRestart(styles.Raft):
    def receive(self, sender, kind, /, **fields):
        super().receive(sender, kind, **fields)
        if kind in ("ask", "poll") and self.role == "follower":
            self.on_start()


def with_timeouts(protocol, low, high):
    return type("Mine", (protocol,), {"election_timeout": lambda self: (low, high)})


def quick_grade(solution):
    """Returns the grade of the exercise ``raft``, with a single short run in place of its parts."""
    exercise = copy(exercises.raft)
    exercise._parts, exercise._advice = [Section("calm", "", [written_runs.calm])], ()
    grade = exercise.check(solution)
    assert grade, grade
    return grade


@pytest.mark.parametrize("timeouts", [(0.15, 0.3), (0.1, 0.5), (1.0, 1.2)])
@pytest.mark.parametrize(
    ("protocol", "has_bug"),
    [(Raft, False), (RestartsWhenItStepsDown, False), (RestartsForEachRequest, True), (RestartsForEachNewTerm, True)],
)
def test_grader_gives_an_election_timer_hint_only_if_a_follower_restarts_it_after_refusing_a_vote(
    protocol, has_bug, timeouts
):
    assert (REMARK in unwrapped(quick_grade(with_timeouts(protocol, *timeouts)))) == has_bug


@pytest.mark.parametrize("style", STYLES)
def test_grader_hint_about_election_timer_restarts_does_not_depend_on_the_coding_style(style):
    assert REMARK not in unwrapped(quick_grade(styles.made(styles.Raft, style)))
    assert REMARK in unwrapped(quick_grade(styles.made(StyledWithRestart, style)))


@pytest.mark.parametrize(("solution", "has_bug"), [(raft.Server, True), (raft.Poller, False), (raft.Stepwise, False)])
def test_grader_hint_about_election_timer_restarts_does_not_depend_on_the_timer_implementation(solution, has_bug):
    """``Server.newer_term`` restarts the timer for each higher term, in any role."""
    assert (REMARK in unwrapped(quick_grade(solution))) == has_bug


def test_grader_hint_about_election_timer_restarts_is_displayed_but_not_exported():
    right, wrong = [quick_grade(with_timeouts(protocol, 0.15, 0.3)) for protocol in (Raft, RestartsForEachNewTerm)]
    assert REMARK in wrong._repr_html_()
    assert wrong.warnings == right.warnings == ()
    assert as_result(wrong, "mine.py").grade["notes"] == []
    assert "election timer" in as_result(wrong, "mine.py").printed


@pytest.mark.slow
@pytest.mark.usefixtures("brief_grading")
def test_vote_solution_that_restarts_the_election_timer_gets_full_marks_and_a_hint():
    class Mine(exercises.vote.Start):
        def grants_vote(self, candidate, term, last_index, last_term):
            if self.role == "follower":
                self.wait_for_leader()
            return Raft.grants_vote(self, candidate, term, last_index, last_term)

    grade = exercises.vote.check(Mine)
    assert grade.score == 1 and REMARK in unwrapped(grade)


SUBMISSION = """
from groupkit.textbook import Raft

class Mine(Raft):
    def grants_vote(self, candidate, term, last_index, last_term):
        self.wait_for_leader()
        mine = (self.term_at(len(self.log)), len(self.log))
        return term >= self.term and (last_term, last_index) >= mine and self.vote in (None, candidate)
"""


@pytest.mark.slow
@pytest.mark.usefixtures("brief_grading")
def test_grading_command_prints_the_election_timer_hint_but_omits_it_from_the_json_file(tmp_path, capsys):
    solution, result = tmp_path / "vote.py", tmp_path / "grade.json"
    solution.write_text(SUBMISSION, encoding="utf-8")
    assert main(["vote", str(solution), "--json", str(result)]) == 0
    assert REMARK in unwrapped(capsys.readouterr().out)
    assert json.loads(result.read_text(encoding="utf-8"))["notes"] == []
