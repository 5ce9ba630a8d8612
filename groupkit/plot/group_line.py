"""Draws the group's commit index as a matplotlib ``Line2D``, which users can inspect, restyle and remove."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np
from matplotlib.backend_bases import RendererBase
from matplotlib.lines import Line2D
from matplotlib.transforms import Transform

from groupkit.pictures.shapes import Line
from groupkit.timeline.analysis.steps import Steps

DASHES = (0, (1.8, 2.2))  # in multiples of the line width


class CommittedLine(Line2D):
    """A step line that is coloured by leader, and drawn as a slope where the steps are too small to see.

    To achieve this, it draws the segments that ``Lanes`` stores in ``pieces``, applying its own style to each. If the
    user sets a colour, that colour replaces the leaders' colours. If the user adds markers, or changes the
    ``drawstyle`` or the data, it is drawn like any other ``Line2D``.
    """

    def __init__(self, steps: Steps, now: float, **style: Any) -> None:
        times, values = steps
        super().__init__([*times, max(times[-1], now)], [*values, values[-1]], drawstyle="steps-post", **style)
        self._first_data = np.array(self.get_xydata())
        self.has_own_colour = False
        self.pieces: Sequence[Line] = ()  # these hold matplotlib colours, not palette names
        self.place: Transform | None = None  # the transform for the points in ``pieces``

    def set_color(self, color: Any) -> None:
        super().set_color(color)
        self.has_own_colour = True

    def draw(self, renderer: RendererBase) -> None:
        is_plain = self.get_marker() in ("", "None") and self.get_drawstyle() == "steps-post"
        if not (self.pieces and is_plain and np.array_equal(self.get_xydata(), self._first_data)):
            super().draw(renderer)
            return
        renderer.open_group("line2d", self.get_gid())
        for points, colour, _, dashed in self.pieces:
            piece = Line2D([x for x, _ in points], [y for _, y in points])
            piece.update_from(self)
            piece.set(figure=self.figure, transform=self.place, drawstyle="default", clip_on=False)
            if not self.has_own_colour:
                piece.set_color(colour)
            if dashed:
                piece.set(linestyle=DASHES, dash_capstyle="round")
            piece.draw(renderer)
        renderer.close_group("line2d")
        self.stale = False
