"""``VirtualTime``, and the simulated clocks that user code sees.

Each peer has its own clock, which can drift. There is also a *true* clock, which belongs to no peer and follows the
simulation's virtual time. ``time_and_random.py`` patches the ``time`` and ``random`` modules, so that user code reads
these clocks and gets seeded random numbers.
"""

from __future__ import annotations

import math
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from groupkit.internal.arguments import is_number
from groupkit.runtime.apps.time_and_random import TRUE_CLOCK, TimeAndRandom
from groupkit.runtime.apps.timers import PeerClock

if TYPE_CHECKING:
    from groupkit.sim.world import World

# By default, ``time.time()`` starts at this fraction of a second. At 0, str(datetime) would omit the microseconds.
FRACTION: Final = 0.123457


@dataclass(frozen=True)
class VirtualTime:
    """A value for ``Cluster(app_time=...)`` that extends the simulated ``time`` and ``random`` to more of your code.

    By default (``"virtual"``), only apps (your coroutines that run on peers) see the simulated modules. With a
    ``VirtualTime``, a state machine's ``query`` method, invariants and conditions also see them, as they do in
    ``storm()``. A state machine's ``apply`` method and the handlers of a plain ``Node`` always see the real modules.

    Parameters
    ----------
    time, monotonic : float, optional
        The values of ``time.time()`` and ``time.monotonic()`` at virtual time 0. By default, they start at the real
        time, so a deadline that you computed before the simulation, such as ``time.time() + 60``, also works inside it.

    Notes
    -----
    To run any other function with the simulated modules, use ``cluster.clock.call(function)``. The remaining notes also
    apply to ``app_time="virtual"``.

    Inside an app, ``loop.time()`` counts from the start of the simulation. Logging, threads, ``time.strftime(format)``
    and code that is not mentioned above, such as the rest of your cell or script, still use the real clock. A mock of
    an external service sees the clock of whichever app calls it, so the mock should read ``cluster.clock.now`` instead.

    Virtual time does not advance while your code is running, so ``while time.time() < end: pass`` would never finish.
    To prevent this, each reading moves the peer's clock forward by a microsecond. After such a loop, or after
    ``time.sleep``, that peer's clock is ahead of the others.

    ``asyncio.to_thread`` takes no virtual time, provided that the function returns within a second of real time. A loop
    that awaits nothing else behaves differently from run to run, so add an ``asyncio.sleep`` to it.

    Examples
    --------
    >>> from groupkit import Cluster, VirtualTime
    >>> cluster = Cluster(3, app_time=VirtualTime(time=1000))
    >>> await cluster.clock.advance(60)
    >>> import time
    >>> cluster.clock.call(lambda: round(time.time()))
    1060
    """

    time: float | None = None
    monotonic: float | None = None

    def __post_init__(self) -> None:
        for name, value in vars(self).items():
            if value is not None and not (is_number(value) and math.isfinite(value)):
                raise ValueError(
                    f"{name} must be a finite number of seconds, like the result of time.{name}(), not {value!r}"
                )

    def __repr__(self) -> str:
        given = [f"{name}={value!r}" for name, value in vars(self).items() if value is not None]
        return f"VirtualTime({', '.join(given)})"


class Clocks:
    """The state behind the simulated ``time`` and ``random`` modules of one simulation.

    ``given`` is the cluster's ``VirtualTime``. If it is None, only apps and ``clock.call`` use these clocks.
    """

    def __init__(self, world: World, given: VirtualTime | None = None) -> None:
        self.world, self.given = world, given
        self.start: dict[str, float] = {}  # The values of "time" and "monotonic" at virtual time 0; see ``begin``.
        self.ahead: dict[str, float] = {}  # For each clock, the seconds added by readings and blocking sleeps.
        self._outside_apps: dict[str, TimeAndRandom] = {}  # Keyed by the name of the clock.

    def begin(self) -> None:
        """Sets ``start``. Called just before any code sees these clocks for the first time."""
        given, now = self.given or VirtualTime(), self.world.now
        # Round up, so that ``int(time.time())`` changes at the same virtual times in every run.
        real_time = math.ceil(time.time() - now - FRACTION) + FRACTION
        real_monotonic = math.ceil((time.monotonic() - now) * 1000) / 1000
        self.start["time"] = real_time if given.time is None else float(given.time)
        self.start["monotonic"] = real_monotonic if given.monotonic is None else float(given.monotonic)

    def outside_apps(self, peer: str = TRUE_CLOCK) -> TimeAndRandom:
        """Returns the simulated ``time`` and ``random`` functions for code that is not part of an app.

        Pass ``peer`` for a query on that peer. Omit it to get the true clock, which invariants and checks use.
        """
        if peer not in self._outside_apps:
            world = self.world
            now = (lambda: world.now) if peer == TRUE_CLOCK else PeerClock(world, peer).now
            self._outside_apps[peer] = TimeAndRandom(self, peer, now, world.seeds.stream(f"outside apps {peer}"))
        return self._outside_apps[peer]

    def query(self, peer: str, function: Callable[[Any], Any], query: Any) -> Any:
        """Returns ``function(query)``. If the cluster has a ``VirtualTime``, the function sees ``peer``'s clock."""
        return function(query) if self.given is None else self.outside_apps(peer).call(function, query)

    @property
    def used_outside_apps(self) -> bool:
        """Whether a query, an invariant or a check has read these clocks or drawn a random number."""
        return any(functions.used for functions in self._outside_apps.values())
