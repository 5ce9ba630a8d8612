"""Connects the scales of the figure with those of matplotlib: a folded axis, and the ``Scale`` of any axis."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np
from matplotlib.axis import Axis
from matplotlib.scale import LinearScale
from matplotlib.transforms import Transform

from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.figure.folds import UNFOLDED, Fold, Folds, index_folds
from groupkit.timeline.figure.shapes import Scale


class FoldedScale(LinearScale):
    """A scale of matplotlib that is linear except for its folds. Data keeps its values, as on a log scale."""

    name = "folded"

    def __init__(self, folds: Folds) -> None:
        self._transform = _Folding(folds, folds.values, folds.places)

    def get_transform(self) -> Any:
        """Returns the transform from values to their places."""
        return self._transform


class _Folding(Transform):
    """Maps each of ``edges`` to its image. It is linear between them, and a shift beyond them."""

    input_dims = output_dims = 1
    is_separable = True

    def __init__(self, folds: Folds, edges: Sequence[float], images: Sequence[float]) -> None:
        super().__init__()
        self.folds, self._edges, self._images = folds, edges, images

    def transform_non_affine(self, values: Any) -> Any:
        return values + np.interp(values, self._edges, np.subtract(self._images, self._edges))

    def inverted(self) -> Transform:
        return _Folding(self.folds, self._images, self._edges)


class _Bent(Folds):
    """The places of values on another scale of matplotlib, such as "log". It has no folds to mark."""

    def __init__(self, transform: Transform) -> None:
        super().__init__()
        self._forward, self._back = transform, transform.inverted()

    def place(self, value: float) -> float:
        return float(np.ravel(self._forward.transform_non_affine(np.array([value], float)))[0])

    def value(self, place: float) -> float:
        return float(np.ravel(self._back.transform_non_affine(np.array([place], float)))[0])


def folds_of_index(time: Folds, line: Steps) -> Folds:
    """Returns the folds of an index axis. Indexes beyond ``line`` shrink as much, for users who widen the limits."""
    inner, low, high = index_folds(time, line), min(line.values), max(line.values)
    if not inner.folds:
        return inner
    share = (inner.place(high) - inner.place(low)) / (high - low)
    below = [Fold(0, low, low * share)] if low else []
    return Folds([*below, *inner.folds, Fold(high, 1000 * high, 999 * high * share)])


def folds_of(axis: Axis) -> Folds:
    """Returns what maps values to their places on an axis."""
    transform = axis.get_transform()
    if isinstance(transform, _Folding):
        return transform.folds
    return UNFOLDED if transform.is_affine else _Bent(transform)


def scale_of(axis: Axis, first: float, last: float) -> Scale:
    """Returns the scale of an axis, with its lower limit at the pixel ``first`` and its higher one at ``last``."""
    low, high = sorted(axis.get_view_interval())
    return Scale(low, high, first, last, folds_of(axis))


class TickedScale(Scale):
    """The scale of an axis with the ticks that the axis has, which users may set."""

    def __init__(self, axis: Axis, first: float, last: float) -> None:
        low, high = sorted(axis.get_view_interval())
        super().__init__(low, high, first, last, folds_of(axis))
        self._axis = axis

    def ticks(self, apart: float, room: float, least: float = 0.0) -> list[float]:
        """Returns the visible ticks of the axis."""
        return [tick for tick in self._axis.get_majorticklocs() if self.low <= tick <= self.high]
