"""What the live widgets send to the browser, in the format of ``groupkit/timeline/data.py``: first everything, then
what is new."""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import TYPE_CHECKING, Any

from groupkit.sim.places import Latencies
from groupkit.timeline.ballots import with_ballots
from groupkit.timeline.data import (
    SENT,
    beginning,
    fate_as_json,
    late_as_json,
    message_as_json,
    messages_as_json,
    rows_as_json,
    run_facts,
)
from groupkit.timeline.feed import FeedWriter
from groupkit.timeline.history import History, history_of
from groupkit.timeline.state import Links, RunState
from groupkit.timeline.timers import newest_timers_from, with_timers

if TYPE_CHECKING:
    from groupkit import Network
    from groupkit.sim.recorder import Recorder, Row
    from groupkit.timeline.data import Frame

ROWS_AT_ONCE = 1500  # for more new rows than that, a full frame is cheaper
ROWS_AT_START = 4000  # in a full frame
TIMERS_AT_START = 4000  # likewise
MESSAGES_AT_ONCE = 200
SENTENCES_AT_START = 150
SLOW = 0.1  # seconds of wall time: a message that travels longer can be pointed at, so its text is sent


class FrameWriter:
    """Writes the frames of one widget: ``full()`` has everything, ``delta()`` what is new since the frame before.

    It refers neither to the network nor to its recorder, so that a widget keeps no cluster alive.
    """

    def __init__(self, network: Network, *, says: bool, messages: bool) -> None:
        network.recorder  # noqa: B018 - refuses a network without exactly one group, or without a record
        self._says = says
        self._messages = messages
        self._mark = self._message_mark = self._input_mark = self._found_mark = 0
        self._history = History()  # what was found in the run when the last frame was made
        self._base = RunState(())  # the state before the rows of the last full frame
        self._base_mark = self._base_dropped = 0
        self._links = Links(())  # now
        self._flying: dict[int, float] = {}  # number -> arrival, of messages on their way
        self._copies: set[int] = set()  # those of them that were sent as extra copies
        self._live: dict[str, tuple[Any, ...]] = {}
        self._feed = FeedWriter({})
        self._sent: tuple[Any, ...] = ()  # time, pace, paused, ended, random faults of the last frame that was sent

    def full(self, network: Network) -> Frame:
        """Everything a new page needs."""
        view, recorder = network.view(), network.recorder
        first = _first_shown(recorder, ROWS_AT_START)
        self._advance_base(recorder, first, sorted(view["peers"]))
        kept = recorder.rows[first - recorder.dropped_rows :]
        self._mark = recorder.count
        self._message_mark = recorder.dropped_messages + len(recorder.messages)
        self._live, self._flying, self._copies = {}, {}, set()
        self._feed = FeedWriter({name: dict(peer.values) for name, peer in self._base.peers.items() if peer.values})
        since = kept[0][0] if kept else view["now"]
        self._input_mark = bisect_left(recorder.inputs, since, key=lambda entry: entry[1])
        timed = newest_timers_from(recorder, view["now"], TIMERS_AT_START)
        timers = with_timers(kept, recorder, since, view["now"], self._base)
        rows = [row for row in timers if row[1] != "timer" or row[0] >= timed]
        frame = self._frame(recorder, view, rows, self._newest(network), SENTENCES_AT_START)
        start = since if kept and first else 0.0
        newest = recorder.messages[-MESSAGES_AT_ONCE:]
        return {
            **frame,
            "k": "full",
            "news": True,
            "meta": run_facts(recorder, sorted(view["peers"])),
            **beginning(self._base, recorder, start),
            "since": start,
            "oldest": network.timeline.start,
            "mail": round(newest[0][1], 6) if len(newest) == MESSAGES_AT_ONCE else 0.0,
        }

    def delta(self, network: Network) -> Frame | None:
        """What is new, or None. ``news`` is false where only time has passed. If much is new, or there are other peers,
        it is a full frame."""
        view, recorder = network.view(wires=False), network.recorder
        self._mark, rows = recorder.since(self._mark)
        again = view["peers"].keys() != self._base.peers.keys() or history_of(recorder) is not self._history
        if len(rows) > ROWS_AT_ONCE or again:
            return self.full(network)
        self._message_mark, sent = recorder.messages_since(self._message_mark)
        frame = self._frame(recorder, view, rows, sent[-MESSAGES_AT_ONCE:])
        if len(sent) > MESSAGES_AT_ONCE:
            frame["mail"] = round(sent[-MESSAGES_AT_ONCE][1], 6)  # only from here on are the messages complete
        flags = (frame["pace"], frame["paused"], frame["ended"], frame["faults"])
        frame["news"] = flags != self._sent[1:] or any(
            frame[part] for part in ("rows", "found", "msgs", "fates", "says")
        )
        return frame if frame["news"] or frame["t"] != self._sent[0] else None

    def sent(self, frame: Frame) -> None:
        """``frame`` was sent."""
        self._sent = (frame["t"], frame["pace"], frame["paused"], frame["ended"], frame["faults"])

    def _newest(self, network: Network) -> list[Any]:
        """The last messages, and the earlier ones that are still on their way: one may have been delayed for long."""
        sent = network.recorder.messages if self._messages else []
        first = max(0, len(sent) - MESSAGES_AT_ONCE)
        flying = {one.number for one in network.in_flight()} if first else set()
        oldest = bisect_left(sent, min(flying), hi=first, key=lambda one: one[0]) if flying else first
        return [*(one for one in sent[oldest:first] if one[0] in flying), *sent[first:]]

    def _advance_base(self, recorder: Recorder, until: int, names: list[str]) -> None:
        """Apply the rows up to the place ``until`` (dropped ones counted) to the base."""
        dropped = recorder.dropped_rows
        if (
            dropped != self._base_dropped or list(self._base.peers) != names
        ):  # the recorder wrote new rows in their place
            self._base = RunState(names, Latencies.of_run(recorder.meta))
            self._base_mark, self._base_dropped = 0, dropped
        for row in recorder.rows[max(0, self._base_mark - dropped) : max(0, until - dropped)]:
            self._base.take(row)
        self._base_mark = max(self._base_mark, until)
        self._links = self._base.links.copy()

    def _frame(
        self, recorder: Recorder, view: Frame, rows: list[Row], sent: Iterable[Any], sentences: int | None = None
    ) -> Frame:
        pace = view["pace"]
        inputs = recorder.inputs[self._input_mark :]
        self._input_mark = len(recorder.inputs)
        history = self._history = history_of(recorder)
        found = dict.fromkeys(history.changes[self._found_mark :])
        self._found_mark = len(history.changes)
        return {
            "k": "delta",
            "t": round(view["now"], 6),
            "pace": -1 if math.isinf(pace) else pace,
            "paused": view["paused"],
            "ended": view["ended"],
            "faults": view["random_faults"],
            "rows": [*rows_as_json(rows, self._links), *self._live_rows(view)],
            "found": [history.found[number].as_json(number) for number in found],
            "msgs": self._new_messages(recorder, sent, view["now"], pace) if self._messages else [],
            "late": self._late(rows) if self._messages else [],
            "fates": self._fates(recorder, view["now"]),
            "says": self._feed.sentences(rows, inputs, sentences) if self._says else [],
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
        for one in sent:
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


def _first_shown(recorder: Recorder, left: int) -> int:
    rows, place = recorder.rows, len(recorder.rows)
    while place and left:
        place -= 1
        left -= rows[place][1] in SENT
    return place + recorder.dropped_rows


# Answers to a page whose user looks back: rows older than it holds, messages and ballots around a time

ROWS_A_PIECE = 4000  # in one message: between two of them the cluster goes on
ROWS_BEFORE = 2000  # so many more than were asked for, since users look back step by step
MESSAGES_A_PIECE = 2000
ROWS_AROUND = 1000  # on either side of the time whose ballots are asked for
MESSAGES_AROUND = 5000  # likewise: so many are searched for answers to candidates
AROUND = 2.0  # virtual seconds of messages before the time that is looked at


def past_rows(network: Network, wanted: float, until: float) -> Iterator[Frame]:
    """All rows from before ``wanted`` up to and at ``until`` (virtual seconds), in pieces. The first has the state
    before them; the last is marked."""
    recorder = network.recorder
    kept = recorder.rows
    end = bisect_right(kept, round(until, 6), key=lambda row: round(row[0], 6))
    first = bisect_left(kept, wanted, hi=end, key=lambda row: row[0])
    first = max(0, first - ROWS_BEFORE)
    state = RunState.after(kept[:first], sorted(map(str, recorder.meta["peers"])), Latencies.of_run(recorder.meta))
    start = kept[first][0] if first < len(kept) else 0.0
    piece = {**beginning(state, recorder, start), "since": start if first else network.timeline.start, "until": until}
    chosen = kept[first:end]  # a copy: the recorder may drop some meanwhile
    since = chosen[0][0] if chosen else until
    timed = with_timers(chosen, recorder, since, until + 5e-7, state)  # ``until`` was rounded
    last = False
    while not last:
        rows = list(islice(timed, ROWS_A_PIECE))
        last = len(rows) < ROWS_A_PIECE
        yield {"k": "past", **piece, "rows": list(rows_as_json(rows, state.links)), "last": last}
        piece = {}


def messages_around(network: Network, wanted: float) -> Frame:
    """The messages around a time: those sent from a little before it on, and their fates."""
    recorder = network.recorder
    sent = recorder.messages
    first = bisect_left(sent, wanted - AROUND, key=lambda one: one[1])
    place = bisect_left(sent, wanted, key=lambda one: one[1])
    first = max(first, place - MESSAGES_A_PIECE // 2)
    chosen = sent[first : first + MESSAGES_A_PIECE]
    last = first + len(chosen)
    return {
        "k": "mail",
        "from": round(chosen[0][1], 6) if chosen and (first or recorder.dropped_messages) else 0.0,
        "to": round(sent[last][1], 6) if last < len(sent) else None,
        **messages_as_json(chosen, recorder, brief=False),
    }


def ballots_around(network: Network, wanted: float, peers: Iterable[str]) -> Frame:
    """The answers that candidates had around a time: rows ``[time, "ballot", peer, [pre-vote?, for, against]]``.

    ``peers``: the candidates at that time. Each has a row up to it, with None where the recorder dropped the answers.
    """
    recorder = network.recorder
    rows, sent, now = recorder.rows, recorder.messages, network.clock.now
    place = bisect_right(rows, wanted + 5e-7, key=lambda row: row[0])  # ``wanted`` was rounded
    first, last, high = max(0, place - ROWS_AROUND), min(place + ROWS_AROUND, len(rows)), now
    middle = bisect_right(sent, wanted, key=lambda one: one[1])
    if middle > MESSAGES_AROUND:
        first = max(first, bisect_left(rows, sent[middle - MESSAGES_AROUND][1], hi=place, key=lambda row: row[0]))
    if middle + MESSAGES_AROUND < len(sent):
        high = sent[middle + MESSAGES_AROUND][1]
    if last < len(rows):
        high = min(high, rows[last][0])
    first = min(first, _candidates_since(rows, place, set(peers)))
    stretch = [row for row in rows[first:last] if row[0] <= high]
    found = [[round(row[0], 6), *row[1:]] for row in with_ballots(stretch, recorder, high) if row[1] == "ballot"]
    low = min(wanted, round(stretch[0][0], 6)) if stretch else wanted
    known = {row[2] for row in found if row[0] <= wanted}
    unknown = [[low, "ballot", peer, None] for peer in peers if peer not in known]
    return {"k": "ballots", "from": low, "to": max(wanted, high), "rows": [*unknown, *found]}


def _candidates_since(rows: list[Any], place: int, peers: set[str]) -> int:
    """The place from which on, up to ``place``, each of these peers was a candidate; 0 if the recorder dropped it."""
    while place and peers:
        place -= 1
        if rows[place][1] == "election":
            peers.discard(rows[place][2])
    return place
