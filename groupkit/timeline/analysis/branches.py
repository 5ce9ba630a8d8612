"""Tracks the commit index of each history that conflicts with the group's, so that plots can show a split brain.

A *history* is a committed log. ``divergence.py`` finds the peers whose history conflicts with the group's. Here, peers
that hold the same conflicting history share a ``Branch``. A *line* is a commit index over time, and a *rise* is the
part of the group's line that lies above the last index shared by both histories.

For example, leader a is cut off at 10 s, at index 50, and keeps committing on its own. At 12 s it has reached index 56,
and a new leader commits a different entry 51. Only at this point are there two histories, so the group's line has
already risen to 56, and now drops to 51. How this is drawn depends on what a does:

- If a commits nothing more, the drop represents the lost writes, and the plot marks it with an arrow. The branch stays
  at 56 until a discards its entries.
- If a commits entry 57, the arrow moves along with the branch. The rise since 10 s is then *moved* from the group's
  line to the branch, so that the lines separate at index 50 and neither of them drops without an arrow.
- The rise is also moved if peer a had committed entry 56 after the new leader was elected; see ``Branches.move_lost``.

With a *bonded* quorum (a majority of the connected peers only), the group's line follows whichever side is ahead. Each
time one side overtakes the other, one branch ends and another begins. When the loss occurs, ``Branches.untangle`` joins
these pieces so that each side has a single line.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from itertools import pairwise
from typing import TYPE_CHECKING

from groupkit.timeline.analysis.steps import Steps

if TYPE_CHECKING:
    from groupkit.timeline.analysis.divergence import Divergence


@dataclass(slots=True, eq=False)
class Branch:
    """A history that matches the group's up to the index ``shared``, and conflicts with it after that.

    ``line`` is its commit index over time, and is valid until ``end``.
    """

    shared: int
    line: Steps
    found: float  # When its first peers were found to have diverged. ``line`` may begin earlier.
    joined: dict[str, float] = field(default_factory=dict)  # When each peer joined the branch; 0 for the first peers.
    peers: dict[str, float] = field(default_factory=dict)  # When each peer left the branch; infinity if it has not.
    moved: tuple[float, float] | None = None  # The interval in which the group's line was rewritten.
    instead: Steps | None = None  # The group's new line for that interval.

    @property
    def start(self) -> float:
        """The time at which the branch's line begins."""
        return self.line.times[0]

    @property
    def end(self) -> float:
        """The time at which the last peer left the branch, or infinity while a peer is still on it."""
        return max(self.peers.values())

    def peers_at(self, time: float) -> set[str]:
        """Returns the peers that hold this history at ``time``."""
        return {name for name, until in self.peers.items() if self.joined[name] <= time < until}


