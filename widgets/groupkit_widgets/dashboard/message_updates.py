"""Selects the messages between peers for each *frame* (an update for the browser), and tracks what happens to them.

The browser receives each message once, with its scheduled arrival time. While in transit, the message can still be
delayed, or meet a *fate* such as being lost or duplicated. ``MessageTracker`` therefore follows each message until it
arrives or is lost.

The recorder stores a message as a ``Sent`` tuple: (number, time, arrival, source, destination, content). The arrival is
None if the message was lost immediately. Times are in virtual seconds.
"""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Iterable
from dataclasses import dataclass
from operator import itemgetter
from typing import NamedTuple

from groupkit import Network
from groupkit.pictures.page.json_data import fate_as_json, late_as_json, message_as_json
from groupkit.sim.recorder import Recorder, Row, Sent
from groupkit.timeline.protocols import recorded
from groupkit.timeline.schema import SENT_AT
from groupkit_widgets.dashboard.update_schema import TIME_DIGITS, JsonList

MESSAGES_AT_ONCE = 200  # If there are more new messages than this, a frame includes only the most recent.
# A message that takes longer than this can be pointed at with the mouse, so its text is sent along with it.
READABLE_WALL_SECONDS = 0.1

_number_of = itemgetter(0)


class Batch(NamedTuple):
    """The messages for one frame."""

    messages: list[Sent]
    complete_from: float | None  # Messages before this time were omitted. None if no messages were omitted.


def message_count(recorder: Recorder) -> int:
    """Returns the total number of messages so far, including old ones that the recorder has dropped."""
    return recorder.dropped_messages + len(recorder.sent)


def first_batch(network: Network) -> Batch:
    """Returns the messages for a full frame: the most recent ones, and any older ones that are still in flight."""
    recorder = network.recorder
    newest = recorder.sent[-MESSAGES_AT_ONCE:]
    if not newest or len(newest) == message_count(recorder):
        return Batch(newest, complete_from=None)

    delayed = _still_in_flight(network, before=len(recorder.sent) - len(newest))
    return Batch(delayed + newest, complete_from=_time_of(newest[0]))


def next_batch(recorder: Recorder, count_before: int) -> Batch:
    """Returns the messages for a delta. ``count_before`` is the ``message_count`` at the previous frame."""
    first_new = max(0, count_before - recorder.dropped_messages)
    new = recorder.sent[first_new:]
    if len(new) <= MESSAGES_AT_ONCE:
        return Batch(new, complete_from=None)

    newest = new[-MESSAGES_AT_ONCE:]
    return Batch(newest, complete_from=_time_of(newest[0]))


def _still_in_flight(network: Network, before: int) -> list[Sent]:
    """Returns the messages in ``recorder.sent[:before]`` that are in flight, without scanning the whole list."""
    numbers = {message.number for message in network.in_flight()}
    if not numbers:
        return []

    sent = network.recorder.sent
    oldest = bisect_left(sent, min(numbers), hi=before, key=_number_of)
    return [message for message in sent[oldest:before] if _number_of(message) in numbers]


def _time_of(message: Sent) -> float:
    return round(message[SENT_AT], TIME_DIGITS)


class MessageNews(NamedTuple):
    """The information about messages in one frame, as JSON."""

    messages: JsonList
    delays: JsonList
    fates: JsonList


@dataclass(slots=True)
class _Tracked:
    arrival: float  # ``-inf`` for a message that was lost immediately.
    reported_fate: str | None = None


class MessageTracker:
    """Converts messages to JSON, and reports each later delay or fate of these messages once."""

    def __init__(self) -> None:
        self._tracked: dict[int, _Tracked] = {}  # Keyed by message number.

    def take(self, recorder: Recorder, batch: Batch, rows: Iterable[Row], *, now: float, pace: float) -> MessageNews:
        """Returns the messages, delays and fates for a frame that has this ``batch`` and these recorded ``rows``."""
        # The order matters: a new message may already be delayed, and a delayed one must not count as having arrived.
        messages = [self._take_message(recorder, message, now, pace) for message in recorder.opened(batch.messages)]
        delays = self._take_delays(rows)
        fates = self._take_fates(recorder, now)
        return MessageNews(messages, delays, fates)

    def _take_message(self, recorder: Recorder, message: Sent, now: float, pace: float) -> JsonList:
        number, sent_at, arrival, _, _, _ = message
        if arrival is None:
            arrival = -math.inf
            with_text = True
        else:
            with_text = (arrival - sent_at) / pace > READABLE_WALL_SECONDS

        if arrival > now or number in recorder.fates:
            self._tracked[number] = _Tracked(arrival)
        return message_as_json(message, recorded(recorder), with_text)

    def _take_delays(self, rows: Iterable[Row]) -> JsonList:
        delays = late_as_json(rows)
        for number, _, _, new_arrival in delays:
            tracked = self._tracked.get(number)
            if tracked is not None:
                tracked.arrival = max(tracked.arrival, new_arrival)
        return delays

    def _take_fates(self, recorder: Recorder, now: float) -> JsonList:
        """Returns the fates that have not been reported yet, and stops tracking messages that arrived or were lost."""
        fates = []
        for number, tracked in list(self._tracked.items()):
            fate, time = recorder.fates.get(number, (None, 0.0))
            if fate is not None and fate != tracked.reported_fate:
                fates.append(fate_as_json(number, fate, time))
                tracked.reported_fate = fate

            is_lost = fate not in (None, "duplicate")  # A duplicated message is still in flight, and may be lost later.
            if is_lost or tracked.arrival <= now:
                del self._tracked[number]
        return fates
