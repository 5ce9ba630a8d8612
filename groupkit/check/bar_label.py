"""The labels inside the bars of a history plot. This module needs matplotlib, so it is imported only when plotting."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np
from matplotlib.artist import Artist
from matplotlib.text import Text
from matplotlib.transforms import Bbox

from groupkit.check.label_layout import FONT_SIZE, text_width

if TYPE_CHECKING:
    from matplotlib.backend_bases import RendererBase

POINTS_PER_INCH: Final = 72
MIN_BAR_WIDTH: Final = 2  # as a multiple of the font size; a narrower bar cannot show the beginning of a word


class LabelledBar(NamedTuple):
    """A label, and two opposite corners of its bar in data coordinates."""

    text: str
    corners: tuple[tuple[float, float], tuple[float, float]]
    opacity: float


class BarLabels(Artist):
    """Draws each label in the visible part of its bar, if that is large enough.

    Creating and drawing text is slow, and in a long history most bars are too small to show any. The labels are chosen
    on every redraw, so they appear when the user zooms in. With ``is_whole``, a label is drawn only if all of it fits.
    """

    zorder = Text.zorder

    def __init__(self, bars: Sequence[LabelledBar], size: float, *, is_whole: bool) -> None:
        super().__init__()
        self._bars, self._size = bars, size
        self._corners = np.array([bar.corners for bar in bars], dtype=float).reshape(-1, 2)
        self._min_widths = [text_width(bar.text) / FONT_SIZE if is_whole else MIN_BAR_WIDTH for bar in bars]
        self.set_in_layout(False)

    def draw(self, renderer: RendererBase) -> None:
        """Draws the labels that fit."""
        axes = self.axes
        if axes is None or not self.get_visible():
            return
        font_pixels = renderer.points_to_pixels(self._size)
        corners = axes.transData.transform(self._corners).reshape(-1, 2, 2)
        lows, highs = np.maximum(corners.min(axis=1), axes.bbox.min), np.minimum(corners.max(axis=1), axes.bbox.max)
        widths, heights = ((highs - lows) / font_pixels).T

        label = Text(fontsize=self._size, verticalalignment="center", parse_math=False)
        label.set_figure(axes.figure)
        for index in np.flatnonzero((widths >= self._min_widths) & (heights >= 1)).tolist():
            box, bar = Bbox([lows[index], highs[index]]), self._bars[index]
            label.set(text=bar.text, position=(box.x0, (box.y0 + box.y1) / 2), alpha=bar.opacity, clip_box=box)
            label.draw(renderer)


class BarLabel(Text):
    """The label of one bar in a figure that was pickled before 2.0. It is clipped to that bar."""


class WholeBarLabel(BarLabel):
    """Like ``BarLabel``, but drawn only if all of it fits into its bar."""

    def draw(self, renderer: RendererBase) -> None:
        """Draws the label, unless its bar is too narrow."""
        bar, points = self.get_clip_box(), text_width(self.get_text()) / FONT_SIZE * float(self.get_fontsize())
        if bar is None or self.figure is None or abs(bar.width) / self.figure.dpi * POINTS_PER_INCH >= points:
            super().draw(renderer)
