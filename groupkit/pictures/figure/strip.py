"""``Strip``: the fault bars and the labels of outages that ``plot.faults`` puts above a user's chart.

The bars and labels are those of the main figure, with one difference. The main figure merges a *burst* of short faults
into one bar, but above a user's curve, that bar would look like one long fault. Here a burst only shares its label.

Lengths are in pixels, and y increases downwards.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from typing import Final

from groupkit.pictures.figure.layout import MIN_LABELLED_ROW, ROW, label_y, outage_labels
from groupkit.pictures.figure.row_shapes import Row
from groupkit.pictures.figure.rows import MAX_SINGLE_FAULTS, fault_rows, shown, worded
from groupkit.pictures.figure.styles import BAR_GAP, DOT_WIDTH, ends
from groupkit.pictures.shapes import TEXT, Label, Measure, Scale, Shape
from groupkit.timeline.content.bars.bar import Bar
from groupkit.timeline.content.bars.bursts import with_bursts

OUTAGES_HEIGHT: Final = 19.0  # The row for the labels of outages.
PADDING: Final = 4.0  # The gap between the chart and the lowest bar, if there are no outages.
VISIBLE_GAP: Final = 3.0  # With a smaller gap, two bars look like one.


class Strip:
    """The rows of ``faults`` and, below them, a row for the labels of ``outages``. ``height`` is their full height."""

    def __init__(
        self, faults: Sequence[Bar], outages: Sequence[Bar], time: Scale, measure: Measure, is_tall: bool
    ) -> None:
        self._outages, self._time, self._measure = shown(outages, time), time, measure
        self._rows = fault_rows(faults, time, measure, is_tall, merges_bursts=False)
        self._last_row = OUTAGES_HEIGHT if self._outages else PADDING * bool(self._rows)
        self.height = ROW * len(self._rows) + self._last_row
        self._shapes: dict[tuple[float, float], list[Shape]] = {}  # A notebook draws each figure twice.

    def shapes(self, top: float, bottom: float) -> list[Shape]:
        """Returns the shapes from y = ``top`` down. If there is too little space, the rows shrink and lose labels."""
        if (top, bottom) not in self._shapes:
            self._shapes = {(top, bottom): self._laid_out(top, bottom)}
        return self._shapes[top, bottom]

    def _laid_out(self, top: float, bottom: float) -> list[Shape]:
        shrink = min(1.0, (bottom - top) / max(1.0, self.height))
        pitch, last_row = ROW * shrink, self._last_row * shrink
        shapes: list[Shape] = []
        for number, bars in enumerate(self._rows, 1):
            row_bottom = top + pitch * number
            shapes += Row("", _set_apart(bars, self._time)).shapes(self._time, row_bottom)
            if pitch >= MIN_LABELLED_ROW:
                shapes += self._labels(bars, label_y(row_bottom, pitch))
        if self._outages and last_row >= TEXT + 2:
            shapes += outage_labels(self._outages, self._time, self._measure, bottom - last_row / 2)
        return shapes

    def _labels(self, bars: Sequence[Bar], y: float) -> list[Label]:
        """Returns a label for each bar of a row if they all fit. Otherwise, the bars of a burst share one label."""
        time = self._time
        if len(bars) <= MAX_SINGLE_FAULTS:
            labels = list(Row("", bars).labels(time, y, self._measure))
            if len(labels) == len(bars):
                return labels
        ended = with_bursts([bar for bar in bars if not bar.lasts], time.low, time.high)
        lasting = [bar for bar in bars if bar.lasts]
        return list(Row("", [*map(worded, ended), *lasting]).labels(time, y, self._measure))


def _set_apart(bars: Sequence[Bar], time: Scale) -> list[Bar]:
    """Returns the bars of a row as they are drawn, so that a series of them does not look like one long bar.

    A bar is shortened to leave a visible gap before the next one. A bar that is so short that it is drawn as a dot is
    omitted if it would touch the previous dot.
    """
    drawn = []
    previous_dot = -math.inf
    for bar, following in zip(bars, [*bars[1:], None]):
        if following is not None:
            latest_end = time.value(time.place(following.start) - (VISIBLE_GAP - BAR_GAP) * time.unit)
            bar = bar._replace(end=max(bar.start, min(bar.end, latest_end)))
        left, right = ends(bar, time)
        if right - left < DOT_WIDTH and not bar.lasts:
            middle = (left + right) / 2
            if middle - previous_dot < DOT_WIDTH + VISIBLE_GAP - BAR_GAP:
                continue
            previous_dot = middle
        drawn.append(bar)
    return drawn
