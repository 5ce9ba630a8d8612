"""Estimates the minimum height of a pane, which decides whether a ``figsize`` has space for automatic close-ups.

Each pane is one ``Axes``. User code unpacks ``figure.axes``, so a given call must produce the same number of axes in
every release. This module therefore estimates the height from the pane's content, using the sizes of release 0.11.0. Do
not update these constants when the design changes; they are not used for drawing. Lengths are in pixels.

If you reword the first label of a fault, compensate for the change in ``_label_length``.
``tests/plot/test_least_height.py`` lists heights that must not change.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from groupkit.pictures.figure.rows import shown
from groupkit.pictures.shapes import Scale
from groupkit.plot.pane_content import Pane
from groupkit.timeline.content.bars.bar import DISCARD, SPLIT, Bar
from groupkit.timeline.content.bars.bursts import with_bursts, without_discards
from groupkit.timeline.content.bars.outage_bars import stuck_bars

if TYPE_CHECKING:
    from groupkit.timeline.timeline import Timeline

READABLE_SHARE = 0.65  # A pane remains readable down to this fraction of its full height.

# The heights of the parts of a pane
ROW = 22  # A row of leader or fault bars.
THIN_ROW = 16  # A row of any other bars.
MIN_LEADERS_LANE = 30
GAP_BELOW_LEADERS = 4
GAP_ABOVE_FAULTS = 8
CAPTION = 20
SUMMARY = 19  # A line of text that close-ups do not have.
LOST_WRITES_SUMMARY = 40  # Additional lines if writes were lost.
TIME_AXIS = 28

LINE_PLOT_FACTOR = 1.1  # The height of a middle lane that shows a line is multiplied by this factor.
MIDDLE_TO_BARS = 0.75  # The minimum height of the middle lane, as a fraction of the total height of the bars.
LOW_LANES = 240  # Below this total height, the lanes get no extra rows for fault labels.
RAISED_LANES = 260  # Lanes that need such rows are counted as having this height instead.

# The rows of faults
MAX_FAULT_ROWS = 5
MAX_ROWS_FOR_LABELS = 4  # The maximum number of rows to use merely to make space for labels.
MAX_LABELLED_FAULTS = 24
LETTER_WIDTH = 5.8
PADDING_INSIDE = 5  # The space that a label needs in addition to its text, when it is inside its bar.
PADDING_BESIDE = 26  # The same, when the label is beside its bar.


def least_height(timeline: Timeline, pane: Pane, width: float) -> float:
    """Returns the minimum height at which a pane of this width is readable."""
    layout = pane.unlimited_layout(width)
    fault_rows = _fault_rows(pane.content.faults, layout.time, rows_for_labels=MAX_ROWS_FOR_LABELS)
    bars = _height_above(len(layout.leader_rows)) + _height_below(fault_rows, _thin_rows(timeline, pane))

    middle = pane.middle_height
    if pane.has_line:
        middle *= LINE_PLOT_FACTOR
    lanes = max(middle, bars * MIDDLE_TO_BARS) + bars

    if not pane.is_closeup and lanes < LOW_LANES:
        rows_if_low = _fault_rows(pane.content.faults, layout.time, rows_for_labels=0)
        if rows_if_low < fault_rows:
            lanes = RAISED_LANES

    return READABLE_SHARE * (lanes + _height_of_texts(pane) + TIME_AXIS)


def _height_above(leader_rows: int) -> int:
    if leader_rows == 0:
        return 0
    return max(MIN_LEADERS_LANE, ROW * leader_rows) + GAP_BELOW_LEADERS


def _height_below(fault_rows: int, thin_rows: int) -> int:
    if fault_rows == 0 and thin_rows == 0:
        return 0
    return GAP_ABOVE_FAULTS + ROW * fault_rows + THIN_ROW * thin_rows


def _height_of_texts(pane: Pane) -> int:
    height = 0
    if pane.captions:
        height += CAPTION
    if not pane.is_closeup:
        height += SUMMARY
        if pane.content.writes:
            height += LOST_WRITES_SUMMARY
    return height


def _thin_rows(timeline: Timeline, pane: Pane) -> int:
    """Returns the number of rows for everything except leaders and faults: one for each kind of item present."""
    content = pane.content
    kinds = [
        content.outages,
        stuck_bars(timeline, pane.start, pane.end),
        content.writes,
        content.notes,
        [mark for mark in content.marks if mark.subject == DISCARD],
        without_discards(content.marks),
    ]
    rows = sum(1 for kind in kinds if kind)
    if content.original:  # A fork also shows the original run, with one row for leaders and one for faults.
        rows += 2
    return rows


def _fault_rows(faults: Sequence[Bar], time: Scale, rows_for_labels: int) -> int:
    """Returns the number of fault rows.

    If there would be too many, bursts of faults are merged. If there are still too many, no space is reserved for
    labels.
    """
    single = shown(faults, time)
    merged = with_bursts(single, time.low, time.high)

    for bars in single, merged:
        labelled = _count_rows(bars, time, with_labels=True)
        needed_anyway = _count_rows(bars, time, with_labels=False)
        allowed = min(MAX_FAULT_ROWS, max(needed_anyway, rows_for_labels))
        if len(bars) <= MAX_LABELLED_FAULTS and labelled <= allowed:
            return labelled
    return min(MAX_FAULT_ROWS, _count_rows(merged, time, with_labels=False))


def _count_rows(bars: Sequence[Bar], time: Scale, with_labels: bool) -> int:
    """Returns the number of rows needed if each bar is placed in the first row in which it fits."""
    rows: list[set[int]] = []  # The occupied pixels of each row.
    for bar in sorted(bars, key=lambda bar: (bar.start, -bar.end)):
        pixels = _pixels_taken(bar, time, with_labels)
        free_rows = [row for row in rows if row.isdisjoint(pixels)]
        if free_rows:
            free_rows[0].update(pixels)
        else:
            rows.append(set(pixels))
    return len(rows)


def _pixels_taken(bar: Bar, time: Scale, with_label: bool) -> range:
    """Returns the pixels that a bar occupies. Its label goes inside it if it fits, else to its right, else its left."""
    left = int(time.clipped(bar.start)) + 1
    right = max(int(time.clipped(bar.end)), left + 1)
    label = int(LETTER_WIDTH * _label_length(bar))
    if not with_label or label + PADDING_INSIDE <= right - left:
        return range(left, right)

    beside = label + PADDING_BESIDE
    if right + beside <= time.last:
        return range(left, right + beside)
    return range(left - beside, right)


def _label_length(bar: Bar) -> int:
    """Returns the length of a fault's first label, excluding the two words that were added after 0.11.0."""
    length = len(bar.texts()[0])

    has_duration = bar.has_length and not bar.began_earlier
    if bar.subject == SPLIT and has_duration and not bar.is_partly_healed:  # "network split a | b c for 3 s"
        length -= len("network ")

    for fault in bar.listed or [bar]:  # The label of a burst lists several faults.
        if fault.subject == "loss":  # "10 % packet loss"
            length -= len("packet ")
    return length
