"""Finds the lessons, their tagged cells and the solutions of their tasks."""

import ast
import importlib
import inspect
import re
from pathlib import Path

from nbformat.v4 import new_code_cell

HERE = Path(__file__).parent
LESSONS = sorted((HERE.parents[1] / "notebooks").glob("*.ipynb"))
SOLUTION = re.compile(r">A solution</summary>.*?```python\n(.*?)```", re.DOTALL)
REVEAL = re.compile(r"\.reveal\w*\(")
CHECK = re.compile(r"lesson\.check(?!point)")
VERDICT = re.compile(r"(?m)^(Right|Not yet|Not written yet)\b")
PASSED = re.compile(r"(?m)^Right\b|^holds: |^<\w+: (\d+) of \1 parts passed")


def is_a(tag, cell):
    return tag in cell.metadata.get("tags", ())


def is_check(cell):
    return cell.cell_type == "code" and (is_a("check", cell) or bool(CHECK.search(cell.source)))


def expected_results(path):
    """Returns the result of each of a lesson's questions, as ``claims/`` lists them."""
    return re.findall(r"(?m)^= (.*)", (HERE / "claims" / f"{path.stem}.txt").read_text(encoding="utf-8"))


def module_of(setup):
    """Returns the module from which a set-up cell imports its ``Lesson``."""
    return importlib.import_module(re.search(r"from (\S+) import .*\bLesson\b", setup.source)[1])


def prose_of(cell):
    """Returns the text of a Markdown cell, or the strings in the module that the set-up cell imports."""
    if is_a("setup", cell):
        source = inspect.getsource(module_of(cell))
        return " ".join(str(node.value) for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Constant))
    return cell.source if cell.cell_type == "markdown" else ""


def with_separate_checks(cells):
    """Splits each cell that is tagged both "task" and "check" in two. The check follows its last two blank lines."""
    separated = []
    for cell in cells:
        if is_a("task", cell) and is_a("check", cell):
            task, _, check = cell.source.rpartition("\n\n\n")
            assert task, f"two blank lines must separate the task from its check: {check}"
            separated.append(new_code_cell(task, metadata={"tags": ["task"]}))
            separated.append(new_code_cell(check, metadata={"tags": ["check"]}))
        else:
            separated.append(cell)
    return separated


def solution_of(task, later):
    """Returns the code of the first solution after a task. An indented solution is appended to the task's class."""
    for cell in later:
        if hidden := SOLUTION.search(cell.source):
            return f"{task.source}\n{hidden[1]}" if hidden[1].startswith(" ") else hidden[1]
    raise AssertionError(f"no solution for {task.source}")
