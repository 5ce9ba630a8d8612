"""``Pane``: the content of one ``Axes`` in a plot from ``over_time.py``, independent of its size.

From top to bottom, a pane has a heading, the leader lane, the *middle lane* with the main chart, and the fault and
client lanes. A figure has one pane for its whole time range, and one for each *close-up* of a short outage. Lengths are
in pixels.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from functools import partial
from typing import NamedTuple, Protocol

from matplotlib.font_manager import FontProperties

from groupkit.pictures.figure.layers import Layers
from groupkit.pictures.figure.layout import NAMES_WIDTH, Layout
from groupkit.pictures.heading import MAX_LINES, HeadingLine, headline_lines, headline_wording, text_lines
from groupkit.pictures.shapes import BADGE_RADIUS, TEXT, Scale, fitting
from groupkit.plot.closeups import CloseUp
from groupkit.plot.pixels import width_in
from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.content.chart import Content
from groupkit.timeline.content.headline import Headline

BADGE_ROOM = 2 * BADGE_RADIUS + 6  # The space for a close-up's number, to the left of its caption.

# A pane that is narrower or shorter than this is *small*. It shows a caption instead of the lines that describe the
# protocol and how the run ended.
FULL_HEADING_WIDTH = 500
FULL_HEADING_HEIGHT = 260

# A small pane shows the cause of the problem only if it is tall enough for those lines as well as for its chart.
HEIGHT_PER_CAUSE_LINE = 50
HEIGHT_FOR_LINE_PLOT = 150
HEIGHT_FOR_ROWS = 100


class Middle(Protocol):
    """The content of the middle lane: ``CommittedIndex``, or ``Rows`` of peers."""

    beside: str  # The widest text that can appear to the right of the lane, or "".

    @property
    def line(self) -> Steps | None:
        """The group's commit index, or None if the lane shows rows of bars."""

    @property
    def names(self) -> Sequence[str]:
        """Alternative labels for the y axis, longest first."""

    def limits(self, sharing: Sequence[Middle]) -> tuple[float, float]:
        """Returns the bottom and top limits of a y axis that is shared by the middle lanes in ``sharing``."""

    def ticks(self, y: Scale) -> Sequence[float]:
        """Returns the values that have a label on the y axis."""

    def tick_text(self, value: float) -> str:
        """Returns the label of a value on the y axis."""

    def layers(self, layout: Layout, y: Scale, pane: Pane) -> Layers:
        """Returns all shapes in the lane."""


class Pane(NamedTuple):
    """The content of one ``Axes``.

    Pickled figures store the fields by position, so a new field must come last and have a default.
    """

    start: float  # In virtual seconds, as is ``end``.
    end: float
    content: Content
    middle: Middle
    # Alternative wordings of a one-line caption, longest first. Used if the pane is small or has no headline.
    captions: Sequence[str] = ()
    note: str = ""  # The last line of a full heading.
    headline: Headline | None = None
    closeups: Sequence[CloseUp] = ()  # The close-ups whose numbers are marked in this pane.
    number: int = 0  # Close-ups are numbered from 1. The main pane has the number 0.
    middle_height: float = 0.0  # The preferred height of the middle lane in a new figure.
    # In the narrow image of a figure, the pane's width in the wide image, whose facts it must keep. Otherwise 0.
    wide_width: float = 0.0

    @property
    def is_closeup(self) -> bool:
        """Whether this pane zooms in on a part of another one."""
        return self.number > 0

    @property
    def has_line(self) -> bool:
        """Whether the middle lane shows the commit index line, rather than rows of bars."""
        return self.middle.line is not None

    def unlimited_layout(self, width: float) -> Layout:
        """Lays out the lanes at this width with unlimited height, to find out how much height they need."""
        time = Scale(self.start, self.end, 0, max(1.0, width))
        return Layout(self.content, time, math.inf, partial(width_in, FontProperties()))

    def heading(self, width: float, height: float, font: FontProperties) -> list[HeadingLine]:
        """Returns the lines of the heading for a pane of this size.

        A narrow image has the wording of the wide one, wrapped onto more lines.
        """
        measure = partial(width_in, font)
        wording_width = self.wide_width or width
        if self.is_closeup:
            text = fitting(self.captions, wording_width - BADGE_ROOM, measure, TEXT)
            return text_lines(text, "soft", width - BADGE_ROOM, measure) or [HeadingLine([("", "soft")])]

        width += NAMES_WIDTH  # This heading also extends over the lane names on the left.
        wording_width += NAMES_WIDTH
        max_lines = MAX_LINES
        if self.wide_width:
            width += measure(self.middle.beside, TEXT)  # Use the space above the last index, too.
            max_lines *= 2
        wrapped = partial(text_lines, width=width, measure=measure, max_lines=max_lines)
        caption = wrapped(fitting(self.captions, wording_width, measure, TEXT), "quiet")
        if self.headline is None:
            return caption

        bold = font.copy()
        bold.set_weight("bold")
        text, _ = headline_wording(self.headline, wording_width, partial(width_in, bold))
        headline = headline_lines(self.headline._replace(texts=[text]), width, partial(width_in, bold))
        cause = wrapped(self.headline.cause, "soft")
        if wording_width >= FULL_HEADING_WIDTH and height >= FULL_HEADING_HEIGHT:
            return headline + cause + wrapped(self.headline.below, "quiet") + wrapped(self.note, "quiet")

        for_plot = HEIGHT_FOR_LINE_PLOT if self.has_line else HEIGHT_FOR_ROWS
        if height >= for_plot + HEIGHT_PER_CAUSE_LINE * len(cause):
            return headline + cause + caption
        return headline + caption
