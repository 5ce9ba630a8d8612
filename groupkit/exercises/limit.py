"""``Limit``: stops a run of an exercise that would never end."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Sequence
from typing import Any, Final

from groupkit.arguments import whole
from groupkit.cluster.invariants import checked_invariants
from groupkit.runtime.pump import Pump
from groupkit.sim.links import in_flight
from groupkit.sim.world import World

MOST: Final = 100_000  # events of one run: three times what a correct solution needs that polls its clock
LOOK_EVERY: Final = 1.0  # virtual seconds between two looks whether anything can still happen


class Limit:
    """An invariant that fails when messages or timers multiply. ``why`` says why it has stopped the run.

    It allows ``most`` events; by default, those of ``size`` usual runs. ``others`` are the other invariants."""

    def __init__(self, others: Sequence[Any] = (), most: int | None = None, size: float = 1) -> None:
        self.events = 0
        self.why = ""
        self._most = round(MOST * size) if most is None else whole(most, "most_events")
        # such an invariant reads all messages after each event, so a flood would take hours
        self._reads_messages = any("messages" in wanted for _, wanted in checked_invariants(others))
        self._world: World | None = None
        self._pump: Pump | None = None

    def __call__(self, nodes: Any) -> None:
        self.events += 1
        world = self._world = self._world or next(iter(nodes))._host.world
        if self.events + len(world.heap) > self._most:
            self._stop(f"after {self._most:,} messages and timers")
        most = self._most // 100
        if self._reads_messages and len(world.heap) > most and len(in_flight(world)) > most:
            self._stop(f"with more than {most:,} messages on their way")

    def _stop(self, when: str) -> None:
        self.why = f"the run was stopped {when}: does a message cause another one without end?"
        if awaited := self._awaited():
            self.why += f" It waited for {awaited}"
        # A storm ends at its first violation. A run could catch that and go on, so its simulation has to end.
        raise (RuntimeError if self._pump else AssertionError)(self.why)

    def watch(self, pump: Pump | None) -> None:
        """Also stop the run when it awaits something of this network, and nothing more can happen. None ends that."""
        self._pump = pump
        if pump is not None:
            due = pump.world.next_time()
            pump.world.alarm((due if due < math.inf else pump.world.now) + LOOK_EVERY, self._look)

    def _look(self) -> None:
        pump = self._pump
        if pump is None or pump.world.next_time() < math.inf:
            self.watch(pump)
            return
        if awaited := self._awaited():
            self.why = f"the run waited for {awaited}, but no message is on its way, and no timer is set"
            pump.interrupt(AssertionError(self.why))
        # Not at once: ``clock.step()`` would run these alarms without end, in search of an event.
        asyncio.get_running_loop().call_soon(lambda: self.watch(self._pump))

    def _awaited(self) -> str:
        """What the run awaits, unless the passing of time will wake it."""
        waits = list(self._pump.awaited) if self._pump else []
        ends = any(wait.timed or wait.what.startswith(("advance(", "step(")) for wait in waits)
        return waits[0].what if waits and not ends else ""
