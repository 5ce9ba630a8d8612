"""Tests that the built-in exercises pass correct solutions, and fail wrong ones with helpful feedback.

The correct solutions are in ``solutions/``. ``mistakes.py`` lists each wrong one with the feedback that it must get.
"""

from __future__ import annotations

from importlib import import_module

import pytest

from groupkit import Node, exercises
from groupkit.exercises.__main__ import ALL
from groupkit.textbook import Raft
from tests.exercises import mistakes
from tests.exercises.builtin.single_parts import AlwaysAborts, only
from tests.exercises.solutions import append, paxos, raft, two_phase_commit
from tests.helpers import unwrapped

pytestmark = pytest.mark.further


def correct_solutions() -> list:
    """Returns a test parameter for each solution in ``solutions/``, with the name of its exercise."""
    found = []
    for name in ALL:
        module = import_module(f"tests.exercises.solutions.{name}")
        own = [one for one in vars(module).values() if isinstance(one, type) and one.__module__ == module.__name__]
        many = module.PAIRS if name == "two_phase_commit" else [(one,) for one in own if issubclass(one, Node)]
        for one in many:
            # In CI, the lessons grade a correct solution of each of the other exercises.
            marks = [pytest.mark.further] if one == (paxos.Paxos,) else []
            found.append(pytest.param(name, one, id=f"{name}: {one[0].__name__}", marks=marks))
    return found


@pytest.mark.slow
@pytest.mark.parametrize("name, solution", correct_solutions())
def test_correct_solution_gets_full_marks_without_warnings(name, solution):
    grade = getattr(exercises, name).check(*solution)
    assert grade, grade
    assert grade.score == 1 and not grade.taken and not grade.warnings
    restarts_timer_for_each_new_term = solution == (raft.Server,)
    assert ("should not restart the election timer" in unwrapped(grade)) == restarts_timer_for_each_new_term


@pytest.mark.slow
@pytest.mark.parametrize("name", ["disk", "vote", "append", "commit", "raft"])
def test_textbook_raft_passes_the_raft_exercises(name):
    assert getattr(exercises, name).check(Raft)


@pytest.mark.slow
def test_two_phase_commit_passes_if_a_restarted_worker_keeps_asking_for_the_decision():
    grade = exercises.two_phase_commit.check(two_phase_commit.AnsweringCoordinator, two_phase_commit.AskingWorker)
    assert grade, grade


def wrong_solutions() -> list:
    """Returns a test parameter for each wrong solution. CI runs the first one of each exercise."""
    found, seen = [], set()
    for name, solution, part, words in mistakes.ALL:
        marks = [] if name in seen else [pytest.mark.further]
        found.append(pytest.param(name, solution, part, words, id=f"{name}: {solution[-1].__name__}", marks=marks))
        seen.add(name)
    return found


@pytest.mark.slow
@pytest.mark.parametrize("name, solution, part, words", wrong_solutions())
def test_wrong_solution_fails_the_expected_part_with_the_expected_feedback(name, solution, part, words):
    (failed,) = only(name, part).check(*solution).parts
    assert not failed.passed
    for word in words:
        assert word in failed.text
    assert "\nRead " in failed.text
    assert (failed.cluster is None) == (name == "acceptor")


@pytest.mark.slow
@pytest.mark.parametrize("name, solution, words", mistakes.WARNED, ids=[one[2][0] for one in mistakes.WARNED])
@pytest.mark.parametrize("is_brief", [True, False], ids=["first runs", "all runs"])
def test_bug_in_code_that_the_exercise_does_not_ask_for_gives_a_warning_and_costs_no_points(
    is_brief, name, solution, words, request
):
    if is_brief:
        request.getfixturevalue("brief_grading")
    grade = getattr(exercises, name).check(*solution)
    (warning,) = grade.warnings
    assert grade.points() == 1 and all(word in warning for word in words) and warning in unwrapped(grade)


@pytest.mark.slow
def test_5_3_commit_rule_that_stalls_under_a_steady_stream_of_commands_fails():
    (failed,) = only("commit", "commands are committed").check(mistakes.ExactMatch).parts
    assert not failed.passed and "committed none of" in failed.text


IDLE = {
    "two_phase_commit": (AlwaysAborts, two_phase_commit.Worker),
    "paxos": (type("Mine", (paxos.Paxos,), {"on_accepted": lambda *_, **__: None}),),
    "raft": (type("Mine", (raft.Stepwise,), {"on_stored": lambda *_, **__: None}),),
    "vote": (type("Mine", (exercises.vote.Start,), {"grants_vote": lambda *_, **__: False}),),
    "append": (type("Mine", (append.Slices,), {"fits": lambda *_, **__: False}),),
    "commit": (type("Mine", (exercises.commit.Start,), {"can_commit": lambda *_, **__: False}),),
}


@pytest.mark.slow
@pytest.mark.parametrize("name", IDLE)
def test_solution_that_makes_no_progress_fails_every_part_of_its_exercise(name):
    grade = ALL[name].check(*IDLE[name])
    assert all("\nThe run: " in part.text for part in grade.parts), str(grade)


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("factor", [0.25, 0.5, 1, 2, 4])
def test_raft_follower_that_commits_up_to_its_own_log_length_fails_with_scaled_timers(factor):
    class Mine(raft.Stepwise):
        def after(self, seconds, method):
            scaled = [factor * one for one in seconds] if isinstance(seconds, tuple) else factor * seconds
            super().after(scaled, method)

        def on_append(self, sender, prev, of, entries, done):
            super().on_append(sender, prev, of, entries, done)
            if self.terms()[prev : prev + 1] == [of]:
                self.committed = max(self.committed, min(done, len(self.log)))

    assert "State Machine Safety" in only("raft", "log").check(Mine).parts[0].text


def test_grader_is_tested_with_at_least_10_correct_and_20_wrong_sample_solutions():
    assert len(correct_solutions()) >= 10 and len(mistakes.ALL) >= 20
