"""Tracks the latest state of a run and its commit indexes over time, for static images."""

from __future__ import annotations

from bisect import bisect_left
from copy import copy

from groupkit.sim.places import Latencies
from groupkit.sim.recorder import Recorder, Row
from groupkit.timeline.analysis.branches import Branches
from groupkit.timeline.analysis.derived_rows import with_derived
from groupkit.timeline.analysis.incremental import ReaderCache
from groupkit.timeline.analysis.state import INDEX_KINDS, PeerState, RunState, shown_role
from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.recording import Recording
from groupkit.timeline.schema import KIND, PEER, TIME


class Present:
    """A reader for the latest ``state`` of a run, and for its commit indexes over time.

    ``committed`` holds the commit index of each peer, ``group`` that of the group, and ``branches`` those of any
    histories that conflict with the group's, as in a split brain.
    """

    def __init__(self, recorder: Recorder) -> None:
        run = Recording(recorder)
        self.state = RunState(run.peers, Latencies.from_meta(run.meta))
        self.committed = {peer: Steps([run.start], [0]) for peer in run.peers}
        # Each peer's ``PeerState.reached`` while that is ahead of its commit index, and 0 otherwise.
        self.kept = {peer: Steps([run.start], [0]) for peer in run.peers}
        self.group = Steps([run.start], [0])
        self.branches = Branches(self.group)
        self._left: set[str] = set()
        self._is_bonded = run.meta.get("quorum") == "bonded"
        self._elected: list[tuple[float, int, str]] = []  # time, term and peer of each new leader

    def take(self, row: Row) -> None:
        """Applies the next row."""
        self.state.take(row)
        if row[KIND] == "leave":
            self._left.add(row[PEER])
        elif row[KIND] == "join":
            self._left.discard(row[PEER])
        elif row[KIND] == "state":
            time, _, peer, role, term, leader = row
            if peer in self.committed and shown_role(peer, role, leader) == "leader":
                self._elected.append((time, term or 0, peer))
        if row[KIND] in ("state", "committed", "log", "reached") and (own := self.state.peers.get(row[PEER])):
            self.kept[row[PEER]].put(row[TIME], int(own.reached) if own.reached > own.committed else 0)
        if row[KIND] in INDEX_KINDS:
            time, peer = row[TIME], row[PEER]
            if peer in self.committed:
                self.committed[peer].put(time, int(self.state.peers[peer].committed))
            self.group.put(time, int(self.state.group.index))
            if row[KIND] == "diverged":
                _, _, _, divergence = row
                self.branches.diverge(time, peer, divergence)
            elif row[KIND] == "committed" and peer in self.state.group.diverged:
                self.branches.commit(time, peer, int(self.state.peers[peer].committed))
            elif row[KIND] == "loss":
                _, _, _, loss = row
                if loss.first:
                    self._take_loss(time, loss.first - 1)

    def _take_loss(self, time: float, shared: int) -> None:
        """Gives each side of a split brain its own line, now that the entries after the index ``shared`` are lost."""
        if self._is_bonded:
            self.branches.untangle(time, shared)
            return
        step = bisect_left(self.group.times, time) - 1
        if step < 0 or self.group.values[step] <= max(shared, self.group.values[-1]):
            return  # The group's commit index has not dropped.
        last_rise = self.group.times[step]
        side = [peer for peer, line in self.committed.items() if line.at(last_rise) > shared]
        _, _, newest = max((one for one in self._elected if one[0] <= last_rise), default=(0.0, 0, None))
        if side and newest is not None and newest not in side:  # The last increase came from a deposed leader.
            self.branches.move_lost(time, shared, side)

    def peers(self) -> dict[str, PeerState]:
        """Returns a copy of the state of each peer that has not left, with its role replaced by ``shown_role``."""
        peers = {name: copy(peer) for name, peer in self.state.peers.items() if name not in self._left}
        for name, peer in peers.items():
            peer.role = shown_role(name, peer.role, peer.leader)
        return peers


# ``present_of(recorder)`` returns the cached ``Present`` of a run, after it has taken all new rows.
present_of = ReaderCache(Present, with_derived).of
