"""Keeps a loop in a cell, or a sweep with hundreds of runs, from showing the same hint many times."""

from __future__ import annotations

from groupkit.internal.notes import hint
from groupkit.internal.printing import silenced
from groupkit.runtime.diagnostics.seed_use import seed_use
from groupkit.runtime.notebook.cells import running_cell

_shown: set[tuple[int | None, str]] = set()  # (the number of the cell's execution, or None outside cells; topic)


def hint_unless_repeated(text: str, topic: str, *, once_per_script: bool = False) -> None:
    """Shows ``text`` with ``hint``, unless the running cell already has a hint with the same ``topic``.

    Outside a cell, the runs of sweeps together show each topic once per process. With ``once_per_script``, that limit
    applies to all runs.
    """
    if silenced():
        return
    cell, in_sweep = running_cell(), seed_use.get() is not None
    if cell is not None or in_sweep or once_per_script:
        key = (None if cell is None else cell.number, topic)
        if key in _shown:
            return
        _shown.add(key)
    hint(text)
