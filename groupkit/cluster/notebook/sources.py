"""Answers questions about the source of one of the user's files, without running it.

A source with a syntax error counts as empty, because running it raises that error for the user.
"""

from __future__ import annotations

import ast
import importlib.util
from functools import lru_cache
from typing import Any, Final

COMPUTED: Final = object()  # Stands for an assigned value that is not a literal.


def parsed(source: bytes) -> ast.Module:
    """Returns a new syntax tree of ``source``."""
    try:
        return ast.parse(source)
    except (SyntaxError, ValueError):
        return ast.Module(body=[], type_ignores=[])


@lru_cache(maxsize=256)
def imported_names(source: bytes, package: str | None) -> list[str]:
    """Returns the names in the import statements of ``source`` that could be those of modules."""
    tree = parsed(source)
    names = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            names += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            module = module_in(node, package)
            names += [module, *(f"{module}.{alias.name}" for alias in node.names)]
    return names + _used_packages(tree, names)


def module_in(statement: ast.ImportFrom, package: str | None) -> str:
    """Returns the full name of the module after ``from``, or "" if a relative name leads outside ``package``."""
    try:
        return importlib.util.resolve_name("." * statement.level + (statement.module or ""), package)
    except ImportError:
        return ""


def _used_packages(tree: ast.Module, imported: list[str]) -> list[str]:
    """Returns the packages whose own variables are read, as ``shop.FEE`` is after ``import shop.rules``."""
    submodules = {tuple(name.split(".")[:2]) for name in imported if "." in name}
    packages = {package for package, _ in submodules}
    used = []
    for node in ast.walk(tree):
        match node:
            case ast.Attribute(ast.Name(name), attribute) if name in packages and (name, attribute) not in submodules:
                used.append(name)
    return used


@lru_cache(maxsize=256)
def mentioned_names(source: bytes) -> frozenset[str]:
    """Returns the variables and attributes that occur in ``source``."""
    names = set()
    for node in ast.walk(parsed(source)):
        match node:
            case ast.Name(name) | ast.Attribute(_, name):
                names.add(name)
    return frozenset(names)


@lru_cache(maxsize=256)
def used_variables(source: bytes) -> frozenset[str]:
    """Returns the variables that ``source`` uses, such as "fee", and their attributes, such as "rules.fee"."""
    names = set()
    for node in ast.walk(parsed(source)):
        match node:
            case ast.Name(name):
                names.add(name)
            case ast.Attribute(ast.Name(owner) | ast.Attribute(_, owner), name):
                names.add(f"{owner}.{name}")
    return frozenset(names)


def defined_names(source: bytes) -> set[str]:
    """Returns the names of the classes and functions that ``source`` defines outside other classes and functions."""
    names = set()
    nodes: list[ast.AST] = [parsed(source)]
    for node in nodes:  # The list grows during the iteration.
        if isinstance(node, ast.ClassDef | ast.FunctionDef | ast.AsyncFunctionDef):
            names.add(node.name)
        else:
            nodes += ast.iter_child_nodes(node)
    return names


def global_assignments(source: bytes) -> dict[str, Any]:
    """Returns what ``source`` assigns to each global variable: a literal, as in ``FEE = 1``, or else ``COMPUTED``."""
    return _assignments(parsed(source).body)


def class_assignments(source: bytes) -> dict[str, dict[str, Any]]:
    """Like ``global_assignments``, for the attributes in the body of each class."""
    return {node.name: _assignments(node.body) for node in parsed(source).body if isinstance(node, ast.ClassDef)}


def _assignments(statements: list[ast.stmt]) -> dict[str, Any]:
    values = {}
    for statement in statements:
        match statement:
            case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), _, ast.expr() as value):
                try:
                    values[name] = ast.literal_eval(value)
                except (ValueError, TypeError):
                    values[name] = COMPUTED
    return values


def initial_attributes(source: bytes, class_name: str) -> set[str]:
    """Returns the attributes that the ``__init__`` of this class assigns."""
    classes = [node for node in ast.walk(parsed(source)) if isinstance(node, ast.ClassDef) and node.name == class_name]
    methods = [member for kind in classes for member in kind.body if isinstance(member, ast.FunctionDef)]
    nodes = [node for method in methods if method.name == "__init__" for node in ast.walk(method)]
    return {node.attr for node in nodes if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store)}
