"""Determines whether a solution depends on code that ran for the student, but that the grader skipped (*left out*).

For example, suppose that a notebook runs ``LOW = 0`` and then ``LOW = await measure()``. The grader skips the second
statement, so its ``LOW`` differs from the student's. Such a name is *doubtful*, and so is any name computed from it. If
a solution fails and uses a doubtful name, it is not graded.

The analysis is a heuristic based on the source code. It can withhold a grade, but never changes a score.
"""

from __future__ import annotations

import ast
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from groupkit.exercises.grading.file_formats import RUNNING_MAGICS, cleaned_cell, parses, read, without_magics
from groupkit.exercises.grading.global_names import FUNCTIONS, Changes, bound_names, read_names
from groupkit.nodes.node import Node

ANY_NAME: Final = "from unknown import *"  # a placeholder for unknown code, which could define any name
OPTIONS: Final = re.compile(r"^(?:\s*+-\w++(?:\s++\d++)?)*+\s*+")  # the options of a magic, such as -q -n 10
DEFINITIONS: Final = (*FUNCTIONS, ast.ClassDef, ast.Assign, ast.AnnAssign, ast.Import, ast.ImportFrom)


class LeftOut:
    """Tracks the doubtful names in one file.

    ``namespace`` holds the file's globals. ``folder`` is the folder that contains the file, and ``written`` is the
    folder that ``%%writefile`` writes to. If ``%run`` refers to a file in ``written``, ``run_written`` is called with
    its path.
    """

    def __init__(
        self, namespace: dict[str, Any], written: str, folder: str, run_written: Callable[[Path], None]
    ) -> None:
        self.doubtful: dict[str, str] = {}  # name -> reason. The key "*" applies to any undefined name
        self.classes: dict[str, str] = {}  # the name of a skipped ``Node`` subclass -> reason
        self._namespace, self._written, self._folder = namespace, written, folder
        self._run_written = run_written
        self._changes = Changes()
        # For each name, ``_uses`` holds the globals that its definition reads, and ``_effects`` holds the globals that
        # its functions modify when they are called.
        self._uses: defaultdict[str, set[str]] = defaultdict(set)
        self._effects: defaultdict[str, set[str]] = defaultdict(set)

    def needed_by(self, names: Iterable[str]) -> str:
        """Returns a doubtful name that these names depend on, or "" if there is none."""
        if not self.doubtful:
            return ""
        return next((name for name in self._with_used(names) if name in self.doubtful), "")

    def note_run(self, statement: ast.stmt, place: str, failed: bool) -> None:
        """Records a statement that the grader has run. ``failed`` says whether it raised an exception."""
        if isinstance(statement, ast.Assign) and ast.Name not in map(type, ast.walk(statement.value)):
            statement = ast.Assign(statement.targets, ast.Constant(None))  # analysing a large literal would be slow
        self._changes.learn(statement)
        bound, read_now = bound_names(statement), read_names(statement)
        needed = self.needed_by(read_now)
        if failed and not needed and read_now - self._namespace.keys():
            needed = "*"
        if needed in self.doubtful:
            self._doubt(statement, self.doubtful[needed], failed)
        elif not failed and isinstance(statement, DEFINITIONS):
            for name in bound - {"*"}:
                self.doubtful.pop(name, None)
                self.classes.pop(name, None)
                if isinstance(statement, ast.Assign) and name not in read_now:
                    self._uses.pop(name, None)
        changed = bound | self._changes.names(statement)
        uses, effects = read_names(statement, bodies=True), self._all_changes(statement) - changed
        for name in changed:
            self._uses[name] |= uses
            self._effects[name] |= effects
        if (
            isinstance(statement, ast.If)
            and "__name__" in read_names(statement.test)
            and not _runs_on_import(statement)
        ):
            self.note_code(statement, f"{place} (if __name__ ...)")
        self.note_magics(statement, list(_exported_magics(statement)), place)

    def note_code(self, tree: ast.AST, what: str) -> None:
        """Records code that the grader has skipped. ``what`` describes its location and why it was skipped."""
        self._changes.learn(tree)
        self._doubt(tree, f"the grader skipped {what}", failed=True)

    def note_missing_module(self, statement: ast.stmt, place: str, error: ModuleNotFoundError) -> None:
        """Records a statement that failed because of a missing module, which the student may have had installed.

        The names that it should have set become doubtful, because they may still hold earlier values.
        """
        for name in self._all_changes(statement):
            self.doubtful[name] = f"{place} raised ModuleNotFoundError: {error}"

    def note_text(self, text: str, what: str) -> None:
        """Records skipped code from its source text. Like IPython, this accepts prompts and indentation."""
        text = without_magics(cleaned_cell(text))
        if parses(text):
            self.note_code(ast.parse(text), what)

    def note_cell_magic(self, arguments: str, body: str, what: str) -> None:
        """Records a skipped cell magic. It may change any class in its ``arguments``, as ``%%add_to Mine`` does."""
        self.note_text(body, what)
        for name in re.findall(r"\w+", arguments):
            if isinstance(self._namespace.get(name), type):
                self.doubtful[name] = f"the grader skipped {what}"

    def note_magics(self, statement: ast.stmt, magics: Sequence[str], place: str) -> None:
        """Records the magics, such as ``%time x = f()``, that were removed from this statement."""
        for line in magics:
            if magic := re.match(r"(?P<target>[^%!]*+)(?P<name>!|%\w*+)(?P<rest>.*)", line.strip()):
                what, code = f"{place} ({magic['name']})", self._code_of(magic["name"][1:], magic["rest"])
                self.note_text(code, what)
                if magic["target"]:
                    self.note_text(f"{magic['target']} None", what)
                if (code or magic["target"]) and isinstance(statement, DEFINITIONS):
                    self.note_code(statement, what)

    def _code_of(self, magic: str, arguments: str) -> str:
        """Returns Python code that binds the same names as a line magic."""
        rest = OPTIONS.sub("", arguments)
        if magic in RUNNING_MAGICS:
            return rest
        if magic in ("run", "load"):
            return self._code_in_file(rest)
        if magic == "store" and "-r" in arguments:
            return "\n".join([f"{name} = None" for name in rest.split()]) or ANY_NAME
        return ANY_NAME if magic in ("pylab", "aimport") else ""

    def _code_in_file(self, arguments: str) -> str:
        """Returns the code in the file that ``%run`` or ``%load`` refers to."""
        name, *_ = re.findall(r""""[^"]*"|'[^']*'|\S+""", arguments) or [""]
        name = name.strip("\"'")
        for file in (name, f"{name}.py"):
            with suppress(OSError, ValueError):
                if Path(f"{self._written}/{file}").is_file():  # already run with its %%writefile cell
                    self._run_written(Path(f"{self._written}/{file}"))
                    return ""
                blocks = read(Path(self._folder, file))
                unknown = [ANY_NAME for block in blocks if block.magics]
                return "\n".join([block.text for block in blocks if parses(block.text)] + unknown)
        return ANY_NAME

    def _doubt(self, tree: ast.AST, why: str, failed: bool) -> None:
        """Marks the names that this code binds or mutates as doubtful. ``failed`` means that it did not complete."""
        names = self._all_changes(tree)
        for name in self._with_used(read_names(tree, bodies=True)):
            if not self._is_node_class(name):  # side effects of nodes in an experiment are not part of the solution
                names |= self._effects[name]
        for node in ast.walk(tree):
            if isinstance(node, ast.alias):  # importing a name again does not change its value
                names -= bound_names(node) & self._namespace.keys()
            elif failed and isinstance(node, ast.ClassDef) and node.name in names:
                bases = [getattr(base, "attr", getattr(base, "id", "")) for base in node.bases]
                if any(base in ("Node", "Raft", "Start") or self._is_node_class(base) for base in bases):
                    self.classes[node.name] = why
        self.doubtful.update(dict.fromkeys(names, why))

    def _all_changes(self, tree: ast.AST) -> set[str]:
        return bound_names(tree, bodies=True) | self._changes.names(tree, bodies=True)

    def _is_node_class(self, name: str) -> bool:
        value = self._namespace.get(name)
        return isinstance(value, type) and issubclass(value, Node)

    def _with_used(self, names: Iterable[str]) -> list[str]:
        """Returns these names, and all names that their definitions use, directly or indirectly."""
        found = sorted(names)
        seen = set(found)
        for name in found:  # the list grows during iteration
            found += sorted(self._uses[name] - seen)
            seen |= self._uses[name]
        return found


def _runs_on_import(statement: ast.If) -> bool:
    return ast.unparse(statement.test) == "__name__ != '__main__'" and not statement.orelse


def _exported_magics(statement: ast.stmt) -> Iterator[str]:
    """Yields the magics in a statement from a notebook that was exported as a script, converted to IPython syntax."""
    for node in ast.walk(statement):
        match node:
            case ast.Call(ast.Attribute(attr="run_line_magic"), [ast.Constant(str(name)), ast.Constant(str(rest))]):
                yield f"%{name} {rest}"
            case ast.Assign([target], ast.Call(ast.Attribute(ast.Call(ast.Name("get_ipython"))))):
                yield f"{ast.unparse(target)} = !"
