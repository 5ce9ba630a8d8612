"""Runs code from the documentation like a notebook cell, with support for top-level ``await``."""

from __future__ import annotations

import ast
import re
from contextlib import redirect_stdout
from inspect import CO_COROUTINE
from io import StringIO


async def run_cell(code: str, file: str, names: dict[str, object], without_text: type | tuple[type, ...] = ()) -> str:
    """Run a cell, and return its printed output followed by the value of its last line.

    The value is omitted if it is an instance of ``without_text``.
    """
    tree = ast.parse(code, file)
    last = tree.body.pop() if isinstance(tree.body[-1], ast.Expr) else None
    value: object = None
    with redirect_stdout(StringIO()) as printed:
        for part in (tree, ast.Expression(last.value) if isinstance(last, ast.Expr) else None):
            if part is not None:
                kind = "eval" if isinstance(part, ast.Expression) else "exec"
                compiled = compile(part, file, kind, ast.PyCF_ALLOW_TOP_LEVEL_AWAIT, dont_inherit=True)
                value = eval(compiled, names)
                if compiled.co_flags & CO_COROUTINE:
                    value = await value  # type: ignore[misc]
    hidden = value is None or isinstance(value, without_text) or code.rstrip().endswith(";")
    return printed.getvalue() + ("" if hidden else repr(value))


def check_text(found: str, expected: str) -> None:
    """Compare output with the expected text, ignoring trailing spaces. In ``expected``, ``...`` matches any text."""
    found = re.sub(r" +$", "", found, flags=re.MULTILINE)
    pattern = ".*".join(map(re.escape, expected.strip().split("...")))
    assert re.fullmatch(pattern, found.strip(), re.DOTALL), found
