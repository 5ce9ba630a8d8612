"""Says which entries a change of a log has replaced or removed. Its recorded row contains only the new entries."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from functools import partial
from typing import Any

from groupkit.experiments.storm.event_texts import entries_text, row_text
from groupkit.plain.text import full_repr
from groupkit.sim.recorder import Row

_Entries = dict[int, tuple[int, Any]]  # the term and the command at each index, in ascending order


class LogChanges:
    """Follows the log of each peer. Pass all "log" rows to ``take``, in order."""

    def __init__(self) -> None:
        self._logs: dict[str, _Entries] = defaultdict(dict)

    def has_entries(self, peer: str) -> bool:
        """Whether the rows so far have left any entries in the log of ``peer``."""
        return bool(self._logs[peer])

    def forget(self, peer: str) -> None:
        """Notes that a snapshot, whose entries are not recorded, has replaced the log of ``peer``."""
        self._logs[peer].clear()

    def take(self, row: Row) -> tuple[Callable[[], str], bool]:
        """Applies a row. Returns a function that describes it, and whether it removed or replaced entries."""
        _, _, peer, first, entries, _, _ = row
        log, removed = self._logs[peer], []
        while log and next(reversed(log)) >= first:
            removed.append(log.popitem())
        added = {index: (term, command) for index, (term, command, _) in enumerate(entries, first)}
        log.update(added)
        if not removed:
            return partial(row_text, row), False

        # The built-in Raft records its whole log when it restarts, so the first entries may be unchanged.
        old = dict(reversed(removed))
        first = min(old)
        while first in old and full_repr(old[first]) == full_repr(added.get(first)):
            first += 1
        return partial(_change_text, old, added, first), first in old


def _change_text(old: _Entries, new: _Entries, first: int) -> str:
    """Describes a change of a log that begins at the index ``first``."""
    old, new = ({index: entry for index, entry in entries.items() if index >= first} for entries in (old, new))

    if old and new:
        return f"replaced {entries_text(old)} with {entries_text(new)}"
    if old:
        return f"removed {entries_text(old)}"
    return f"appended {entries_text(new)}" if new else f"kept its log up to entry {first - 1}"
