"""Finds the variables that a statement modifies indirectly, through the functions and decorators that it calls.

groupkit prints scripts that reproduce a failure, and copies the user's definitions into them. If a script needs the
dict ``handlers``, it also needs every ``@register`` definition that added to that dict. This module inspects the syntax
tree and follows calls by name, so the result is a heuristic. When in doubt, it errs towards copying more.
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
# A pseudo variable name that represents anything a decorator from another of the user's modules might modify.
OTHER_MODULE: Final = "another module"


class CallEffects:
    """Tracks the functions that the user's program has defined so far. ``variables`` holds the program's globals."""

    def __init__(self, variables: Mapping[str, Any]) -> None:
        self.variables = variables
        # Maps a name to the function bodies that calling it may run, each with the global names that it uses. Methods
        # are stored under their bare name, without the class.
        self._bodies: dict[str, list[tuple[ast.AST, set[str]]]] = {}

    def note(self, node: ast.stmt, global_names: set[str]) -> None:
        """Records the function that a statement defines or, for a class, its methods."""
        if isinstance(node, FUNCTION_NODES):
            self._bodies[node.name] = [(node, global_names)]
        elif isinstance(node, ast.ClassDef):
            self._bodies[node.name] = []
            for method in node.body:
                if isinstance(method, FUNCTION_NODES):
                    # Subclassing counts as calling the base class (see ``_calls``), which runs its
                    # ``__init_subclass__``.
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
            # repeat. It is therefore treated as modifying nothing, whatever ``main`` does.
            if not is_definition and package_of(owner) in ("groupkit", "asyncio"):
                return set()
            called_name = getattr(callee, "attr", None) or root_name(callee)  # "f" for both ``x.f()`` and ``f()``
            for body, global_names in self._bodies.get(called_name, ()):
                inside = _changed_inside(body)
                changed |= inside & global_names
                # The body modifies a local name, which may be an argument or ``self``. We do not track which, so
                # ``registry.put(table)`` is treated as modifying both ``registry`` and ``table``.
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
        """Whether a global variable holds an object that may have mutable state.

        Modules, functions without attributes, strings, bytes, ints, floats, tuples and None are assumed to have none.
        """
        value = self.variables.get(name)
        if isinstance(value, FunctionType):
            return bool(vars(value))  # a function with attributes, such as one of ``functools.singledispatch``
        return not isinstance(value, ModuleType | str | bytes | int | float | tuple | None)


Calls = Iterator[tuple[ast.expr, list[ast.expr]]]  # (callee, arguments) for each call


def _executed_nodes(node: ast.AST) -> Iterator[ast.AST]:
    """Yields the AST nodes that run when ``node`` is executed. Of a function definition, only the decorators count."""
    yield node
    parts = node.decorator_list if isinstance(node, FUNCTION_NODES) else ast.iter_child_nodes(node)
    for part in () if isinstance(node, ast.Lambda) else parts:
        yield from _executed_nodes(part)


def _calls(nodes: Iterable[ast.AST]) -> Calls:
    """Yields the calls among ``nodes``. Applying a decorator and inheriting from a base class also count as calls."""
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
    """Returns the names of the objects that a function may mutate, and the names that it declares ``global``."""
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
