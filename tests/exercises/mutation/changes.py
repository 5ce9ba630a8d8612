"""Changes a right solution mechanically, at one place at a time. A changed solution is called a mutant."""

from __future__ import annotations

import ast
import inspect
import sys
from collections.abc import Iterator
from copy import deepcopy
from typing import NamedTuple

COMPARISONS = {
    ast.Lt: (ast.LtE, ast.NotEq), ast.LtE: (ast.Lt, ast.Eq), ast.Gt: (ast.GtE, ast.NotEq), ast.GtE: (ast.Gt, ast.Eq),
    ast.Eq: (ast.LtE, ast.GtE), ast.NotEq: (ast.Lt, ast.Gt),
}  # fmt: skip
CONFUSED = (
    ("peers", "others"), ("promised", "accepted"), ("highest", "number"), ("promised", "ballot"), ("wish", "value"),
    ("promises", "votes"), ("next", "match"), ("next_index", "match_index"), ("committed", "applied"),
    ("vote", "leader"), ("voted_for", "leader"),
)  # fmt: skip


class Mutant(NamedTuple):
    """A solution in which the class ``original`` has another ``source``. ``change`` says what differs."""

    change: str
    original: type
    source: str

    def applied(self, solution: tuple[type, ...]) -> tuple[type, ...]:
        names = dict(vars(sys.modules[self.original.__module__]), __name__="mutant")
        exec(compile(self.source, "<mutant>", "exec"), names)
        return tuple(names[one.__name__] if one is self.original else one for one in solution)


def mutants(cls: type) -> Iterator[Mutant]:
    """All different mutants of a class."""
    lines, first = inspect.getsourcelines(cls)
    (tree,) = ast.parse("".join(lines)).body
    seen = {ast.unparse(tree)}
    for node, new in [*_changes(tree)]:
        source = ast.unparse(ast.fix_missing_locations(deepcopy(tree, {id(node): new})))
        if source not in seen:
            seen.add(source)
            place = f"{cls.__name__}:{first + node.lineno - 1}:{node.col_offset}"
            yield Mutant(f"{place} {ast.unparse(node)} -> {ast.unparse(new)}", cls, source)


def _changes(tree: ast.ClassDef) -> Iterator[tuple[ast.AST, ast.AST]]:
    attributes = {"peers", "others"} | {node.attr for node in ast.walk(tree) if _is_own(node, ast.Store)}
    for member in tree.body:
        if isinstance(member, ast.Assign) and ast.unparse(member.targets[0]) == "durable":
            yield from ((member.value, ast.Tuple(rest)) for rest in _all_but_one(member.value.elts))
        elif isinstance(member, ast.FunctionDef) and member.name != "__init__":
            parameters = {one.arg for one in member.args.args}
            for node in ast.walk(member):
                yield from replacements(node)
                yield from ((node, new) for new in _swapped(node, attributes, parameters))


def replacements(node: ast.AST) -> Iterator[tuple[ast.AST, ast.AST]]:
    """The changes that fit any Python code, each as the old node and the new one. ``tests/mutation`` uses them too."""
    if isinstance(node, ast.If | ast.IfExp):
        yield node.test, ast.Constant(True)
    yield from ((node, new) for new in (*_compared(node), *_dropped(node)))


def _compared(node: ast.AST) -> Iterator[ast.AST]:
    match node:
        case ast.Compare(left, [ast.IsNot()]):
            yield left
        case ast.Compare(left, [ast.Is()]):
            yield ast.UnaryOp(ast.Not(), left)
        case ast.Compare(_, _, [ast.Constant(str())]):
            pass  # texts such as "leader" have no order
        case ast.Compare(left, [operator], right):
            yield from (ast.Compare(left, [other()], right) for other in COMPARISONS.get(type(operator), ()))


def _dropped(node: ast.AST) -> Iterator[ast.AST]:
    """A statement, one of several assignments or conditions, a ``+ 1``, or a bound."""
    match node:
        case ast.Assign([ast.Tuple(targets)], ast.Tuple(values)):
            for left, right in zip(_all_but_one(targets), _all_but_one(values)):
                yield ast.Assign([ast.Tuple(left)], ast.Tuple(right), lineno=0)
        case ast.Assign([ast.Attribute() | ast.Subscript()]) | ast.AugAssign() | ast.Delete():
            yield ast.Pass()
        case ast.Expr(ast.Call()) | ast.Return(None) | ast.Break():
            yield ast.Pass()
        case ast.BoolOp(operator, values):
            yield from (ast.BoolOp(operator, rest) for rest in _all_but_one(values))
        case ast.BinOp(left, ast.Add() | ast.Sub(), ast.Constant(1)):
            yield left
        case ast.Call(ast.Name("min" | "max"), [_, _] as both):
            yield from both


def _swapped(node: ast.AST, attributes: set[str], parameters: set[str]) -> Iterator[ast.AST]:
    """Attributes of a similar meaning, and a field of a message with the attribute of the same name."""
    texts = []
    if _is_own(node, ast.Load):
        similar = {name for pair in CONFUSED if node.attr in pair for name in pair}
        texts = [f"self.{name}" for name in sorted(similar & attributes)] + [*{node.attr} & parameters]
    elif isinstance(node, ast.Name) and node.id in attributes & parameters:
        texts = [f"self.{node.id}"]
    elif isinstance(node, ast.Name) and node.id in ("min", "max"):
        texts = ["min", "max"]
    elif isinstance(node, ast.BinOp) and ast.unparse(node.right) == "len(entries)":
        texts = ["len(self.log)"]
    return (ast.parse(text, mode="eval").body for text in texts)


def _is_own(node: ast.AST, use: type) -> bool:
    return isinstance(node, ast.Attribute) and isinstance(node.ctx, use) and ast.unparse(node.value) == "self"


def _all_but_one(items: list) -> list[list]:
    return [items[:place] + items[place + 1 :] for place in range(len(items))]
