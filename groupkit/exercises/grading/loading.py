"""Runs the code in a submitted file, and collects the classes that it defines.

A notebook usually contains many cells that are unrelated to the solution, so the code is run defensively:

- Statements are run one at a time, and loading continues after an error. The error is recorded for each name that the
  statement should have defined, and matters only if the solution needs one of those names.
- Statements that use ``await`` are skipped. ``Exercise.check`` only records its arguments, experiments such as
  ``storm`` raise an error, and ``time.sleep`` returns immediately. ``left_out.py`` tracks which names may have
  different values than they had for the student as a result.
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
from groupkit.exercises.grading.file_formats import Block, as_code, cleaned_cell
from groupkit.exercises.grading.handed_out import classes_in, fingerprint, is_from_lessons
from groupkit.exercises.grading.left_out import LeftOut
from groupkit.internal.lazy_imports import resolved_variables
from groupkit.nodes.node import Node

MODULE: Final = "handed_in"
DEFINES: Final = (ast.ClassDef, ast.FunctionDef, ast.Import, ast.ImportFrom)
EXPERIMENTS: Final = ("explore", "storm", "sweep", "run", "run_sync")  # these are slow, and define no classes
NO_EXPERIMENTS: Final = "experiments do not run while a file is graded"
APPEND: Final = re.compile(r"(^|\s)(-a|--append)\b")  # the append option of ``%%writefile``
ENDLESS_SLEEP: Final = "a loop with time.sleep does not end"


def do_nothing(*arguments: Any, **named: Any) -> None:
    """A replacement for functions that only display or report something."""


class ClassDefinition(NamedTuple):
    """One definition of a ``Node`` subclass in a file. A file may define the same name several times."""

    name: str
    cls: type[Node]
    place: str  # the file or cell, and the line
    fingerprint: str  # a hash of the body; "" if the class was modified later or its source is unavailable


class LoadedFile:
    """A submitted file, and the ``Node`` subclasses that it defines. Call ``load`` to run the file's code.

    ``%%writefile`` cells write to ``folder``. ``skipped`` lists the locations of statements that must not be run.
    ``report`` is called before each statement.
    """

    def __init__(
        self, path: str | Path, folder: Path, skipped: Sequence[str] = (), report: Callable[..., None] = do_nothing
    ) -> None:
        self.path, self.skipped = path, skipped
        self.defined: list[ClassDefinition] = []
        self.checked: list[tuple[Exercise, tuple[type, ...]]] = []  # the file's own calls to ``check``
        self.broken: dict[str, str] = {}  # classes whose last definition failed, and why
        self.undefined: dict[str, str] = {}  # all names whose definition failed, and why
        self.error = ""  # the first error in the file
        self._folder, self._report = folder, report
        self._first_attributes: dict[type, dict[str, Any]] = {}  # each class's attributes when it was first seen
        self._modules_before = set(sys.modules) - {MODULE}  # includes groupkit and the lecturer's file
        self._flags = ast.PyCF_ALLOW_TOP_LEVEL_AWAIT
        spec = ModuleSpec(MODULE, Loader())  # Python 3.15 warns about a module without a loader
        self._module = sys.modules[MODULE] = module_from_spec(spec)
        self._namespace = vars(self._module)
        self._namespace.update(__file__=str(path), get_ipython=lambda: _IPython(self), display=do_nothing)
        self._student_folders = str(folder), str(Path(path).resolve().parent)
        self._names_of_files: dict[Path, dict[str, Any]] = {}  # the names defined by each ``%%writefile`` cell
        self.left_out = LeftOut(self._namespace, *self._student_folders, self._run_written)
        sys.path[:0] = self._student_folders

    def load(self, blocks: list[Block], graded: Exercise | None = None) -> Self:
        """Runs the code, with the student's own checks, experiments and sleeps disabled. Returns ``self``.

        A student may write the solution at the end of the exercise's own file. The file's copy of the exercise is then
        replaced with ``graded``, so that the solution inherits from the lecturer's ``Start``.
        """
        self._graded = graded

        def check(exercise: Exercise, *solution: type, seed: int = 1) -> Grade:
            self.checked.append((exercise, solution))
            return exercise.failed("not checked")

        experiments: dict[str, Any] = dict.fromkeys(EXPERIMENTS, _refuse_experiment)
        with (
            patch.object(Exercise, "check", check),
            patch.multiple(groupkit, **experiments),
            _without_pauses(),
        ):
            for block in blocks:
                self.run(block)
        self.defined = [
            definition._replace(fingerprint="") if self._was_changed_later(definition.cls) else definition
            for definition in self.defined
        ]
        return self

    def _was_changed_later(self, cls: type) -> bool:
        """Whether a later statement has modified the class, as in ``Mine.durable = ...``."""
        first = self._first_attributes[cls]
        # Python itself adds names such as ``__annotations__`` and ``__slotnames__``.
        added = [name for name in vars(cls).keys() - first.keys() if name == "__init__" or not name.startswith("_")]
        return bool(added) or any(vars(cls).get(name) is not value for name, value in first.items())

    def imports(self) -> list[str]:
        """Returns the names of the student's other files that were imported."""
        files = [
            str(getattr(sys.modules[name], "__file__", ""))
            for name in sorted(sys.modules.keys() - self._modules_before - {MODULE})
        ]
        return [Path(file).name for file in files if file.startswith(self._student_folders)]

    def run(self, block: Block) -> None:
        """Runs the statements of one cell or file."""
        if not block.writes:
            self._run_statements(block)
            return
        # A ``%%writefile`` cell may contain the solution, so it is run too. However, it must not rebind any name that
        # the notebook has already defined.
        notebook = self._namespace
        self._namespace = dict(notebook)
        try:
            self._run_statements(block)
        finally:
            of_file, self._namespace = self._namespace, notebook
        changed = {
            name: value for name, value in of_file.items() if name not in notebook or notebook[name] is not value
        }
        self._names_of_files[self._path_of(block)] = changed
        for name, value in changed.items():
            notebook.setdefault(name, value)

    def _run_written(self, path: Path) -> None:
        """Emulates ``%run`` for a file created by ``%%writefile``, by copying the file's names into the notebook."""
        self._namespace.update(self._names_of_files.get(path, {}))

    def _run_statements(self, block: Block) -> None:
        if block.left_out:
            self.left_out.note_cell_magic(block.left_out_arguments, block.left_out, f"{block.name} (a cell magic)")
        try:
            text = self._write_file(block) if block.writes else block.text
            tree = compile(text, block.name, "exec", ast.PyCF_ONLY_AST | self._flags, dont_inherit=True)
        except (SyntaxError, ValueError, RecursionError, OSError) as error:
            self._note_error(error, re.findall(r"^[ \t]*+class\s+(\w+)\s*\(", block.text, re.MULTILINE), [])
            self.left_out.note_text(block.text, f"{block.name} ({type(error).__name__})")
            return
        magics = dict(block.magics)
        for statement in tree.body:
            self._flags |= _future_flags(statement)
            place = f"{block.name}, line {statement.lineno}"
            # A ``def`` statement does not run its body, so it does not define the classes and names inside it.
            nodes = [] if isinstance(statement, ast.FunctionDef) else list(ast.walk(statement))
            classes = {node.name: node for node in nodes if isinstance(node, ast.ClassDef)}
            has_definition = any(isinstance(node, DEFINES) for node in nodes)
            # ``grading_process.py`` allows only a few seconds for a "scratch" statement, such as a loop that prints.
            self._report(statement=place, scratch=not has_definition)
            failed, why_left_out = False, ""
            try:
                if place in self.skipped:
                    why_left_out = "it takes too long"
                    raise TimeoutError(f"{place} does not end")
                code = compile(ast.Module([statement], []), block.name, "exec", self._flags, dont_inherit=True)
                if code.co_flags & inspect.CO_COROUTINE:
                    why_left_out = "await"
                else:
                    exec(code, self._namespace)
            except BaseException as error:  # including SystemExit
                self._note_error(error, [*classes], nodes)
                failed = True
                if str(error) in (NO_EXPERIMENTS, ENDLESS_SLEEP):
                    why_left_out = str(error)
                elif isinstance(error, ModuleNotFoundError):
                    self.left_out.note_missing_module(statement, place, error)
            if why_left_out:
                self.left_out.note_code(statement, f"{place} ({why_left_out})")
            else:
                self.left_out.note_run(statement, place, failed)
            lines = range(statement.lineno, statement.end_lineno + 1)
            self.left_out.note_magics(statement, [magics[line] for line in lines if line in magics], place)
            self._collect_classes(place, classes)

    def _write_file(self, block: Block) -> str:
        """Emulates ``%%writefile``, so that later cells can import the file. Returns the file's full text."""
        path = self._path_of(block)
        path.parent.mkdir(parents=True, exist_ok=True)
        with open(path, "a" if APPEND.search(block.writes) else "w", encoding="utf-8") as file:
            file.write(block.text)
        importlib.invalidate_caches()
        return path.read_text(encoding="utf-8")

    def _path_of(self, block: Block) -> Path:
        name = APPEND.sub("", block.writes)
        return self._folder.joinpath(*[part for part in re.split(r"[/\\:]", name.strip(" '\"")) if part.strip(". ")])

    def _note_error(self, error: BaseException, classes: list[str], nodes: list[ast.AST]) -> None:
        """Records an error as the reason why ``classes``, and the names that ``nodes`` would bind, are missing."""
        text = f"{type(error).__name__}: {error}{line_of(error)}"
        if isinstance(error, SyntaxError) and "\ufffd" in (error.text or ""):
            text += ", probably because the file is not in UTF-8"
        if isinstance(error, NameError):  # if an earlier error caused this one, report the earlier one
            text = self.undefined.get(str(error.name), text)
            if error.name in self.left_out.doubtful and error.name not in self.undefined:
                text += f", since {self.left_out.doubtful[error.name]}"
        self.error = self.error or text
        for name in classes:  # the student does not mean an earlier class with the same name
            self.broken[name] = self.undefined[name] = text
            self._namespace.pop(name, None)
        for node in nodes:
            if isinstance(node, ast.alias):
                self.undefined[node.asname or node.name.partition(".")[0]] = text
            elif isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store) and not classes:
                # An assignment. Statements that contain a class are excluded, because names in its body are not global.
                self.undefined[node.id] = text

    def _collect_classes(self, place: str, classes: dict[str, ast.ClassDef]) -> None:
        """Records any new ``Node`` subclasses. ``classes`` holds the class definitions in the statement just run."""
        for name, value in resolved_variables(self._namespace).items():
            if self._graded and isinstance(value, Exercise) and value.name == self._graded.name:
                self._namespace[name] = self._graded  # see ``load``
            if not isinstance(value, type) or not issubclass(value, Node) or value in self._first_attributes:
                continue
            self._first_attributes[value] = dict(vars(value))
            is_ours = str(value.__module__).startswith("groupkit.") or is_from_lessons(value)
            if value.__module__ not in self._modules_before and not is_ours:
                body_hash = fingerprint(classes[name]) if name in classes else _fingerprint_of(value)
                self.broken.pop(name, None)
                if name not in classes:  # imported, for example from a file created by %%writefile
                    self.defined = [old for old in self.defined if (old.name, old.fingerprint) != (name, body_hash)]
                self.defined.append(ClassDefinition(name, value, place, body_hash))


