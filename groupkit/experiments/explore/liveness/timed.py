"""Runs after the faults in which timers take their time.

The search lets a timer run out at any moment. That finds more violations, but it also reaches a goal by a timeout that
each heartbeat puts off. A timed run does not. It uses the outcomes that the search knows, so it is much faster than a
live cluster."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from heapq import heappop, heappush
from itertools import count
from random import Random
from typing import Final, NamedTuple

from groupkit.experiments.explore.models.model import Action, Link
from groupkit.experiments.explore.space import Space, State

LATENCY: Final = 0.0125  # the most seconds that a message takes; less if timers are short
STRETCH: Final = 50  # events without anything new, after which the run skips ahead to a long timer
ENDLESS: Final = 2_000  # events without anything new, after which the run counts as one that repeats for ever
PATIENCE: Final = 50_000  # the same, after which it stops waiting for a lucky draw
AHEAD: Final = 300  # events for which a run goes on though the goal is reached
Before = Mapping[State, tuple[State, Action] | None]  # the step that first led to each state


class Undecided(Exception):
    """Too many states follow a state, and the goal is true in none of those that were tried."""


class FailedLater(Exception):
    """A handler raised an exception, in words, at the end of ``way``."""

    def __init__(self, error: str, way: list[Action]) -> None:
        super().__init__(error)
        self.way = way


class Trap(NamedTuple):
    """``way`` leads to ``state``. From there only ``again`` happens, and the timers in ``put_off`` never run out."""

    state: State
    way: Sequence[Action] = ()
    again: Sequence[Action] = ()
    put_off: Sequence[Action] = ()


def way_back(before: Before, state: State) -> Iterator[tuple[State, Action]]:
    """The steps to ``state``, from the last one."""
    while (step := before[state]) is not None:
        yield step
        state = step[0]


class _Timer(NamedTuple):
    due: float
    seconds: float
    event: int  # the number of the one that has set it


class TimedRun:
    """One run from ``state``, in which all timers have just been set. Draws and latencies come from ``random``.

    ``stuck`` says whether no order of events and no draw leads from a state to the goal."""

    def __init__(self, space: Space, state: State, random: Random, stuck: Callable[[State], bool]) -> None:
        self._stuck = stuck
        self._space, self._model, self._state, self._random = space, space.model, state, random
        self._locals = space.locals(state)
        self._now, self._latency = 0.0, LATENCY
        self._steps: list[tuple[Action, State]] = []
        self._before: dict[State, tuple[State, Action] | None] = {state: None}
        self._timers: dict[Action, _Timer] = {}
        self._arrivals: list[tuple[float, int, Action]] = []  # a heap
        self._numbers = count()
        self._last: dict[Link, float] = {}  # arrival on each link
        for local in self._locals.values():
            self._set(self._model.seconds[local])
        self._send(Action("deliver", to, message, sender) for (sender, to), message in space.messages(state))
        self._send(space.left(state).requests)

    def trap(self, reached: Callable[[State], bool], most: int, ahead: int, between: Callable[[], None]) -> Trap | None:
        """Run until the goal is ``reached``, and for ``ahead`` events at least while something new happens.

        Raises ``FailedLater``, or ``Undecided`` after about ``most`` states."""
        seen: set[tuple[Action, int]] = set()  # events, each with the state that its peer had afterwards
        news, good, since = 0, 0, 0.0  # the last events that were new and that reached the goal; the stretch's start
        for events in range(10 * most + ENDLESS):
            over = not (self._timers or self._arrivals)
            if reached(self._state):
                if over or events >= min(ahead, news + 3 * STRETCH):
                    return None
                good = events
            elif over:
                return Trap(self._state, self._way_to(self._state))
            if events > news and not (events - news) % STRETCH:
                if trap := self._repeats(max(news, good)):
                    return trap
                self._skip(self._now - since)
                since = self._now
            action = self._step()
            if (step := (action, self._locals[action.peer])) not in seen:
                seen.add(step)
                news, since = events + 1, self._now
            if len(seen) > most or events - news > PATIENCE:
                break
            if not events % STRETCH:
                between()
        raise Undecided

    def _repeats(self, first: int) -> Trap | None:
        """The events since ``first`` as a trap, unless a timer is still to come or another draw may end it."""
        if len(self._steps) - first < ENDLESS or any(timer.event <= first for timer in self._timers.values()):
            return None
        steps = self._steps[-ENDLESS // 2 :]
        if any(action.draws for action, _ in steps) and not self._stuck(self._state):
            return None
        states, actions = {state for _, state in steps}, {action for action, _ in steps}
        entry = next(state for state in self._before if state in states)
        again = [action for action in dict(self._steps) if action in actions]
        return Trap(entry, self._way_to(entry), again, sorted(self._timers.keys() - dict(self._steps[first:]).keys()))

    def _skip(self, stretch: float) -> None:
        """The events of the last ``stretch`` seconds would only repeat until a longer timer runs out."""
        long = {action: timer for action, timer in self._timers.items() if timer.seconds > stretch}
        skipped = min((timer.due for timer in long.values()), default=0) - self._now - stretch
        if skipped > 0:
            self._timers |= {action: timer._replace(due=timer.due - skipped) for action, timer in long.items()}

    def _step(self) -> Action:
        """Let the next event happen."""
        timers, before = self._timers, self._state
        event = min(timers, key=timers.__getitem__, default=None)
        if event is None or (self._arrivals and self._arrivals[0][0] <= timers[event].due):
            self._now, _, event = heappop(self._arrivals)
        else:
            self._now = timers.pop(event).due
        peer = event.peer
        action, outcome = self._random.choice(list(self._model.outcomes(self._locals[peer], event).items()))
        if outcome.error:
            raise FailedLater(outcome.error, [*self._way_to(before), action])
        self._state = self._space.step(before, action)
        self._steps.append((action, self._state))
        self._before.setdefault(self._state, (before, action))
        for cancelled in self._model.seconds[self._locals[peer]].keys() - self._model.seconds[outcome.state].keys():
            timers.pop(cancelled, None)
        self._locals[peer] = outcome.state
        self._set(outcome.timers)
        self._send(Action("deliver", to, message, peer) for to, message in outcome.sent)
        return action

    def _set(self, timers: Mapping[Action, tuple[float, float]]) -> None:
        for action, (least, most) in timers.items():
            share = min(1.0, max(0.0, self._random.uniform(-0.1, 1.1)))  # the bounds themselves are drawn, too
            seconds = least + share * (most - least)
            self._timers[action] = _Timer(self._now + seconds, seconds, len(self._steps))
            self._latency = min(self._latency, most / 4 or LATENCY)

    def _send(self, events: Iterable[Action]) -> None:
        for event in events:
            if event.peer in self._locals:
                arrival, link = self._now + self._latency * self._random.uniform(0.2, 1), (event.sender, event.peer)
                if self._space.ordered:
                    arrival = self._last[link] = max(arrival, self._last.get(link, 0.0))
                heappush(self._arrivals, (arrival, next(self._numbers), event))

    def _way_to(self, state: State) -> list[Action]:
        return [action for _, action in way_back(self._before, state)][::-1]
