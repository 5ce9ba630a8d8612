"""Loads what a lesson defines into this process, without running its experiments."""

import ast

import nbformat

from tests.notebooks.lesson_cells import LESSONS, is_a, solution_of, with_separate_checks

DEFINITIONS = ast.Import | ast.ImportFrom | ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef


def cells_of(number):
    return nbformat.read(LESSONS[number - 1], as_version=4).cells


def definitions(number):
    """Returns a namespace with the imports, classes, functions and plain data of a lesson, with its tasks solved.

    The set-up cell runs in full, so the namespace also contains the questions.
    """
    names = {"__name__": "lesson"}
    cells = with_separate_checks(cells_of(number))
    for place, cell in enumerate(cells):
        if cell.cell_type != "code":
            continue
        source = solution_of(cell, cells[place:]) if is_a("task", cell) else cell.source
        tree = compile(source, "lesson", "exec", flags=ast.PyCF_ONLY_AST | ast.PyCF_ALLOW_TOP_LEVEL_AWAIT)
        if not is_a("setup", cell):
            tree.body = [statement for statement in tree.body if is_definition(statement) or is_data(statement)]
        exec(compile(tree, "lesson", "exec"), names)
    return names


def is_definition(statement):
    """Returns whether a statement only defines something. A decorated coroutine is an app, which starts immediately."""
    is_app = isinstance(statement, ast.AsyncFunctionDef) and statement.decorator_list
    return isinstance(statement, DEFINITIONS) and not is_app


def is_data(statement):
    """Returns whether a statement only assigns plain data to a name, such as ``READ = ("read",)``."""
    if not isinstance(statement, ast.Assign) or isinstance(statement.targets[0], ast.Attribute):
        return False
    used = {node.id for node in ast.walk(statement.value) if isinstance(node, ast.Name)}
    return used <= {"Op", "READ", "write", "range", "number", "ConsensusConfig"}
