"""Tests that an answer gets the same grade in a whole current lesson as in the definitions of an earlier copy."""

import json
import re
from pathlib import Path

import pytest

from groupkit import exercises
from groupkit.exercises.grading.grading_process import judge
from tests.exercises.grading.submitted_files import notebook
from tests.notebooks.definitions import cells_of
from tests.notebooks.lesson_cells import solution_of, with_separate_checks

pytestmark = [pytest.mark.further, pytest.mark.slow]

TASKS = [  # The lesson, the exercise, the student's class, and a replacement that adds a bug to the solution.
    (11, "vote", "MyVote", ("term != self.term", "False")),
    (11, "timeout", "MyTimeout", ("low, 2 * low", "0.15, 0.3")),
    (16, "two_phase_commit", "MyCoordinator", ("if self.decision is None:", "if True:")),
    (17, "acceptor", "MyPaxos", ('("promised", "accepted")', '("accepted",)')),
]


@pytest.mark.sampled(1)
@pytest.mark.parametrize("has_bug", [True, False])
@pytest.mark.parametrize("number, exercise, name, bug", TASKS)
def test_answer_gets_the_same_score_in_old_and_new_copies_of_a_lesson(number, exercise, name, bug, has_bug, load):
    is_task = re.compile(rf"class {name}\(").match
    cells = with_separate_checks(cells_of(number))
    (answer,) = [solution_of(cell, cells[index:]) for index, cell in enumerate(cells) if is_task(cell.source)]
    answer = answer.replace(*bug) if has_bug else answer
    (old,) = Path(__file__).parent.glob(f"lessons_0_18_0/{number}_*.json")
    scores = []
    for copy in (json.loads(old.read_bytes()), [cell.source for cell in cells if cell.cell_type == "code"]):
        loaded = load(notebook(*[answer if is_task(source) else source for source in copy]))
        grade = judge(getattr(exercises, exercise), loaded, "mine.ipynb").grade
        assert grade["classes"][:1] == [name], grade
        scores.append(grade["score"])
    assert scores[0] == scores[1] and (scores[0] < 1) == has_bug
