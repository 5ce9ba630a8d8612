"""Stacks the lanes of the figure.

From top to bottom, the main lanes are the leaders, the commit index chart (with a grey band for each outage), the
faults and the clients.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from groupkit.pictures.figure.canvas import Canvas
from groupkit.pictures.figure.commit_lane import commit_lane
from groupkit.pictures.figure.layers import Layers
from groupkit.pictures.figure.row_labels import place_labels
from groupkit.pictures.figure.row_shapes import Row, lane
from groupkit.pictures.figure.rows import (
    chains,
    fault_rows,
    leader_rows,
    merged_marks,
    merged_waits,
    packed,
    shown,
    without_short_breaks,
)
from groupkit.pictures.figure.styles import BAR_HEIGHT, DOT_WIDTH, MIN_WIDTH, Span, ends
from groupkit.pictures.shapes import TEXT, Area, Label, Measure, Scale, Shape, rectangle
from groupkit.timeline.content.bars.bar import DISCARD, MINORITY, NOTE, PAUSED, VIOLATION, Bar
from groupkit.timeline.content.bars.bursts import discards_among, without_discards
from groupkit.timeline.content.chart import LANES, Content
from groupkit.timeline.content.findings import Rate
from groupkit.timeline.content.names import short_name

# Pixels
ROW: Final = 26.0  # The height of a row: a bar, with its label above it.
MIN_LABELLED_ROW: Final = TEXT + BAR_HEIGHT + 2
OUTAGES_ROW: Final = 27.0  # The strip above the chart for the labels of outages and the numbers of close-ups.
SPACE: Final = 9.0  # The gap between the lowest bar and the time axis.
NAMES_WIDTH: Final = 54.0  # The width of the lane names, to the left of the lanes.
TALL: Final = 240.0  # A figure that is shorter than this gets no extra rows just to make labels fit.

MAX_BAR_SHARE: Final = 0.6  # The largest fraction of the height that the lanes of bars normally take.
# The limit may be raised this far if the bars would otherwise lose their labels.
MAX_BAR_SHARE_FOR_LABELS: Final = 0.72
MAX_BAR_SHARE_BESIDE_ROWS: Final = 0.5  # The limit if the middle lane has rows of peers, whose labels also need space.
MAX_LABELLED_OUTAGES: Final = 6  # If there are more outages than this, only the longest is labelled.
BAND_OPACITY: Final = 0.12  # For the band that marks an outage.


class Layout:
    """The lanes of ``content``, laid out along the scale ``time``, from y = 0 down to the time axis at y = ``height``.

    The middle lane, which holds the chart, extends from y = ``top`` to y = ``bottom``. ``wanted`` is the total height
    in pixels that all the other lanes would take at full size. They shrink if this is too large a fraction of
    ``height``; see ``MAX_BAR_SHARE`` and the two constants after it.
    """

    def __init__(self, content: Content, time: Scale, height: float, measure: Measure) -> None:
        self.content, self.time, self.height, self.measure = content, time, height, measure
        self.leader_rows = self._leader_rows()
        self.fault_rows = fault_rows(content.faults, time, measure, height >= TALL)
        violations = [bar for bar in shown(content.marks, time) if bar.style == VIOLATION]
        self._on_line = violations[:1] if content.commits else []  # All other marks are drawn in a row.
        self._lower = self._lower_rows()
        # If there is no commit index line, the close-up numbers of lost writes and violations go in the outages row.
        rest = [] if content.commits else [*content.writes, *violations]
        self._outages_row = OUTAGES_ROW * bool(content.outages or any(bar.lasts for bar in content.stuck) or rest)
        above = ROW * len(self.leader_rows) + (self._outages_row or 1.5 * SPACE * bool(self.leader_rows))
        below = ROW * len(self._lower) + SPACE * bool(self._lower)
        self.wanted = above + below
        most = height * (MAX_BAR_SHARE if content.commits else MAX_BAR_SHARE_BESIDE_ROWS)
        labelled = self.wanted * (MIN_LABELLED_ROW + 0.01) / ROW
        if content.commits and most < labelled <= height * MAX_BAR_SHARE_FOR_LABELS:
            most = labelled
        shrink = min(1.0, most / max(1.0, self.wanted))
        self.top, self.bottom, self._pitch = above * shrink, height - below * shrink, ROW * shrink
        self._outages_row *= shrink

    def _leader_rows(self) -> list[Row]:
        if self.content.leaders is None:
            return []
        bars = without_short_breaks(self.content.leaders, self.time)
        # Omit very short bars of leaders without a majority, because a pale speck looks like a rendering glitch.
        bars = [
            bar for bar in bars if bar.style != MINORITY or bar.lasts or self.time.apart(bar.start, bar.end) > DOT_WIDTH
        ]
        return lane("leader", leader_rows(map(self._if_frozen, bars), self.time)) or [Row("leader", [])]

    def _if_frozen(self, bar: Bar) -> Bar:
        """Relabels the bar of a leader without a majority if that leader was frozen for nearly all of the time.

        The usual label, "no majority", would suggest that the peer is running. Other bars are returned unchanged.
        """
        for fault in self.content.faults if bar.style == MINORITY else ():
            overlap = min(bar.end, fault.end) - max(bar.start, fault.start)
            if fault.subject in PAUSED and bar.leader in fault.members and overlap > 0.9 * (bar.end - bar.start):
                name = short_name(bar.leader)
                return bar._replace(labels=[f"leader {name} {fault.subject}", f"{name} {fault.subject}"])
        return bar

    def _lower_rows(self) -> list[Row]:
        content, time = self.content, self.time
        marks = [bar for bar in content.marks if bar not in self._on_line]
        marks = merged_marks([*without_discards(marks), *discards_among(marks, time.low, time.high)], time)
        arrows = [fall for fall in content.commits.falls if fall.lost] if content.commits else []
        writes = content.drawn_writes() if len(arrows) < len(content.writes) else []
        original = []
        for kind in "leaders", "faults":
            original += packed((bar for bar in content.original if LANES[bar.style] == kind), time)[:3]
        is_logs = all(bar.subject == DISCARD for bar in marks)
        roomy = packed(marks, time, None if is_logs else self.measure)
        return [
            *lane("faults", self.fault_rows),
            *lane("client", packed(merged_waits(content.stuck, time), time)),
            *lane("writes", packed(writes, time)),
            *lane(
                "logs" if is_logs else "events",
                roomy if len(roomy) <= 1 + (self.height >= TALL) else [marks],
            ),
            *lane("original", original, is_original=True),
            *lane("", [[Bar(NOTE, time.low, time.high, NOTE, None, content.notes)]] * bool(content.notes)),
        ]

    def align_with(self, others: Sequence[Layout]) -> None:
        """Aligns the middle lane with those of ``others``, by using the vertical range that they all have in common.

        All the layouts must have the same ``height``. Nothing changes if the common range is too small.
        """
        top, bottom = max(other.top for other in others), min(other.bottom for other in others)
        if bottom - top >= self.height * (1 - MAX_BAR_SHARE) / 2:
            self.top, self.bottom = top, bottom

    @property
    def outages_y(self) -> float:
        """The y coordinate on which the labels of outages are centred."""
        return self.top - self._outages_row * 0.37

    def bars(self, names: bool = True, avoided: Sequence[Span] = ()) -> Iterator[Shape]:
        """Yields the outage bands and the shapes of all lanes except the middle one.

        If ``names`` is true, the names of the lanes are included. The labels of outages stay clear of the horizontal
        spans in ``avoided``.
        """
        outages, is_excerpt = self.content.outages, self.content.is_excerpt
        yield from outage_bands(outages, self.time, self.top, self.bottom)
        if self._outages_row >= TEXT + 2:
            yield from outage_labels(outages, self.time, self.measure, self.outages_y, avoided, is_excerpt=is_excerpt)
        for top, rows in (0.0, self.leader_rows), (self.bottom, self._lower):
            for number, row in enumerate(rows, 1):
                bottom = top + self._pitch * number
                yield from row.shapes(self.time, bottom)
                if self._pitch >= MIN_LABELLED_ROW:
                    y = label_y(bottom, self._pitch)
                    if names and row.name:
                        yield Label(row.name, self.time.first - NAMES_WIDTH, y, "quiet", "left", TEXT)
                    yield from row.labels(self.time, y, self.measure)

    def commits(
        self,
        index: Scale,
        total: bool = True,
        rates: Sequence[Rate] = (),
        badges: Sequence[tuple[int, float]] = (),
        narrowing: float = 1.0,
    ) -> Layers:
        """Returns the shapes of the commit index chart, using ``index`` as its y scale.

        If ``total`` is true, the final index is written at the end of the line. Close-ups omit it, because it would be
        mistaken for the final index of the whole run. ``rates`` are the commit rates that the headline compares.
        ``badges`` has a ``(number, x)`` pair for each close-up to be marked. For ``narrowing``, see ``lag_shapes``.
        """
        canvas = Canvas(self.content, self.time, index, self.measure)
        return commit_lane(
            self.content, canvas, violations=self._on_line, total=total, rates=rates, badges=badges, narrowing=narrowing
        )


def label_y(bottom: float, pitch: float) -> float:
    """Returns the y coordinate on which the labels of a row are centred, given the row's bottom edge and height."""
    return bottom - BAR_HEIGHT - min(3, (pitch - MIN_LABELLED_ROW) / 2 + 1) - TEXT / 2


