"""Tests that the check cells of the lessons reject wrong answers, and accept correct answers in other styles.

Most wrong answers here are mutants of the lessons' solutions, generated in the same way as for the graders. Typical
students' bugs and their feedback are in ``wrong_answers/``, which ``test_notebooks.py`` uses.

A lesson's module in ``right_answers/`` has up to three tables, in which its tasks are numbered from 0:

- ``STYLES`` lists correct answers in other styles, as (task, part of the solution, its replacement).
- ``SURVIVORS`` maps a task to the mutants that pass its check, each with the reason why it is correct.
- ``NEEDED_CELLS`` maps a task to fragments of the cells that must run before it.
"""

import ast
import importlib.util
import inspect
import runpy
import sys
import warnings
from copy import deepcopy

import matplotlib.pyplot as plt
import pytest

import groupkit
from tests.exercises.mutation.changes import mutants, replacements
from tests.notebooks.definitions import cells_of, definitions
from tests.notebooks.lesson_cells import HERE, PASSED, is_a, solution_of, with_separate_checks
from tests.notebooks.reading import captured_output

pytestmark = pytest.mark.further

TABLES = {int(path.stem[-2:]): runpy.run_path(str(path)) for path in sorted(HERE.glob("right_answers/*.py"))}
STYLES = [
    pytest.param(lesson, *style, id=f"lesson_{lesson:02}-{index}")
    for lesson, tables in TABLES.items()
    for index, style in enumerate(tables.get("STYLES", []))
]
MUTATED_TASKS = [
    pytest.param(lesson, task, id=f"lesson_{lesson:02}-{task}")
    for lesson, tables in TABLES.items()
    for task in tables.get("SURVIVORS", {})
]


class Task:
    def __init__(self, lesson, number):
        cells = with_separate_checks(cells_of(lesson))
        place = [place for place, cell in enumerate(cells) if is_a("task", cell)][number]
        self.given = {line.strip() for line in cells[place].source.splitlines()}
        self.solution = solution_of(cells[place], cells[place:])
        self._check = next(cell.source for cell in cells[place:] if is_a("check", cell))
        self.names = definitions(lesson)
        self.names["display"] = lambda widget: None
        needed = TABLES.get(lesson, {}).get("NEEDED_CELLS", {}).get(number, ())
        self._before = [cell.source for cell in cells if any(words in cell.source for words in needed)]

    def feedback(self, answer):
        """Returns what the check prints for an answer, or the repr of the exception that is raised."""
        names = dict(self.names)

        async def main():
            for source in (*self._before, answer, self._check):
                result = eval(compile(source, "cell", "exec", flags=ast.PyCF_ALLOW_TOP_LEVEL_AWAIT), names)
                if inspect.iscoroutine(result):
                    await result

        with captured_output() as printed, warnings.catch_warnings(action="ignore"):
            try:
                groupkit.run(main)
            except Exception as error:
                return repr(error)
            finally:
                plt.close("all")
        return printed.getvalue()


@pytest.mark.slow(ci=3)
@pytest.mark.parametrize("lesson, number, old, new", STYLES)
def test_lesson_check_accepts_a_correct_answer_in_another_style(lesson, number, old, new):
    task = Task(lesson, number)
    assert old in task.solution
    feedback = task.feedback(task.solution.replace(old, new))
    assert PASSED.search(feedback), feedback


def mutants_of_class(task, folder, monkeypatch):
    """Yields (line, change, source) for each mutant of a class. ``mutants`` requires the class to be in a file."""
    path = folder / "solution.py"
    path.write_text(task.solution, encoding="utf-8")
    module = importlib.util.module_from_spec(importlib.util.spec_from_file_location("solution", path))
    monkeypatch.setitem(sys.modules, "solution", module)
    vars(module).update({name: value for name, value in task.names.items() if not name.startswith("__")})
    exec(compile(task.solution, path, "exec"), vars(module))
    for mutant in mutants(getattr(module, ast.parse(task.solution).body[0].name)):
        place, change = mutant.change.split(" ", 1)
        yield int(place.split(":")[1]), change, mutant.source


def mutants_of_function(task):
    """Yields (line, change, source) for each mutant of a function, including a missing ``await`` or awaited call."""
    tree = ast.parse(task.solution)
    for node in ast.walk(tree):
        changes = [*replacements(node)]
        if isinstance(node, ast.Await):
            changes += [(node, node.value), (node, ast.Constant(None))]
        for old, new in changes:
            source = ast.unparse(ast.fix_missing_locations(deepcopy(tree, {id(old): new})))
            yield old.lineno, f"{ast.unparse(old)} -> {ast.unparse(new)}", source


@pytest.mark.slow
@pytest.mark.parametrize("lesson, number", MUTATED_TASKS)
def test_lesson_check_accepts_only_the_mutants_that_are_known_to_be_correct(lesson, number, tmp_path, monkeypatch):
    task = Task(lesson, number)
    assert PASSED.search(task.feedback(task.solution))
    is_class = task.solution.startswith("class")
    found = mutants_of_class(task, tmp_path, monkeypatch) if is_class else mutants_of_function(task)
    lines = [line.split("  #")[0].strip() for line in task.solution.splitlines()]
    given = {line.split("  #")[0] for line in task.given if not line.startswith("durable")}
    written = [(change, source) for line, change, source in found if lines[line - 1] not in given]
    assert written
    assert {change for change, source in written if PASSED.search(task.feedback(source))} == {
        *TABLES[lesson]["SURVIVORS"][number]
    }


@pytest.mark.parametrize("lesson, name", [(7, "MyPair"), (9, "MyQuorum")])
def test_lesson_check_names_the_students_class_in_an_attribute_error(lesson, name):
    task = Task(lesson, 0)
    feedback = task.feedback(task.solution.replace("self.send", "self.sned"))
    assert f"'{name}' object has no attribute" in feedback and "Repeating" not in feedback, feedback


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("durable", [(), ("promised",), ("accepted",), ("chosen",), ("promised", "value", "ballot")])
def test_lesson_17_check_with_crashes_rejects_an_acceptor_that_forgets_a_promise_or_a_value(durable):
    names = definitions(17)
    node = type("MyPaxos", (names["MyPaxos"],), {"durable": durable})
    with captured_output() as printed:
        if (report := names["lesson"].check(node, names["agreement"], names["two_clients"], crashes=1)) is not None:
            report._ipython_display_()
    assert printed.getvalue().startswith("Not yet")
