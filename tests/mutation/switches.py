"""Writes many mutants into one file, each behind a switch: ``a < b`` becomes ``a <= b if is_on(7) else a < b``.

This way, the code is compiled and imported only once for all mutants, and a run with every switch off shows which tests
reach which mutants.
"""

from __future__ import annotations

import ast
from collections.abc import Collection, Iterator, Mapping
from copy import deepcopy
from typing import Any, NamedTuple

from tests.exercises.mutation.changes import replacements

chosen: int | None = None  # the mutant that is switched on
reached: set[int] = set()


def is_on(number: int) -> bool:
    reached.add(number)
    return number == chosen


class Change(NamedTuple):
    """A mutant, in which the syntax node ``new`` replaces the node ``old``."""

    old: Any
    new: Any

    def __str__(self) -> str:
        return " ".join(f"{ast.unparse(self.old)}  ->  {ast.unparse(self.new)}".splitlines())


def changes(tree: ast.Module, lines: Collection[int]) -> Iterator[Change]:
    """Yield the mutants that begin in these lines.

    Only function bodies are mutated, because the remaining code runs before any test does.
    """
    bodies = [node.body for node in ast.walk(tree) if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)]
    for node in dict.fromkeys(node for body in bodies for statement in body for node in ast.walk(statement)):
        yield from (Change(old, new) for old, new in replacements(node) if old.lineno in lines)


def with_switches(tree: ast.Module, numbered: Mapping[int, Change]) -> str:
    """Return the source code of ``tree``, with a switch for each of these mutants."""
    unshared = {number: Change(old, deepcopy(new)) for number, (old, new) in numbered.items()}

    class Switches(ast.NodeTransformer):
        def visit(self, node: Any) -> Any:
            result = self.generic_visit(node)
            for number, (old, new) in unshared.items():
                if old is node:
                    test = ast.parse(f"__import__({__name__!r}, fromlist=['is_on']).is_on({number})", mode="eval").body
                    is_statement = isinstance(node, ast.stmt)
                    result = ast.If(test, [new], [result]) if is_statement else ast.IfExp(test, new, result)
            return result

    return ast.unparse(ast.fix_missing_locations(Switches().visit(tree)))
