"""Holds the shapes of a plot in three layers: the group's commit index line, and the shapes behind and in front."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final, cast

from groupkit.pictures.shapes import Area, Label, Line, Point, Shape

OPPOSITE_ALIGN: Final = {"left": "right", "center": "center", "right": "left"}


@dataclass(frozen=True)
class Layers:
    """The shapes of a plot, in drawing order.

    The pieces of the group's ``line`` are stored separately, because in matplotlib they form an artist that users can
    restyle or remove. A plot without such a line keeps all its shapes in ``back``.
    """

    back: Sequence[Shape]
    line: Sequence[Line] = ()
    front: Sequence[Shape] = ()

    def __iter__(self) -> Iterator[Shape]:
        """Yields all shapes, from back to front."""
        yield from self.back
        yield from self.line
        yield from self.front

    def with_background(self, shapes: Sequence[Shape]) -> Layers:
        """Returns a copy with ``shapes`` added behind all the others."""
        return replace(self, back=[*shapes, *self.back])

    def with_foreground(self, shapes: Sequence[Shape]) -> Layers:
        """Returns a copy with ``shapes`` added in front of all the others."""
        if self.line:
            return replace(self, front=[*self.front, *shapes])
        return replace(self, back=[*self.back, *shapes])

    def without_labels_beyond(self, x: float) -> Layers:
        """Returns a copy without the labels that are anchored to the right of ``x``."""

        def kept(shapes: Sequence[Shape]) -> list[Shape]:
            return [shape for shape in shapes if not (isinstance(shape, Label) and shape.x > x)]

        return Layers(kept(self.back), self.line, kept(self.front))

    def mirrored(self, width: float) -> Layers:
        """Returns a copy that is flipped horizontally, so that x = 0 and x = ``width`` are swapped.

        The names of the lanes, which are at negative x, stay on the left.
        """

        def mirror(shape: Shape) -> Shape:
            if not isinstance(shape, Label):
                return _moved(shape, lambda x, y: (width - x, y))
            if shape.x < 0:
                return shape
            return shape._replace(x=width - shape.x, align=OPPOSITE_ALIGN[shape.align])

        return self._changed(mirror)

    def upside_down(self, top: float, bottom: float) -> Layers:
        """Returns a copy that is flipped vertically, so that y = ``top`` and y = ``bottom`` are swapped."""

        def flip(shape: Shape) -> Shape:
            return _moved(shape, lambda x, y: (x, top + bottom - y))

        return self._changed(flip)

    def _changed(self, change: Callable[[Shape], Shape]) -> Layers:
        """Returns a copy with ``change`` applied to each shape. ``change`` must return a shape of the same type."""
        return Layers(
            back=[change(shape) for shape in self.back],
            line=[cast(Line, change(piece)) for piece in self.line],
            front=[change(shape) for shape in self.front],
        )


def _moved(shape: Shape, move: Callable[[float, float], Point]) -> Shape:
    if isinstance(shape, Area | Line):
        return shape._replace(points=[move(x, y) for x, y in shape.points])
    x, y = move(shape.x, shape.y)
    return shape._replace(x=x, y=y)
