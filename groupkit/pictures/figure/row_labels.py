"""Chooses and positions the labels for one row of bars. Lengths are in pixels.

Each bar offers several wordings, the best first. There are two passes over the bars, each starting with the longest
bar:

1. Each bar reserves space for its shortest wording, so that a long label cannot crowd out its neighbours.
2. Each bar switches to the best of its wordings that still fits.

Minor bars (see ``Look.is_minor``) skip the first pass, and come last in the second. A bar gets no label if none of its
wordings fits. Labels are always inside the figure, at least ``LABEL_GAP`` apart, and above or next to their own bar.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, NamedTuple

from groupkit.pictures.figure.styles import LABEL_GAP, OVERHANG, ROUNDING, Anchor, Span, ends, look_of
from groupkit.pictures.shapes import TEXT, Measure, Scale
from groupkit.timeline.content.bars.bar import Bar

MAX_LABELLED_BARS: Final = 60  # The most bars to label in one row. Each is checked against all the others.
BESIDE_NUMBER: Final = 4 * LABEL_GAP  # How far a label may move off its band to avoid the number of a close-up.
RIGHT_BIAS: Final = 1.0  # Breaks ties: a label that could move equally far either way moves to the right.


class PlacedLabel(NamedTuple):
    """The wording that was chosen for a bar, and its left and right edges."""

    bar: Bar
    text: str
    left: float
    right: float

    @property
    def middle(self) -> float:
        """The x coordinate of the label's centre."""
        return (self.left + self.right) / 2


def place_labels(bars: Sequence[Bar], time: Scale, measure: Measure, avoided: Sequence[Span] = ()) -> list[PlacedLabel]:
    """Returns the labels that fit. They stay clear of the spans in ``avoided``, which hold the numbers of close-ups."""
    in_turn = sorted(bars, key=lambda bar: (look_of(bar).is_minor, -bar.duration))[:MAX_LABELLED_BARS]
    row = _LabelRow(in_turn, time, measure, avoided)

    for index, bar in enumerate(in_turn):
        if not look_of(bar).is_minor:
            row.place(index, [min(_texts(bar), key=len)])

    for index, bar in enumerate(in_turn):
        row.place(index, _texts(bar))
    return list(row.placed.values())


def _texts(bar: Bar) -> list[str]:
    """Returns the wordings of a bar that can be used in a row, which has space for only one line of text."""
    texts = [text for text in bar.texts() if "\n" not in text]
    if look_of(bar).allows_name_label:
        return texts
    return [text for text in texts if text != bar.name_label]


class _LabelRow:
    """The space above a row of bars, and the labels that have been positioned there so far."""

    def __init__(self, bars: Sequence[Bar], time: Scale, measure: Measure, avoided: Sequence[Span]) -> None:
        self.placed: dict[int, PlacedLabel] = {}  # Keyed by the bar's index in ``bars``.
        self._bars = bars
        self._looks = [look_of(bar) for bar in bars]
        self._edges = [ends(bar, time) for bar in bars]
        self._time = time
        self._measure = measure
        self._avoided = avoided

    def place(self, index: int, texts: Sequence[str]) -> None:
        """Labels a bar with the best of ``texts`` that fits. If none fits, the bar keeps its current label, if any."""
        bar = self._bars[index]
        obstacles = self._obstacles(index)

        fitting: dict[int, PlacedLabel] = {}  # Keyed by the rank of the wording, where 0 is the best.
        for rank, text in enumerate(texts):
            width = self._measure(text, TEXT)
            left = self._find_room(index, width, obstacles)
            if left is not None:
                fitting[rank] = PlacedLabel(bar, text, left, left + width)

        if fitting:
            self.placed[index] = self._best(index, fitting)

    def _best(self, index: int, by_rank: dict[int, PlacedLabel]) -> PlacedLabel:
        """Returns the best-ranked label, with the exception that ``Look.equally_good_texts`` describes."""
        bar_left, _ = self._edges[index]
        if not self._bars[index].lasts:
            for rank, label in by_rank.items():
                if rank < self._looks[index].equally_good_texts and label.left == bar_left:
                    return label
        return by_rank[min(by_rank)]

    def _obstacles(self, index: int) -> list[Span]:
        """Returns the spans from which the label of a bar must stay ``LABEL_GAP`` away."""
        labels = [(label.left, label.right) for other, label in self.placed.items() if other != index]

        if self._looks[index].anchor is Anchor.START:
            # A label above another bar would appear to belong to that bar, so other bars are obstacles too. However, no
            # gap is needed next to them.
            bars = [edges for other, edges in enumerate(self._edges) if other != index]
            return [*labels, *_widened(bars, -LABEL_GAP), *self._avoided]

        # Centred labels need a wider gap; otherwise two of them would read as a single phrase.
        return [*_widened(labels, LABEL_GAP / 2), *self._avoided]

    def _find_room(self, index: int, width: float, obstacles: Sequence[Span]) -> float | None:
        """Returns the left edge for a label of this width, as close to its anchor as possible, or None if none fits."""
        look = self._looks[index]
        left, right = self._edges[index]
        if width > look.widest_label(right - left):
            return None

        centred = (left + right - width) / 2
        wanted = left if look.anchor is Anchor.START else centred
        leftmost = self._time.first
        rightmost = self._time.last - width

        # The nearest free position is either the preferred one, or next to an obstacle or an edge of the figure.
        candidates = [wanted, leftmost, rightmost]
        for obstacle_left, obstacle_right in obstacles:
            candidates += [obstacle_right + LABEL_GAP, obstacle_left - LABEL_GAP - width]
        candidates.sort(key=lambda x: abs(x - wanted - RIGHT_BIAS))

        # The label may slide until one of its edges meets the same edge of the bar, and then further by its leeway.
        longest_slide = abs(right - left - width) / 2 + self._leeway(index)
        for x in candidates:
            is_at_bar = abs(x - centred) <= longest_slide
            if is_at_bar and leftmost <= x <= rightmost and _is_clear(x, x + width, obstacles):
                return x
        return None

    def _leeway(self, index: int) -> float:
        """Returns how far the label of a bar may slide past an edge of that bar."""
        anchor = self._looks[index].anchor
        if anchor is Anchor.START:
            return LABEL_GAP

        middle = sum(self._edges[index]) / 2
        if anchor is Anchor.BAND and any(left <= middle <= right for left, right in self._avoided):
            return BESIDE_NUMBER
        return OVERHANG


def _widened(spans: Sequence[Span], margin: float) -> list[Span]:
    return [(left - margin, right + margin) for left, right in spans]


def _is_clear(left: float, right: float, obstacles: Sequence[Span]) -> bool:
    """Whether a label with these edges is at least ``LABEL_GAP`` away from each obstacle."""
    for obstacle_left, obstacle_right in obstacles:
        is_before = right + LABEL_GAP <= obstacle_left + ROUNDING
        is_after = obstacle_right + LABEL_GAP <= left + ROUNDING
        if not (is_before or is_after):
            return False
    return True
