"""Reruns only a question and its experiment: immediately, and after each later section.

Each question is tried in the unchanged lesson, and after each change that its lesson invites. The student always
chooses the answer that ``claims/`` or ``changes.py`` lists. An experiment must either mark that answer as right, or
mark nothing and name a cell. Rerunning the lesson from that cell must then lead to the mark.

An explanation is true if it describes the run for which it was written. A rerun must therefore measure and explain the
same as the experiment did when the cells ran in order.
"""

import re

import pytest

from tests.notebooks.changes import CHANGES
from tests.notebooks.clicking_student import ADVICE, clicking_student, is_marked_right
from tests.notebooks.lesson_cells import LESSONS, expected_results

# CI runs these lessons, which continue clusters or reuse their names, with the last of their changes.
LESSONS_IN_CI = {1, 2, 3, 7, 8, 9, 16}


class Rereader:
    """Runs a student's cells, follows any advice, and checks each mark."""

    def __init__(self, student, number):
        self.student, self.number = student, number
        self.history = []  # the positions of the cells that have run
        self.first_marks = {}  # by the position of the experiment
        self.changes = {}  # the change that has been made, by the position of the experiment that it affects

    def run(self, position, may_advise=True):
        self.history.append(position)
        printed = self.student.read_cell(position)
        context = f"after the cells {self.history}:\n{printed}"
        if ADVICE.search(printed):
            assert may_advise and "You chose" not in printed, context
            for advised in self.student.advised_cells(position, printed):
                self.run(advised, may_advise=False)
        elif position in self.student.answers:
            assert is_marked_right(printed), context
            self._check_explanation(position, printed[printed.index("✓ You chose") :], context)

    def _check_explanation(self, position, mark, context):
        if change := self.changes.get(position):
            assert change.explanation in mark and re.search(change.measured, mark), context
        assert mark == self.first_marks.setdefault(position, mark), context

    def repeat(self, experiment):
        self.run(experiment - 1)
        self.run(experiment)

    def make(self, change):
        """Edits a cell, and repeats the question and its experiment."""
        student = self.student
        edited = student.position_of(change.old)
        experiment = student.experiment_after(edited)
        student.sources[edited] = student.sources[edited].replace(change.old, change.new)
        student.answers[experiment], self.changes[experiment] = change.choices, change
        del self.first_marks[experiment]
        for position in range(edited, experiment - 1):  # An edit takes effect only once its cell has run.
            self.run(position)
        self.repeat(experiment)


def cases():
    for number, path in enumerate(LESSONS, start=1):
        changes = [change for change in CHANGES if change.lesson == number]
        for question in range(len(expected_results(path))):
            for count, change in enumerate([None, *changes]):
                name = f"lesson_{number:02}-question_{question + 1}-{f'change_{count}' if change else 'unchanged'}"
                is_in_ci = number in LESSONS_IN_CI and count == len(changes)
                yield pytest.param(number, question, change, id=name, marks=[pytest.mark.further] * is_in_ci)


@pytest.mark.slow
@pytest.mark.parametrize("number, question, change", list(cases()))
def test_rerun_of_an_experiment_marks_the_right_prediction_or_names_a_cell_that_leads_to_the_mark(
    number, question, change
):
    with clicking_student(number) as student:
        reader, sections = Rereader(student, number), student.sections
        experiment = sorted(student.answers)[question]
        changed = student.experiment_after(student.position_of(change.old)) if change else -1
        for position in range(len(sections)):
            reader.run(position)
            if position == changed:
                reader.make(change)
            ends_section = sections[position] not in sections[position + 1 :]
            is_due = position == experiment or (ends_section and position > experiment)
            if is_due and position >= changed:  # The unchanged case covers the earlier reruns.
                reader.repeat(experiment)


def read_cells(student, last):
    for position in range(student.position_of(last) + 1):
        student.read_cell(position)


@pytest.mark.further
@pytest.mark.parametrize(
    "number, rerun, later",
    [
        (1, "reveal_leader", "Increment(4)"),
        (3, "reveal_response", "reveal_orders"),
        (9, "reveal_partition", "read at c"),
    ],
)
def test_unchanged_rerun_of_a_reveal_leaves_the_later_steps_ready_to_run(number, rerun, later):
    with clicking_student(number) as student:
        read_cells(student, later)
        student.read_cell(student.position_of(rerun))
        assert not ADVICE.search(student.read_cell(student.position_of(later)))


@pytest.mark.further
@pytest.mark.parametrize("start, check, section", [("split =", "check_discarded", 2), ("mesh =", "check_cuts", 7)])
def test_lesson_02_check_names_the_cell_to_run_if_another_section_has_replaced_its_cluster(start, check, section):
    with clicking_student(2) as student:
        read_cells(student, "reveal_cut")
        student.read_cell(student.position_of(start))
        assert "Rerun" not in student.read_cell(student.position_of(check))
        student.read_cell(student.position_of("reveal_cut"))
        assert f"Rerun the first cell of section {section}." in student.read_cell(student.position_of(check))


@pytest.mark.further
@pytest.mark.parametrize("rerun", ["choose_delay", "reveal_milk"])
def test_lesson_03_button_says_which_cell_to_run_if_another_cell_has_closed_the_shop(rerun):
    with clicking_student(3) as student:
        read_cells(student, "order_rice")
        texts = []
        for cell in rerun, "order_rice":
            student.read_cell(student.position_of(cell))
            student.notebook.click("button.click()")
            student.read()
            texts.append(student.notebook.peek("page.value"))
    assert texts[0] == "Rerun this cell to reopen the shop." and texts[1].startswith("After order")
