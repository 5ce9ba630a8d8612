"""Runs code from the documentation like a notebook cell, with support for top-level ``await``."""

from __future__ import annotations

import ast
import re
from contextlib import redirect_stdout
from inspect import CO_COROUTINE
from io import StringIO

from groupkit import Cluster


async def run_cell(code: str, file: str, names: dict[str, object], without_text: type | tuple[type, ...] = ()) -> str:
    """Run a cell, and return its printed output followed by the value of its last line.

    The value is omitted if it is an instance of ``without_text``. Autopause has no effect outside a kernel, so this
    function imitates the play-out of each cluster that the cell has created, changed or advanced.
    """
    before = progress_of_clusters(names)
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
    output = printed.getvalue() + ("" if hidden else repr(value))
    for cluster, progress in progress_of_clusters(names).items():
        if progress != before.get(cluster) and not cluster.clock.paused:
            await cluster.clock.settle()
    return output


def progress_of_clusters(names: dict[str, object]) -> dict[Cluster, tuple[float, int]]:
    """Returns the time and the number of recorded calls of each cluster with autopause."""
    clusters = [value for value in names.values() if isinstance(value, Cluster) and value.clock.autopause]
    return {cluster: (cluster.clock.now, len(cluster.recorder.inputs)) for cluster in clusters}


def check_text(found: str, expected: str) -> None:
    """Compare output with the expected text, ignoring trailing spaces. In ``expected``, ``...`` matches any text."""
    found = re.sub(r" +$", "", found, flags=re.MULTILINE)
    pattern = ".*".join(map(re.escape, expected.strip().split("...")))
    assert re.fullmatch(pattern, found.strip(), re.DOTALL), found
