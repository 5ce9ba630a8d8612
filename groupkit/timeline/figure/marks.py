"""The marks of single events: a join, a leave, new voters, a wiped disk, a planned transfer and a violation.

A *mark* is a ``Bar`` that shows one moment. Its subject is the kind of its recorded row; ``schema.py`` has the fields
of each kind. To mark another event, add its kind to ``MARKED_KINDS``, and a case to ``_labels``.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from groupkit.timeline.figure.bars import MARK, VIOLATION, Bar
from groupkit.timeline.figure.board import Board
from groupkit.timeline.figure.names import MAX_NAMES_IN_LABEL, short_name, short_names
from groupkit.timeline.schema import KIND, TIME
from groupkit.timeline.sentences import counted

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row

MARKED_KINDS: Final = frozenset({"join", "leave", "changed", "violation", "fault", "election"})


class EventMarks:
    """Puts marks on a ``board``. ``has_violation`` is true if the run had one before the ``start`` of the recording."""

    def __init__(self, board: Board, start: float, *, has_violation: bool) -> None:
        self._board = board
        self._start = start
        self._has_violation = has_violation
        self._shown_voters: Sequence[str] = ()  # The labels of the newest mark of voters.

    def take(self, row: Row) -> None:
        """Adds the mark for a row of one of ``MARKED_KINDS``, if the row gets one."""
        time, kind = row[TIME], row[KIND]
        style = VIOLATION if kind == "violation" else MARK
        mark = Bar(kind, time, time, style, labels=_labels(row))
        if not mark.labels or not self._is_news(mark):
            return

        self._board.add(mark)
        if kind == "violation":
            self._has_violation = True
        elif kind == "changed":
            self._shown_voters = mark.labels

    def _is_news(self, mark: Bar) -> bool:
        match mark.subject:
            case "join":  # Every run begins with the joins of its first peers.
                return mark.start != self._start
            case "violation":  # Later violations mostly follow from the first.
                return not self._has_violation
            case "changed":  # A new leader may commit the same voters again, which would repeat the mark.
                return mark.labels != self._shown_voters
        return True


def _labels(row: Row) -> tuple[str, ...]:
    """Returns the labels of the mark of a row, or none if such a row is not marked."""
    match row:
        case (_, "join", peer, _):
            return f"{peer} joins", f"{short_name(peer)} joins"

        case (_, "leave", peer):
            return f"{peer} leaves", f"{short_name(peer)} leaves"

        case (_, "changed", _, voters, old_voters) if not old_voters:  # A joint change is marked when it is complete.
            names = short_names([short_name(name) for name in sorted(voters)])
            return f"voters: {names}", counted(len(voters), "voter"), "voters"

        case (_, "fault", peer, "restart", ("wipe",)):
            return f"{peer} restarts with an empty disk", f"{short_name(peer)}: disk wiped"

        case (_, "election", peer, _, pre, ("handed_over", *_)) if not pre:
            return f"planned transfer to {peer}", f"transfer to {short_name(peer)}", "transfer"

        # The ring of a violation in the plot takes the last two labels, which name no peers.
        case (_, "violation", _, property, _, peers, _, _) if 0 < len(peers) <= MAX_NAMES_IN_LABEL:
            return f"{property} violated by {' and '.join(peers)}", f"{property} violated", "violation"

        case (_, "violation", _, property, *_):
            return f"{property} violated", "violation"
    return ()
