"""The ticks of an axis with times of day or dates. Importing this module loads matplotlib.

The classes extend matplotlib's defaults, because ``Axes.ticklabel_format`` and ``Axes.locator_params`` require that.
Pickled figures refer to them by name.
"""

from __future__ import annotations

from typing import Any, Final

from matplotlib.ticker import MaxNLocator, ScalarFormatter

from groupkit.check.clock_text import DAY, Clock

MIN_UNITS: Final = 4  # Ticks are at whole days, hours or minutes if the axis spans this many of them.
NEXT_UNIT: Final = {DAY: DAY, 3600: DAY, 60: 3600, 1: 60}  # in seconds; steps are counted from a whole next unit


class ClockLocator(MaxNLocator):
    """Places ticks at round numbers of days, hours, minutes or seconds."""

    _clock = Clock()  # for figures that were pickled without one

    def __init__(self, clock: Clock) -> None:
        super().__init__(nbins=5, steps=[1, 2, 3, 6, 10])
        self._clock = clock

    def tick_values(self, vmin: float, vmax: float) -> Any:
        """Returns an array of the ticks for an axis with these limits."""
        unit = next((unit for unit in NEXT_UNIT if abs(vmax - vmin) >= MIN_UNITS * unit), 1)
        # matplotlib would count the steps from a power of ten.
        origin = vmin - (vmin + self._clock.offset) % NEXT_UNIT[unit]
        ticks: Any = super().tick_values((vmin - origin) / unit, (vmax - origin) / unit)
        return origin + ticks * unit


class ClockFormatter(ScalarFormatter):
    """Labels ticks with times of day. The first visible tick of each day has the date on a second line."""

    _clock = Clock()  # for figures that were pickled without one

    def __init__(self, clock: Clock) -> None:
        super().__init__()
        self._clock = clock

    def format_ticks(self, values: list[float]) -> list[str]:
        """Returns the labels of the ticks at ``values``."""
        assert self.axis is not None
        low, high = sorted(self.axis.get_view_interval())
        visible = [value for value in values if low <= value <= high]
        dates = dict(zip(visible, self._clock.new_dates(visible)))
        times = self._clock.times_of_day(values)
        return [f"{time}\n{dates.get(value, '')}".rstrip() for value, time in zip(values, times)]
