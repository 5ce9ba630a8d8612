"""The state at the end of a run and its committed indexes over time, kept up to date for still pictures."""

from __future__ import annotations

from bisect import bisect_right
from copy import copy

from groupkit.sim.recorder import Recorder, Row
from groupkit.timeline.reading import Reading
from groupkit.timeline.recording import Recording
from groupkit.timeline.state import PeerState, RunState, Steps, shown_role


class Present:
    """``state``: what holds after the rows so far."""

    def __init__(self, recorder: Recorder) -> None:
        run = Recording(recorder)
        self.state = RunState(run.peers)
        self._committed = {peer: Steps([run.start], [0]) for peer in run.peers}

    def take(self, row: Row) -> None:
        """Apply the next row."""
        self.state.take(row)
        if row[1] in ("committed", "state") and row[2] in self._committed:
            self._committed[row[2]].put(row[0], int(self.state.peers[row[2]].committed))

    def peers(self) -> dict[str, PeerState]:
        """The peers, with the roles that pictures show."""
        peers = {name: copy(peer) for name, peer in self.state.peers.items()}
        for name, peer in peers.items():
            peer.role = shown_role(name, peer.role, peer.leader)
        return peers

    def committed(self, start: float) -> dict[str, Steps]:
        """Each peer's committed index from ``start`` (virtual seconds) on."""
        lines = {}
        for peer, line in self._committed.items():
            later = bisect_right(line.times, start)
            lines[peer] = Steps([start, *line.times[later:]], [line.at(start), *line.values[later:]])
        return lines


present_of = Reading(Present).of
