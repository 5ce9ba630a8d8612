"""Implements the *Step* button, which runs events until one of them is visible.

An event is *visible* if a message is sent or arrives, or if a peer changes in a way that ``step_captions.py`` has a
sentence for. Many events are not, such as the expiry of a timer that has been reset in the meantime. Two kinds of
message are skipped as well, unless they change something: those to a peer that is down, and *routine* ones. A leader's
heartbeats are routine once a step has shown one round of them, and so are the replies that accept them.

Steps between which the clock has not moved form a *series*. The page keeps the state after each step of a series, so
that the arrow keys can show it again; see ``groupkit/pictures/js/run/steps.js``.
"""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Iterator, Sequence
from typing import Any, Final

from groupkit import Network
from groupkit.cluster.network import run_of
from groupkit.internal.wording import counted
from groupkit.nodes.timers import NodeTimer
from groupkit.sim.links import SimLink
from groupkit.sim.recorder import Sent
from groupkit.sim.world import Event, World
from groupkit.timeline.analysis.derived_rows import with_derived
from groupkit.timeline.content.feed import FeedWriter
from groupkit.timeline.protocols import kind_of, recorded
from groupkit_widgets.dashboard.message_updates import message_count
from groupkit_widgets.dashboard.step_captions import Arrival, caption, described_messages, effects_of
from groupkit_widgets.dashboard.update_schema import TIME_DIGITS, Step

MAX_EVENTS: Final = 200  # for one click, because heartbeats and silent timers can repeat forever
MAX_STEPS: Final = 200  # Older steps of a series are forgotten.


class Series:
    """The steps since the clock last moved for another reason. The first item is the state before these steps."""

    def __init__(self) -> None:
        self.steps: deque[Step] = deque(maxlen=MAX_STEPS)
        self.shown_rounds: set[tuple[str, int]] = set()  # The leader and the term of the heartbeats that were shown.
        self.routine: set[int] = set()  # The numbers of the routine messages in flight.
        self._end: tuple[float, int] | None = None  # The time and the number of events after the last step.

    def is_current(self, network: Network) -> bool:
        """Whether the network is still where the last step has left it."""
        world = run_of(network).world
        return self._end == (world.now, world.events)

    def restart(self, network: Network) -> Step:
        """Forgets all steps, and returns the first item of a new series."""
        self.steps.clear()
        self.shown_rounds.clear()
        self.routine.clear()
        return self.add(run_of(network).world, "before the first step")

    def add(
        self,
        world: World,
        text: str,
        peer: str | None = None,
        arrival: Arrival | None = None,
        described: Sequence[int] = (),
    ) -> Step:
        """Appends a step that has just ended, and returns it."""
        time, clock = round(world.now, TIME_DIGITS), f"{world.now:.4f} s"
        step = Step(
            number=self.steps[-1]["number"] + 1 if self.steps else 0,
            time=time,
            clock=clock,
            text=f"{clock}: {text}",
            peer=peer,
            message=None if arrival is None else {"number": arrival.number, "src": arrival.src},
            described=list(described),
            due=sorted(_messages_due(world, time)),
            serial=world.serial,
        )
        self.steps.append(step)
        self._end = world.now, world.events
        return step


