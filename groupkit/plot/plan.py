"""Decides which panes a plot over time has, what is in them, and how high they should be. It changes no figure.

The *whole* pane shows all the time that was asked for. Below it stands a row of *close-ups*, each of which zooms in on
an outage that is too short to be read there. ``closeups.py`` chooses these outages.

Each pane becomes one axes, and programs unpack ``figure.axes``. So the same call must keep its number of panes, even if
the look changes: see ``least_height.py``. Lengths are pixels.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, NamedTuple

from matplotlib.font_manager import FontProperties

from groupkit.pictures.figure.layout import TALL
from groupkit.pictures.heading import height_of
from groupkit.pictures.shapes import Scale, time_text
from groupkit.plot.closeups import MAX_CLOSEUPS, MIN_CLOSEUP_WIDTH, CloseUp, choose
from groupkit.plot.least_height import least_height
from groupkit.plot.pane_content import Pane
from groupkit.plot.request import CloseUpChoice, Request
from groupkit.timeline.analysis.outages import Outage, client_outages_since, outages_since
from groupkit.timeline.analysis.timers import election_time
from groupkit.timeline.content.bars.bar import REVERTED, VIOLATION, Bar
from groupkit.timeline.content.bars.harm import stuck_bars, waits
from groupkit.timeline.content.chart import Content
from groupkit.timeline.content.headline import headline_of
from groupkit.timeline.content.times import moment_text

if TYPE_CHECKING:
    from groupkit.timeline.timeline import Timeline

# Makes a pane of one kind of plot. It gets the first time, the last time, and whether the pane is a close-up.
PaneMaker = Callable[[float, float, bool], Pane]

SIDE_MARGINS = 100  # Left and right of the lanes of the whole pane, together.
CLOSEUP_MARGINS = 50  # The same for a close-up, whose lanes have no names.
TICKS_HEIGHT = 20  # Below a time axis.

# The least height of the middle lane, as a multiple of the height of all bars above and below it.
LINE_TO_BARS = 0.75
ROWS_TO_BARS = 1.05

MANY_FAULTS = 4  # A close-up with at least so many bars of faults leaves out the harmless ones.


class Plan(NamedTuple):
    """The panes of a plot."""

    whole: Pane
    closeups: list[Pane]  # From left to right.
    # What the whole pane needs above its time axis, and then the row of close-ups if there is one.
    heights: list[float]


def plan_panes(timeline: Timeline, make_pane: PaneMaker, request: Request, width: float, max_height: float) -> Plan:
    """Returns the plan of a plot of this ``width``. Automatic close-ups are left out if ``max_height`` is too low."""
    whole = _whole_pane(timeline, make_pane, request)
    whole_width = width - SIDE_MARGINS
    whole_height = _wanted_height(whole, whole_width)
    without_closeups = Plan(whole, closeups=[], heights=[whole_height])

    chosen = _choose_closeups(timeline, whole, request.closeups, width)
    if not chosen:
        return without_closeups
    closeups = [_closeup_pane(make_pane, closeup, number, whole) for number, closeup in enumerate(chosen, 1)]
    closeup_width = width / len(closeups) - CLOSEUP_MARGINS

    # This must come before faults are left out: that is a part of the look, and may not change the number of panes.
    if request.closeups.is_automatic and max_height < math.inf:
        for_whole = least_height(timeline, whole, whole_width)
        for_closeups = max(least_height(timeline, pane, closeup_width) for pane in closeups)
        if for_whole + for_closeups > max_height:
            return without_closeups

    closeups = [_without_harmless_faults(timeline, pane) for pane in closeups]
    closeup_height = max(_wanted_height(pane, closeup_width) for pane in closeups)
    return Plan(whole._replace(closeups=chosen), closeups, heights=[whole_height, closeup_height])


def _whole_pane(timeline: Timeline, make_pane: PaneMaker, request: Request) -> Pane:
    pane = make_pane(request.start, request.end, False)

    is_before_run = request.end <= timeline.start
    is_after_run = timeline.start < timeline.end <= request.start  # A run of no length keeps its headline.
    if not request.headline or is_before_run or is_after_run:
        return pane
    return pane._replace(headline=headline_of(timeline, request.start, request.end))


def _wanted_height(pane: Pane, width: float) -> float:
    """Returns the height that a pane needs above its time axis, so that none of its lanes has to shrink."""
    layout = pane.unlimited_layout(width)
    bars_height = layout.wanted
    ratio = LINE_TO_BARS if pane.has_line else ROWS_TO_BARS
    lanes_height = max(pane.middle_height, bars_height * ratio) + bars_height

    if not pane.is_closeup and len(layout.fault_rows) > 1:  # Below ``TALL``, the layout gives the faults fewer rows.
        lanes_height = max(lanes_height, TALL + TICKS_HEIGHT)

    heading = pane.heading(width, math.inf, FontProperties())
    return lanes_height + height_of(heading)


# -- which close-ups there are


def _choose_closeups(timeline: Timeline, whole: Pane, choice: CloseUpChoice, width: float) -> list[CloseUp]:
    """Returns the periods that get a close-up in a plot of this width, the worst first."""
    limit = choice.limit
    if limit is None:
        fitting = int(width / MIN_CLOSEUP_WIDTH)
        limit = min(MAX_CLOSEUPS, max(1, fitting))
    if limit == 0:
        return []

    # Of a client's wait, only the part in which the group works can get a close-up.
    content = whole.content._replace(stuck=stuck_bars(timeline, whole.start, whole.end))
    chosen = choose(
        content.bars(),
        whole=Scale(whole.start, whole.end, 0, width - SIDE_MARGINS),
        election_time=election_time(timeline.meta),
        limit=limit,
        now=timeline.end,
        commits=content.commits if choice.is_automatic else None,  # With them, close-ups of a flat line are left out.
    )
    return [_dated_by_arrow(closeup, content) for closeup in chosen]


def _dated_by_arrow(closeup: CloseUp, whole: Content) -> CloseUp:
    """Returns a close-up of lost writes with the time of their arrow, for its number and caption. Others stay."""
    loss = closeup.outage
    if loss.style != REVERTED:
        return closeup

    arrow_times = [whole.drawn_end(writes) for writes in whole.writes if writes.end == loss.end]
    time = min(closeup.end, max(arrow_times, default=loss.end))
    return closeup._replace(outage=loss._replace(start=time, end=time))


# -- what a close-up shows


def _closeup_pane(make_pane: PaneMaker, closeup: CloseUp, number: int, whole: Pane) -> Pane:
    pane = make_pane(closeup.start, closeup.end, True)
    return pane._replace(
        content=_with_all_falls(pane.content, whole.content),
        captions=_captions(closeup.outage),
        number=number,
    )


def _with_all_falls(content: Content, whole: Content) -> Content:
    """Returns a close-up's content with the falls of the whole pane, so that a branch looks lost in both."""
    if content.commits is None or whole.commits is None:
        return content
    if whole.commits.group_falls():  # The loss may be the group's, and the close-up would blame a branch that survives.
        return content
    return content._replace(commits=content.commits._replace(falls=whole.commits.falls))


