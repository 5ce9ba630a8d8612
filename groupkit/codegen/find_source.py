"""Finds the source of definitions in the user's script or notebook, so that a generated script can repeat them.

``MainModule`` parses the notebook cells that have run, or the script up to the line that is currently running. For each
name, it records the top-level statement that last defined it, and any statements that have modified it since, such as
``x.append(1)``. A statement can also modify a name through the functions that it calls. An example is a decorator that
adds the decorated function to a dict of handlers.
"""

from __future__ import annotations
import __future__

import ast
import linecache
import re
import sys
from collections import deque
from collections.abc import Iterator
from contextlib import suppress
from traceback import walk_stack
from types import CodeType
from typing import Final, NamedTuple

from groupkit.codegen.call_effects import DEFINITION_NODES, CallEffects, _executed_nodes, root_name
from groupkit.internal.bytecode import globals_read, globals_read_outside_functions, globals_set

BLOCKS: Final = ast.If | ast.For | ast.AsyncFor | ast.While | ast.With | ast.AsyncWith | ast.Match
FUTURE_IMPORT: Final = "from __future__ import annotations"
LAZY_ANNOTATIONS: Final = __future__.annotations.compiler_flag


class Statement(NamedTuple):
    """A statement at the top level of a script or a cell."""

    text: str
    code: CodeType
    block: bool  # True for statements such as ``if`` and ``for``, whose text does not show which values they set.
    inputs: dict[str, list[int]]  # for each name that it reads, ``MainModule.positions`` at the time it ran


class MainModule:
    """The statements that have run at the top level of ``__main__``, and the names that they define."""

    def __init__(self) -> None:
        self.variables = vars(sys.modules["__main__"])
        self.statements: list[Statement] = []
        # For each name, the positions in ``statements`` of the statements that produce its value.
        self.positions: dict[str, list[int]] = {}
        self.lazy = False  # whether ``from __future__ import annotations`` has run
        self._submodules: dict[str, dict[str, int]] = {}  # by package: the position of each ``import package.module``
        self._effects = CallEffects(self.variables)
        for cell in self._cells():
            with suppress(SyntaxError, ValueError):  # IPython also keeps cells that do not compile
                self._read(cell)

    def _cells(self) -> list[str]:
        """Returns the source of each cell that IPython has run, or that of the script as a single cell."""
        cells = self.variables.get("In")  # A script can use this name for something else.
        if isinstance(cells, list) and cells and all(isinstance(cell, str) for cell in cells):
            return list(cells)
        file = str(self.variables.get("__file__", ""))
        return ["".join(linecache.getlines(file))]

    def _read(self, cell: str) -> None:
        """Adds the statements of a cell that have started running. For a ``%%time`` cell, its body is used."""
        # ``splitlines`` would also split at characters that Python source does not treat as line endings.
        lines, running = re.split(r"\r\n?|\n", cell), self._running_line(cell)
        for node in ast.parse(cell).body:
            if node.lineno > running:
                break
            match node:
                case ast.Expr(ast.Call(ast.Attribute(attr="run_cell_magic"), [ast.Constant("time"), _, body])):
                    self._read(ast.literal_eval(body))
                case ast.ImportFrom("__future__"):
                    self.lazy |= any(alias.name == "annotations" for alias in node.names)
                case _:
                    self._add(node, lines, ended=(node.end_lineno or 0) < running)

    def _running_line(self, cell: str) -> int:
        """Returns the line at which ``cell`` is running now, or ``sys.maxsize`` if it is not running."""
        for frame, line in walk_stack(sys._getframe()):
            at_top = frame.f_globals is self.variables and frame.f_code.co_name == "<module>"
            if at_top and "".join(linecache.getlines(frame.f_code.co_filename)).strip() == cell.strip():
                return line
        return sys.maxsize

    def _add(self, node: ast.stmt, lines: list[str], ended: bool) -> None:
        """Adds a statement, and records which names it defines and which it modifies.

        A definition resets the ``positions`` of a name, whereas a modification appends to them. After ``x = []`` and
        ``x.append(1)``, the positions are [0, 1]. After another ``x = []``, they are [2]. ``x += [1]`` counts as a
        modification.

        ``ended`` is False for the statement that is currently running, such as the ``main()`` call that led here. The
        effects of its calls are ignored. Otherwise, the generated script would copy that call as part of a variable's
        definition.
        """
        first = min(part.lineno for part in (node, *getattr(node, "decorator_list", ())))
        text = "\n".join(lines[first - 1 : node.end_lineno])
        if node.col_offset and self.statements and self.statements[-1].text == text:
            self.statements.pop()  # The statements in ``a(); b()`` share a position, or the line would run twice.
        position = len(self.statements)
        code = compiled(text, self.lazy)
        text = f"\n\n{text}\n\n" if isinstance(node, DEFINITION_NODES) else text
        names = [part for part in _executed_nodes(node) if isinstance(part, ast.Name)]
        read = {name.id for name in names if isinstance(name.ctx, ast.Load)}.intersection(globals_read(code))
        inputs = {name: list(self.positions.get(name, [])) for name in read.union(globals_read_outside_functions(code))}
        self.statements.append(Statement(text, code, isinstance(node, BLOCKS), inputs))
        changed = {*self._changed(node), *(self._effects.changed_by(node) if ended else ())}
        if isinstance(node, ast.Assign | ast.AnnAssign | ast.ClassDef):  # ``x = x + 1`` and ``class A(A)`` are changes
            changed |= read.intersection(globals_set(code))
        self._effects.note(node, {*globals_read(code), *globals_set(code)})
        for name in changed:
            self.positions.setdefault(name, []).append(position)
        self.positions |= {name: [position] for name in globals_set(code) if name not in changed}
        for alias in node.names if isinstance(node, ast.Import) else ():
            if alias.asname is None:  # ``import xml.sax`` defines ``xml`` again, but ``import xml.dom`` is still needed
                package, _, submodule = alias.name.partition(".")
                imported = self._submodules.setdefault(package, {})
                if submodule and alias.name in sys.modules:  # A notebook's history also includes failed imports.
                    imported[submodule] = position
                self.positions[package] = sorted({*imported.values(), position})
        if isinstance(node, ast.ImportFrom) and node.names[0].name == "*":  # may define anything
            self.positions.setdefault("*", []).append(position)

    def _changed(self, node: ast.AST) -> Iterator[str]:
        """Yields the variables that a statement changes in place: ``x += 1``, ``x[key] = 1``, ``x.append(1)``."""
        match node:
            case ast.AugAssign(ast.Name(name)):
                yield name
            case ast.Subscript(ctx=ast.Store()) | ast.Attribute(ctx=ast.Store()):
                yield root_name(node)
            case ast.Expr(ast.Call(ast.Attribute(owner))) | ast.Subscript(owner, ctx=ast.Del()):
                if isinstance(self.variables.get(root_name(owner)), list | dict | set | deque):
                    yield root_name(owner)
            case _ if not isinstance(node, DEFINITION_NODES | ast.Lambda):
                for part in ast.iter_child_nodes(node):
                    yield from self._changed(part)


def compiled(text: str, lazy: bool) -> CodeType:
    """Compiles the statements in ``text``. If ``lazy`` is true, their annotations will not be evaluated."""
    flags = ast.PyCF_ALLOW_TOP_LEVEL_AWAIT | (LAZY_ANNOTATIONS if lazy else 0)
    code: CodeType = compile(text, "", "exec", flags, dont_inherit=True)
    return code
