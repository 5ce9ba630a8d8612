"""The label of a bar in the plot of a history. This module needs matplotlib, so it is imported only for a plot."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from matplotlib.text import Text

if TYPE_CHECKING:
    from matplotlib.backend_bases import RendererBase

POINTS_PER_INCH: Final = 72
MIN_BAR_WIDTH: Final = 0.5  # in font sizes. A narrower bar ends before the first letter can be read.


class BarLabel(Text):
    """A text that begins with a space, and is clipped to its bar.

    Text is slow to measure and to draw, and in a long history most bars are too narrow to show any. Such a label is
    skipped. Each drawing decides that again, so it appears after a zoom.
    """

    def draw(self, renderer: RendererBase) -> None:
        """Draws the label, unless its bar hides it."""
        if not self._is_hidden():
            super().draw(renderer)

    def get_in_layout(self) -> bool:
        """Whether the layout of the figure has to measure the label."""
        return super().get_in_layout() and not self._is_hidden()

    def _is_hidden(self) -> bool:
        bar = self.get_clip_box()
        if bar is None or self.figure is None or not self.get_clip_on():
            return False

        width_in_points = abs(bar.width) / self.figure.dpi * POINTS_PER_INCH
        return width_in_points < MIN_BAR_WIDTH * self.get_fontproperties().get_size_in_points()
