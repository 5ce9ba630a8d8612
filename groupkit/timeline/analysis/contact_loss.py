"""Works out when a leader lost contact with its majority, from the timeouts that followed.

If messages are lost or a leader is waiting for its disk, no recorded event (*row*) marks the start of the outage. The
outage only becomes visible when a timeout expires. ``unavailability.py`` then calls ``Silence.start`` to backdate it.
For example, with an election timeout of 2 s, followers that go offline at 7 s last heard from their leader at 5 s.

A follower is *offline* if it is still running but has lost contact with its leader. It records an "online" row with the
value False exactly one election timeout after the leader's last message. Similarly, a leader steps down one election
timeout after it last heard from a majority. Only the built-in Raft records these events.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import TYPE_CHECKING

from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.timers import election_timeouts
from groupkit.timeline.sentences import reason_code

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row
    from groupkit.timeline.analysis.faults import FaultHistory
    from groupkit.timeline.analysis.outage_causes import Leader
    from groupkit.timeline.analysis.state import RunState
    from groupkit.timeline.recording import Recording


class Silence:
    """Tracks when peers last heard from their leader, and when a leader last heard from a majority.

    It reads "state", "online", "fault" and "unseated" rows; the last means that a leader has stepped down. The caller
    must pass each row to ``state`` before calling ``take``, and must keep ``faults`` up to date.
    """

    def __init__(self, run: Recording, state: RunState, faults: FaultHistory) -> None:
        self._state, self._faults, self._first_time = state, faults, run.start
        config = run.meta.get("config", {})
        self._timeout = min(election_timeouts(run.meta), default=math.inf)
        self._heartbeat = config.get("heartbeat_interval", 0.0) + config.get("heartbeat_jitter", 0.0)
        self._shortest_heartbeat = config.get("heartbeat_interval", 0.0)
        self._rates: dict[str, list[tuple[float, float]]] = {}  # each peer's clock rates, as (start time, rate)
        # When each peer last heard from a leader. inf means that it is still in contact, and -inf that it has had no
        # contact since the first remaining row.
        self._heard: dict[str, float] = {}
        self._answered: dict[tuple[str, float], float] = {}  # when a majority last answered, by leader and term

    def take(self, row: Row) -> None:
        """Applies the next row."""
        match row:
            case (time, "state", peer, _, _, _) if time == self._first_time != 0:
                # The recording begins in the middle of a run. If the peer has contact, an "online" row follows.
                self._heard[peer] = -math.inf
            case (time, "state", peer, _, _, None):  # the peer has no leader
                self._heard[peer] = min(time, self._heard.get(peer, math.inf))
            case (_, "state", peer, _, _, _) | (_, "online", peer, True):
                self._heard[peer] = math.inf
            case (time, "online", peer, False) if self._heard.get(peer) == math.inf and peer in self._state.peers:
                self._heard[peer] = self._timer_start(peer, time)
            case (time, "unseated", peer, term, why) if reason_code(why) == "no_quorum" and peer in self._state.peers:
                # The leader stepped down because it received too few replies. Only the latest such case is kept.
                self._answered = {(peer, term): self._timer_start(peer, time)}
            case (time, "fault", peer, "drift", (rate,)):
                since = -math.inf if time == self._first_time else time
                self._rates.setdefault(peer, [(-math.inf, 1.0)]).append((since, rate))

    def _rate_at(self, peer: str, time: float) -> float:
        """Returns the rate of a peer's clock at ``time``. A timer keeps the rate with which it was set."""
        return next((rate for since, rate in reversed(self._rates.get(peer, ())) if since <= time), 1.0)

    def _timer_start(self, peer: str, due: float) -> float:
        """Returns when a peer's minimum election timeout must have started, given that it expired at ``due``."""
        for since, rate in reversed(self._rates.get(peer, ())):
            if (start := due - self._timeout / rate) >= since - TIME_TOLERANCE:
                return start
        return due - self._timeout

    def start(self, leader: Leader, now: float) -> float | None:
        """Returns when ``leader`` lost contact with its majority, or None.

        The result is None unless at least an election timeout has passed since the last contact.
        """
        if math.isinf(self._timeout):  # the run's configuration has no election timeout
            return None
        heard = min(self._heard_by_majority(leader.name, voters) for voters in leader.voter_sets)
        last_message = min(heard, self._answered.get((leader.name, leader.term), math.inf))
        shortest_timeout = self._timeout / max(self._rate_at(peer, last_message) for peer in self._state.peers)
        if last_message > now - shortest_timeout + TIME_TOLERANCE:  # ``TIME_TOLERANCE`` allows for rounding
            return None
        # The silence began before the next heartbeat was due. If a fault began in that interval, it is the likely
        # start.
        rate = self._rate_at(leader.name, last_message)
        # If that heartbeat is not due yet, the leader lost its majority purely because its clock is slow.
        if last_message + self._shortest_heartbeat / rate > now:
            rate = 1.0
        faults = self._faults.begun_between(last_message, last_message + self._heartbeat / rate)
        return faults[-1].start if faults else last_message

    def _heard_by_majority(self, leader: str, voters: Sequence[str]) -> float:
        """Returns the last time at which a majority of ``voters`` heard from the leader, counting the leader itself."""
        times = [math.inf if voter == leader else self._heard.get(voter, -math.inf) for voter in voters]
        return sorted(times, reverse=True)[len(voters) // 2] if voters else math.inf
