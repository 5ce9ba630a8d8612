"""Draws a number from ``shows`` as a step line for each peer, and shades the range in which the peers disagree.

Equal peers share a line. Lines that are too close together to be named separately form a *bundle*, which gets one
label. ``js/chart/value_lines.js`` draws the same chart in the browser. Lengths are in pixels.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Sequence
from itertools import groupby, pairwise, product
from typing import Final, NamedTuple

from groupkit.pictures.shapes import TEXT, Area, Label, Line, Measure, Point, Scale, Shape
from groupkit.timeline.content.names import MAX_NAMES_IN_LABEL, short_name
from groupkit.timeline.content.value_lines import ValueLines

SHADE_OPACITY: Final = 0.18
MAX_THICK_LINES: Final = 9
LINE_HEIGHT: Final = 12.0  # of a label
MAX_BUNDLE_GAP: Final = 6.0
LABEL_OFFSET: Final = 9.0
PROBE_DISTANCE: Final = 8  # Bundles are looked for at this interval.
MIN_PROBES: Final = 3  # A shorter bundle gets no label, unless it reaches the end.
MAX_LABELS: Final = 7
MARGIN_SHARE: Final = 0.14  # The space for labels above and below the lines, as a fraction of their range.

Heights = Sequence[float | None]  # The y coordinate of a line in each step, or None in a gap.


class _Probe(NamedTuple):
    """The position of a bundle at one x coordinate."""

    x: float
    top: float
    bottom: float
    is_below_others: bool


def value_range(lines: ValueLines) -> tuple[float, float]:
    """Returns the limits of an axis for these lines."""
    numbers = _numbers(lines) or [0.0]
    low, high = min(numbers), max(numbers)
    is_constant = math.isclose(low, high, abs_tol=1e-100)
    margin = max(1.0, abs(high) * MARGIN_SHARE) if is_constant else (high - low) * MARGIN_SHARE
    return low - margin, high + margin


def value_ticks(lines: ValueLines, y: Scale) -> list[float]:
    """Returns round values for the axis. They are whole numbers if all values are, and negative only if one is."""
    numbers = _numbers(lines)
    least = 1.0 if all(number.is_integer() for number in numbers) else 0.0
    return y.ticks(max(20, abs(y.last - y.first) / 7), least, negative=min(numbers, default=0) < 0)


def number_text(number: float) -> str:
    """Formats a value for a label."""
    if 1e4 <= abs(number) < 1e12:
        return f"{number:,.2f}".removesuffix(".00").replace("-", "−")
    return f"{number or 0:,.6g}".replace("-", "−")


def last_texts(lines: ValueLines) -> dict[float, str]:
    """Returns the highest and the lowest value at the end of the lines, with their texts."""
    last = [number for line in lines.peers.values() if (number := line[-1]) is not None]
    return {number: number_text(number) for number in (max(last), min(last))} if last else {}


def value_shapes(lines: ValueLines, time: Scale, y: Scale, measure: Measure) -> Iterator[Shape]:
    """Yields the grid, the shading, the lines, their names, and their last values, which are right of the lane."""
    for tick in value_ticks(lines, y):
        yield Line([(time.first, y.pixel(tick)), (time.last, y.pixel(tick))], "grid", 1.0)

    xs = [float(round(time.clipped(moment))) for moment in lines.times]
    pixels: dict[float | None, float] = {number: round(y.clipped(number)) for number in _numbers(lines)}
    heights: dict[str, Heights] = {name: list(map(pixels.get, line)) for name, line in lines.peers.items()}
    yield from _shading(xs, list(heights.values()))

    paths = dict.fromkeys(tuple(path) for line in heights.values() for path in _paths(xs, line))
    for path in paths:
        yield Line(path, "ink", 1.7 if len(heights) <= MAX_THICK_LINES else 0.8)
    yield from _names(xs, heights, y, measure)

    above = -math.inf
    for height, text in sorted((y.clipped(number), text) for number, text in last_texts(lines).items()):
        above = max(height, above + LINE_HEIGHT)
        yield Label(text, xs[-1] + 6, above, "ink", "left", TEXT, bold=True)


def _numbers(lines: ValueLines) -> list[float]:
    return list({number for line in lines.peers.values() for number in line if number is not None})


def _paths(xs: Sequence[float], heights: Heights) -> Iterator[list[Point]]:
    """Yields the corners of each part of a step line between two gaps."""
    path: list[Point] = []
    for x, (before, height) in zip([*xs, xs[-1]], pairwise([None, *heights, None])):
        if height == before:
            continue
        if before is not None:
            path.append((x, before))
        if height is not None:
            path.append((x, height))
        else:
            yield path
            path = []


def _shading(xs: Sequence[float], lines: Sequence[Heights]) -> Iterator[Area]:
    columns = [{height for height in column if height is not None} for column in zip(*lines)]
    tops = [min(column) if len(column) > 1 else None for column in columns]
    bottoms = [max(column) if len(column) > 1 else None for column in columns]
    for top, bottom in zip(_paths(xs, tops), _paths(xs, bottoms)):
        if top[-1][0] - top[0][0] > 1:  # A narrower area would be hidden by the lines.
            yield Area([*top, *reversed(bottom)], "amber", SHADE_OPACITY)


def _bundles(xs: Sequence[float], heights: dict[str, Heights]) -> list[tuple[tuple[str, ...], list[_Probe]]]:
    """Returns the peers and the course of each bundle that deserves a label, the longest first."""
    probes: dict[tuple[str, ...], list[_Probe]] = {}
    for x in range(int(xs[-1]), int(xs[0]), -PROBE_DISTANCE):
        step = bisect_right(xs, x) - 1
        column = {name: height for name, line in heights.items() if (height := line[step]) is not None}
        ordered = sorted(column.values())
        tops = [height for above, height in pairwise([-math.inf, *ordered]) if height - above > MAX_BUNDLE_GAP]
        for top, next_top in pairwise([*tops, math.inf]):
            names = tuple(name for name, height in column.items() if top <= height < next_top)
            probe = _Probe(x, top, max(column[name] for name in names), is_below_others=top > tops[0])
            probes.setdefault(names, []).append(probe)

    bundles = []
    for names, found in probes.items():
        # The key stays the same as long as the probes are adjacent.
        for _, adjacent in groupby(enumerate(found), key=lambda pair: pair[1].x + pair[0] * PROBE_DISTANCE):
            course = [probe for _, probe in adjacent]
            if len(course) >= MIN_PROBES or course[0].x == xs[-1]:
                bundles.append((names, course))
    return sorted(bundles, key=lambda bundle: -len(bundle[1]))


def _names(xs: Sequence[float], heights: dict[str, Heights], y: Scale, measure: Measure) -> list[Label]:
    """Returns a label for each bundle that has space for one. The line of all peers is named only once."""
    labels: list[Label] = []
    top, bottom = sorted((y.first, y.last))

    def is_free(text: str, x: float, height: float) -> bool:
        half = measure(text, TEXT) / 2 + 2
        if not (xs[0] <= x - half and x + half <= xs[-1] + 2 and top <= height <= bottom):
            return False
        for other in labels:
            if abs(other.y - height) < LINE_HEIGHT and abs(other.x - x) < half + measure(other.text, TEXT) / 2 + 5:
                return False
        steps = slice(max(0, bisect_left(xs, x - half) - 1), bisect_right(xs, x + half))
        parts = [[one for one in line[steps] if one is not None] for line in heights.values()]
        return not any(min(part) - 7 < height < max(part) + 7 for part in parts if part)

    for names, course in _bundles(xs, heights):
        text = _names_text(names, len(heights))
        if len(labels) == MAX_LABELS or (len(names) == len(heights) and any(one.text == text for one in labels)):
            continue
        positions = _positions(course, measure(text, TEXT) / 2 + 3)
        if free := next((position for position in positions if is_free(text, *position)), None):
            labels.append(Label(text, *free, "ink", "center", TEXT))
    return labels


def _positions(course: list[_Probe], half_width: float) -> Iterator[Point]:
    """Yields possible centres for the label of a bundle, beginning where it is narrowest, and near its middle."""
    middle = course[len(course) // 2].x
    probes = sorted(course, key=lambda probe: (probe.bottom - probe.top, abs(probe.x - middle)))
    # A label between two bundles could refer to either, so the outer side comes first.
    for is_outside, probe, shift in product((True, False), probes, (0, -half_width, half_width)):
        is_below = probe.is_below_others == is_outside
        yield probe.x + shift, probe.bottom + LABEL_OFFSET if is_below else probe.top - LABEL_OFFSET


def _names_text(names: Sequence[str], peer_count: int) -> str:
    if len(names) == peer_count > 2:
        return f"all {peer_count}"
    return ", ".join(map(short_name, names)) if len(names) <= MAX_NAMES_IN_LABEL else f"{len(names)} peers"
