"""Finds the variables that a statement changes through the functions that it calls, as a decorator fills a dict.

groupkit prints scripts that repeat a failure, and copies the user's definitions into them. A script that needs the
dict ``handlers`` also needs each ``@register`` that has filled it. This module reads the syntax, and follows calls by
their names. So the result is a heuristic: where it is unsure, the script copies more.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator, Mapping
from types import FunctionType, ModuleType
from typing import Any, Final

from groupkit.plain.user_code import MAIN_MODULES, is_library, module_of, package_of

FUNCTION_NODES: Final = ast.FunctionDef | ast.AsyncFunctionDef
DEFINITION_NODES: Final = FUNCTION_NODES | ast.ClassDef
MUTATING_METHODS: Final = ("add", "append", "appendleft", "extend", "insert", "register", "setdefault", "update")
# Used like the name of a variable. It stands for whatever a decorator from another of the user's files may change.
OTHER_MODULE: Final = "another module"


class CallEffects:
    """Knows the functions that a script has defined so far. ``variables`` are its global variables."""

    def __init__(self, variables: Mapping[str, Any]) -> None:
        self.variables = variables
        # What a call of each name runs, with the global names that it uses. Methods count by their own names.
        self._bodies: dict[str, list[tuple[ast.AST, set[str]]]] = {}

    def note(self, node: ast.stmt, global_names: set[str]) -> None:
        """Note the function, or the methods of the class, that a statement defines."""
        if isinstance(node, FUNCTION_NODES):
            self._bodies[node.name] = [(node, global_names)]
        elif isinstance(node, ast.ClassDef):
            self._bodies[node.name] = []
            for method in node.body:
                if isinstance(method, FUNCTION_NODES):
                    # A base class counts as called (see ``_calls``), and what runs then is its ``__init_subclass__``.
                    name = node.name if method.name == "__init_subclass__" else method.name
                    self._bodies.setdefault(name, []).append((method, global_names))

    def changed_by(self, statement: ast.stmt) -> set[str]:
        """Returns the variables that a statement may change through its calls, decorators and base classes."""
        changed: set[str] = set()
        calls, seen = list(_calls(_executed_nodes(statement))), set()
        is_definition = isinstance(statement, DEFINITION_NODES)
        for callee, arguments in calls:  # the loop appends the calls inside each called function
            owner = self.variables.get(root_name(callee))
            # A statement such as ``asyncio.run(main())`` may run a simulation, which the printed script must not
            # repeat. So it counts as changing nothing, whatever ``main`` changes.
            if not is_definition and package_of(owner) in ("groupkit", "asyncio"):
                return set()
            called_name = getattr(callee, "attr", None) or root_name(callee)  # "f" for both ``x.f()`` and ``f()``
            for body, global_names in self._bodies.get(called_name, ()):
                inside = _changed_inside(body)
                changed |= inside & global_names
                # The body changes a local name, which may be an argument or ``self``. Which one is not tracked, so
                # ``registry.put(table)`` counts as a change of both ``registry`` and ``table``.
                if inside - global_names:
                    changed.update(filter(self._can_change, map(root_name, [callee, *arguments])))
                if body not in seen:
                    seen.add(body)
                    calls += [(inner, []) for inner, _ in _calls(ast.walk(body)) if root_name(inner) in global_names]
        for decorator, _ in _decorators(_executed_nodes(statement)):
            owner = self.variables.get(root_name(decorator))
            if isinstance(decorator, ast.Attribute) and self._can_change(root_name(decorator)):
                changed.add(root_name(decorator))  # such as ``@app.route`` or ``@function.register``
            if owner is not None and module_of(owner) not in MAIN_MODULES and not is_library(module_of(owner)):
                changed.add(OTHER_MODULE)
        return changed

    def _can_change(self, name: str) -> bool:
        """Whether a variable has an object with a state: no module, no plain function, and no number or text."""
        value = self.variables.get(name)
        if isinstance(value, FunctionType):
            return bool(vars(value))  # a function with attributes, such as one of ``functools.singledispatch``
        return not isinstance(value, ModuleType | str | bytes | int | float | tuple | None)


Calls = Iterator[tuple[ast.expr, list[ast.expr]]]  # what is called, with its arguments


def _executed_nodes(node: ast.AST) -> Iterator[ast.AST]:
    """Yields the parts of a statement that run with it: all but the bodies of its functions."""
    yield node
    parts = node.decorator_list if isinstance(node, FUNCTION_NODES) else ast.iter_child_nodes(node)
    for part in () if isinstance(node, ast.Lambda) else parts:
        yield from _executed_nodes(part)


def _calls(nodes: Iterable[ast.AST]) -> Calls:
    """Yields the calls among ``nodes``. A decorator and a base class count as called."""
    for node in nodes:
        if isinstance(node, ast.Call):
            yield node.func, [*node.args, *[keyword.value for keyword in node.keywords]]
        yield from _decorators([node])
        if isinstance(node, ast.ClassDef):
            yield from [(base, []) for base in node.bases]


def _decorators(nodes: Iterable[ast.AST]) -> Calls:
    for node in nodes:
        for decorator in getattr(node, "decorator_list", ()):
            yield decorator.func if isinstance(decorator, ast.Call) else decorator, []


def _changed_inside(function: ast.AST) -> set[str]:
    """Returns the names whose values a function may change, and the global variables that it sets."""
    changed = set()
    for node in ast.walk(function):
        match node:
            case ast.Subscript(ctx=ast.Store()) | ast.Attribute(ctx=ast.Store()):
                changed.add(root_name(node))
            case ast.Call(ast.Attribute(attr=method) as callee) if method in MUTATING_METHODS:
                changed.add(root_name(callee))
            case ast.Global(names):
                changed.update(names)
    return changed


def root_name(node: ast.expr) -> str:
    """Returns "x" for ``x.a[0].b``, or "" if the expression does not begin with a name."""
    while isinstance(node, ast.Subscript | ast.Attribute):
        node = node.value
    return node.id if isinstance(node, ast.Name) else ""
