"""Describes the row in which a restarted peer reads its log from its disk.

This row has the same form as one for entries that a leader has sent, so only the rows before it tell the two apart. A
peer records it after the restart, and before its first "state" row. A user's node records its state first.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING

from groupkit.internal.wording import counted
from groupkit.timeline.schema import KIND
from groupkit.timeline.sentences import sentence

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row


def sentence_in(rows: Iterable[Row]) -> Callable[[Row], str]:
    """Returns a function that describes one of these rows like ``sentence``, but recognises a log that was reloaded."""
    texts: dict[int, str] = {}  # by the ``id`` of a row
    restart_times: dict[str, float] = {}  # for the peers that have not recorded a state since their restart
    for row in rows:
        if not restart_times and row[KIND] != "fault":  # the common case, which is much faster than matching
            continue
        match row:
            case (time, "fault", peer, "restart", _):
                restart_times[peer] = time
            case (_, "state", peer, _, _, _):
                restart_times.pop(peer, None)
            case (time, "log", peer, _, entries, term, index) if entries and restart_times.get(peer) == time:
                size = counted(len(entries), "entry")
                texts[id(row)] = f"{peer} read its log from its disk: {size}, up to index {index} (term {term})"
    return lambda row: texts.get(id(row)) or sentence(row)