def _fingerprint_of(imported: type) -> str:
    with suppress(OSError, TypeError, SyntaxError, IndexError):
        _, body_hash = classes_in(dedent(inspect.getsource(imported)))[0]
        return body_hash
    return ""


def _refuse_experiment(*arguments: Any, **named: Any) -> NoReturn:
    raise RuntimeError(NO_EXPERIMENTS)


@contextmanager
def _without_pauses() -> Iterator[None]:
    """Makes ``time.sleep`` return immediately. Every 1,000th call raises an exception, to break endless loops."""
    calls, real = itertools.count(1), time.sleep

    def sleep(seconds: float) -> None:
        if time.sleep is real:  # a reference from ``from time import sleep`` outlives the patch
            real(seconds)
        elif next(calls) % 1000 == 0:
            raise TimeoutError(ENDLESS_SLEEP)

    with patch.object(time, "sleep", sleep):
        yield


def _future_flags(statement: ast.stmt) -> int:
    """Returns the compiler's flags for ``from __future__ import ...``, and 0 for any other statement."""
    if not isinstance(statement, ast.ImportFrom) or statement.module != "__future__":
        return 0
    features = [getattr(__future__, alias.name) for alias in statement.names if hasattr(__future__, alias.name)]
    return sum({feature.compiler_flag for feature in features})


class _IPython:
    """A stub for ``get_ipython()``, which notebooks call after being exported as scripts.

    It handles cell magics such as ``%%time``, and ignores all other calls.
    """

    def __init__(self, loaded: LoadedFile) -> None:
        self._loaded = loaded

    def run_cell_magic(self, magic: str, line: str, cell: str) -> None:
        self._loaded.run(as_code(f"%%{magic}", cleaned_cell(f"%%{magic} {line}\n{cell}")))

    def __getattr__(self, name: str) -> Any:
        return do_nothing
