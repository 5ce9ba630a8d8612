"""Runs the code that a student handed in, and collects its classes.

Statements run one by one. Those that define nothing may fail: a cell that draws a picture does no harm.
"""

from __future__ import annotations
import __future__

import ast
import importlib
import inspect
import itertools
import re
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from importlib.abc import Loader
from importlib.machinery import ModuleSpec
from importlib.util import module_from_spec
from pathlib import Path
from textwrap import dedent
from typing import Any, Final, NamedTuple, NoReturn, Self
from unittest.mock import patch

import groupkit
from groupkit.exercises.error_texts import line_of
from groupkit.exercises.exercise import Exercise
from groupkit.exercises.grade import Grade
from groupkit.exercises.grading.file_formats import Block, as_code
from groupkit.exercises.grading.handed_out import classes_in, fingerprint
from groupkit.nodes.node import Node

MODULE: Final = "handed_in"
DEFINES: Final = (ast.ClassDef, ast.FunctionDef, ast.Import, ast.ImportFrom)
EXPERIMENTS: Final = ("explore", "storm", "sweep", "run", "run_sync")  # they take long, and define no class


def nothing(*arguments: Any, **named: Any) -> None:
    """For what only shows something."""


class Defined(NamedTuple):
    """One definition of a class. ``place`` is its cell and line."""

    name: str
    cls: type[Node]
    place: str
    fingerprint: str


