"""Tests that the classes which lessons 16 and 17 print in their text are the ones that their set-up cells import."""

import ast
import inspect
import re

import pytest

from groupkit.exercises.grading.handed_out import classes_in
from tests.notebooks.definitions import cells_of
from tests.notebooks.lesson_cells import module_of


def without_annotations(module):
    tree = ast.parse(inspect.getsource(module))
    for node in ast.walk(tree):
        if isinstance(node, ast.ClassDef):
            node.body = [one for one in node.body if not isinstance(one, ast.AnnAssign) or one.value]
        elif isinstance(node, ast.FunctionDef):
            node.returns = None
        elif isinstance(node, ast.arg):
            node.annotation = None
    return ast.unparse(tree)


@pytest.mark.parametrize("number, names", [(16, ["Phase1", "Coordinator"]), (17, ["Phase1", "Proposer", "Paxos"])])
def test_listed_classes_and_solutions_are_the_same_as_in_the_package(number, names):
    cells = cells_of(number)
    defined = dict(classes_in(without_annotations(module_of(cells[1]))))
    blocks = [block for cell in cells for block in re.findall(r"```python\n(class .*?)```", cell.source, re.DOTALL)]
    listed = {name.removeprefix("My"): body for block in blocks for name, body in classes_in(block)}
    assert listed == {name: defined[name] for name in names}
