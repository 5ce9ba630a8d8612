"""Creates the marks for joins, leaves, membership changes, wiped disks, planned transfers and the first violation.

A *mark* is a ``Bar`` that shows a point in time. Its subject is the kind of the recorded row; ``schema.py`` lists the
fields of each kind. To mark another event, add its kind to ``MARKED_KINDS`` and a case to ``_labels``.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING, Final, NamedTuple

from groupkit.internal.wording import counted
from groupkit.timeline.content.bars.bar import MARK, VIOLATION, Bar
from groupkit.timeline.content.bars.board import Board
from groupkit.timeline.content.names import MAX_NAMES_IN_LABEL, short_name, short_names
from groupkit.timeline.schema import KIND, TIME

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row

MARKED_KINDS: Final = frozenset({"join", "leave", "changed", "violation", "fault", "election"})


class _Voters(NamedTuple):
    """The information that a mark shows about a set of voters. Two large sets may be abbreviated to the same value."""

    names: str
    size: int

    @classmethod
    def of(cls, voters: Collection[str]) -> _Voters:
        return cls(short_names([short_name(name) for name in sorted(voters)]), len(voters))


class EventMarks:
    """Adds marks to ``board``. ``has_violation`` says whether a violation occurred before the recording's ``start``."""

    def __init__(self, board: Board, start: float, *, has_violation: bool) -> None:
        self._board = board
        self._start = start
        self._has_violation = has_violation
        self._shown_voters: _Voters | None = None  # The voters shown by the most recent membership mark.

    def take(self, row: Row) -> None:
        """Adds a mark for ``row`` if it needs one. The row's kind must be in ``MARKED_KINDS``."""
        labels = _labels(row)
        if not labels:
            return

        style = MARK
        members: tuple[str, ...] = ()
        match row:
            case (time, "join", *_) if time == self._start:  # Every run begins with the joins of its first peers.
                return

            case (_, "fault", peer, *_):  # A live plot needs to know whose disk was wiped.
                members = (peer,)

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

        self._board.add(Bar(row[KIND], row[TIME], row[TIME], style, labels=labels, members=members))


def _labels(row: Row) -> tuple[str, ...]:
    """Returns the labels for a row's mark, or () if the row is not marked."""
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

        # The ring that marks a violation in the plot uses the last two labels, which do not name any peers.
        case (_, "violation", _, property, _, peers, _, _) if 0 < len(peers) <= MAX_NAMES_IN_LABEL:
            return f"{property} violated by {' and '.join(peers)}", f"{property} violated", "violation"

        case (_, "violation", _, property, *_):
            return f"{property} violated", "violation"
    return ()
