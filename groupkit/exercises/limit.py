"""``Limit``: stops and fails a test of a student's solution (a *run*) that would never end.

``Trial`` attaches a ``Limit`` to each simulated cluster that it starts. A run can fail to end in two ways:

- Messages or timers multiply. A ``Limit`` is an invariant, so it is called after each event and can count the events.
- The run is waiting for something, but no events are left. ``watch`` starts a periodic check for this kind of deadlock.

``World`` is the simulation, and its ``heap`` is the event queue. ``Pump`` drives the simulation from asyncio, and holds
the futures that the run awaits.
"""

from __future__ import annotations

import asyncio
import math
from collections.abc import Sequence
from typing import Any, Final

from groupkit.cluster.invariant_checks.invariants import checked_invariants
from groupkit.internal.arguments import whole
from groupkit.invariants import stateless
from groupkit.runtime.pump import Pump
from groupkit.sim.links import in_flight
from groupkit.sim.world import World

MAX_EVENTS: Final = 100_000  # per cluster. A correct solution that polls needs about a third of this
CHECK_INTERVAL: Final = 1.0  # virtual seconds between deadlock checks


@stateless  # It only counts events, so it may see unfinished writes.
class Limit:
    """An invariant that fails when there are too many messages and timers.

    It allows ``most`` events, or ``size * MAX_EVENTS`` by default. ``others`` are the cluster's other invariants.
    After the limit has stopped a run, ``why`` holds the reason.
    """

    def __init__(self, others: Sequence[Any] = (), most: int | None = None, size: float = 1) -> None:
        self.events = 0
        self.why = ""
        self._most_events = round(MAX_EVENTS * size) if most is None else whole(most, "most_events")
        # An invariant with a ``messages`` parameter reads every message in flight after each event, so a flood of
        # messages would take hours. In that case, the number of messages in flight is limited too.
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
        # ``_pump`` is None in a storm (a test with random faults), because ``watch`` is never called there. The
        # ``AssertionError`` is then recorded as a violation, which ends the storm. Any other run could catch a
        # violation and continue, so it gets a ``RuntimeError`` instead, which ends its simulation.
        raise (RuntimeError if self._pump else AssertionError)(self.why)

    def watch(self, pump: Pump | None) -> None:
        """Schedules a recurring deadlock check. Call ``watch(None)`` to stop it."""
        self._pump = pump
        if pump is not None:
            due = pump.world.next_time()
            pump.world.set_alarm((due if due < math.inf else pump.world.now) + CHECK_INTERVAL, self._check_for_deadlock)

    def _check_for_deadlock(self) -> None:
        pump = self._pump
        if pump is None or pump.world.next_time() < math.inf:
            self.watch(pump)
            return
        if awaited := self._awaited():
            self.why = f"the run waited for {awaited}, but no message is on its way, and no timer is set"
            pump.errors.raise_in_waiters(AssertionError(self.why))
        # Schedule the next check from the event loop. If it were scheduled directly, ``clock.step()`` would run one
        # check after another for ever while looking for an event.
        asyncio.get_running_loop().call_soon(lambda: self.watch(self._pump))

    def _awaited(self) -> str:
        """Describes what the run is waiting for. Returns "" if it is not waiting, or if the wait will end with time."""
        waits = list(self._pump.waiters.awaited) if self._pump else []
        # Each wait is a future. ``timed`` means that it has a deadline in virtual time, such as a timeout. ``what`` is
        # its description, such as "advance(5)" for ``clock.advance(5)``.
        ends_by_itself = any(wait.timed or wait.what.startswith(("advance(", "step(")) for wait in waits)
        return waits[0].what if waits and not ends_by_itself else ""
