"""Tests that a cell which continues an experiment reads no variable that another section overwrites.

A student may rerun any section. If two sections assign the same variable, a later cell of one section would then
silently use the other section's value. The variables of each cell are found in its syntax tree.
"""

import ast
from collections import defaultdict

import pytest

from tests.notebooks.clicking_student import code_cells_of, sections_of_code_cells
from tests.notebooks.definitions import cells_of
from tests.notebooks.lesson_cells import LESSONS

FUNCTIONS = ast.FunctionDef | ast.AsyncFunctionDef | ast.Lambda
COMPREHENSIONS = ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp


class Variables(ast.NodeVisitor):
    """Finds the global variables that a cell assigns, and those whose earlier value it reads.

    A function can be called after any other cell has run, so each global variable that it uses counts as read.
    """

    def __init__(self, source):
        self.assigned, self.read = set(), set()
        self.visit(compile(source, "cell", "exec", flags=ast.PyCF_ONLY_AST | ast.PyCF_ALLOW_TOP_LEVEL_AWAIT))

    def visit(self, node):
        match node:
            case ast.Name(name, ast.Store()):
                self.assigned.add(name)
            case ast.Name(name) if name not in self.assigned:
                self.read.add(name)
            case ast.Assign(targets, value):
                for part in (value, *targets):
                    self.visit(part)
            case _ if isinstance(node, FUNCTIONS | ast.ClassDef):
                decorators = getattr(node, "decorator_list", [])  # These run immediately.
                node.decorator_list = []
                for decorator in decorators:
                    self.visit(decorator)
                self.read |= free_names(node)
            case _ if isinstance(node, COMPREHENSIONS):
                self.read |= free_names(node) - self.assigned
            case _:
                self.generic_visit(node)


def free_names(scope):
    """Returns the names that a function, a class or a comprehension uses without assigning them."""
    names = [node for node in ast.walk(scope) if isinstance(node, ast.Name)]
    parameters = {node.arg for node in ast.walk(scope) if isinstance(node, ast.arg)}
    return {name.id for name in names} - parameters - {name.id for name in names if isinstance(name.ctx, ast.Store)}


def overwritten_variables(sources, sections):
    """Returns the position of each cell that reads a variable which several sections assign, with that variable."""
    cells = [Variables(source) for source in sources]
    assigning = defaultdict(set)
    for cell, section in zip(cells, sections, strict=True):
        for name in cell.assigned:
            assigning[name].add(section)
    return [
        (position, name)
        for position, cell in enumerate(cells)
        for name in sorted(cell.read)
        if len(assigning[name]) > 1
    ]


def test_only_a_value_from_an_earlier_cell_can_be_overwritten():
    sources = ["leader = 1", "print(leader)", "leader = 2\nprint(leader)", "def show():\n    print(leader)"]
    assert overwritten_variables(sources, [1, 1, 2, 2]) == [(1, "leader"), (3, "leader")]
    assert overwritten_variables(sources, [1, 1, 1, 1]) == []


@pytest.mark.further
@pytest.mark.parametrize("number", range(1, len(LESSONS) + 1), ids="lesson_{:02}".format)
def test_no_cell_reads_a_variable_that_another_section_overwrites(number):
    # A cell that only clears the panel means the latest cluster, whichever section has started it.
    sources = [cell.source.replace("await cluster.close()", "pass") for cell in code_cells_of(number)]
    found = overwritten_variables(sources, sections_of_code_cells(cells_of(number)))
    assert [(name, sources[position]) for position, name in found] == []
