"""Runs the notebook cell that a failed storm generates."""

from __future__ import annotations

from typing import Any

from groupkit import run


def in_a_cell(found: Any, namespace: dict[str, Any], **names: Any) -> Any:
    """Runs the cell of a storm with the names in ``namespace`` and ``names``, and returns its last expression."""
    *lines, last = found.cell.splitlines()
    future = lines.pop(0) if lines[0].startswith("from __future__") else ""
    code = "\n    ".join([f"{future}\nasync def cell():", *lines, f"return {last}"])
    names = {**namespace, **names}
    exec(code, names)
    return run(names["cell"])
