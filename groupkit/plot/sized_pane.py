"""``SizedPane``: computes the layout and shapes of one run's plot for the current size of its axes.

It reads the axes without modifying them, and does not depend on ``Room`` or on any artist. Shapes are measured in
pixels (see ``pixels.py``) from the top left corner of the lanes, with y increasing downwards.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from matplotlib.axes import Axes
from matplotlib.backend_bases import RendererBase
from matplotlib.font_manager import FontProperties
from matplotlib.transforms import Affine2D, Bbox, ScaledTranslation, Transform

from groupkit.pictures.figure.layers import Layers
from groupkit.pictures.figure.layout import NAMES_WIDTH, Layout
from groupkit.pictures.figure.line_marks import LAST_INDEX_GAP
from groupkit.pictures.heading import AIR, LEADING, HeadingLine, text_lines
from groupkit.pictures.shapes import BADGE_RADIUS, BOLD, TEXT, Label, Scale, Shape, badge, fitting, time_ticks
from groupkit.plot.closeups import MOMENTS, PERIODS, numbers
from groupkit.plot.glyphs import drawable
from groupkit.plot.pane_content import BADGE_ROOM, Pane
from groupkit.plot.pixels import POINTS_PER_INCH, width_in
from groupkit.plot.scales import AxisScale, TickedScale

BADGE_CLEARANCE = 4  # The pixels on each side of the centre of a close-up's number that outage labels must avoid.


@dataclass(frozen=True, kw_only=True)
class SizedPane:
    """A pane together with its current size. Create a new one for each use, since the user may resize the figure."""

    pane: Pane
    ax: Axes
    box: Bbox  # The area of the heading and all lanes, in dots.
    font: FontProperties
    pixel: float  # The size of one pixel, in inches.

    # -- sizes and scales

    @property
    def dots_per_pixel(self) -> float:
        """The size of a pixel in matplotlib's display coordinates. It changes with the dpi, as in ``savefig``."""
        return self.pixel * float(self.ax.figure.dpi)

    def measure(self, text: str, size: float) -> float:
        """Returns the width of a text in pixels."""
        return width_in(self.font, text, size)

    @property
    def height(self) -> float:
        """The height of the heading and all lanes, in pixels."""
        return self.box.height / self.dots_per_pixel

    @property
    def width(self) -> float:
        """The width of the lanes, in pixels."""
        return self.box.width / self.dots_per_pixel

    def _axes_height(self) -> float:
        return self.ax.bbox.height / self.dots_per_pixel

    def _time_scale(self) -> Scale:
        """Returns the time scale, which runs from left to right even if the axis is inverted."""
        return AxisScale(self.ax.xaxis, 0.0, self.width)

    def _y_scale(self, axes_top: float) -> Scale:
        axes_bottom = axes_top + self._axes_height()
        if self.ax.yaxis_inverted():
            return TickedScale(self.ax.yaxis, axes_top, axes_bottom)
        return TickedScale(self.ax.yaxis, axes_bottom, axes_top)

    def time_ticks(self) -> Sequence[float]:
        """Returns the times that have a label on the x axis."""
        return time_ticks(self._time_scale(), self.measure)

    def middle_ticks(self) -> Sequence[float]:
        """Returns the values that have a label on the y axis."""
        return self.pane.middle.ticks(AxisScale(self.ax.yaxis, self._axes_height(), 0.0))

    def layout(self, height: float) -> Layout:
        """Returns the layout of the lanes for a total height of ``height`` pixels."""
        return Layout(self.pane.content, self._time_scale(), height, self.measure)

    def extent(self) -> Bbox:
        """Returns the lanes' bounding box in dots, including the names on the left and the last index on the right."""
        box = self.box
        last_index_width = self.measure(self.pane.middle.beside, TEXT) * BOLD + LAST_INDEX_GAP
        left = box.x0 - NAMES_WIDTH * self.dots_per_pixel
        right = box.x1 + last_index_width * self.dots_per_pixel
        return Bbox.from_extents(left, box.y0, right, box.y1)

    def pixels_to_dots(self, axes_top: float) -> Transform:
        """Returns the transform that puts the point (0, ``axes_top``) at the top left corner of the axes."""
        to_inches = Affine2D().translate(0, -axes_top).scale(self.pixel, -self.pixel)
        to_corner = ScaledTranslation(0, 1, self.ax.transAxes)  # type: ignore[arg-type]
        return to_inches + self.ax.figure.dpi_scale_trans + to_corner

    # -- shapes

    def lane_layers(self, layout: Layout, axes_top: float, *, is_outermost: bool, has_right_axis: bool) -> Layers:
        """Returns the shapes of all lanes. ``axes_top`` is the y coordinate of the top of the axes."""
        pane = self.pane
        if not is_outermost:  # Only the outermost run shows close-up numbers.
            pane = pane._replace(closeups=())

        # Close-up numbers go above the chart. If the chart has a commit index line, the numbers for instantaneous
        # events go on that line instead.
        styles = PERIODS if pane.has_line else PERIODS + MOMENTS
        badges: list[Shape] = []
        taken = []
        for number, x in numbers(pane.closeups, layout.time, styles):
            badges += badge(number, x, layout.outages_y)
            taken.append((x - BADGE_CLEARANCE, x + BADGE_CLEARANCE))

        bars = list(layout.bars(names=not pane.is_closeup, avoided=taken))
        middle = pane.middle.layers(layout, self._y_scale(axes_top), pane)
        layers = middle.with_background(bars).with_foreground(badges)

        if has_right_axis or self.ax.xaxis_inverted():  # The last index would overlap the ticks of a y axis.
            layers = layers.without_labels_beyond(layout.time.last)
        if self.ax.xaxis_inverted():
            layers = layers.mirrored(layout.time.last)
        return layers

    def heading_shapes(self, lines: Sequence[HeadingLine], renderer: RendererBase, top: float) -> list[Shape]:
        """Returns the shapes of the heading, starting at y = ``top``. A close-up's heading begins with its number."""
        if self.pane.is_closeup:
            top += AIR  # Put the spacing above the caption, to separate it from the plot of the whole run.

        shapes: list[Shape] = []
        for line in lines:
            y = top + line.size * LEADING / 2
            if self.pane.is_closeup:
                if line is lines[0]:
                    shapes += badge(self.pane.number, BADGE_RADIUS, y)
                shapes += self._heading_labels(renderer, line, BADGE_ROOM, y)
            else:
                shapes += self._heading_labels(renderer, line, -NAMES_WIDTH, y)
            top += line.size * LEADING
        return shapes

    def _heading_labels(self, renderer: RendererBase, line: HeadingLine, x: float, y: float) -> list[Label]:
        """Returns a label for each coloured part of a heading line. Each starts exactly where the previous one ends."""
        font = self.font.copy()
        font.set_weight("bold" if line.bold else "normal")
        font.set_size(line.size * self.pixel * POINTS_PER_INCH)
        dots_per_pixel = float(renderer.points_to_pixels(self.pixel * POINTS_PER_INCH))  # type: ignore[arg-type]

        labels = []
        for words, colour in line.parts:
            text = drawable(words, line.bold)
            labels.append(Label(text, x, y, colour, "left", line.size, line.bold))
            x += _rendered_width(renderer, text, font) / dots_per_pixel
        return labels

    def heading(self, panes: Sequence[Pane]) -> list[HeadingLine]:
        """Returns the lines of the heading. If the axes show several ``panes``, it contains only their captions."""
        if len(panes) == 1:
            return self.pane.heading(self.width, self.height, self.font)

        captions = [fitting(pane.captions, self.width / len(panes), self.measure, TEXT) for pane in panes]
        text = " | ".join(caption for caption in captions if caption)
        return text_lines(text, "quiet", self.width + NAMES_WIDTH, self.measure)


def _rendered_width(renderer: RendererBase, text: str, font: FontProperties) -> float:
    """Returns the exact width of ``text`` in dots.

    Trailing spaces are measured only if another character follows, so this appends "|" and subtracts its width.
    """
    with_bar, _, _ = renderer.get_text_width_height_descent(f"{text}|", font, False)
    bar, _, _ = renderer.get_text_width_height_descent("|", font, False)
    return with_bar - bar
