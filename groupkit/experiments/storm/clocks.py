"""The time that the user's functions see in a storm, and the warnings for those that read the real one.

A storm is a run with random faults. It first draws a *plan* of faults and calls from its seed, and then plays that.

The user's functions ``commands``, ``queries`` and ``requests`` make the values of the calls while the plan is drawn.
Each sees the virtual time at which its value will be sent. If one of them reads the clock, the values may hold
*timestamps*. Then the clocks of the run begin at the same date and time as those of the drawing.

``query``, invariants, ``settled`` and the final check see virtual time only if the plan has a ``VirtualTime`` as its
``app_time``. The first run always has one, and the plan keeps it only if it was needed. So most exported scripts do not
mention it, and the many runs that shrink a failing plan are faster.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import replace
from random import Random
from typing import TYPE_CHECKING, Any, Final

from groupkit.cluster.network import run_of
from groupkit.cluster.real_world import RealCalls
from groupkit.plain.user_code import package_of, under_test
from groupkit.runtime.apps.time_and_random import TimeAndRandom
from groupkit.runtime.apps.virtual_time import Clocks, VirtualTime
from groupkit.sim.world import World

if TYPE_CHECKING:
    from groupkit.experiments.storm.plan import MakeValue
    from groupkit.experiments.storm.play import Storm

# Seconds between the making of a command and its sending. Readings take time, and no timestamp may lie in the future.
SECONDS_BEFORE_SENDING: Final = 0.001


class StormClocks:
    """The clocks of one storm. ``given`` are the user's classes and functions, or None for those that were left out."""

    def __init__(self, seed: int, given: Iterable[Any]) -> None:
        self.subjects = [subject for subject in under_test(given) if package_of(subject) != "groupkit"]
        self.calls = RealCalls(self.subjects)
        self._drawing = Clocks(world := World(seed))  # the clocks that are seen while the plan is drawn
        self._drawing.begin()
        self._clients = TimeAndRandom(self._drawing, "clients", lambda: world.now, world.seeds.stream("clients"))

    def timed(self, function: Callable[[Random], Any] | None) -> MakeValue | None:
        """Returns a function of a generator and a virtual time, which calls ``function`` at that time."""
        if function is None:
            return None

        def at_time(random: Random, time: float) -> Any:
            self._drawing.world.now = time - SECONDS_BEFORE_SENDING
            with self.calls.watching():
                return self._clients.call(function, random)

        return at_time

    def readings_at(self, time: float) -> tuple[float, float]:
        """Returns what the clients' ``time.time()`` and ``time.monotonic()`` show at this virtual time."""
        return self._drawing.start["time"] + time, self._drawing.start["monotonic"] + time

    @property
    def timestamps(self) -> bool:
        """Whether a client has read the clock."""
        return bool(self._drawing.ahead)  # each reading moves a clock ahead a little

    def play(self, plan: Any, play: Callable[[Any], Storm]) -> Storm:
        """Returns ``play(plan)``, with a warning in its ``doubt`` for each real clock that the user's code has read.

        The plan of the result has an ``app_time`` only if later runs need it.
        """
        if not self.subjects:
            return play(plan)
        plan = replace(plan, app_time=VirtualTime(**self._drawing.start) if self.timestamps else VirtualTime())
        with self.calls.watching():
            result = play(plan)
        assert result.cluster is not None
        # The plan keeps ``app_time`` in two cases. A query, invariant or check has used time or randomness. Or it has
        # timestamps and ``setup``: that starts apps (users' coroutines), which may compare them with their own clock.
        if not (run_of(result.cluster).pump.clocks.used_outside_apps or (self.timestamps and plan.setup is not None)):
            result = replace(result, plan=replace(result.plan, app_time=None))
        return replace(result, doubt="\n".join(filter(None, [result.doubt, *self.calls.warnings()])))
