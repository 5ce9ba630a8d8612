"""The second line of a split brain: the committed index of a history that is not the group's, over time.

``divergence.py`` finds the peers that hold such a history. Here those with the same one share a ``Branch``.

Example: a is cut off at 10 s and index 50, and goes on committing alone. At 12 s it is at index 56, and the new leader
commits another entry 51. Only now there are two histories, so the line of the group has risen to 56, and falls to 51.

- If a commits nothing more, that fall is the loss, and has its arrow. The branch stays at 56 until a drops its entries.
- If a commits 57, the arrow moves on with its branch. Then the rise since 10 s is *moved* from the line of the group to
  the branch. So both lines part at index 50, and neither falls without an arrow.
- The rise is also moved if a has committed 56 after the new leader was elected: ``Branches.move_lost``.

Under bonded quorum the group's line is that of the side which is ahead. So whenever one side overtakes the other, one
branch ends and another begins. At the loss, ``Branches.untangle`` joins these pieces, so that each side has one line.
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
    """Another history, which equals the group's up to the index ``shared``. Its ``line`` lasts until ``end``."""

    shared: int
    line: Steps
    found: float  # when its first peers had diverged. Its line may begin earlier
    joined: dict[str, float] = field(default_factory=dict)  # peer -> since when it holds it; 0 for the first ones
    peers: dict[str, float] = field(default_factory=dict)  # peer -> until when it holds it
    moved: tuple[float, float] | None = None  # the period that was taken from the line of the group
    instead: Steps | None = None  # what that line has now in this period

    @property
    def start(self) -> float:
        """When its line begins."""
        return self.line.times[0]

    @property
    def end(self) -> float:
        """When the last peer dropped it; infinite while one holds it."""
        return max(self.peers.values())

    def peers_at(self, time: float) -> set[str]:
        """Returns the peers that hold it at ``time``."""
        return {name for name, until in self.peers.items() if self.joined[name] <= time < until}


class Branches:
    """Collects the branches of a run. ``group`` is the line of the group, from which it may move a rise."""

    def __init__(self, group: Steps) -> None:
        self._group = group
        self._all: list[Branch] = []
        self._by_history: dict[tuple[int, float], Branch] = {}  # the newest, by ``shared`` and ``since``
        self._of_peer: dict[str, Branch] = {}
        self._movable: dict[Branch, tuple[Steps, float]] = {}  # its rise as the line of the group, and when that ended

    def between(self, start: float, end: float) -> list[Branch]:
        """Returns copies of the branches that reach into this time, with their lines cut to it."""
        shown = [one for one in self._all if one.start <= end and one.end > max(start, one.start)]
        return [
            replace(one, line=one.line.between(start, end), joined={**one.joined}, peers={**one.peers}) for one in shown
        ]

    def diverge(self, time: float, peer: str, divergence: Divergence | None) -> None:
        """Applies a row "diverged"."""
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
        if since == time:  # the group was first to commit beyond ``shared``: the lines have parted then
            for step in reversed(range(len(group.times))):
                if group.values[step] <= shared:
                    break
                branch.line = Steps([group.times[step]], [shared])
        elif lost_at == time:  # until now this was the history of the group
            self._movable[branch] = group.between(since, time), time
        self._all.append(branch)
        return branch

    def commit(self, time: float, peer: str, index: int) -> None:
        """Applies that a peer has committed up to ``index``."""
        branch = self._of_peer.get(peer)
        if branch is None or index <= branch.line.values[-1]:
            return
        if branch in self._movable:
            rise, end = self._movable[branch]
            if index > rise.values[-1]:
                self._move(branch, rise, end)
        branch.line.put(time, index)

    def move_lost(self, time: float, shared: int, peers: Iterable[str]) -> None:
        """Moves the group's rise beyond ``shared``, which is lost at ``time``, to a branch of these peers."""
        rise = self._group.between(0.0, math.nextafter(time, 0))
        first = len(rise.times) - 1
        while first and rise.values[first - 1] > shared:
            first -= 1
        rise = rise.between(rise.times[first], time)
        branch = next((one for one in self._movable if (one.shared, one.found) == (shared, time)), None)
        if branch is None:  # its peers have dropped it before the group committed anything else
            branch = Branch(shared, rise, time)
            self._all.append(branch)
        else:
            rise.put(time, max(rise.values[-1], branch.line.values[-1]))  # it may have risen at this very moment
        for peer in peers:
            branch.joined.setdefault(peer, 0.0)
            branch.peers.setdefault(peer, time)
        self._move(branch, rise, time)

    def _move(self, branch: Branch, rise: Steps, end: float) -> None:
        """Gives the ``rise`` of the group's line to the branch. The group stays at the shared index until ``end``."""
        self._movable.pop(branch, None)
        branch.line = rise
        level = Steps([branch.start], [branch.shared])
        for time, index in zip(*self._group.between(branch.start, math.nextafter(end, 0))):
            level.put(time, min(index, branch.shared))
        self._replace_group(branch, level, end)

    def untangle(self, time: float, shared: int) -> None:
        """Joins the branches of two sides that have overtaken each other. The side that was last ahead is the group."""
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
        """Puts ``line`` into the line of the group, from the start of the branch to just before ``end``."""
        branch.moved, branch.instead = (branch.start, end), line
        group = self._group
        after, kept = group.between(end, math.inf), max(1, bisect_left(group.times, branch.start))
        del group.times[kept:], group.values[kept:]
        _extend(group, line)
        _extend(group, after)


def _extend(line: Steps, more: Steps) -> None:
    for time, index in zip(more.times, more.values):
        line.put(time, index)