class Press:
    """One click on *Step*. Call ``before_event`` and ``after_event`` around each event.

    ``feed`` must have taken all rows so far, and have no lines yet.
    """

    def __init__(self, network: Network, series: Series, feed: FeedWriter) -> None:
        self._pump = run_of(network).pump
        self._world, self._recorder = run_of(network).world, network.recorder
        self._series, self._feed = series, feed
        self._began_at = self._world.now
        self._rows_read, self._messages_read = self._recorder.count, message_count(self._recorder)
        self._event_count = 0
        self._next_event: Event | None = None
        self._has_skipped_heartbeats = False

    def before_event(self) -> None:
        """Notes which event is next, because the recording does not say what has caused a row."""
        self._event_count += 1
        self._next_event = self._world.heap[0] if self._world.heap else None

    def after_event(self) -> Step | None:
        """Returns the step if the click is complete, or None if another event should run."""
        self._rows_read, rows = self._recorder.since(self._rows_read)
        effects = effects_of(list(with_derived(rows, self._recorder)), self._feed)
        sent = self._take_new_messages()
        peer, cause = self._cause()
        arrival = cause if isinstance(cause, Arrival) else None

        if effects or not self._is_skipped(arrival, sent):
            self._series.shown_rounds.update(filter(None, map(_round_of, sent)))
            actors = [peer, *(src for _, _, _, src, _, _ in sent), *(name for _, _, name, *_ in rows)]
            actor = next(filter(None, actors), None)
            text, described = caption(cause, effects, sent), described_messages(arrival, effects, sent)
            return self._series.add(self._world, text, actor, arrival, described)

        self._series.routine.update(number for number, *_ in sent)
        self._has_skipped_heartbeats |= any(map(_round_of, sent))
        if reason := self._reason_to_give_up():
            return self._series.add(self._world, reason)
        return None

    def _take_new_messages(self) -> list[Sent]:
        recorder = self._recorder
        first = max(0, self._messages_read - recorder.dropped_messages)
        self._messages_read = message_count(recorder)
        return recorder.opened(recorder.sent[first:])

    def _cause(self) -> tuple[str | None, Arrival | str]:
        """Returns the peer of the event that has just run, and its cause as ``caption`` takes it."""
        world, event = self._world, self._next_event
        if event is None:
            return None, ""

        time, _, action, arguments = event
        # An alarm, or a call that a fork repeats, may have run instead.
        if time != world.now or any(other is event for other in world.heap):
            return None, ""

        match arguments:
            case (_, message, SimLink(src=src, dst=dst), int(number)):
                return dst, Arrival(number, src, dst, message, self._obstacle(number, dst))
            case (_, NodeTimer(method=method)):
                peer = action.__self__.id  # type: ignore[attr-defined]
                return peer, f"{peer}'s timer {method} expires"
        return None, ""

    def _obstacle(self, number: int, dst: str) -> str:
        fate, _ = self._recorder.fates.get(number, ("", 0.0))
        if fate not in ("", "duplicate"):  # A duplicate is delivered like any other message.
            return fate
        return "frozen" if self._world.processes[dst].frozen else ""

    def _is_skipped(self, arrival: Arrival | None, sent: Sequence[Sent]) -> bool:
        """Whether an event that has changed nothing is invisible."""
        if arrival is None:
            return all(map(self._is_uninteresting, sent))
        if arrival.obstacle == "down":
            return True
        return arrival.number in self._series.routine and all(self._accepts(record, arrival) for record in sent)

    def _is_uninteresting(self, sent: Sent) -> bool:
        _, _, _, _, dst, _ = sent
        return _round_of(sent) in self._series.shown_rounds or not self._world.processes[dst].alive

    def _accepts(self, sent: Sent, arrival: Arrival) -> bool:
        """Whether ``arrival`` is a heartbeat, and ``sent`` is a reply that does not refuse it."""
        _, _, _, _, dst, message = sent
        _, answer, _ = recorded(self._recorder).outline(message, False)
        return _is_heartbeat(arrival.message) and dst == arrival.src and answer is not False

    def _reason_to_give_up(self) -> str:
        """Returns the caption for a click that has to end without a visible event, or "" if it can go on."""
        if self._world.next_time() == math.inf:
            return "nothing more is scheduled"
        if self._event_count < MAX_EVENTS and self._pump.is_stopped and not self._pump.closed:
            return ""
        if self._has_skipped_heartbeats:
            return f"only heartbeats for {self._world.now - self._began_at:.3g} s"
        return f"nothing visible happened in {counted(self._event_count, 'event')}"


def _messages_due(world: World, time: float) -> Iterator[int]:
    """Yields the numbers of the messages in flight whose arrival is rounded to ``time``."""
    for event in world.heap:
        match event:
            case (arrival, _, _, (_, _, SimLink(), int(number))) if round(arrival, TIME_DIGITS) == time:
                yield number


def _round_of(sent: Sent) -> tuple[str, int] | None:
    """Returns the sender and the term of a heartbeat, or None for any other message."""
    _, _, _, src, _, message = sent
    return (src, int(message.term)) if _is_heartbeat(message) else None


def _is_heartbeat(message: Any) -> bool:
    """Whether a message is called a heartbeat or, like AppendEntries in a user's Raft, has an empty list of entries."""
    entries = message.payload.get("entries")
    return kind_of(message) == "heartbeat" or (isinstance(entries, list | tuple) and not entries)
