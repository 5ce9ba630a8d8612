"""The ticks of an axis that counts seconds since midnight. Importing this module loads matplotlib.

The classes extend matplotlib's defaults, because ``Axes.ticklabel_format`` and ``Axes.locator_params`` require that.
Pickled figures refer to them by name.
"""

from __future__ import annotations

from typing import Any, Final

from matplotlib.ticker import MaxNLocator, ScalarFormatter

from groupkit.check.clock_text import clock_texts

MIN_UNITS: Final = 4  # Ticks are at whole hours, or at whole minutes, if the axis spans this many of them.


class ClockLocator(MaxNLocator):
    """Places ticks at round numbers of hours, minutes or seconds."""

    def __init__(self) -> None:
        super().__init__(nbins=5, steps=[1, 2, 3, 6, 10])

    def tick_values(self, vmin: float, vmax: float) -> Any:
        """Returns an array of the ticks for an axis with these limits."""
        unit = next((unit for unit in (3600, 60) if abs(vmax - vmin) >= MIN_UNITS * unit), 1)
        origin = vmin - vmin % (60 * unit)  # matplotlib would count the steps from a power of ten
        ticks: Any = super().tick_values((vmin - origin) / unit, (vmax - origin) / unit)
        return origin + ticks * unit


class ClockFormatter(ScalarFormatter):
    """Labels ticks with times of day."""

    def format_ticks(self, values: list[float]) -> list[str]:
        """Returns the labels of the ticks at ``values``."""
        return clock_texts(values)
