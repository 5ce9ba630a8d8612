"""Finds the source of what was defined in a script or a notebook, so that another script can define it, too."""

from __future__ import annotations

import ast
import linecache
import re
import sys
from collections.abc import Iterable, Iterator

DEFINITIONS = ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef


def definitions(names: Iterable[str]) -> tuple[str, list[str]]:
    """The statements of ``__main__`` that define ``names`` and everything that they use. Then the names not found."""
    found: dict[str, tuple[int, int]] = {}  # name -> cell and place of the statement that defined it last
    cells = [(text.splitlines(), ast.parse(text).body) for text in _cells()]
    for number, (_, statements) in enumerate(cells):
        for place, statement in enumerate(statements):
            found |= dict.fromkeys(_defined(statement), (number, place))
    wanted, needed = list(dict.fromkeys(names)), set[tuple[int, int]]()
    missing = [name for name in wanted if name not in found]
    wanted += [name for name in found if wanted and name.startswith("* ")]
    while wanted:
        where = found.get(wanted.pop())
        if where is not None and where not in needed:
            needed.add(where)
            statement = cells[where[0]][1][where[1]]
            wanted += [node.id for node in ast.walk(statement) if isinstance(node, ast.Name)]
    texts = [_text(*cells[number], place) for number, place in sorted(needed)]
    return re.sub(r"\n{3,}", "\n\n\n", "\n".join(texts)).strip("\n"), missing


def _cells() -> Iterator[str]:
    """What ran in ``__main__``: the cells of a notebook, or a file."""
    main = sys.modules["__main__"]
    texts: list[str] = list(getattr(main, "In", ()))
    if not texts:
        texts = ["".join(linecache.getlines(str(getattr(main, "__file__", ""))))]
    for text in texts:
        try:
            ast.parse(text)
        except (SyntaxError, ValueError):  # a cell that did not run either
            continue
        yield text


def _defined(statement: ast.stmt) -> Iterator[str]:
    if isinstance(statement, DEFINITIONS):
        yield statement.name
    elif isinstance(statement, ast.Import | ast.ImportFrom):
        for alias in statement.names:
            stars = f"* {ast.unparse(statement)}"  # may define anything
            yield stars if alias.name == "*" else alias.asname or alias.name.partition(".")[0]
    elif isinstance(statement, ast.Assign | ast.AnnAssign):
        for node in ast.walk(statement):
            if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
                yield node.id
    elif isinstance(statement, ast.Try):  # an import that may fail
        for inner in statement.body:
            yield from _defined(inner)


def _text(lines: list[str], statements: list[ast.stmt], place: int) -> str:
    statement = statements[place]
    decorators = getattr(statement, "decorator_list", [])
    first = min([one.lineno for one in (statement, *decorators)])
    text = "\n".join(lines[first - 1 : statement.end_lineno])
    return f"\n\n{text}\n\n" if isinstance(statement, DEFINITIONS) else text
