"""Runs the code that a student handed in, and finds the classes to grade.

Statements run one by one. Those that define nothing may fail: a cell that draws a picture does no harm.
"""

from __future__ import annotations
import __future__

import ast
import inspect
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from importlib.util import module_from_spec
from pathlib import Path
from typing import Any

from groupkit.exercises.exercise import Exercise, line_of
from groupkit.exercises.file_formats import TRANSPARENT, Block, without_magics
from groupkit.nodes.node import Node

DEFINES = (ast.ClassDef, ast.FunctionDef, ast.Import, ast.ImportFrom, ast.Assign, ast.AnnAssign)


class Loaded:
    """The ``Node`` classes of a file, in the order of their definitions."""

    def __init__(self, path: str | Path, blocks: list[Block]) -> None:
        self.classes: dict[str, type[Node]] = {}
        self._errors: dict[bool, str] = {}  # the first one of a definition, and the first one of another statement
        self._flags = ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
        spec = ModuleSpec("solution", Loader())  # Python 3.15 warns about a module without a loader
        self._module = sys.modules["solution"] = module_from_spec(spec)
        self._names = vars(self._module)
        self._names.update(__file__=str(path), get_ipython=lambda: _IPython(self), display=_nothing)
        sys.path.insert(0, str(Path(path).resolve().parent))  # for other files of the student
        with checks_skipped():
            for block in blocks:
                self.run(block)

    @property
    def error(self) -> str:
        """Why a class may be missing; "" if nothing failed."""
        return self._errors.get(True) or self._errors.get(False, "")

    def run(self, block: Block) -> None:
        """Run the statements of one cell or file."""
        try:
            tree = compile(block.text, block.name, "exec", ast.PyCF_ONLY_AST | self._flags, dont_inherit=True)
        except (SyntaxError, ValueError, RecursionError) as error:
            self._failed(error, None)
            return
        for statement in tree.body:
            self._flags |= _future(statement)
            try:
                code = compile(ast.Module([statement], []), block.name, "exec", self._flags, dont_inherit=True)
                if not code.co_flags & inspect.CO_COROUTINE:  # what awaits defines no class
                    exec(code, self._names)
            except BaseException as error:  # SystemExit, too
                self._failed(error, statement)
            self._find()

    def _failed(self, error: BaseException, statement: ast.stmt | None) -> None:
        if isinstance(statement, ast.ClassDef):  # an earlier class of this name is not what the student means
            self.classes.pop(statement.name, None)
            self._names.pop(statement.name, None)
        text = f"{type(error).__name__}: {error}{line_of(error)}"
        self._errors.setdefault(statement is None or isinstance(statement, DEFINES), text)

    def _find(self) -> None:
        for name, one in list(self._names.items()):
            if (
                isinstance(one, type)
                and issubclass(one, Node)
                and not str(one.__module__).startswith("groupkit.")
                and one not in self.classes.values()
            ):
                self.classes.pop(name, None)
                self.classes[name] = one


def chosen(exercise: Exercise, classes: dict[str, type[Node]], names: str, file: str) -> tuple[list[type[Node]], str]:
    """The classes to grade; if that is not clear, why."""
    if not classes:
        return [], "defines no class that inherits from Node."
    if names:
        found = [classes[name] for name in names.split(",") if name in classes]
    elif len(exercise.takes) > 1:
        found = _pair(exercise, classes)
    else:
        start = getattr(exercise, "Start", None)
        fitting = [one for one in classes.values() if not exercise.unwritten(one)]
        found = [one for one in fitting if start and issubclass(one, start)] or fitting or list(classes.values())
        found = found[-1:]
    if len(found) == len(exercise.takes):
        return found, ""
    example = ",".join([*classes, "Name"][: len(exercise.takes)]) if len(exercise.takes) > 1 else "Name"
    return [], f"defines {', '.join(classes)}. Name what is to be graded: {file}:{example}"


def _pair(exercise: Exercise, classes: dict[str, type[Node]]) -> list[type[Node]]:
    """The classes with the names of the task. Renamed ones are found if only one of two takes requests."""
    named = [classes[name] for name in exercise.takes if name in classes]
    if len(named) < len(exercise.takes) == len(classes):
        first = [one for one in classes.values() if not exercise.unwritten(one)]
        return first + [one for one in classes.values() if one not in first] if len(first) == 1 else []
    return named


def _future(statement: ast.stmt) -> int:
    """The compiler's flags for ``from __future__ import ...``."""
    if not isinstance(statement, ast.ImportFrom) or statement.module != "__future__":
        return 0
    return sum(
        {getattr(__future__, one.name).compiler_flag for one in statement.names if hasattr(__future__, one.name)}
    )


class _IPython:
    """Stands in for IPython in a script that was exported from a notebook. It only runs cells such as ``%%time``."""

    def __init__(self, loaded: Loaded) -> None:
        self._loaded = loaded

    def run_cell_magic(self, magic: str, line: str, cell: str) -> None:
        if magic in TRANSPARENT:
            self._loaded.run(Block(f"%%{magic}", without_magics(cell)))

    def __getattr__(self, name: str) -> Any:
        return _nothing


def _nothing(*arguments: Any, **named: Any) -> None:
    """For what only shows something."""


@contextmanager
def checks_skipped() -> Iterator[None]:
    """Students check their classes in the file that they hand in. That would double the time."""
    check = Exercise.check
    Exercise.check = lambda self, *solution, seed=1: self.failed("not checked")  # type: ignore[method-assign]
    try:
        yield
    finally:
        Exercise.check = check  # type: ignore[method-assign]
