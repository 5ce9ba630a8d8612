"""Tests that the classes which lessons 16 and 17 print in their text are the ones that their set-up cells define."""

import re

import pytest

from groupkit.exercises.grading.handed_out import classes_in
from tests.notebooks.definitions import cells_of
from tests.notebooks.lesson_cells import is_a


@pytest.mark.parametrize("number, names", [(16, ["Phase1", "Coordinator"]), (17, ["Phase1", "Proposer", "Paxos"])])
def test_listed_classes_and_solutions_are_the_same_as_in_the_set_up_cell(number, names):
    cells = cells_of(number)
    (defined,) = [dict(classes_in(cell.source)) for cell in cells if is_a("setup", cell)]
    blocks = [block for cell in cells for block in re.findall(r"```python\n(class .*?)```", cell.source, re.DOTALL)]
    listed = {name.removeprefix("My"): body for block in blocks for name, body in classes_in(block)}
    assert listed == {name: defined[name] for name in names}
