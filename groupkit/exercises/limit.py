"""``Limit``: stops a test of a student's solution (a *run*) that would never end. The run then fails.

``Trial`` gives a ``Limit`` to each simulated cluster that it starts. A run can be endless in two ways:

- Messages or timers multiply. A ``Limit`` is an invariant, so it is called after each event and can count them.
- The run awaits something, and no event is left: a deadlock. ``watch`` starts a periodic check for that.

The ``World`` is the simulation, and its ``heap`` is the event queue. The ``Pump`` drives it from asyncio, and has the
futures that the run awaits.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Sequence
from typing import Any, Final

from groupkit.cluster.invariants import checked_invariants
from groupkit.internal.arguments import whole
from groupkit.runtime.pump import Pump
from groupkit.sim.links import in_flight
from groupkit.sim.world import World

MOST_EVENTS: Final = 100_000  # events of one run: three times as many as a correct solution needs if it polls
CHECK_INTERVAL: Final = 1.0  # virtual seconds between two checks whether anything can still happen


class Limit:
    """An invariant that fails when messages or timers multiply. ``why`` says why it has stopped the run.

    It allows ``most`` events, or by default ``size`` times ``MOST_EVENTS``. ``others`` are the other invariants.
    """

    def __init__(self, others: Sequence[Any] = (), most: int | None = None, size: float = 1) -> None:
        self.events = 0
        self.why = ""
        self._most_events = round(MOST_EVENTS * size) if most is None else whole(most, "most_events")
        # An invariant that takes ``messages`` reads all of them after each event, so a flood would take hours.
        self._reads_messages = any("messages" in wanted for _, wanted in checked_invariants(others))
        self._world: World | None = None
        self._pump: Pump | None = None

    def __call__(self, nodes: Any) -> None:
        self.events += 1
        world = self._world = self._world or next(iter(nodes))._host.world
        if self.events + len(world.heap) > self._most_events:
            self._stop(f"after {self._most_events:,} messages and timers")
        most_in_flight = self._most_events // 100
        if self._reads_messages and len(world.heap) > most_in_flight and len(in_flight(world)) > most_in_flight:
            self._stop(f"with more than {most_in_flight:,} messages on their way")

    def _stop(self, when: str) -> None:
        self.why = f"the run was stopped {when}: does a message cause another one without end?"
        if awaited := self._awaited():
            self.why += f" It waited for {awaited}"
        # ``_pump`` is None in a storm (a test with random faults), where nobody calls ``watch``. There the
        # ``AssertionError`` is recorded as a violation, which ends the storm. Any other run could catch a violation and
        # go on, so it gets a ``RuntimeError``, which ends its simulation.
        raise (RuntimeError if self._pump else AssertionError)(self.why)

    def watch(self, pump: Pump | None) -> None:
        """Schedules a check for a deadlock, which repeats itself. ``watch(None)`` ends these checks."""
        self._pump = pump
        if pump is not None:
            due = pump.world.next_time()
            pump.world.alarm((due if due < math.inf else pump.world.now) + CHECK_INTERVAL, self._check_for_deadlock)

    def _check_for_deadlock(self) -> None:
        pump = self._pump
        if pump is None or pump.world.next_time() < math.inf:
            self.watch(pump)
            return
        if awaited := self._awaited():
            self.why = f"the run waited for {awaited}, but no message is on its way, and no timer is set"
            pump.errors.raise_in_waiters(AssertionError(self.why))
        # Schedule the next check from the event loop. If it were scheduled here, ``clock.step()`` would run one
        # check after another without end, in search of an event.
        asyncio.get_running_loop().call_soon(lambda: self.watch(self._pump))

    def _awaited(self) -> str:
        """Returns what the run awaits, or "" if it awaits nothing or the passing of time will wake it."""
        waits = list(self._pump.waiters.awaited) if self._pump else []
        # A wait is a future. ``timed``: it ends at a known virtual time at the latest, as with a timeout. ``what`` is
        # its description, such as "advance(5)" for ``clock.advance(5)``.
        ends_by_itself = any(wait.timed or wait.what.startswith(("advance(", "step(")) for wait in waits)
        return waits[0].what if waits and not ends_by_itself else ""
