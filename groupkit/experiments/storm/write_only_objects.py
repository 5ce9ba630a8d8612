"""Tells from the source of a state machine whether it only writes to an object, such as a metric or an audit log.

Equal answers show only that the storm's own queries do not depend on an object that the peers share. Another query
might, so ``replicas.py`` accepts such an object in ``query`` only if no method uses what it holds.
"""

from __future__ import annotations

import ast
import inspect
from textwrap import dedent

from groupkit.experiments.explore.models.global_state import functions_of
from groupkit.internal.bytecode import attributes_read, globals_read


def is_only_written(name: str, machine_class: type) -> bool:
    """Whether the class only stores into ``name``, as in ``STATS["reads"] += 1`` or ``self.log.append(query)``.

    The answer is False if the source of a function that mentions the name is not available.
    """
    for function in functions_of([machine_class]):
        code = function.__code__
        if name in (*attributes_read(code), *globals_read(code)):
            try:
                tree = ast.parse(dedent(inspect.getsource(code)))
            except OSError, SyntaxError:
                return False
            if _reads(tree, name):
                return False
    return True


def _reads(node: ast.AST, name: str) -> bool:
    """Whether ``name`` occurs outside the statements that assign to it, or that call it and discard the result."""
    match node:
        case ast.Expr(value=ast.Call(func=target)) | ast.AugAssign(target=target) | ast.Assign(targets=[target]):
            while not _is_named(target, name) and isinstance(target, ast.Attribute | ast.Subscript):
                target = target.value
            if _is_named(target, name):
                return False
    return _is_named(node, name) or any(_reads(child, name) for child in ast.iter_child_nodes(node))


def _is_named(node: ast.AST, name: str) -> bool:
    return name in (getattr(node, "id", None), getattr(node, "attr", None))
