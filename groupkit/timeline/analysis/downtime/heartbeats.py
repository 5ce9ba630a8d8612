"""Follows the heartbeats of a leader that lost its majority although no link was cut and no peer was stopped.

This happens with packet loss, high latency or a slow disk. If the heartbeats keep arriving, they prolong the outage,
because each one resets a follower's election timer.
"""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from groupkit.timeline.analysis.downtime.evidence import Evidence
    from groupkit.timeline.analysis.leaderships import LeaderSpan
    from groupkit.timeline.analysis.outages import Outage


class Heartbeats(NamedTuple):
    """The interval in which the old leader's heartbeats kept arriving. It has no length if they did not."""

    start: float
    end: float
    pause: float = 0.0  # If the leader stopped sending heartbeats instead, for how many seconds it sent none.


def heartbeats_of(evidence: Evidence, outage: Outage, leader: LeaderSpan | None) -> Heartbeats:
    """Returns what became of the heartbeats that ``leader`` sent during the outage."""
    start, timeout = outage.start, evidence.timeout
    if leader is None or outage.reason != "no_quorum" or not evidence.has_messages(start):
        return Heartbeats(start, start)

    end = min(leader.end, outage.end)
    messages = evidence.messages(leader.leader, start - timeout, end)
    sent = [message for message in messages if message.kind in ("append", "heartbeat")]
    times = [start, *(message.time for message in sent if message.time > start), end]
    pause = max(later - time for time, later in pairwise(times) if time < start + timeout)
    if pause > 0.75 * timeout:  # The outage may be dated a little after the last heartbeat.
        return Heartbeats(start, start, pause)

    # After a sudden rise in latency, the timers can expire before the delayed heartbeats begin to arrive.
    arrivals = sorted(message.arrival for message in sent if message.arrival <= outage.end)
    resumed = [later for time, later in pairwise(arrivals) if later - time > timeout]
    first, last = max([start, *resumed]), max([start, *arrivals])
    return Heartbeats(first, last if last - first > evidence.usual_round_trip else first)
