"""Adapts a matplotlib axis to the ``Scale`` interface, so that shapes follow the user's limits, ticks and scale."""

from __future__ import annotations

from typing import Any

import numpy as np
from matplotlib.axis import Axis

from groupkit.pictures.shapes import Scale


class AxisScale(Scale):
    """A ``Scale`` that maps the lower limit of an axis to the pixel ``first``, and its upper limit to ``last``."""

    def __init__(self, axis: Axis, first: float, last: float) -> None:
        transform = axis.get_transform()
        self._forward: Any = None if transform.is_affine else transform
        self._back: Any = None if transform.is_affine else transform.inverted()
        low, high = sorted(map(float, axis.get_view_interval()))
        super().__init__(low, high, first, last)

    def place(self, value: float) -> float:
        return _transformed(self._forward, value)

    def value(self, place: float) -> float:
        return _transformed(self._back, place)


class TickedScale(AxisScale):
    """An ``AxisScale`` that also takes its ticks from the axis, where the user may have set them."""

    def __init__(self, axis: Axis, first: float, last: float) -> None:
        super().__init__(axis, first, last)
        self._axis = axis

    def ticks(self, apart: float, least: float = 0.0, *, negative: bool = False) -> list[float]:
        """Returns the visible ticks of the axis."""
        return [tick for tick in self._axis.get_majorticklocs() if self.low <= tick <= self.high]


def _transformed(transform: Any, value: float) -> float:
    return value if transform is None else float(np.ravel(transform.transform_non_affine(np.array([value], float)))[0])
