"""The state at the end of a run and its committed indexes over time, kept up to date for still pictures."""

from __future__ import annotations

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
    """A reader for the newest ``state``, and the committed index over time: of peers, ``group`` and ``branches``."""

    def __init__(self, recorder: Recorder) -> None:
        run = Recording(recorder)
        self.state = RunState(run.peers, Latencies.of_run(run.meta))
        self.committed = {peer: Steps([run.start], [0]) for peer in run.peers}
        self.group = Steps([run.start], [0])
        self.branches = Branches(self.group)
        self._left: set[str] = set()

    def take(self, row: Row) -> None:
        """Applies the next row."""
        self.state.take(row)
        if row[KIND] == "leave":
            self._left.add(row[PEER])
        elif row[KIND] == "join":
            self._left.discard(row[PEER])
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

    def peers(self) -> dict[str, PeerState]:
        """Returns a copy of the state of each peer that has not left, with the role that pictures show."""
        peers = {name: copy(peer) for name, peer in self.state.peers.items() if name not in self._left}
        for name, peer in peers.items():
            peer.role = shown_role(name, peer.role, peer.leader)
        return peers


# ``present_of(recorder)`` returns the cached ``Present`` of a run, after it has taken all new rows.
present_of = ReaderCache(Present, with_derived).of
