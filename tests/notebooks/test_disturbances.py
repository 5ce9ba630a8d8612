"""Disturbs each experiment of each lesson, and checks that the student then reads the same as without the disturbance.

An *experiment* is a cell that reveals an answer, or that prepares, shows or continues a cluster. The disturbances are
generated from the lesson:

- Before the cell, the student clicks each peer, link and button, one at a time.
- While the cell runs, the student clicks them all, and presses each button of the clock.
- Before the cell, the student reruns each earlier cell, or the cell itself.

The student always chooses the answer that ``claims/`` lists. No cell may hang or raise. The expected output is that of
a student who clicks nothing, apart from the note that the cluster was put back. Only after a rerun may a cell name a
section to start from instead, and that must lead to the expected output.
"""

import re
from collections.abc import Callable
from functools import partial
from random import Random
from typing import NamedTuple

import pytest

from groupkit_lessons.base import PUT_BACK
from tests.notebooks.changes import CHANGES
from tests.notebooks.clicking_student import ADVICE, clicking_student, code_cells_of, is_marked_right
from tests.notebooks.dashboard_clicks import CLOCK_CLICKS, all_clicks
from tests.notebooks.lesson_cells import LESSONS, REVEAL

CONTINUES = re.compile(r"lesson\.(resume|play_round_trip)\(")
PREPARES = re.compile(r"lesson\.(checkpoint|watch|show|start|start_over|start_from|play)\(")
GUARD = re.compile(r"lesson\.(resume|checkpoint)\(")
SHARES_OF_A_CELL = (0.3, 0.7)  # when a click comes while a cell is awaiting
MIN_CLICKABLE_SECONDS = 0.5
NUMBERS = range(1, len(LESSONS) + 1)
LESSONS_IN_CI = (1, 2, 3, 9, 10, 13, 14, 16)
CASES_IN_CI = 20  # for each of these lessons


class Case(NamedTuple):
    """``disturb`` is called just before the cell at ``position`` runs."""

    position: int
    description: str
    disturb: Callable[[], object]
    may_advise: bool = False
    notes: int | None = None  # how often the cells must say that the cluster was put back, if that is known


class Trial:
    """Runs a lesson without disturbances up to the cell ``last``, and then repeats parts of it with one each."""

    def __init__(self, student, last):
        self.student, self.notes = student, 0
        self.expected, self.seconds, self.clicks = {}, {}, {}  # by the position of the cell
        self.origins = {}  # the cell that has shown the cluster which is in the dashboard after each cell
        for position in range(last + 1):
            before, self.clicks[position] = student.shown, all_clicks(student.shown)
            self.expected[position], self.seconds[position] = student.run(position)
            self.origins[position] = self.origins.get(position - 1) if student.shown is before else position
            student.read()
            assert PUT_BACK not in self.expected[position], "nothing has changed the cluster"
            assert is_marked_right(self.expected[position]) or position not in student.answers, self.expected[position]

    def cases(self, position):
        student = self.student
        for requests in self.clicks[position]:
            is_fault = requests[0]["do"] == "verb"
            notes = 1 if is_fault and CONTINUES.search(student.sources[position]) else None
            yield Case(position, f"after {requests}", partial(student.click, *requests), notes=notes)
        for share in SHARES_OF_A_CELL if self.seconds[position] >= MIN_CLICKABLE_SECONDS else ():
            seconds = share * self.seconds[position]
            click_all = partial(student.click_all_during_next_cell, seconds)
            yield Case(position, f"all clicks at {share:.0%}", click_all, notes=0)
            for request in CLOCK_CLICKS:
                press = partial(student.press_during_next_cell, seconds, request)
                yield Case(position, f"{request} at {share:.0%}", press)
        # Each run of lesson 10's cell plays another round trip, as its text says.
        is_repeatable = "play_round_trip" not in student.sources[position]
        for other in range(position + is_repeatable):
            yield Case(position, f"after rerunning cell {other}", partial(self._rerun, other), may_advise=True)

    def _rerun(self, position):
        printed = self.student.read_cell(position)
        assert "✗ You chose" not in printed, printed

    def check(self, case):
        """Prepares an experiment again, disturbs it, and runs it together with the cells that continue it."""
        position, sources = case.position, self.student.sources
        origin = self.origins[position - 1] if self.clicks[position] else position - 1
        for earlier in range(origin, position):
            # The cells in between matter only if they continue the cluster, or ask the question.
            if earlier in (origin, position - 1) or CONTINUES.search(sources[earlier]):
                self.student.read_cell(earlier)
        case.disturb()
        self.notes = 0
        same_cluster = [later for later, cell in self.origins.items() if cell == self.origins[position]]
        last = max([position, *(later for later in same_cluster if CONTINUES.search(sources[later]))])
        for later in range(position, last + 1):
            self._compare(later, case.may_advise)
        assert case.notes in (None, self.notes), f"{self.notes} notes say that the cluster was put back"

    def _compare(self, position, may_advise):
        student = self.student
        printed = student.read_cell(position)
        self.notes += printed.count(PUT_BACK)
        if may_advise and ADVICE.search(printed):
            assert "You chose" not in printed, printed
            for advised in student.advised_cells(position, printed):
                self._compare(advised, may_advise=False)
        elif may_advise and "You chose" not in printed and position in student.answers:
            # Rerunning the set-up cell or the question has cleared the choice.
            self._compare(position - 1, may_advise=False)
            self._compare(position, may_advise=False)
        else:
            assert printed.replace(f"{PUT_BACK}\n", "") == self.expected[position], f"cell {position}: {printed!r}"

    def check_all(self, cases):
        problems = []
        for case in cases:
            try:
                self.check(case)
            except Exception as error:
                problems.append(f"cell {case.position}, {case.description}: {error!r:.400}")
        if problems:
            pytest.fail("\n".join(problems), pytrace=False)


