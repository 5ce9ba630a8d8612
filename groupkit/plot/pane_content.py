"""``Pane``: what one axes of a plot over time shows, whatever its size. Lengths are pixels.

From the top, a pane has a heading, the lane of the leaders, the *middle lane* with the plot itself, and the lanes of
faults and clients. A figure has one pane for its whole time, and one for each *close-up* of a short outage.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from functools import partial
from typing import NamedTuple, Protocol

from matplotlib.font_manager import FontProperties

from groupkit.pictures.figure.layers import Layers
from groupkit.pictures.figure.layout import NAMES_WIDTH, Layout
from groupkit.pictures.heading import HeadingLine, headline_lines, text_lines
from groupkit.pictures.shapes import BADGE_RADIUS, TEXT, Scale, fitting
from groupkit.plot.closeups import CloseUp
from groupkit.plot.pixels import width_in
from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.content.chart import Content
from groupkit.timeline.content.headline import Headline

BADGE_ROOM = 2 * BADGE_RADIUS + 6  # For the number of a close-up, before its caption.

# A narrower or lower pane is *small*: it has a caption in place of the lines about the protocol and the ending.
FULL_HEADING_WIDTH = 500
FULL_HEADING_HEIGHT = 260

# A small pane names the cause only if it has a height for each line of that, in addition to one for its plot.
HEIGHT_PER_CAUSE_LINE = 50
HEIGHT_FOR_LINE_PLOT = 150
HEIGHT_FOR_ROWS = 100


class Middle(Protocol):
    """The content of the middle lane: ``CommittedIndex``, or ``Rows`` of peers."""

    beside: str  # The widest text that can stand right of the lane, or "".

    @property
    def line(self) -> Steps | None:
        """The committed index of the group, or None if the lane has rows."""

    @property
    def names(self) -> Sequence[str]:
        """The possible labels of the y axis, from the longest to the shortest."""

    def limits(self, sharing: Sequence[Middle]) -> tuple[float, float]:
        """Returns the bottom and the top of a y axis, for all the middle lanes ``sharing`` it."""

    def ticks(self, y: Scale) -> Sequence[float]:
        """Returns the values that have a label on the y axis."""

    def tick_text(self, value: float) -> str:
        """Returns the label of a value on the y axis."""

    def layers(self, layout: Layout, y: Scale, pane: Pane) -> Layers:
        """Returns all shapes in the lane."""


class Pane(NamedTuple):
    """What one axes shows. Pickled figures hold the fields by position, so a new one comes last and has a default."""

    start: float  # In virtual seconds, as is ``end``.
    end: float
    content: Content
    middle: Middle
    captions: Sequence[str] = ()  # Wordings of one line, for a pane that is small or has no headline. Longest first.
    note: str = ""  # The last line of a full heading.
    headline: Headline | None = None
    closeups: Sequence[CloseUp] = ()  # Their numbers stand in this pane.
    number: int = 0  # Close-ups count from 1. The pane of the whole time has 0.
    middle_height: float = 0.0  # What the middle lane should get in a new figure.

    @property
    def is_closeup(self) -> bool:
        """Whether this pane zooms in on a part of another one."""
        return self.number > 0

    @property
    def has_line(self) -> bool:
        """Whether the middle lane has the line of the committed index. Otherwise it has rows."""
        return self.middle.line is not None

    def unlimited_layout(self, width: float) -> Layout:
        """Returns the lanes at this width if they may have any height. It tells how much room they need."""
        time = Scale(self.start, self.end, 0, max(1.0, width))
        return Layout(self.content, time, math.inf, partial(width_in, FontProperties()))

    def heading(self, width: float, height: float, font: FontProperties) -> list[HeadingLine]:
        """Returns the lines of text above lanes of this size."""
        measure = partial(width_in, font)
        if self.is_closeup:
            text = fitting(self.captions, width - BADGE_ROOM, measure, TEXT)
            return [HeadingLine([(text, "soft")])]

        width += NAMES_WIDTH  # This heading begins above the names of the lanes.
        wrapped = partial(text_lines, width=width, measure=measure)
        caption = wrapped(fitting(self.captions, width, measure, TEXT), "quiet")
        if self.headline is None:
            return caption

        bold = font.copy()
        bold.set_weight("bold")
        headline = headline_lines(self.headline, width, partial(width_in, bold))
        cause = wrapped(self.headline.cause, "soft")
        if width >= FULL_HEADING_WIDTH and height >= FULL_HEADING_HEIGHT:
            return headline + cause + wrapped(self.headline.below, "quiet") + wrapped(self.note, "quiet")

        for_plot = HEIGHT_FOR_LINE_PLOT if self.has_line else HEIGHT_FOR_ROWS
        if height >= for_plot + HEIGHT_PER_CAUSE_LINE * len(cause):
            return headline + cause + caption
        return headline + caption
