"""``VirtualTime``, and the clocks that users' code sees in one simulation: one for each peer, and the true one.

The clock of a peer can drift. The *true* clock belongs to no peer, and follows the simulation's virtual time.
``time_and_random.py`` patches the modules ``time`` and ``random``, so that users' code reads these clocks.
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

# ``time.time()`` begins at this fraction of a second. At 0, str(datetime) would omit the microseconds.
FRACTION: Final = 0.123457


@dataclass(frozen=True)
class VirtualTime:
    """A value for ``Cluster(app_time=...)``: simulates the modules ``time`` and ``random`` for more of your code.

    With ``app_time="virtual"``, only apps (your coroutines on peers) see the simulated modules. With a ``VirtualTime``,
    a state machine's ``query``, invariants and conditions see them too, as they do in ``storm()``.
    A state machine's ``apply`` and the handlers of a plain ``Node`` always see the real modules.

    Parameters
    ----------
    time, monotonic : float, optional
        What ``time.time()`` and ``time.monotonic()`` show at the virtual time 0. By default they begin at the real
        time, so that a deadline such as ``time.time() + 60``, computed before the simulation, also works inside it.

    Notes
    -----
    ``cluster.clock.call(function)`` gives the simulated ``time`` and ``random`` to any other function. The rest of
    these notes also holds for ``app_time="virtual"``.

    ``loop.time()`` begins at 0. Logging, threads and code outside apps keep the real clock, and so does
    ``time.strftime(format)``. A mock of an external service sees the clock of the app that calls it, so read
    ``cluster.clock.now`` there.

    Virtual time stands still while your code runs, so ``while time.time() < end: pass`` would never end. Therefore each
    reading moves the peer's clock forward by a microsecond. After such a loop, or after ``time.sleep``, that clock is
    ahead of the others.

    ``asyncio.to_thread`` takes no virtual time. A loop that awaits nothing else differs from run to run, so put an
    ``asyncio.sleep`` into it.

    Examples
    --------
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
                raise ValueError(f"{name} is a number of seconds, such as time.{name}() returns, not {value!r}")

    def __repr__(self) -> str:
        given = [f"{name}={value!r}" for name, value in vars(self).items() if value is not None]
        return f"VirtualTime({', '.join(given)})"


class Clocks:
    """The simulated ``time`` and ``random`` of one world.

    ``given`` is the cluster's ``VirtualTime``. Without one, only apps and ``clock.call`` use these clocks."""

    def __init__(self, world: World, given: VirtualTime | None = None) -> None:
        self.world, self.given = world, given
        self.start: dict[str, float] = {}  # what "time" and "monotonic" show at the virtual time 0; see ``begin``
        self.ahead: dict[str, float] = {}  # by clock: the seconds that its readings and blocking sleeps have taken
        self._outside_apps: dict[str, TimeAndRandom] = {}  # by clock

    def begin(self) -> None:
        """Sets ``start``, when the first code is about to see these clocks."""
        given, now = self.given or VirtualTime(), self.world.now
        # Rounded up, so that ``int(time.time())`` changes at the same moments in each run.
        real_time = math.ceil(time.time() - now - FRACTION) + FRACTION
        real_monotonic = math.ceil((time.monotonic() - now) * 1000) / 1000
        self.start["time"] = real_time if given.time is None else float(given.time)
        self.start["monotonic"] = real_monotonic if given.monotonic is None else float(given.monotonic)

    def outside_apps(self, peer: str = TRUE_CLOCK) -> TimeAndRandom:
        """Returns ``time`` and ``random`` for the queries of ``peer``, or without a peer for invariants and checks."""
        if peer not in self._outside_apps:
            world = self.world
            now = (lambda: world.now) if peer == TRUE_CLOCK else PeerClock(world, peer).now
            self._outside_apps[peer] = TimeAndRandom(self, peer, now, world.seeds.stream(f"outside apps {peer}"))
        return self._outside_apps[peer]

    def query(self, peer: str, function: Callable[[Any], Any], query: Any) -> Any:
        """Returns ``function(query)``, which sees the clock of ``peer`` if the cluster has a ``VirtualTime``."""
        return function(query) if self.given is None else self.outside_apps(peer).call(function, query)

    @property
    def used_outside_apps(self) -> bool:
        """Whether a query, an invariant or a check has read these clocks, or has drawn a random number."""
        return any(functions.used for functions in self._outside_apps.values())
