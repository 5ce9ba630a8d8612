"""The label of a bar in a history plot. This module needs matplotlib, so it is imported only when plotting."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from matplotlib.text import Text

from groupkit.check.label_layout import FONT_SIZE, text_width

if TYPE_CHECKING:
    from matplotlib.backend_bases import RendererBase

POINTS_PER_INCH: Final = 72
MIN_BAR_WIDTH: Final = 0.5  # as a multiple of the font size; a narrower bar cannot show even the first letter


class BarLabel(Text):
    """A label that starts with a space and is clipped to its bar.

    Measuring and drawing text is slow, and in a long history most bars are too narrow to show any text, so their labels
    are skipped. This is decided on every redraw, so a label appears when the user zooms in.
    """

    def draw(self, renderer: RendererBase) -> None:
        """Draws the label, unless its bar is too narrow to show it."""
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
        return width_in_points < self._min_bar_width() * self.get_fontproperties().get_size_in_points()

    def _min_bar_width(self) -> float:
        return MIN_BAR_WIDTH


class WholeBarLabel(BarLabel):
    """A label that is drawn only if all of it fits into its bar."""

    def _min_bar_width(self) -> float:
        return text_width(self.get_text()) / FONT_SIZE
