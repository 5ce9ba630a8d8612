"""How the bars of each style look in a row of the figure: their colours, their ends, and the rules for their labels.

A new style needs a line in ``LOOKS``, and a subject that departs from its style needs one in ``VARIANTS``. Other files
ask ``look_of``. Colours are names from ``palette`` in ``shapes.py``, and lengths are pixels.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from enum import Enum, auto
from typing import Final, NamedTuple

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
LEAST_WIDTH: Final = 2.0  # No bar is narrower, so that a mark can be seen.
DOT_WIDTH: Final = 6.0  # A narrower bar is drawn as a dot.
BAR_GAP: Final = 1.0  # This much stays free after a bar, to set it apart from the next one.
LABEL_GAP: Final = 8.0  # This much stays free between two labels.
OVERHANG: Final = 1.0  # A centred label may miss each end of its bar by this much.
SHORT_LABEL: Final = 90.0  # About the width of "a: no majority".
ROUNDING: Final = 0.01  # Things that overlap by no more than this only touch.

Span = tuple[float, float]  # The left and the right edge of a bar or a label.


class Paint(NamedTuple):
    """The colour of a bar, its opacity, and the colour of its label."""

    fill: str
    opacity: float
    text: str


OF_LEADER: Final = "of leader"  # In ``LOOKS``, this stands for the colour of the bar's leader.
AMBER: Final = Paint("amber", 1.0, "soft")
RED: Final = Paint("red", 1.0, "red")
GREY: Final = Paint("rule", 1.0, "quiet")
ONLY_LABEL: Final = Paint("paper", 0.0, "quiet")


class Anchor(Enum):
    """Where a label stands if nothing is in its way."""

    START = auto()  # It begins where its bar begins.
    MIDDLE = auto()  # It is centred above its bar.
    BAND = auto()  # It is centred above the band of an outage, where the number of a close-up may stand too.


class Look(NamedTuple):
    """How the bars of one style are drawn and labelled."""

    paint: Paint
    dot_radius: float = 2.8
    points_if_cut: bool = True  # It has an arrowhead where the edge of the picture cuts it.
    points_if_lasting: bool = False  # It ends in an arrowhead if it is not over.
    anchor: Anchor = Anchor.START
    widest_label: Callable[[float], float] = lambda bar_width: math.inf
    is_minor: bool = False  # Its label only gets the room that the labels of other bars leave.
    allows_name_label: bool = True  # Its label may be the mere name of its leader.
    equally_good_texts: int = 1  # Of so many first texts, an ended bar prefers one that begins exactly where it does.
    least_room: float = 0.0  # However short it is, it takes this much of its row, so that no other bar hides it.
    severity: int = 0  # Merged marks look like the one with the highest.


def _within_bar(bar_width: float) -> float:
    return bar_width + 2 * OVERHANG


def _within_half_of_bar(bar_width: float) -> float:
    return _within_bar(bar_width / 2)


def _within_bar_unless_short(bar_width: float) -> float:
    """A short label may be four times as wide as its bar, since a pale bar is hard to understand without one."""
    return max(_within_bar(bar_width), min(SHORT_LABEL, 4 * bar_width))


# The bars of the leaders' lane form one line, so they have no arrowheads and no thick dots.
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
        allows_name_label=False,  # The name alone would read as a leader that works.
    ),
    LEADERLESS: _LEADER._replace(paint=ONLY_LABEL, widest_label=_within_half_of_bar, is_minor=True),
    OUTAGE: Look(ONLY_LABEL, anchor=Anchor.BAND),  # ``layout.py`` paints its band and its label.
    DOWN: Look(AMBER, points_if_lasting=True, least_room=1.0),
    FAULT: Look(AMBER, points_if_lasting=True, least_room=1.0),
    STUCK: Look(Paint("slate", 1.0, "soft"), points_if_lasting=True),
    WAITS: Look(Paint("slate", 0.5, "soft"), points_if_lasting=True),
    REVERTED: Look(RED),
    VIOLATION: Look(RED, severity=2),
    MARK: Look(Paint("quiet", 1.0, "soft")),
    NOTE: Look(ONLY_LABEL),
}


def _like_a_fault(look: Look) -> Look:
    return look._replace(paint=AMBER, severity=1)


def _with_good_second_text(look: Look) -> Look:
    return look._replace(equally_good_texts=2)


# How the bars of some subjects depart from the look of their style.
VARIANTS: Final[dict[str, Callable[[Look], Look]]] = {
    WIPE: _like_a_fault,
    **dict.fromkeys([SPLIT, STUCK, DISCARD, *LINK_SETTINGS], _with_good_second_text),
}


def look_of(bar: Bar) -> Look:
    """Returns how a bar is drawn and labelled."""
    look = LOOKS[bar.style]
    if bar.subject in VARIANTS:
        return VARIANTS[bar.subject](look)
    return look


def paint_of(bar: Bar, *, is_original: bool) -> Paint:
    """Returns the colours of a bar. ``is_original`` is true if it belongs to the run from which a fork was made."""
    paint = look_of(bar).paint
    if is_original and paint != ONLY_LABEL:
        return GREY

    if paint.fill == OF_LEADER:
        paint = paint._replace(fill=colour_of_leader(bar.colour or bar.term))
    if paint.text == OF_LEADER:
        paint = paint._replace(text=paint.fill)
    return paint


def ends(bar: Bar, time: Scale) -> Span:
    """Returns the edges of a bar as it is drawn: inside the picture, and at least ``LEAST_WIDTH`` apart."""
    left = min(time.clipped(bar.start), time.last - LEAST_WIDTH)
    right = time.clipped(bar.end)
    if bar.end < time.high:
        right -= BAR_GAP
    return left, max(right, left + LEAST_WIDTH)
