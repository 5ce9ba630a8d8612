"""Reads the events of a user's protocol for the report of a failed storm, in the order in which they were handled.

The recorded rows are not enough for this. They contain neither timers nor a peer's messages to itself, and a message's
arrival time does not say when, or whether, it was handled. In a storm, the hosts therefore also note the *trigger* of
each handler (``Shared.triggers``), together with the number of rows so far. This module merges the two by that number,
and attaches each change of state to its trigger.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import groupby
from operator import attrgetter
from typing import Any, Final

from groupkit.experiments.storm.event_texts import (
    changes_text,
    late_request_text,
    message_text,
    response_text,
    row_text,
    timer_text,
)
from groupkit.experiments.storm.events import Event, Weight, event_of
from groupkit.nodes.requests import Request
from groupkit.nodes.shared import Trigger
from groupkit.sim.recorder import Recorder, Row
from groupkit.timeline.schema import KIND, TIME

TIME_TOLERANCE: Final = 1e-6  # in seconds, for rounding errors


class NodeEvents:
    """Builds the events of one run. Call ``read`` once.

    ``lists_requests`` means that the report has a table of requests. A message that takes longer than ``max_latency``
    was delayed by a fault.
    """

    def __init__(self, recorder: Recorder, *, lists_requests: bool, max_latency: float) -> None:
        self._recorder = recorder
        self._client_weight = Weight.DETAIL if lists_requests else Weight.MILESTONE
        self._max_latency = max_latency
        self._events: list[Event] = []
        self._unlisted = {record[0]: record for record in recorder.sent}  # by number: the messages without an event
        self._requests: dict[int, tuple[Any, Event]] = {}  # by number: the value, and the event of its submission
        self._shown_values: dict[str, Any] = {}  # for each peer, the last values of the attributes in its ``shows``

    def read(self, rows: Sequence[Row], triggers: Iterable[Trigger], end: float) -> list[Event]:
        """Returns the events up to the first violation, or else up to ``end``. ``rows`` are some of the recorder's."""
        recorder = self._recorder
        positions = {id(row): position for position, row in enumerate(recorder.rows, recorder.dropped_rows)}
        waiting = deque(triggers)
        for row in rows:
            while waiting and waiting[0][0] <= positions.get(id(row), -1):
                self._add_trigger(waiting.popleft())
            if row[KIND] == "violation":
                end = row[TIME]
                waiting.clear()
                break
            self._add_row(row)
        for trigger in waiting:
            self._add_trigger(trigger)

        # The sort is stable, so a message that was lost on its way comes after the handler or fault of that instant.
        events = sorted([*self._events, *self._lost_on_the_way(end)], key=attrgetter("time"))
        return [*_without_repeated_timers(events[:-1]), *events[-1:]]

    def _add_trigger(self, trigger: Trigger) -> None:
        _, time, peer, cause = trigger
        match cause:
            case int(number):
                self._add_message(time, number, Weight.DETAIL)
            case str(method):
                self._events.append(Event(time, [peer], partial(timer_text, method), timer=method))
            case Request(attempt=number):
                request, submission = self._requests.get(number, (None, None))
                if submission is not None and (submission.time < time or submission is not self._events[-1]):
                    # The peer was frozen or was writing to its disk when the request arrived.
                    describe = partial(late_request_text, request, submission.time)
                    self._events.append(Event(time, ["client"], describe, receivers=[peer]))
            case message:
                self._events.append(Event(time, [peer], partial(message_text, message, "", None), receivers=[peer]))

    def _add_row(self, row: Row) -> None:
        match row:
            case (time, "call", peer, number, "submitted", (_, (request,))):
                self._events.append(Event(time, ["client"], partial(row_text, row), self._client_weight, [peer]))
                self._requests[number] = request, self._events[-1]
            case (time, "call", peer, number, "answered", response):
                request, _ = self._requests.get(number, (None, None))
                describe = partial(response_text, request, response)
                self._events.append(Event(time, [peer], describe, self._client_weight, ["client"]))
            case (time, "values", peer, values):
                describe = partial(changes_text, self._shown_values.get(peer, ()), values)
                self._add_change(Event(time, [peer], describe, Weight.MILESTONE))
                self._shown_values[peer] = values
            case (_, "caller", *_) | (_, "state", _, "down", _, _) | (_, "state", _, "peer", None, None):
                pass  # The row of a request, a crash or a restart already says this.
            case (_, "state" | "log" | "committed", *_):
                self._add_change(event_of(row))
            case (time, "fault", _, "drop_message", (_, _, number)):
                self._add_message(time, number, Weight.FAULT)
            case _:
                self._events.append(event_of(row))

    def _add_change(self, change: Event) -> None:
        """Attaches a change of state to its trigger. A peer's initial state has none, so it is an event of its own."""
        trigger = self._events[-1] if self._events else None
        if trigger is None or (trigger.time, trigger.receivers or trigger.peers) != (change.time, change.peers):
            self._events.append(change)
            return
        trigger.changes = (*trigger.changes, change.describe)
        if trigger.weight is Weight.DETAIL:
            trigger.weight = change.weight

    def _add_message(self, time: float, number: int, weight: Weight) -> None:
        if number in self._unlisted:  # The recorder deletes the oldest messages of a very long run.
            self._events.append(self._message_event(time, number, weight))

    def _message_event(self, time: float, number: int, weight: Weight) -> Event:
        _, sent, _, src, dst, message = self._unlisted.pop(number)
        fate, _ = self._recorder.fates.get(number, ("", None))
        is_late = not fate and time - sent > self._max_latency + TIME_TOLERANCE
        return Event(time, [src], partial(message_text, message, fate, sent if is_late else None), weight, [dst])

    def _lost_on_the_way(self, end: float) -> Iterator[Event]:
        for number, (fate, time) in self._recorder.fates.items():
            if number in self._unlisted and fate != "duplicate" and time <= end:
                yield self._message_event(time, number, Weight.DETAIL)


def _without_repeated_timers(events: Sequence[Event]) -> Iterator[Event]:
    """Counts the timers that expire repeatedly while nothing else is seen to happen, such as a clock's ticks."""
    for is_quiet, group in groupby(events, lambda event: bool(event.timer) and not event.changes):
        series = list(group)
        yield from _counted_timers(series) if is_quiet else series


def _counted_timers(timers: list[Event]) -> Iterator[Event]:
    by_method: dict[str, list[Event]] = {}
    for event in timers:
        by_method.setdefault(event.timer, []).append(event)
    peers = {method: {peer for event in series for peer in event.peers} for method, series in by_method.items()}

    for event in timers:
        series = by_method[event.timer]
        if len(series) == len(peers[event.timer]):  # It has expired only once at each peer.
            yield event
        elif event is series[0]:
            describe = partial(timer_text, event.timer, len(series), series[-1].time)
            yield Event(event.time, sorted(peers[event.timer]), describe, timer=event.timer)
