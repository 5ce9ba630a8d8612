"""The state at the end of a run and its committed indexes over time, kept up to date for still pictures."""

from __future__ import annotations

from copy import copy

from groupkit.sim.recorder import Recorder, Row
from groupkit.timeline.analysis.incremental import Reading
from groupkit.timeline.analysis.state import PeerState, RunState, shown_role
from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.recording import Recording


class Present:
    """``state``: what holds after the rows so far. ``committed``: the index of each peer over time; ``group``: that of
    the group."""

    def __init__(self, recorder: Recorder) -> None:
        run = Recording(recorder)
        self.state = RunState(run.peers)
        self.committed = {peer: Steps([run.start], [0]) for peer in run.peers}
        self.group = Steps([run.start], [0])

    def take(self, row: Row) -> None:
        """Apply the next row."""
        self.state.take(row)
        if row[1] in ("committed", "state") and row[2] in self.committed:
            self.committed[row[2]].put(row[0], int(self.state.peers[row[2]].committed))
            self.group.put(row[0], int(self.state.group.index))

    def peers(self) -> dict[str, PeerState]:
        """The peers, with the roles that pictures show."""
        peers = {name: copy(peer) for name, peer in self.state.peers.items()}
        for name, peer in peers.items():
            peer.role = shown_role(name, peer.role, peer.leader)
        return peers


present_of = Reading(Present).of
