"""Correct solutions pass, however they are written; each usual mistake is found, and its text helps."""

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


def correct() -> list:
    """Each solution in ``solutions/``, with the name of its exercise."""
    found = []
    for name in ALL:
        module = import_module(f"tests.exercises.solutions.{name}")
        own = [one for one in vars(module).values() if isinstance(one, type) and one.__module__ == module.__name__]
        many = module.PAIRS if name == "two_phase_commit" else [(one,) for one in own if issubclass(one, Node)]
        marks = [pytest.mark.slow] if name in ("paxos", "raft") else []
        found += [pytest.param(name, one, id=f"{name}: {one[0].__name__}", marks=marks) for one in many]
    return found


@pytest.mark.slow
@pytest.mark.parametrize("name, solution", correct())
def test_a_correct_solution_passes(name, solution):
    grade = getattr(exercises, name).check(*solution)
    assert grade, grade
    assert grade.score == 1 and not grade.taken and not grade.warnings
    restarts_timer_for_each_new_term = solution == (raft.Server,)
    assert ("should not restart the election timer" in unwrapped(grade)) == restarts_timer_for_each_new_term


@pytest.mark.slow
@pytest.mark.parametrize("name", ["vote", "append", "commit", "disk", "raft"])
def test_the_textbook_passes_too(name):
    assert getattr(exercises, name).check(Raft)


@pytest.mark.slow
def test_a_restarted_worker_may_ask_for_the_decision_for_ever():
    grade = exercises.two_phase_commit.check(two_phase_commit.AnsweringCoordinator, two_phase_commit.AskingWorker)
    assert grade, grade


@pytest.mark.sampled(1)
@pytest.mark.parametrize(
    "name, solution, part, words", mistakes.ALL, ids=[f"{one[0]}: {one[1][-1].__name__}" for one in mistakes.ALL]
)
def test_a_mistake_is_found(name, solution, part, words):
    (failed,) = only(name, part).check(*solution).parts
    assert not failed.passed
    for word in words:
        assert word in failed.text
    assert "\nRead " in failed.text
    assert (failed.cluster is None) == (name == "acceptor")


@pytest.mark.slow
@pytest.mark.parametrize("name, solution, words", mistakes.WARNED, ids=[one[2][0] for one in mistakes.WARNED])
def test_a_mistake_beyond_the_task_gives_a_warning_and_costs_no_points(name, solution, words):
    grade = getattr(exercises, name).check(*solution)
    (warning,) = grade.warnings
    assert grade.points() == 1 and all(word in warning for word in words) and warning in unwrapped(grade)


@pytest.mark.slow
def test_5_3_a_rule_that_commits_only_while_no_command_arrives_loses_marks():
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
def test_every_part_asks_for_progress(name):
    grade = ALL[name].check(*IDLE[name])
    assert all("\nThe run: " in part.text for part in grade.parts), str(grade)


@pytest.mark.sampled(1)
@pytest.mark.parametrize("factor", [0.25, 0.5, 1, 2, 4])
def test_a_commit_up_to_the_own_length_is_found_with_any_timers(factor):
    class Mine(raft.Stepwise):
        def after(self, seconds, method):
            scaled = [factor * one for one in seconds] if isinstance(seconds, tuple) else factor * seconds
            super().after(scaled, method)

        def on_append(self, sender, prev, of, entries, done):
            super().on_append(sender, prev, of, entries, done)
            if self.terms()[prev : prev + 1] == [of]:
                self.committed = max(self.committed, min(done, len(self.log)))

    assert "State Machine Safety" in only("raft", "log").check(Mine).parts[0].text


def test_there_are_enough_of_both():
    assert len(correct()) >= 10 and len(mistakes.ALL) >= 20