class Branches:
    """Collects the branches of a run.

    ``group`` is the group's commit index over time. It is modified in place when part of it is moved to a branch.
    """

    def __init__(self, group: Steps) -> None:
        self._group = group
        self._all: list[Branch] = []
        # The newest branch for each ``Divergence.shared`` and ``Divergence.since``.
        self._by_history: dict[tuple[int, float], Branch] = {}
        self._of_peer: dict[str, Branch] = {}
        # For each branch that used to be the group's history: its rise in the group's line, and when that rise ended.
        self._movable: dict[Branch, tuple[Steps, float]] = {}

    def between(self, start: float, end: float) -> list[Branch]:
        """Returns copies of the branches that overlap this interval, with their lines clipped to it."""
        shown = [one for one in self._all if one.start <= end and one.end > max(start, one.start)]
        return [
            replace(one, line=one.line.between(start, end), joined={**one.joined}, peers={**one.peers}) for one in shown
        ]

    def diverge(self, time: float, peer: str, divergence: Divergence | None) -> None:
        """Applies a "diverged" row. ``divergence`` is None if the peer has stopped being diverged."""
        before, branch = self._of_peer.pop(peer, None), None
        if divergence is not None:
            history = divergence.shared, divergence.since
            branch = self._by_history.get(history)
            if branch is None or branch.end < time:
                branch = self._by_history[history] = self._begin(time, divergence)
            if branch is not before:
                branch.joined[peer] = 0.0 if time == branch.found else time
            branch.peers[peer], self._of_peer[peer] = math.inf, branch
            self.commit(time, peer, divergence.last)
        if before is not None and before is not branch:
            before.peers[peer] = time

    def _begin(self, time: float, divergence: Divergence) -> Branch:
        shared, since, last, lost_at = divergence
        branch, group = Branch(shared, Steps([time], [last]), time), self._group
        if since == time:  # The group committed beyond ``shared`` first, so the lines separated when it did.
            for step in reversed(range(len(group.times))):
                if group.values[step] <= shared:
                    break
                branch.line = Steps([group.times[step]], [shared])
        elif lost_at == time:  # Until now, this was the group's history.
            self._movable[branch] = group.between(since, time), time
        self._all.append(branch)
        return branch

    def commit(self, time: float, peer: str, index: int) -> None:
        """Extends the peer's branch, if it is on one, now that the peer has committed up to ``index``."""
        branch = self._of_peer.get(peer)
        if branch is None or index <= branch.line.values[-1]:
            return
        if branch in self._movable:
            rise, end = self._movable[branch]
            if index > rise.values[-1]:
                self._move(branch, rise, end)
        branch.line.put(time, index)

    def move_lost(self, time: float, shared: int, peers: Iterable[str]) -> None:
        """Moves the group's rise beyond ``shared``, which is lost at ``time``, to a branch held by ``peers``."""
        rise = self._group.between(0.0, math.nextafter(time, 0))
        first = len(rise.times) - 1
        while first and rise.values[first - 1] > shared:
            first -= 1
        rise = rise.between(rise.times[first], time)
        branch = next((one for one in self._movable if (one.shared, one.found) == (shared, time)), None)
        if branch is None:  # The peers discarded these entries before the group committed any others.
            branch = Branch(shared, rise, time)
            self._all.append(branch)
        else:
            # The branch may have advanced at ``time`` itself.
            rise.put(time, max(rise.values[-1], branch.line.values[-1]))
        for peer in peers:
            branch.joined.setdefault(peer, 0.0)
            branch.peers.setdefault(peer, time)
        self._move(branch, rise, time)

    def _move(self, branch: Branch, rise: Steps, end: float) -> None:
        """Makes ``rise`` the line of the branch, and caps the group's line at the shared index until ``end``."""
        self._movable.pop(branch, None)
        branch.line = rise
        level = Steps([branch.start], [branch.shared])
        for time, index in zip(*self._group.between(branch.start, math.nextafter(end, 0))):
            level.put(time, min(index, branch.shared))
        self._replace_group(branch, level, end)

    def untangle(self, time: float, shared: int) -> None:
        """Joins the branches created while two sides kept overtaking each other, so that each side has one line.

        The side that was ahead last gets the group's line.
        """
        pieces = [one for one in self._all if one.shared == shared and one.found < time]
        sides = {frozenset(one.peers) for one in pieces}
        if len(sides) != 2 or any(one.end != following.found for one, following in pairwise(pieces)):
            return
        *earlier, last = pieces
        own, other = Steps([earlier[0].start], [shared]), Steps([earlier[0].start], [shared])
        for piece in earlier:
            end = math.nextafter(piece.end, 0)
            behind, ahead = (own, other) if piece.peers.keys() == last.peers.keys() else (other, own)
            _extend(behind, piece.line.between(piece.start, end))
            _extend(ahead, self._group.between(piece.start, end))
        _extend(own, last.line)
        last.line = own
        self._replace_group(last, other, last.found)
        joined = set(earlier)
        self._all = [one for one in self._all if one not in joined]

    def _replace_group(self, branch: Branch, line: Steps, end: float) -> None:
        """Overwrites the group's line with ``line``, from the start of the branch until just before ``end``."""
        branch.moved, branch.instead = (branch.start, end), line
        group = self._group
        after, kept = group.between(end, math.inf), max(1, bisect_left(group.times, branch.start))
        del group.times[kept:], group.values[kept:]
        _extend(group, line)
        _extend(group, after)


def _extend(line: Steps, more: Steps) -> None:
    for time, index in zip(more.times, more.values):
        line.put(time, index)