def outage_bands(outages: Sequence[Bar], time: Scale, top: float, bottom: float) -> Iterator[Area]:
    """Yields the grey bands for outages."""
    bands = chains(outages, time, 1.0)
    for chain in bands:
        left, right = ends(chain[0]._replace(end=chain[-1].end), time)
        is_easily_missed = right - left <= MIN_WIDTH and len(bands) <= 24
        corners = rectangle(left, top, min(right + 1, time.last), bottom)
        yield Area(corners, "band", BAND_OPACITY * (2 if is_easily_missed else 1))


def outage_labels(
    outages: Sequence[Bar],
    time: Scale,
    measure: Measure,
    y: float,
    avoided: Sequence[Span] = (),
    *,
    is_excerpt: bool = False,
) -> Iterator[Label]:
    """Yields labels with the durations of outages, centred on ``y``. The cause is left to the heading."""
    bars = [bar.without_causes().seen_between(time.low, time.high) for bar in shown(outages, time)]
    if len(bars) > MAX_LABELLED_OUTAGES:
        longest = max(bars, key=lambda bar: bar.end - bar.start)
        title = f"longest outage here, {longest.labels[-1]}" if is_excerpt else f"longest {longest.labels[0]}"
        bars = [longest._replace(labels=[title, *longest.labels])]
    for label in place_labels(bars, time, measure, avoided):
        yield Label(label.text, label.middle, y, "ink", "center", TEXT)
