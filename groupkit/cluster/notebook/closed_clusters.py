"""Shows a note when a cell reads the state of a group whose cluster is closed.

Every peer of a closed cluster counts as down, so its group reports a commit index of 0 and no leader. Without an
explanation, that looks like lost data.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final
from weakref import WeakSet

from groupkit.cluster.notebook.earlier_clusters import why_stale
from groupkit.internal.notes import hint, in_kernel
from groupkit.runtime.notebook.cells import calling_cell

if TYPE_CHECKING:
    from groupkit.cluster.run import Run

_reported: Final[WeakSet[Run]] = WeakSet()


def report_if_closed(run: Run, peer: str) -> None:
    """Call this when the group of ``peer`` is read. The note appears only in a notebook, and once for each cluster."""
    if not run.ended or run in _reported or calling_cell() is None or not in_kernel():
        return
    _reported.add(run)
    text = "This group's cluster is closed, so its peers count as down: they report no leader and a commit index of 0."
    if run.recorders:
        text += " The group's `timeline` still holds the run."
    if why := why_stale(run, peer):
        text += f"\nAlso, {why}."
    hint(text)
