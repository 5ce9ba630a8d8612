"""Generates mutants: copies of a correct solution with one mechanical change each."""

from __future__ import annotations

import ast
import inspect
import sys
from collections.abc import Callable, Iterable, Iterator
from copy import deepcopy
from textwrap import dedent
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
# Groups of expressions that a student may confuse with each other. They are only used for the short exercises.
RELATED = (
    ("term", "last_term", "self.term", "last_index"), ("last_index", "len(self.log)", "self.committed"),
    ("prev_index", "prev_term", "len(self.log)", "self.committed"), ("prev_term", "self.term"),
    ("index", "len(self.log)", "self.committed", "prev_index"), ("candidate", "self.id", "self.leader", "self.vote"),
    ("self.match", "self.next"), ("ballot", "self.promised"), ("self.latency", "(self.heartbeat, self.heartbeat)"),
)  # fmt: skip
Changes = Callable[[type, ast.ClassDef], Iterator[tuple[ast.AST, ast.AST]]]  # yields old nodes with new ones


class Mutant(NamedTuple):
    """A solution in which the class ``original`` is replaced by ``source``. ``change`` describes the difference."""

    change: str
    original: type
    source: str
    member: str = ""  # the method or attribute that was changed

    @property
    def name(self) -> str:
        """The change without its line number, so that it stays the same when the file is edited."""
        return f"{self.original.__name__}.{self.member}: {self.change.partition(' ')[2]}"

    def applied(self, solution: tuple[type, ...]) -> tuple[type, ...]:
        names = dict(vars(sys.modules[self.original.__module__]), __name__="mutant")
        exec(compile(self.source, "<mutant>", "exec"), names)
        return tuple(names[one.__name__] if one is self.original else one for one in solution)


def mutants(cls: type, more: Iterable[Changes] = ()) -> Iterator[Mutant]:
    """Yields the distinct mutants of a class. ``more`` contains generators of additional changes."""
    lines, first = inspect.getsourcelines(cls)
    (tree,) = ast.parse("".join(lines)).body
    seen = {ast.unparse(tree)}
    for node, new in [change for changes in (_changes, *more) for change in changes(cls, tree)]:
        source = ast.unparse(ast.fix_missing_locations(deepcopy(tree, {id(node): new})))
        if source not in seen:
            seen.add(source)
            place = f"{cls.__name__}:{first + node.lineno - 1}:{node.col_offset}"
            member = next(one for one in tree.body if one.lineno <= node.lineno <= one.end_lineno)
            name = getattr(member, "name", "durable")
            yield Mutant(f"{place} {ast.unparse(node)} -> {ast.unparse(new)}", cls, source, name)


def more_durable(cls: type, tree: ast.ClassDef) -> Iterator[tuple[ast.AST, ast.AST]]:
    """Yields changes that add one attribute to ``durable``."""
    constructor = ast.parse(dedent(inspect.getsource(cls.__init__)))
    attributes = {node.attr for node in ast.walk(constructor) if _is_own(node, ast.Store)}
    for member in tree.body:
        if isinstance(member, ast.Assign) and ast.unparse(member.targets[0]) == "durable":
            for name in sorted(attributes - set(cls.durable)):
                yield member.value, ast.Tuple([*member.value.elts, ast.Constant(name)])


def small_slips(cls: type, tree: ast.ClassDef) -> Iterator[tuple[ast.AST, ast.AST]]:
    """Yields changes to single comparisons, numbers, operators and names. They are too many for a whole protocol."""
    for method in tree.body:
        if not isinstance(method, ast.FunctionDef) or method.name == "__init__":
            continue
        known = {one.arg for one in method.args.args} | {"len"}
        for node in ast.walk(method):
            yield from ((node, new) for new in _slips(node, known))


def _slips(node: ast.AST, known: set[str]) -> Iterator[ast.AST]:
    match node:
        case ast.Compare(_, _, [ast.Constant(str())]):
            pass
        case ast.Compare(left, [operator], right) if type(operator) in COMPARISONS:
            yield from (ast.Compare(left, [other()], right) for other in COMPARISONS)
        case ast.BoolOp(operator, values):
            yield ast.BoolOp(ast.Or() if isinstance(operator, ast.And) else ast.And(), values)
        case ast.Constant(bool(value)):
            yield ast.Constant(not value)
        case ast.Constant(int(value)):
            yield from (ast.Constant(value + 1), ast.Constant(value - 1))
        case ast.BinOp(left, ast.Add() | ast.Sub() as operator, right):
            yield ast.BinOp(left, ast.Sub() if isinstance(operator, ast.Add) else ast.Add(), right)
    if isinstance(node, ast.Name | ast.Attribute | ast.Call) and not isinstance(getattr(node, "ctx", 0), ast.Store):
        for text in sorted({text for group in RELATED if ast.unparse(node) in group for text in group}):
            new = ast.parse(text, mode="eval").body
            if all(name.id in known for name in ast.walk(new) if isinstance(name, ast.Name)):
                yield new


def _changes(cls: type, tree: ast.ClassDef) -> Iterator[tuple[ast.AST, ast.AST]]:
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
    """Yields (old node, new node) for changes that apply to any Python code. ``tests/mutation`` also uses them."""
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
            pass  # Ordering comparisons make no sense for strings such as "leader".
        case ast.Compare(left, [operator], right):
            yield from (ast.Compare(left, [other()], right) for other in COMPARISONS.get(type(operator), ()))


def _dropped(node: ast.AST) -> Iterator[ast.AST]:
    """Yields versions of a node without a statement, an assignment, a condition, a ``+ 1`` or a min/max bound."""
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
    """Yields names that are easily confused: similar attributes, or a parameter and the attribute of that name."""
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
