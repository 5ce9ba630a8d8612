"""Decides whether a module may have kept something from the earlier version of a module that it imports.

Suppose that a module imports a helper, ``rules``, and reads ``rules.FEE`` only inside its functions. It then need not
run again after the user has called ``importlib.reload(rules)``. In case of doubt, the module counts as using the code.
"""

from __future__ import annotations

import ast
import sys
from collections.abc import Collection
from types import FunctionType, ModuleType
from typing import Any

from groupkit.cluster.notebook.sources import global_assignments, module_in, parsed
from groupkit.cluster.notebook.user_files import newer_dependencies, user_imports
from groupkit.plain.class_versions import is_definition
from groupkit.plain.user_code import module_of
from groupkit.raft.fingerprints import same


def uses_users_code(name: str) -> bool:
    """Whether the code outside the functions of this module may have computed anything from the user's modules."""
    imports = user_imports()
    variables = vars(sys.modules[name])
    nodes = _nodes_outside_functions(imports[name].source)

    copied_from = {module_in(node, imports[name].spec.parent) for node in nodes if isinstance(node, ast.ImportFrom)}
    if not copied_from.isdisjoint(newer_dependencies(name)):
        return True

    # A class runs no code if it is only mentioned, as in ``commands = Pay, Refund``.
    used = [value for value in _values(nodes, variables) if type(value) in (ModuleType, FunctionType)]
    for node in nodes:
        for expression in _called_by(node):
            used += _values(list(ast.walk(expression)), variables)
    return any(module_of(value) in imports for value in used)


def has_cache(name: str) -> bool:
    """Whether this module has a function with ``functools.cache``, or a dict that was empty at first and has grown."""
    variables = vars(sys.modules[name])
    if any(hasattr(type(value), "cache_info") for value in variables.values()):
        return True
    assignments = global_assignments(user_imports()[name].source)
    return any(assigned == {} and not same(variables.get(one), {}) for one, assigned in assignments.items())


def only_exports(name: str, outdated: Collection[str]) -> bool:
    """Whether this module imports only classes and functions from the ``outdated`` modules, and uses none of them."""
    latest, variables = user_imports()[name], vars(sys.modules[name])
    nodes = _nodes_outside_functions(latest.source)
    for node in nodes:
        if not isinstance(node, ast.ImportFrom) or module_in(node, latest.spec.parent) not in outdated:
            continue
        if any(alias.asname or not is_definition(variables.get(alias.name)) for alias in node.names):
            return False
    return not any(module_of(value) in outdated for value in _values(nodes, variables))


def _nodes_outside_functions(source: bytes) -> list[ast.AST]:
    tree = parsed(source)
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            node.body = []  # Its decorators and default values remain.
    return list(ast.walk(tree))


def _called_by(node: ast.AST) -> list[ast.expr]:
    """Returns the expressions that ``node`` calls."""
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
        return node.decorator_list
    return [node.func] if isinstance(node, ast.Call) else []


def _values(nodes: list[ast.AST], variables: dict[str, Any]) -> list[Any]:
    """Returns the values of the variables among ``nodes``."""
    return [variables[node.id] for node in nodes if isinstance(node, ast.Name) and node.id in variables]