class Loaded:
    """The ``Node`` classes of a file, in the order of their definitions.

    ``%%writefile`` writes into ``folder``. ``report`` is called before each statement; ``skipped`` ones do not run."""

    def __init__(
        self, path: str | Path, folder: Path, skipped: Sequence[str] = (), report: Callable[..., None] = nothing
    ) -> None:
        self.path, self.skipped = path, skipped
        self.defined: list[Defined] = []
        self.checked: list[tuple[Exercise, tuple[type, ...]]] = []  # the file's own calls of ``check``
        self.broken: dict[str, str] = {}  # classes whose last definition failed, and why
        self.undefined: dict[str, str] = {}  # the same for other names
        self.error = ""  # the first one
        self._folder, self._report = folder, report
        self._seen: dict[type, dict[str, Any]] = {}  # with the attributes that each class had at first
        self._given = set(sys.modules) - {MODULE}  # groupkit, and the lecturer's file
        self._flags = ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
        spec = ModuleSpec(MODULE, Loader())  # Python 3.15 warns about a module without a loader
        self._module = sys.modules[MODULE] = module_from_spec(spec)
        self._names = vars(self._module)
        self._names.update(__file__=str(path), get_ipython=lambda: _IPython(self), display=nothing)
        self._own_folders = str(folder), str(Path(path).resolve().parent)
        sys.path[:0] = self._own_folders

    def load(self, blocks: list[Block]) -> Self:
        """Run the code, without the student's own checks, experiments and pauses."""

        def check(exercise: Exercise, *solution: type, seed: int = 1) -> Grade:
            self.checked.append((exercise, solution))
            return exercise.failed("not checked")

        skipped: dict[str, Any] = dict.fromkeys(EXPERIMENTS, _skip)
        with (
            patch.object(Exercise, "check", check),
            patch.multiple(groupkit, **skipped),
            _without_pauses(),
        ):
            for block in blocks:
                self.run(block)
        self.defined = [one._replace(fingerprint="") if self._changed(one.cls) else one for one in self.defined]
        return self

    def _changed(self, cls: type) -> bool:
        """Whether a later statement has completed a class: ``Mine.durable = ...``."""
        return any(vars(cls).get(name) is not value for name, value in self._seen[cls].items())

    def imports(self) -> list[str]:
        """The names of the student's other files that were imported."""
        files = [
            str(getattr(sys.modules[name], "__file__", ""))
            for name in sorted(sys.modules.keys() - self._given - {MODULE})
        ]
        return [Path(file).name for file in files if file.startswith(self._own_folders)]

    def run(self, block: Block) -> None:
        """Run the statements of one cell or file."""
        try:
            text = self._write(block) if block.writes else block.text
            tree = compile(text, block.name, "exec", ast.PyCF_ONLY_AST | self._flags, dont_inherit=True)
        except (SyntaxError, ValueError, RecursionError, OSError) as error:
            self._failed(error, re.findall(r"^\s*class\s+(\w+)\s*\(", block.text, re.MULTILINE), [])
            return
        for statement in tree.body:
            self._flags |= _future(statement)
            place = f"{block.name}, line {statement.lineno}"
            inside = [] if isinstance(statement, ast.FunctionDef) else list(ast.walk(statement))
            classes = {one.name: one for one in inside if isinstance(one, ast.ClassDef)}
            self._report(statement=place, scratch=not any(isinstance(one, DEFINES) for one in inside))
            try:
                if place in self.skipped:
                    raise TimeoutError(f"{place} does not end")
                code = compile(ast.Module([statement], []), block.name, "exec", self._flags, dont_inherit=True)
                if not code.co_flags & inspect.CO_COROUTINE:  # what awaits defines no class
                    exec(code, self._names)
            except BaseException as error:  # SystemExit, too
                self._failed(error, [*classes], inside)
            self._find(place, classes)

    def _write(self, block: Block) -> str:
        """Do ``%%writefile``, so that later cells can import the file. Returns its text."""
        name = re.sub(r"(^|\s)(-a|--append)\b", "", block.writes)
        parts = [part for part in re.split(r"[/\\:]", name.strip(" '\"")) if part.strip(". ")]
        path = self._folder.joinpath(*parts)
        path.parent.mkdir(parents=True, exist_ok=True)
        with open(path, "w" if name == block.writes else "a", encoding="utf-8") as file:
            file.write(block.text)
        importlib.invalidate_caches()
        return path.read_text(encoding="utf-8")

    def _failed(self, error: BaseException, classes: list[str], nodes: list[ast.AST]) -> None:
        text = f"{type(error).__name__}: {error}{line_of(error)}"
        if isinstance(error, NameError):
            text = self.undefined.get(str(error.name), text)
        self.error = self.error or text
        for name in classes:  # an earlier class of this name is not what the student means
            self.broken[name] = self.undefined[name] = text
            self._names.pop(name, None)
        for one in nodes:
            if isinstance(one, ast.alias):
                self.undefined[one.asname or one.name.partition(".")[0]] = text
            elif isinstance(one, ast.Name) and isinstance(one.ctx, ast.Store) and not classes:
                self.undefined[one.id] = text

    def _find(self, place: str, classes: dict[str, ast.ClassDef]) -> None:
        for name, one in list(self._names.items()):
            if not isinstance(one, type) or not issubclass(one, Node) or one in self._seen:
                continue
            self._seen[one] = dict(vars(one))
            if one.__module__ not in self._given and not str(one.__module__).startswith("groupkit."):
                mark = fingerprint(classes[name]) if name in classes else _fingerprint_of(one)
                self.broken.pop(name, None)
                if name not in classes:  # imported from what %%writefile has written
                    self.defined = [old for old in self.defined if (old.name, old.fingerprint) != (name, mark)]
                self.defined.append(Defined(name, one, place, mark))


def _fingerprint_of(imported: type) -> str:
    with suppress(OSError, TypeError, SyntaxError, IndexError):
        return classes_in(dedent(inspect.getsource(imported)))[0][1]
    return ""


def _skip(*arguments: Any, **named: Any) -> NoReturn:
    raise RuntimeError("experiments do not run while a file is graded")


@contextmanager
def _without_pauses() -> Iterator[None]:
    """``time.sleep`` returns at once, and ends a loop that calls it again and again."""
    calls, real = itertools.count(1), time.sleep

    def sleep(seconds: float) -> None:
        if time.sleep is real:  # ``from time import sleep`` keeps this function
            real(seconds)
        elif next(calls) % 1000 == 0:
            raise TimeoutError("a loop with time.sleep does not end")

    with patch.object(time, "sleep", sleep):
        yield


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
        self._loaded.run(as_code(f"%%{magic}", f"%%{magic} {line}\n{cell}"))

    def __getattr__(self, name: str) -> Any:
        return nothing
