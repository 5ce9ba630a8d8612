"""``PlayOut``: follows a simulation until a rule says that enough virtual time has passed."""

from __future__ import annotations

from collections.abc import Callable, Iterator

from groupkit.sim.world import World


class PlayOut:
    """Waits for each virtual time that ``times`` yields, and calls ``on_end`` when there are no more.

    ``times`` is usually a generator that inspects the simulation whenever it is resumed (see ``cluster/settling.py``).
    It is resumed by alarms, so it does not change the run, and it ends at the same virtual time at any pace. The first
    alarm is due immediately, which lets the tasks that are ready make their calls first.

    This object does not make time pass. ``AutoPause`` does, or a task that awaits ``clock.settle()``.
    """

    def __init__(self, world: World, times: Iterator[float], on_end: Callable[[], None]) -> None:
        self._world = world
        self._times = times
        self._on_end = on_end
        self._is_cancelled = False
        world.set_alarm(world.now, self._on_alarm)

    def cancel(self) -> None:
        """Stops following the simulation, without calling ``on_end``."""
        self._is_cancelled = True

    def _on_alarm(self) -> None:
        if self._is_cancelled:
            return
        time = next(self._times, None)
        if time is None:
            self._on_end()
        else:
            self._world.set_alarm(time, self._on_alarm)
