"""Tracks when each term began and whether it had a leader, so that ``outages.py`` can report failed elections."""

from __future__ import annotations

from typing import TYPE_CHECKING

from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.state import shown_role

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row


class Terms:
    """A reader for "state" rows. A term begins when the first peer enters it."""

    def __init__(self) -> None:
        self._began_at: dict[int, float] = {}
        self._won_at: dict[int, float] = {}

    def take(self, row: Row) -> None:
        """Applies the next "state" row."""
        time, _, peer, role, term, leader = row
        if not term:
            return

        self._began_at.setdefault(term, time)
        if shown_role(peer, role, leader) == "leader":
            self._won_at.setdefault(term, time)

    def was_won_at(self, term: int, time: float) -> bool:
        """Whether a term got its first leader at this time."""
        return term in self._won_at and abs(self._won_at[term] - time) <= TIME_TOLERANCE

    def without_winner(self, before: int, since: float) -> tuple[int, int] | None:
        """Returns (first, last) of the consecutive leaderless terms just before the term ``before``, or None.

        Only terms that began at or after ``since`` are included, because a peer that is cut off can keep increasing its
        term while the group has a working leader.
        """
        first = before
        while self._was_wasted(first - 1, since):
            first -= 1
        if first == before:
            return None
        return first, before - 1

    def _was_wasted(self, term: int, since: float) -> bool:
        if term not in self._began_at or term in self._won_at:
            return False
        return self._began_at[term] >= since - TIME_TOLERANCE
