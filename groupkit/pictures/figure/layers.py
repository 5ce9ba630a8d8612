"""The shapes of a plot in three layers: behind the line of the group, that line, and in front of it."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final, cast

from groupkit.pictures.shapes import Area, Label, Line, Point, Shape

OPPOSITE_ALIGN: Final = {"left": "right", "center": "center", "right": "left"}


@dataclass(frozen=True)
class Layers:
    """Shapes in the order in which they are painted.

    The pieces of the ``line`` are kept apart, since in matplotlib they are an artist that users can restyle or remove.
    A plot without such a line has all its shapes in ``back``.
    """

    back: Sequence[Shape]
    line: Sequence[Line] = ()
    front: Sequence[Shape] = ()

    def __iter__(self) -> Iterator[Shape]:
        """Yields all shapes, from the back to the front."""
        yield from self.back
        yield from self.line
        yield from self.front

    def with_background(self, shapes: Sequence[Shape]) -> Layers:
        """Returns these layers with further shapes behind all others."""
        return replace(self, back=[*shapes, *self.back])

    def with_foreground(self, shapes: Sequence[Shape]) -> Layers:
        """Returns these layers with further shapes in front of all others."""
        if self.line:
            return replace(self, front=[*self.front, *shapes])
        return replace(self, back=[*self.back, *shapes])

    def without_labels_beyond(self, x: float) -> Layers:
        """Returns these layers without the labels that stand right of ``x``."""

        def kept(shapes: Sequence[Shape]) -> list[Shape]:
            return [shape for shape in shapes if not (isinstance(shape, Label) and shape.x > x)]

        return Layers(kept(self.back), self.line, kept(self.front))

    def mirrored(self, width: float) -> Layers:
        """Returns these layers with x = 0 and x = ``width`` swapped. The names left of the lanes stay there."""

        def mirror(shape: Shape) -> Shape:
            if not isinstance(shape, Label):
                return _moved(shape, lambda x, y: (width - x, y))
            if shape.x < 0:
                return shape
            return shape._replace(x=width - shape.x, align=OPPOSITE_ALIGN[shape.align])

        return self._changed(mirror)

    def upside_down(self, top: float, bottom: float) -> Layers:
        """Returns these layers with y = ``top`` and y = ``bottom`` swapped."""

        def flip(shape: Shape) -> Shape:
            return _moved(shape, lambda x, y: (x, top + bottom - y))

        return self._changed(flip)

    def _changed(self, change: Callable[[Shape], Shape]) -> Layers:
        """Applies ``change`` to each shape. It must return a shape of the same kind."""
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