def _captions(outage: Bar) -> list[str]:
    """Returns the wordings of the caption of a close-up, the longest first."""
    if outage.start >= 1:
        when = time_text(round(outage.start, 1))
    else:  # Tenths of a second would be too coarse.
        when = moment_text(outage.start)

    with_cause = [f"Close-up at {when}: {cause}" for cause in outage.causes]
    return [*with_cause, f"Close-up at {when}", f"at {when}", when]


def _without_harmless_faults(timeline: Timeline, closeup: Pane) -> Pane:
    """Returns a close-up. If it has many faults, only those stay that may have a part in an outage or a wait."""
    content = closeup.content
    if len(content.faults) < MANY_FAULTS:
        return closeup
    if content.writes or any(mark.style == VIOLATION for mark in content.marks):
        return closeup  # Any fault may have a part in lost writes or in a violation.

    of_group = outages_since(timeline, closeup.start)
    of_clients = waits(timeline, client_outages_since(timeline, closeup.start))
    suspects = []
    for outage in of_group + of_clients:
        suspects += _suspects(content.faults, outage)

    kept = [fault for fault in content.faults if fault in suspects]
    if len(kept) == len(content.faults):
        return closeup
    return closeup._replace(content=_with_only(content, kept))


def _suspects(faults: Sequence[Bar], outage: Outage) -> list[Bar]:
    """Returns the faults that began an outage of the group, if they explain it alone. Otherwise all during it."""
    triggers = [fault for fault in faults if fault.start == outage.start]
    is_of_group = not outage.peer
    if triggers and is_of_group and not outage.has_further_faults:
        return triggers
    return [fault for fault in faults if fault.start <= outage.end and outage.start <= fault.end]


def _with_only(content: Content, faults: list[Bar]) -> Content:
    """Returns the content with only these faults, and with a note that says so."""
    # Other peers lose their lines, or they would lag for no visible reason. But the labels of branches need all peers.
    commits = content.commits
    if commits is not None and not commits.branches:
        faulty = {peer for fault in faults for peer in fault.members}
        lines = {peer: line for peer, line in commits.peers.items() if peer in faulty}
        commits = commits._replace(peers=lines)

    notes = content.notes or ["other faults not shown"]  # A pane has room for one note, and a fork's matters more.
    return content._replace(faults=faults, commits=commits, notes=notes)