def experiments_in(sources):
    patterns = REVEAL, CONTINUES, PREPARES
    return [position for position, source in enumerate(sources) if any(one.search(source) for one in patterns)]


@pytest.mark.slow
@pytest.mark.parametrize("number", NUMBERS, ids="lesson_{:02}".format)
def test_no_click_and_no_rerun_changes_what_an_experiment_says(number):
    with clicking_student(number) as student:
        positions = experiments_in(student.sources)
        assert set(student.answers) <= set(positions) and student.answers
        trial = Trial(student, last=positions[-1])
        trial.check_all([case for position in positions for case in trial.cases(position)])


@pytest.mark.further
@pytest.mark.parametrize("number", LESSONS_IN_CI, ids="lesson_{:02}".format)
def test_sample_of_the_clicks_and_reruns_changes_nothing_that_an_experiment_says(number):
    with clicking_student(number) as student:
        positions = experiments_in(student.sources)
        trial = Trial(student, last=positions[-1])
        cases = [case for position in positions for case in trial.cases(position)]
        trial.check_all(sorted(Random(number).sample(cases, CASES_IN_CI), key=lambda case: case.position))


@pytest.mark.slow
@pytest.mark.parametrize(
    "change",
    [change for change in CHANGES if change.lesson in (1, 2, 7, 9, 13, 16)],  # The others have no live dashboard.
    ids=lambda change: f"lesson_{change.lesson:02}",
)
def test_no_click_changes_what_an_edited_experiment_says(change):
    with clicking_student(change.lesson) as student:
        reveal = student.make(change)
        trial = Trial(student, last=reveal)
        assert re.search(change.measured, trial.expected[reveal])
        trial.check_all([case for case in trial.cases(reveal) if not case.may_advise])


def test_only_a_cell_that_both_continues_and_prepares_a_run_has_two_lines_of_guard():
    guards = {
        (number, tuple(GUARD.findall(cell.source)))
        for number in NUMBERS
        for cell in code_cells_of(number)
        if len(GUARD.findall(cell.source)) > 1
    }
    assert guards == {(1, ("resume", "checkpoint")), (14, ("resume", "checkpoint"))}


def test_lesson_01_marks_the_prediction_after_pause_and_play_during_the_election():
    with clicking_student(1) as student:
        election = student.position_of("reveal_leader")
        for position in range(election):
            student.run(position)
        student.press_during_next_cell(1, {"do": "pause"}, hesitation=20)
        printed, seconds = student.run(election)
    assert is_marked_right(printed) and seconds > 20
