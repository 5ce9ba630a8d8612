"""The marks of single events: a join, a leave, new voters, a wiped disk, a planned transfer and a violation.

A *mark* is a ``Bar`` that shows one moment. Its subject is the kind of its recorded row; ``schema.py`` has the fields
of each kind. To mark another event, add its kind to ``MARKED_KINDS``, and a case to ``_labels``.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING, Final, NamedTuple

from groupkit.timeline.content.bars.bar import MARK, VIOLATION, Bar
from groupkit.timeline.content.bars.board import Board
from groupkit.timeline.content.names import MAX_NAMES_IN_LABEL, short_name, short_names
from groupkit.timeline.schema import KIND, TIME
from groupkit.timeline.sentences import counted

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row

MARKED_KINDS: Final = frozenset({"join", "leave", "changed", "violation", "fault", "election"})


class _Voters(NamedTuple):
    """As much as a mark shows of a set of voters. Two large sets may look the same."""

    names: str
    size: int

    @classmethod
    def of(cls, voters: Collection[str]) -> _Voters:
        return cls(short_names([short_name(name) for name in sorted(voters)]), len(voters))


class EventMarks:
    """Puts marks on a ``board``. ``has_violation`` is true if the run had one before the ``start`` of the recording."""

    def __init__(self, board: Board, start: float, *, has_violation: bool) -> None:
        self._board = board
        self._start = start
        self._has_violation = has_violation
        self._shown_voters: _Voters | None = None  # Those of the newest mark of voters.

    def take(self, row: Row) -> None:
        """Adds the mark for a row of one of ``MARKED_KINDS``, if the row gets one."""
        labels = _labels(row)
        if not labels:
            return

        style = MARK
        match row:
            case (time, "join", *_) if time == self._start:  # Every run begins with the joins of its first peers.
                return

            case (_, "violation", *_):
                if self._has_violation:  # Later violations mostly follow from the first.
                    return
                self._has_violation = True
                style = VIOLATION

            case (_, "changed", _, voters, _):
                shown = _Voters.of(voters)
                if shown == self._shown_voters:  # A new leader may commit the same voters again.
                    return
                self._shown_voters = shown

        self._board.add(Bar(row[KIND], row[TIME], row[TIME], style, labels=labels))


def _labels(row: Row) -> tuple[str, ...]:
    """Returns the labels of the mark of a row, or none if such a row is not marked."""
    match row:
        case (_, "join", peer, _):
            return f"{peer} joins", f"{short_name(peer)} joins"

        case (_, "leave", peer):
            return f"{peer} leaves", f"{short_name(peer)} leaves"

        case (_, "changed", _, voters, old_voters) if not old_voters:  # A joint change is marked when it is complete.
            shown = _Voters.of(voters)
            return f"voters: {shown.names}", counted(shown.size, "voter"), "voters"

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
