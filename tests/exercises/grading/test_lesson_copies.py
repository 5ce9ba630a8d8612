"""Tests that an answer gets the same grade in a whole current lesson as in the definitions of an earlier copy."""

import json
import re
from pathlib import Path

import pytest

from groupkit import exercises
from groupkit.exercises.grading.grading_process import judge
from groupkit_lessons.paxos import Paxos, Proposer
from tests.exercises.builtin.single_parts import only
from tests.exercises.grading.submitted_files import notebook
from tests.notebooks.definitions import cells_of
from tests.notebooks.lesson_cells import solution_of, with_separate_checks

pytestmark = pytest.mark.slow

TASKS = [  # The lesson, the exercise, the student's class, a replacement that adds a bug, and the part that finds it.
    (11, "vote", "MyVote", ("term != self.term", "False"), "one vote in each term"),
    (11, "timeout", "MyTimeout", ("low, 2 * low", "0.15, 0.3"), "200 to 300 ms"),
    (16, "two_phase_commit", "MyCoordinator", ("if self.decision is None:", "if True:"), "a worker fails"),
    (17, "acceptor", "MyPaxos", ('("promised", "accepted")', '("accepted",)'), "with crashes"),
]


@pytest.mark.parametrize("has_bug", [True, False])
@pytest.mark.parametrize("number, exercise, name, bug, part", TASKS)
def test_answer_gets_the_same_score_in_old_and_new_copies_of_a_lesson(
    number, exercise, name, bug, part, has_bug, load, monkeypatch
):
    monkeypatch.setattr(getattr(exercises, exercise), "_parts", only(exercise, part)._parts)
    is_task = re.compile(rf"class {name}\(").match
    cells = with_separate_checks(cells_of(number))
    (answer,) = [solution_of(cell, cells[index:]) for index, cell in enumerate(cells) if is_task(cell.source)]
    answer = answer.replace(*bug) if has_bug else answer
    old = [json.loads(path.read_bytes()) for path in Path(__file__).parent.glob(f"lessons_*/{number}_*.json")]
    scores = []
    for copy in (*old, [cell.source for cell in cells if cell.cell_type == "code"]):
        loaded = load(notebook(*[answer if is_task(source) else source for source in copy]))
        grade = judge(getattr(exercises, exercise), loaded, "mine.ipynb").grade
        assert grade["classes"][:1] == [name], grade
        scores.append(grade["score"])
    assert len(scores) >= 3 and len(set(scores)) == 1 and (scores[0] < 1) == has_bug


@pytest.mark.further
@pytest.mark.parametrize(
    "number, exercise, name, bases",
    [
        (11, "commit", "MyCommit", "LogRules, exercises.commit.Start"),
        (16, "two_phase_commit", "MyCoordinator", "Coordinator"),
        (17, "acceptor", "MyPaxos", "Paxos"),
    ],
)
def test_class_that_inherits_an_answer_from_the_lessons_package_earns_nothing(number, exercise, name, bases, load):
    answer = f"class {name}({bases}):\n    pass"
    sources = [cell.source for cell in with_separate_checks(cells_of(number)) if cell.cell_type == "code"]
    loaded = load(notebook(*[answer if source.startswith(f"class {name}(") else source for source in sources]))
    exercise = getattr(exercises, exercise)
    assert not judge(exercise, loaded, "mine.ipynb").grade["score"]
    grade = judge(exercise, loaded, "mine.ipynb", ",".join([name, *exercise.takes[1:]])).grade
    assert not grade["score"] and "which is an example from a lesson" in str(grade)


def test_check_awards_points_for_inheriting_a_scaffold_but_not_for_inheriting_an_answer():
    methods = {name: vars(Paxos)[name] for name in ("durable", "on_prepare", "on_accept")}
    assert exercises.acceptor.check(type("Mine", (Proposer,), methods)).points(10) == 10
    grade = exercises.acceptor.check(type("Mine", (Paxos,), {}))
    assert "Not graded: Mine takes its code from" in str(grade)
    with pytest.raises(exercises.NotGraded, match=r"groupkit_lessons\.paxos\.Paxos, which is an example"):
        grade.points(10)
