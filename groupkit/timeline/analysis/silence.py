"""Finds when a leader and its voters stopped hearing each other, from the timers that ran out later.

A follower goes offline exactly one election timeout after the last message of its leader. A leader steps down one
election timeout after the last answer of a majority. Only groupkit's Raft records these moments.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import TYPE_CHECKING

from groupkit.sim.world import SAME
from groupkit.timeline.analysis.timers import election_timeouts
from groupkit.timeline.sentences import reason_code

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row
    from groupkit.timeline.analysis.faults import FaultHistory
    from groupkit.timeline.analysis.outage_causes import Leader
    from groupkit.timeline.analysis.state import RunState
    from groupkit.timeline.recording import Recording


class Silence:
    """A reader for the rows "state", "online" and "unseated". ``state`` and ``faults`` must take each row first."""

    def __init__(self, run: Recording, state: RunState, faults: FaultHistory) -> None:
        self._state, self._faults, self._first_time = state, faults, run.start
        config = run.meta.get("config", {})
        self._timeout = min(election_timeouts(run.meta), default=math.inf)
        self._heartbeat = config.get("heartbeat_interval", 0.0) + config.get("heartbeat_jitter", 0.0)
        self._heard: dict[str, float] = {}  # when each peer last heard from a leader; infinite while it still does
        self._answered: dict[tuple[str, float], float] = {}  # when a majority last answered, by leader and term

    def take(self, row: Row) -> None:
        """Applies the next row."""
        match row:
            case (time, "state", peer, _, _, _) if time == self._first_time != 0:
                self._heard[peer] = -math.inf  # the earlier rows are gone; "online" follows if it still hears
            case (time, "state", peer, _, _, None):
                self._heard[peer] = min(time, self._heard.get(peer, math.inf))
            case (_, "state", peer, _, _, _) | (_, "online", peer, True):
                self._heard[peer] = math.inf
            case (time, "online", peer, False) if self._heard.get(peer) == math.inf and peer in self._state.peers:
                self._heard[peer] = time - self._timeout_of(peer)
            case (time, "unseated", peer, term, why) if reason_code(why) == "no_quorum" and peer in self._state.peers:
                self._answered = {(peer, term): time - self._timeout_of(peer)}

    def _timeout_of(self, peer: str) -> float:
        return self._timeout / self._state.peers[peer].rate

    def start(self, leader: Leader, now: float) -> float | None:
        """Returns when ``leader`` lost contact with its majority. None unless that was an election timeout ago."""
        if math.isinf(self._timeout):
            return None
        heard = min(self._heard_by_majority(leader.name, voters) for voters in leader.voter_sets)
        last_message = min(heard, self._answered.get((leader.name, leader.term), math.inf))
        if last_message > now - min(map(self._timeout_of, self._state.peers)) + SAME:
            return None
        # The silence began before the next heartbeat was due. A fault of that time is its likely beginning.
        faults = self._faults.begun_between(last_message, last_message + self._heartbeat)
        return faults[-1].start if faults else last_message

    def _heard_by_majority(self, leader: str, voters: Sequence[str]) -> float:
        """Returns the last time at which more than half of these voters heard from the leader, itself included."""
        times = [math.inf if voter == leader else self._heard.get(voter, -math.inf) for voter in voters]
        return sorted(times, reverse=True)[len(voters) // 2] if voters else math.inf
