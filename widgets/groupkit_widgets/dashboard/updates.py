"""What the live widgets send to the browser: first everything, then what is new.

The format is that of ``groupkit/timeline/pictures/json_data.py``.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any

from groupkit.cluster.network import run_of
from groupkit.cluster.waits.obstacles import NO_LEADER, not_yet_followed, why_no_progress
from groupkit.sim.faults import repairs
from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.incremental import Reading
from groupkit.timeline.analysis.periods import History, history_of
from groupkit.timeline.analysis.state import RunState
from groupkit.timeline.analysis.timers import newest_timers_from, with_timers
from groupkit.timeline.pictures.feed import FeedWriter
from groupkit.timeline.pictures.json_data import (
    SENT,
    Frame,
    RowWriter,
    beginning,
    fate_as_json,
    late_as_json,
    message_as_json,
    run_facts,
)
from groupkit.timeline.recording import Recording

if TYPE_CHECKING:
    from groupkit import Network
    from groupkit.sim.recorder import Recorder, Row

ROWS_AT_ONCE = 1500  # for more new rows than that, a full frame is cheaper
ROWS_AT_START = 4000  # in a full frame
TIMERS_AT_START = 4000  # likewise
MESSAGES_AT_ONCE = 200
SENTENCES_AT_START = 150
FLAGS = ("pace", "paused", "ended", "faults", "broken", "writing", "obstacle")  # a change of one is news
SLOW = 0.1  # seconds of wall time: a message that travels longer can be pointed at, so its text is sent

# The state before the rows of a full frame. All widgets of a cluster share it.
_BASES = Reading(lambda recorder: RunState(sorted(map(str, recorder.meta["peers"])), Latencies.of_run(recorder.meta)))


class FrameWriter:
    """Writes the frames of one widget: ``full()`` has everything, ``delta()`` what is new since the frame before.

    It refers neither to the network nor to its recorder, so that a widget keeps no cluster alive.
    """

    def __init__(self, network: Network, *, says: bool, messages: bool, writing: Callable[[], bool] = bool) -> None:
        network.recorder  # noqa: B018 - refuses a network without exactly one group, or without a record
        self._says = says
        self._writing = writing  # whether a write that was clicked has no outcome yet
        self._messages = messages
        self._broken = False  # whether ``recover`` has anything to do
        self._mark = self._message_mark = self._input_mark = self._found_mark = 0
        self._history = History()  # what was found in the run when the last frame was made
        self._peers: set[str] = set()  # of the last full frame
        self._rows = RowWriter(RunState(()))
        self._flying: dict[int, float] = {}  # number -> arrival, of messages on their way
        self._copies: set[int] = set()  # those of them that were sent as extra copies
        self._live: dict[str, tuple[Any, ...]] = {}
        self._feed = FeedWriter({})
        self._sent: tuple[Any, ...] = ()  # time and ``FLAGS`` of the last frame that was sent

    def full(self, network: Network) -> Frame:
        """Everything a new page needs."""
        view, recorder = network.view(), network.recorder
        first = _first_shown(recorder, ROWS_AT_START)
        base, kept = _BASES.of(recorder, first), recorder.rows[first:]
        self._peers, self._rows = set(view["peers"]), RowWriter(base)
        self._mark = recorder.count
        self._broken = _is_broken(network)
        self._message_mark = recorder.dropped_messages + len(recorder.sent)
        self._found_mark = len(history_of(recorder).changes)
        self._live, self._flying, self._copies = {}, {}, set()
        self._feed = FeedWriter({name: dict(peer.values) for name, peer in base.peers.items() if peer.values})
        since = kept[0][0] if kept else view["now"]
        self._input_mark = bisect_left(recorder.inputs, since, key=lambda entry: entry[1])
        timed = newest_timers_from(recorder, view["now"], TIMERS_AT_START)
        timers = with_timers(kept, recorder, since, view["now"], base)
        rows = [row for row in timers if row[1] != "timer" or row[0] >= timed]
        frame = self._frame(network, view, rows, self._newest(network), SENTENCES_AT_START)
        start = since if kept and (first or recorder.dropped_rows) else 0.0
        newest = recorder.sent[-MESSAGES_AT_ONCE:]
        return {
            **frame,
            "k": "full",
            "news": True,
            "meta": run_facts(recorder, sorted(view["peers"])),
            **beginning(base, recorder, start),
            "since": start,
            "oldest": network.timeline.start,
            "mail": round(newest[0][1], 6) if len(newest) == MESSAGES_AT_ONCE else 0.0,
        }

    def delta(self, network: Network) -> Frame | None:
        """What is new, or None. ``news`` is false where only time has passed. If much is new, or there are other peers,
        it is a full frame."""
        view, recorder = network.view(wires=False), network.recorder
        self._mark, rows = recorder.since(self._mark)
        again = view["peers"].keys() != self._peers or history_of(recorder) is not self._history
        if len(rows) > ROWS_AT_ONCE or again:
            return self.full(network)
        if self._mark % ROWS_AT_START < len(rows):  # now and then, so that the next full frame has little to read
            _BASES.of(recorder, _first_shown(recorder, ROWS_AT_START))
        if any(row[1] == "fault" for row in rows):
            self._broken = _is_broken(network)
        sent = recorder.sent[max(0, self._message_mark - recorder.dropped_messages) :]
        self._message_mark = recorder.dropped_messages + len(recorder.sent)
        frame = self._frame(network, view, rows, sent[-MESSAGES_AT_ONCE:])
        if len(sent) > MESSAGES_AT_ONCE:
            frame["mail"] = round(sent[-MESSAGES_AT_ONCE][1], 6)  # only from here on are the messages complete
        flags = tuple(frame[name] for name in FLAGS)
        frame["news"] = flags != self._sent[1:] or any(
            frame[part] for part in ("rows", "found", "msgs", "fates", "says")
        )
        return frame if frame["news"] or frame["t"] != self._sent[0] else None

    def sent(self, frame: Frame) -> None:
        """``frame`` was sent."""
        self._sent = (frame["t"], *(frame[name] for name in FLAGS))

    def _newest(self, network: Network) -> list[Any]:
        """The last messages, and the earlier ones that are still on their way: one may have been delayed for long."""
        sent = network.recorder.sent if self._messages else []
        first = max(0, len(sent) - MESSAGES_AT_ONCE)
        flying = {one.number for one in network.in_flight()} if first else set()
        oldest = bisect_left(sent, min(flying), hi=first, key=lambda one: one[0]) if flying else first
        return [*(one for one in sent[oldest:first] if one[0] in flying), *sent[first:]]

    def _frame(
        self, network: Network, view: Frame, rows: list[Row], sent: Iterable[Any], sentences: int | None = None
    ) -> Frame:
        recorder, pace, obstacle = network.recorder, view["pace"], why_no_progress(network)
        inputs = recorder.inputs[self._input_mark :]
        self._input_mark = len(recorder.inputs)
        history = self._history = history_of(recorder)
        found = dict.fromkeys(history.changes[self._found_mark :])
        self._found_mark = len(history.changes)
        says = self._feed.sentences(rows, inputs, sentences) if self._says else []
        if NO_LEADER in obstacle:
            _explain_elections(says, network, obstacle.partition("; ")[0])
        return {
            "k": "delta",
            "t": round(view["now"], 6),
            "pace": -1 if math.isinf(pace) else pace,
            "paused": view["paused"],
            "ended": view["ended"],
            "faults": view["random_faults"],
            "broken": self._broken,
            "writing": self._writing(),
            "obstacle": obstacle,
            "elected": bool(not_yet_followed(network)),
            "rows": [*self._rows.as_json(rows), *self._live_rows(view)],
            "found": [history.found[number].as_json(number) for number in found],
            "msgs": self._new_messages(recorder, sent, view["now"], pace) if self._messages else [],
            "late": self._late(rows) if self._messages else [],
            "fates": self._fates(recorder, view["now"]),
            "origin": Recording(recorder).origin,
            "says": says,
        }

    def _live_rows(self, view: Frame) -> list[Any]:
        """Rows for what the recorder does not hold, where it has changed."""
        found: list[Any] = []
        now = round(view["now"], 6)
        for name, peer in view["peers"].items():
            was = self._live.get(name, (None, None, {}, ()))
            is_now = (peer["timer"], peer["ballot"], peer["progress"], peer.get("machine", ()))
            if was == is_now:
                continue
            self._live[name] = is_now
            for kind, before, after in zip(("timer", "ballot", "progress", "machine"), was, is_now):
                if before != after:
                    value = [round(time, 4) for time in after] if kind == "timer" and after is not None else after
                    found.append([now, kind, name, value])
        return found

    def _new_messages(self, recorder: Recorder, sent: Iterable[Any], now: float, pace: float) -> list[Any]:
        found = []
        for one in recorder.opened(sent):
            number, time, arrival = one[:3]
            fate = recorder.fates.get(number)
            found.append(message_as_json(one, recorder, arrival is None or (arrival - time) / pace > SLOW))
            if (fate is None or fate[0] == "duplicate") and arrival is not None and arrival > now:
                self._flying[number] = arrival
            elif fate is not None:
                self._flying[number] = -1.0
        return found

    def _late(self, rows: Iterable[Row]) -> list[list[Any]]:
        found = late_as_json(rows)
        for number, _, _, after in found:
            if number in self._flying:
                self._flying[number] = max(after, self._flying[number])
        return found

    def _fates(self, recorder: Recorder, now: float) -> list[Any]:
        found = []
        for number, arrival in list(self._flying.items()):
            fate = recorder.fates.get(number)
            copy = fate is not None and fate[0] == "duplicate"
            if fate is not None and not (copy and number in self._copies):
                found.append(fate_as_json(number, *fate))
            if copy and arrival > now:  # it may be lost later
                self._copies.add(number)
            elif fate is not None or arrival <= now:
                del self._flying[number]
                self._copies.discard(number)
        return found


def _explain_elections(says: list[list[Any]], network: Network, obstacle: str) -> None:
    """Add to the reason of each election since the last fault why nobody can win it."""
    faults = (time for time, kind, *_ in reversed(run_of(network).world.history) if kind == "fault")
    since = next(faults, 0.0)
    for sentence in says:
        time, kind, _, text, *_ = sentence
        if kind == "election" and time >= since:
            sentence[3] = f"{text}; {obstacle}"


def _is_broken(network: Network) -> bool:
    world = run_of(network).world
    return bool(world.rules) or any(repairs(world))


def _first_shown(recorder: Recorder, left: int) -> int:
    rows, place = recorder.rows, len(recorder.rows)
    while place and left:
        place -= 1
        left -= rows[place][1] in SENT
    return place
