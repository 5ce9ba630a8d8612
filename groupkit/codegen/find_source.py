"""Finds the source of what was defined in a script or a notebook, so that another script can define it, too.

``MainModule`` parses the cells that have run, or the script up to its running line. For each name it notes the
top-level statement that defined it last, and those that have changed it since, such as ``x.append(1)``. A statement
also changes what the functions change that it calls, as a decorator does that fills a dict of handlers.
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
TOP_LEVEL: Final = ("<module>", "<cell line:")  # how the name of such code begins; the second in Colab's IPython 7.34


class Statement(NamedTuple):
    """A statement at the top level of a script or a cell."""

    text: str
    code: CodeType
    block: bool  # such as ``if`` or ``for``: its text does not show which values it has set
    inputs: dict[str, list[int]]  # the ``positions`` that the names which it reads had when it ran


class MainModule:
    """The statements that have run at the top level of ``__main__``, and the names that they define."""

    def __init__(self) -> None:
        self.variables = vars(sys.modules["__main__"])
        self.statements: list[Statement] = []
        self.positions: dict[str, list[int]] = {}  # for each name, the positions in ``statements`` that make its value
        self.lazy = False  # whether ``from __future__ import annotations`` has run
        self._submodules: dict[str, dict[str, int]] = {}  # by package: the position of each ``import package.module``
        self._effects = CallEffects(self.variables)
        for cell in self._cells():
            with suppress(SyntaxError, ValueError):  # IPython also keeps cells that do not compile
                self._read(cell)

    def _cells(self) -> list[str]:
        """Returns the source of each cell that IPython has run, or that of the script as a single cell."""
        file = str(self.variables.get("__file__", ""))
        return list(self.variables.get("In", ())) or ["".join(linecache.getlines(file))]

    def _read(self, cell: str) -> None:
        """Add the statements of a cell that have run. A ``%%time`` cell counts as its body."""
        lines, running = re.split(r"\r\n?|\n", cell), self._running_line(cell)  # ``splitlines`` knows more line ends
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
            at_top = frame.f_globals is self.variables and frame.f_code.co_name.startswith(TOP_LEVEL)
            if at_top and "".join(linecache.getlines(frame.f_code.co_filename)).strip() == cell.strip():
                return line
        return sys.maxsize

    def _add(self, node: ast.stmt, lines: list[str], ended: bool) -> None:
        """Add a statement, and note which names it defines and which it changes.

        A definition replaces the ``positions`` of a name, and a change adds to them. After ``x = []`` and
        ``x.append(1)`` they are [0, 1]; after a further ``x = []`` they are [2]. ``x += [1]`` counts as a change.

        ``ended`` is False for the statement that is running now, such as the ``main()`` that has led here. What its
        calls change is ignored, or the other script would copy that call as a part of a variable's definition.
        """
        first = min(part.lineno for part in (node, *getattr(node, "decorator_list", ())))
        text = "\n".join(lines[first - 1 : node.end_lineno])
        if node.col_offset and self.statements and self.statements[-1].text == text:
            self.statements.pop()  # the statements of ``a(); b()`` share a position, or their line would run twice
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
                if submodule and alias.name in sys.modules:  # a notebook also keeps an import that has failed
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
    """Returns the code of the statements in ``text``. With ``lazy``, their annotations are not evaluated."""
    flags = ast.PyCF_ALLOW_TOP_LEVEL_AWAIT | (LAZY_ANNOTATIONS if lazy else 0)
    code: CodeType = compile(text, "", "exec", flags, dont_inherit=True)
    return code
