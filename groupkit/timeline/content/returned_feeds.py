"""Removes the time in which nobody was waiting from the waits of the user's own requests.

``feed`` returns as soon as its command has a log index. ``Timeline.outages`` counts that request until its entry is
committed or discarded, but a plot must not show its caller as stuck. An excerpt that begins after the call does not
record that it was a ``feed``, so there the wait is left as it is.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Container
from operator import itemgetter
from typing import Final

from groupkit.sim.recorder import Recorder, Row
from groupkit.timeline.analysis.attempts import Call
from groupkit.timeline.analysis.incremental import ReaderCache
from groupkit.timeline.analysis.outages import Outage
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.bars.bar import StartAndEnd
from groupkit.timeline.content.clients import Clients
from groupkit.timeline.recording import Recording
from groupkit.timeline.schema import PEER, TIME

USER: Final = 0  # The number under which ``Clients`` lists the requests that do not come from a ``cluster.client()``.
PROMPT_TIMEOUTS: Final = 0.5  # A call that succeeds within this many election timeouts has not kept its caller waiting.


class _Callers:
    """A reader that lists, for each peer, when a ``feed`` returned and when the user's code was kept waiting."""

    def __init__(self, recorder: Recorder) -> None:
        self._clients = Clients(recorder.inputs)
        self._prompt_seconds = PROMPT_TIMEOUTS * election_time(recorder.meta)
        self.feeds: set[Call] = set()
        self.feed_times: dict[str, list[float]] = defaultdict(list)
        self.waiting: dict[str, list[StartAndEnd]] = defaultdict(list)  # The end is inf while a call is pending.

    def take(self, row: Row) -> None:
        if self._clients.take(row) != USER:
            return
        match row:
            case (time, "command", peer, number, "indexed", _):
                self.feeds.add((peer, number))
                self.feed_times[peer].append(time)

        time, intervals, user = row[TIME], self.waiting[row[PEER]], self._clients.states[USER]
        was_waiting = bool(intervals) and intervals[-1][1] == math.inf
        if not was_waiting:
            intervals.append((time, math.inf))
        elif not user.calls[row[PEER]]:
            start, _ = intervals.pop()
            if user.fails_since is not None or time - start >= self._prompt_seconds:
                intervals.append((start, time))


_CALLERS: Final = ReaderCache(_Callers)


def returned_feeds(run: Recording) -> Container[Call]:
    """Returns the requests that came from a ``feed`` that has returned."""
    return _CALLERS.of(run.recorder).feeds


def without_returned_feeds(run: Recording, wait: Outage) -> Outage | None:
    """Returns the part of a wait in which a caller was waiting, or None if there is no such part."""
    if wait.client or wait.start < run.start:
        return wait
    callers = _CALLERS.of(run.recorder)
    feed_times, intervals = callers.feed_times[wait.peer], callers.waiting[wait.peer]
    if bisect_left(feed_times, wait.start) == bisect_right(feed_times, wait.end):
        return wait

    first = bisect_left(intervals, wait.start, key=itemgetter(1))
    last = bisect_left(intervals, wait.end, key=itemgetter(0)) - 1
    if first > last:
        return None
    (start, _), (_, end) = intervals[first], intervals[last]
    return wait._replace(start=max(start, wait.start), end=min(end, wait.end), open=wait.open and end == math.inf)
