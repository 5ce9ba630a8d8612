"""Defines the appearance of each style of bar: its colours, the shape of its ends, and the rules for its label.

To add a style, add an entry to ``LOOKS``. If bars with a particular ``subject`` should look different from the rest of
their style, add an entry to ``VARIANTS``. Other modules call ``look_of`` to get the result.

Colours are names from ``palette`` in ``shapes.py``, and lengths are in pixels.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from enum import Enum, auto
from typing import Any, Final, NamedTuple

from groupkit.internal.colours import colour_of_leader
from groupkit.pictures.shapes import Scale
from groupkit.timeline.content.bars.bar import (
    DISCARD,
    DOWN,
    FAULT,
    LEADERLESS,
    LEADS,
    MARK,
    MINORITY,
    NOTE,
    OUTAGE,
    REVERTED,
    SPLIT,
    STUCK,
    VIOLATION,
    WAITS,
    WIPE,
    Bar,
)
from groupkit.timeline.verbs import LINK_SETTINGS

BAR_HEIGHT: Final = 3.5
MIN_WIDTH: Final = 2.0  # The minimum width of a bar, so that even an instantaneous event is visible.
DOT_WIDTH: Final = 6.0  # A bar that is narrower than this is drawn as a dot.
BAR_GAP: Final = 1.0  # The gap after a bar, which separates it from the next one.
LABEL_GAP: Final = 8.0  # The minimum gap between two labels.
OVERHANG: Final = 1.0  # A centred label may extend this far beyond each end of its bar.
SHORT_LABEL: Final = 90.0  # About the width of "a: no majority".
ROUNDING: Final = 0.01  # An overlap of up to this much is treated as a rounding error.

Span = tuple[float, float]  # The left and right edges of a bar or a label.


class Paint(NamedTuple):
    """The colour of a bar, its opacity, and the colour of its label."""

    fill: str
    opacity: float
    text: str


OF_LEADER: Final = "of leader"  # A placeholder in ``LOOKS`` for the colour of the bar's leader.
AMBER: Final = Paint("amber", 1.0, "soft")
RED: Final = Paint("red", 1.0, "red")
GREY: Final = Paint("rule", 1.0, "quiet")
ONLY_LABEL: Final = Paint("paper", 0.0, "quiet")


class Anchor(Enum):
    """The preferred position of a label, which is used if nothing is in the way."""

    START = auto()  # Aligned with the start of its bar.
    MIDDLE = auto()  # Centred above its bar.
    BAND = auto()  # Centred above the band of an outage, where there may also be the number of a close-up.


class Look(NamedTuple):
    """How the bars of one style are drawn and labelled."""

    paint: Paint
    dot_radius: float = 2.8
    points_if_cut: bool = True  # Draw an arrowhead where the bar is cut off by the edge of the figure.
    points_if_lasting: bool = False  # End the bar with an arrowhead if it is ongoing.
    anchor: Anchor = Anchor.START
    widest_label: Callable[[float], float] = lambda bar_width: math.inf
    is_minor: bool = False  # The label uses only the space that is left by the labels of other bars.
    allows_name_label: bool = True  # The label may consist of just the leader's name.
    # How many of the first wordings count as equally good. Among these, a bar that has ended prefers one that can be
    # aligned exactly with its start.
    equally_good_texts: int = 1
    least_room: float = 0.0  # The minimum width that the bar occupies in its row, so that other bars cannot hide it.
    severity: int = 0  # When marks are merged, the one with the highest severity determines the appearance.


def _within_bar(bar_width: float) -> float:
    return bar_width + 2 * OVERHANG


def _within_half_of_bar(bar_width: float) -> float:
    return _within_bar(bar_width / 2)


def _within_bar_unless_short(bar_width: float) -> float:
    """Lets a short label be up to four times as wide as its bar, because a pale bar is unclear without a label."""
    return max(_within_bar(bar_width), min(SHORT_LABEL, 4 * bar_width))


# The bars in the leader lane form a continuous line, so they have no arrowheads, and dots are no thicker than bars.
_LEADER: Final = Look(
    Paint(OF_LEADER, 1.0, OF_LEADER),
    dot_radius=BAR_HEIGHT / 2,
    points_if_cut=False,
    anchor=Anchor.MIDDLE,
    widest_label=_within_bar,
)

LOOKS: Final = {
    LEADS: _LEADER,
    MINORITY: _LEADER._replace(
        paint=Paint(OF_LEADER, 0.35, "quiet"),
        widest_label=_within_bar_unless_short,
        is_minor=True,
        allows_name_label=False,  # The name alone would suggest a working leader.
    ),
    LEADERLESS: _LEADER._replace(paint=ONLY_LABEL, widest_label=_within_half_of_bar, is_minor=True),
    OUTAGE: Look(ONLY_LABEL, anchor=Anchor.BAND),  # ``layout.py`` draws its band and its label.
    DOWN: Look(AMBER, points_if_lasting=True, least_room=1.0),
    FAULT: Look(AMBER, points_if_lasting=True, least_room=1.0),
    STUCK: Look(Paint("slate", 1.0, "soft"), points_if_lasting=True),
    WAITS: Look(Paint("slate", 0.5, "soft"), points_if_lasting=True),
    REVERTED: Look(RED),
    VIOLATION: Look(RED, severity=2),
    MARK: Look(Paint("quiet", 1.0, "soft")),
    NOTE: Look(ONLY_LABEL),
}


# Maps a subject to the fields of ``Look`` in which its bars differ from the rest of their style.
VARIANTS: Final[dict[str, dict[str, Any]]] = {
    WIPE: {"paint": AMBER, "severity": 1},  # like a fault
    **{subject: {"equally_good_texts": 2} for subject in (SPLIT, STUCK, DISCARD, *LINK_SETTINGS)},
}


def look_of(bar: Bar) -> Look:
    """Returns how a bar is drawn and labelled."""
    look = LOOKS[bar.style]
    if bar.subject in VARIANTS:
        return look._replace(**VARIANTS[bar.subject])
    return look


def paint_of(bar: Bar, *, is_original: bool) -> Paint:
    """Returns the colours of a bar. In a fork, ``is_original`` is true for bars that belong to the original run."""
    paint = look_of(bar).paint
    if is_original and paint != ONLY_LABEL:
        return GREY

    if paint.fill == OF_LEADER:
        paint = paint._replace(fill=colour_of_leader(bar.colour or bar.term))
    if paint.text == OF_LEADER:
        paint = paint._replace(text=paint.fill)
    return paint


def ends(bar: Bar, time: Scale) -> Span:
    """Returns the left and right edges of a bar as drawn: clipped to the figure, and at least ``MIN_WIDTH`` apart."""
    left = min(time.clipped(bar.start), time.last - MIN_WIDTH)
    right = time.clipped(bar.end)
    if bar.end < time.high:
        right -= BAR_GAP
    return left, max(right, left + MIN_WIDTH)
