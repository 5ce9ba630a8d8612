"""Finds the global names that a student's statement reads, binds or mutates, without running the statement."""

from __future__ import annotations

import ast
from collections.abc import Iterator
from typing import Final

FUNCTIONS: Final = (ast.FunctionDef, ast.AsyncFunctionDef)
COMPREHENSIONS: Final = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)
# Built-in methods and functions that mutate the object they are called on, or their first argument.
MUTATORS: Final = (
    "append", "appendleft", "extend", "insert", "add", "update", "setdefault", "pop", "remove", "discard", "clear",
    "sort", "reverse", "setattr",
)  # fmt: skip


def _walk(tree: ast.AST, bodies: bool) -> Iterator[tuple[ast.AST, set[str], bool]]:
    """Yields each syntax node, the names that are local at that point, and whether it is in the scope of a class.

    Function bodies are visited only if ``bodies`` is true.
    """
    waiting: list[tuple[ast.AST, set[str], bool]] = [(tree, set(), False)]
    for node, local, in_class in waiting:  # the list grows during iteration
        yield node, local, in_class
        children = list(ast.iter_child_nodes(node))
        if isinstance(node, (*FUNCTIONS, ast.Lambda)):
            body = node.body if isinstance(node.body, list) else [node.body]
            children = [child for child in children if child not in body]
            if bodies:
                inside = {name for part in body for name in bound_names(part)} | {*_parameters(node.args)}
                declared = {name for part in ast.walk(node) if isinstance(part, ast.Global) for name in part.names}
                waiting += [(part, (local | inside) - declared, False) for part in body]
        elif isinstance(node, COMPREHENSIONS):
            local = local.union(*[bound_names(loop.target) for loop in node.generators])
        waiting += [(child, local, in_class or isinstance(node, ast.ClassDef)) for child in children]


def _parameters(arguments: ast.arguments) -> list[str]:
    return [node.arg for node in ast.iter_child_nodes(arguments) if isinstance(node, ast.arg)]


def read_names(tree: ast.AST, bodies: bool = False) -> set[str]:
    """Returns the global names that the code reads. With ``bodies``, this includes reads inside function bodies."""
    return {
        node.id
        for node, local, _ in _walk(tree, bodies)
        if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Load) and node.id not in local
    }


def bound_names(tree: ast.AST, bodies: bool = False) -> set[str]:
    """Returns the global names that the code assigns, defines or imports. ``import *`` is reported as "*"."""
    names = set()
    for node, local, in_class in _walk(tree, bodies):
        if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            name = node.id
        elif isinstance(node, (*FUNCTIONS, ast.ClassDef)):
            name = node.name
        elif isinstance(node, ast.alias):
            name = node.asname or node.name.partition(".")[0]
        else:
            continue
        if name not in local and not in_class:
            names.add(name)
    return names


class Changes:
    """Finds the names whose objects a statement mutates, as in ``x[0] = 1``, ``x.append(1)`` or ``fill(x)``."""

    def __init__(self) -> None:
        # Maps the name of a function or method to the positions and names of the parameters that it mutates.
        self._changed_parameters: dict[str, set[int | str]] = {name: {0} for name in MUTATORS}

    def learn(self, tree: ast.AST) -> None:
        """Records which parameters are mutated by each function that this code defines."""
        for node in ast.walk(tree):
            if isinstance(node, FUNCTIONS):
                changed = self.names(ast.Module(node.body, []))
                for position, name in enumerate(_parameters(node.args)):
                    if name in changed:
                        self._changed_parameters.setdefault(node.name, set()).update([position, name])

    def names(self, tree: ast.AST, bodies: bool = False) -> set[str]:
        """Returns the global names whose objects this code mutates."""
        names = set()
        for node, local, _ in _walk(tree, bodies):
            for target in self._targets(node):
                while isinstance(target, ast.Attribute | ast.Subscript):
                    target = target.value
                if isinstance(target, ast.Name) and target.id not in local:
                    names.add(target.id)
        return names

    def _targets(self, node: ast.AST) -> list[ast.expr]:
        """Returns the expressions whose objects this syntax node mutates."""
        match node:
            case ast.Attribute(ctx=ast.Store() | ast.Del()) | ast.Subscript(ctx=ast.Store() | ast.Del()):
                return [node.value]
            case ast.Call(func=ast.Attribute(value=owner, attr=function)):
                positional = [owner, *node.args]
            case ast.Call(func=ast.Name(id=function)):
                positional = node.args
            case _:
                return []
        arguments = [*enumerate(positional), *[(keyword.arg, keyword.value) for keyword in node.keywords]]
        return [value for parameter, value in arguments if parameter in self._changed_parameters.get(function, ())]
