"""Makes the change that each lesson invites, chooses the right answer, and checks the mark and the explanation."""

import re

import pytest

from groupkit_widgets import predict
from tests.helpers import virtual
from tests.notebooks.changes import CHANGES
from tests.notebooks.curious_reader import CuriousReader
from tests.notebooks.lesson_cells import LESSONS, REVEAL, is_a
from tests.notebooks.slow_reader import no_wall_time_and_no_pictures  # noqa: F401
from tests.notebooks.student import cells


def test_each_lesson_invites_one_change_and_has_a_test_for_it():
    numbers = range(1, len(LESSONS) + 1)
    invitations = {number: sum(cell.source.count("**Change it:**") for cell in cells(number)) for number in numbers}
    assert invitations == dict.fromkeys(numbers, 1) | {5: 0}  # Lesson 5 has a slider instead; see test_sliders.py.
    assert {change.lesson for change in CHANGES} == set(numbers)


def choose(question, choices):
    buttons = {button.description[2:]: button for button in question.children[1].children}
    for choice in choices:
        buttons[choice].click()


@pytest.mark.further
@pytest.mark.parametrize("change", CHANGES, ids=lambda change: f"lesson_{change.lesson:02}")
@virtual
async def test_right_answer_to_a_changed_experiment_can_be_chosen_and_is_explained(change, monkeypatch):
    monkeypatch.setattr(predict, "_guesses", {})
    reader = CuriousReader(change.lesson, monkeypatch)
    changed, sources = reader.edit(change.old, change.new), reader.sources
    last = next(position for position in range(changed, len(sources)) if REVEAL.search(sources[position]))
    checks = {cell.source for cell in reader.cells if is_a("check", cell)}
    for position, source in enumerate(sources[:last]):
        if source in checks:  # The checks take most of the time, so only define the unsolved task.
            sources[position] = source.rpartition("\n\n\n")[0] or "pass"
        await reader.run_cell(position)

    choose(await reader.run_code(sources[last - 1]), change.choices)
    printed = await reader.run_cell(last)
    _, _, reveal = printed.partition("✓ You chose")
    assert change.explanation in reveal and "Why" not in reveal, printed
    assert re.search(change.measured, reveal.partition("In this run:")[2]), printed
