"""Confirms that the goal of ``settled`` is reached, using fault-free runs in which timers have their real durations.

The model checker lets a timer expire at any point. It may therefore reach the user's goal through an election timeout
that would never occur in reality, because each heartbeat resets the timer. ``settle.py`` checks such states with a
``TimedRun``: a small simulation with a clock, random latencies and random timeouts. It reuses the model's cached
handler outcomes, so it is much faster than a live cluster. If it ends in a *trap* (a deadlock or a livelock), that is a
counterexample.

An event is *new* if it has not led its peer to the same local state (node and timers) before. A run in which no event
is new for a long time counts as a livelock, with two exceptions: if a timer has been running for all that time, or if a
different result of a *draw* (a call to ``self.random``) could lead to the goal.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from heapq import heappop, heappush
from itertools import count
from random import Random
from typing import Final, NamedTuple

from groupkit.experiments.explore.models.model import Action, Link
from groupkit.experiments.explore.space import Space, State
from groupkit.internal.bases import GroupkitError

MAX_LATENCY: Final = 0.0125  # the maximum latency of a message in seconds; reduced if timers are short
EVENTS_BEFORE_SKIP: Final = 50  # after this many events without a new one, the run skips ahead to a long timer
EVENTS_IN_A_TRAP: Final = 2_000  # after this many events without a new one, the run counts as a livelock
EVENTS_BEFORE_GIVING_UP: Final = 50_000  # after this many without a new one, the run stops waiting for a lucky draw
MIN_EVENTS_FROM_START: Final = 300  # a run from an initial state may last this many events even if the goal is true
Predecessors = Mapping[State, tuple[State, Action] | None]  # the step that first led to each state


class TooManyStates(GroupkitError):
    """Too many states are reachable from a state, and the goal is false in all of those that were tried."""


class FailedLater(GroupkitError):
    """A handler raised an exception during the search for the goal, in the last step of ``way``.

    The message describes that exception.
    """

    def __init__(self, error: str, way: list[Action]) -> None:
        super().__init__(error)
        self.way = way


class Trap(NamedTuple):
    """A part of a run that never reaches the goal. ``way`` is the path to ``state``.

    From that state on, only the events in ``again`` happen, and the timers in ``put_off`` never expire.
    """

    state: State
    way: Sequence[Action] = ()
    again: Sequence[Action] = ()
    put_off: Sequence[Action] = ()


def steps_back(before: Predecessors, state: State) -> Iterator[tuple[State, Action]]:
    """Yields the steps that led to ``state`` in reverse order, each as (previous state, action)."""
    while (step := before[state]) is not None:
        yield step
        state, _ = step


class _RunningTimer(NamedTuple):
    due: float  # the first field, so that timers are ordered by it
    seconds: float
    event: int  # how many events had happened when it was set


class TimedRun:
    """One run from ``state``, assuming that all timers have just been set. Draws and latencies come from ``random``.

    ``stuck`` returns whether the goal is unreachable from a state, whatever the order of events and the draws.
    """

    def __init__(self, space: Space, state: State, random: Random, stuck: Callable[[State], bool]) -> None:
        self._stuck = stuck
        self._space, self._model, self._state, self._random = space, space.model, state, random
        self._locals = space.locals(state)
        self._now, self._latency = 0.0, MAX_LATENCY
        self._steps: list[tuple[Action, State]] = []
        self._before: dict[State, tuple[State, Action] | None] = {state: None}
        self._timers: dict[Action, _RunningTimer] = {}
        self._arrivals: list[tuple[float, int, Action]] = []  # a heap of messages and requests: time, number, event
        self._numbers = count()
        self._last: dict[Link, float] = {}  # the latest arrival on each link
        for local in self._locals.values():
            self._set_timers(self._model.seconds[local])
        self._send(Action("deliver", to, message, sender) for (sender, to), message in space.messages(state))
        self._send(space.left(state).requests)

    def trap(
        self, reached: Callable[[State], bool], max_states: int, min_events: int, poll: Callable[[], None]
    ) -> Trap | None:
        """Runs the simulation. Returns None if the goal is ``reached``, or otherwise the trap in which the run ends.

        The run lasts for at least ``min_events`` events, as long as new events keep occurring. Raises ``FailedLater``,
        or ``TooManyStates`` after about ``max_states`` new events.
        """
        seen: set[tuple[Action, int]] = set()  # events, each with the state that its peer had afterwards
        last_new = last_good = 0  # the event count at the last new event, and when the goal was last true
        repeating_since = 0.0  # the time of the last new event, or of the last call of ``_skip_ahead``
        for events in range(10 * max_states + EVENTS_IN_A_TRAP):
            nothing_left = not (self._timers or self._arrivals)
            if reached(self._state):
                # The goal can be true at first and become false later, so the run continues for ``min_events`` events.
                # It ends sooner if none of the last ``3 * EVENTS_BEFORE_SKIP`` events was new.
                if nothing_left or events >= min(min_events, last_new + 3 * EVENTS_BEFORE_SKIP):
                    return None
                last_good = events
            elif nothing_left:
                return Trap(self._state, self._path_to(self._state))
            if events > last_new and (events - last_new) % EVENTS_BEFORE_SKIP == 0:  # the run is only repeating itself
                if trap := self._endless_trap(max(last_new, last_good)):
                    return trap
                self._skip_ahead(self._now - repeating_since)
                repeating_since = self._now
            action = self._step()
            if (step := (action, self._locals[action.peer])) not in seen:
                seen.add(step)
                last_new, repeating_since = events + 1, self._now
            if len(seen) > max_states or events - last_new > EVENTS_BEFORE_GIVING_UP:
                break
            if not events % EVENTS_BEFORE_SKIP:
                poll()
        raise TooManyStates

    def _endless_trap(self, first: int) -> Trap | None:
        """Returns the events since ``first`` as a trap, or None if they may yet end.

        They may end if there have been too few of them, if a timer has been running since before them, or if a
        different draw could lead to the goal.
        """
        if len(self._steps) - first < EVENTS_IN_A_TRAP:
            return None
        if any(timer.event <= first for timer in self._timers.values()):  # the cycle does not reset this timer
            return None
        steps = self._steps[-EVENTS_IN_A_TRAP // 2 :]  # these latest steps are taken as the cycle
        if any(action.draws for action, _ in steps) and not self._stuck(self._state):
            return None
        states, actions = {state for _, state in steps}, {action for action, _ in steps}
        entry = next(state for state in self._before if state in states)  # where the run first entered the cycle
        again = [action for action in dict(self._steps) if action in actions]  # in the order of first occurrence
        never_run_out = sorted(self._timers.keys() - dict(self._steps[first:]).keys())
        return Trap(entry, self._path_to(entry), again, never_run_out)

    def _skip_ahead(self, interval: float) -> None:
        """Brings long timers forward, since the last ``interval`` seconds would only repeat until they expire."""
        # For example, heartbeats have repeated for an ``interval`` of 2 s, and a timer is due in 60 s. That timer is
        # rescheduled to be due in 2 s. All other long timers move by the same 58 s, so they keep their order. The clock
        # does not move.
        long = {action: timer for action, timer in self._timers.items() if timer.seconds > interval}
        skipped = min((timer.due for timer in long.values()), default=0) - self._now - interval
        if skipped > 0:
            self._timers |= {action: timer._replace(due=timer.due - skipped) for action, timer in long.items()}

    def _step(self) -> Action:
        """Performs the next event, and returns it."""
        timers, before = self._timers, self._state
        event = min(timers, key=timers.__getitem__, default=None)
        if event is None or (self._arrivals and self._arrivals[0][0] <= timers[event].due):
            self._now, _, event = heappop(self._arrivals)
        else:
            self._now = timers.pop(event).due
        peer = event.peer
        action, outcome = self._random.choice(list(self._model.outcomes(self._locals[peer], event).items()))
        if outcome.error:
            raise FailedLater(outcome.error, [*self._path_to(before), action])
        self._state = self._space.step(before, action)
        self._steps.append((action, self._state))
        self._before.setdefault(self._state, (before, action))
        # ``model.seconds[local]`` has the timers that run in a local state, each with the bounds of its duration.
        for cancelled in self._model.seconds[self._locals[peer]].keys() - self._model.seconds[outcome.state].keys():
            timers.pop(cancelled, None)
        self._locals[peer] = outcome.state
        self._set_timers(outcome.timers)
        self._send(Action("deliver", to, message, peer) for to, message in outcome.sent)
        return action

    def _set_timers(self, timers: Mapping[Action, tuple[float, float]]) -> None:
        """Starts these timers, each with a random duration within its bounds."""
        for action, (least, most) in timers.items():
            share = min(1.0, max(0.0, self._random.uniform(-0.1, 1.1)))  # clamped, so that the exact bounds also occur
            seconds = least + share * (most - least)
            self._timers[action] = _RunningTimer(self._now + seconds, seconds, len(self._steps))
            self._latency = min(self._latency, most / 4 or MAX_LATENCY)  # keep messages faster than timers above 0 s

    def _send(self, events: Iterable[Action]) -> None:
        """Schedules these messages or requests at random arrival times. Those to a peer that is down are dropped."""
        for event in events:
            if event.peer in self._locals:
                arrival, link = self._now + self._latency * self._random.uniform(0.2, 1), (event.sender, event.peer)
                if self._space.ordered:
                    arrival = self._last[link] = max(arrival, self._last.get(link, 0.0))
                heappush(self._arrivals, (arrival, next(self._numbers), event))

    def _path_to(self, state: State) -> list[Action]:
        return [action for _, action in steps_back(self._before, state)][::-1]
