"""Assigns bars to rows in the lanes for leaders, faults, clients and marks.

Overlapping bars go in different rows. Bars are merged if there are too many of them, or if they are too close together
to tell apart. Both decisions depend on the size of the figure, so these functions take the scale ``time``, which maps
the virtual seconds from ``time.low`` to ``time.high`` onto the pixels from ``time.first`` to ``time.last``. None of the
functions modifies its arguments.

``layout.py`` stacks the rows, ``row_shapes.py`` draws each of them, and ``row_labels.py`` positions the labels.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from typing import Final

from groupkit.pictures.figure.styles import DOT_WIDTH, LABEL_GAP, ROUNDING, Span, look_of
from groupkit.pictures.shapes import TEXT, Measure, Scale
from groupkit.timeline.content.bars.bar import LEADERLESS, LEADS, MINORITY, WAITS, WIPE, Bar, filled, filled_since
from groupkit.timeline.content.bars.bursts import as_one, with_bursts
from groupkit.timeline.content.times import length_text, moment_text

MAX_SINGLE_FAULTS: Final = 12  # If there are more faults than this, bursts are always merged into one bar each.
ROOMY_ROWS: Final = 4  # A tall figure uses up to this many rows of faults just to make their labels fit.
MAX_ROWS: Final = 5  # The maximum number of rows of faults.

MIN_BREAK: Final = 2.0  # Losing the majority interrupts a leader's bar only if it lasts at least this many pixels.
WAITS_APART: Final = 36.0  # Client waits can be merged if they are fewer than this many pixels apart.
MARKS_APART: Final = 8.0  # Likewise for marks.
LONGEST_JOINED_LABEL: Final = 60  # The maximum number of characters in a label that lists merged marks.

# A *hiccup* is a wait that has ended and is shorter than both of these limits. If there are only a few hiccups and no
# other waits, the client lane is omitted.
HICCUP_SECONDS: Final = 1.0
HICCUP_PIXELS: Final = 2 * DOT_WIDTH
MAX_HIDDEN_HICCUPS: Final = 2


# Any lane


def shown(bars: Iterable[Bar], time: Scale) -> list[Bar]:
    """Returns the bars that are at least partly within the figure, sorted by time."""
    inside = []
    for bar in bars:
        is_before = bar.start < time.low and bar.end <= time.low  # A mark exactly on the left edge is visible.
        if not is_before and bar.start <= time.high:
            inside.append(bar)
    return sorted(inside, key=lambda bar: (bar.start, bar.end))


def chains(bars: Iterable[Bar], time: Scale, apart: float) -> list[list[Bar]]:
    """Groups the visible bars into chains, sorted by time. A gap of at least ``apart`` pixels starts a new chain."""
    groups: list[list[Bar]] = []
    right_edge = -math.inf
    for bar in shown(bars, time):
        if time.clipped(bar.start) - right_edge >= apart:
            groups.append([])
        groups[-1].append(bar)
        right_edge = max(right_edge, time.clipped(bar.end))
    return groups


def packed(bars: Iterable[Bar], time: Scale, measure: Measure | None = None) -> list[list[Bar]]:
    """Puts each visible bar in the first row in which it fits, and returns the rows.

    If ``measure`` is passed, the bar's best label must fit too.
    """
    rows: list[list[Bar]] = []
    right_edges: list[float] = []  # How far each row is filled.
    for bar in shown(bars, time):
        left, right = _room_needed(bar, time, measure)
        for number, edge in enumerate(right_edges):
            if edge <= left + ROUNDING:
                rows[number].append(bar)
                right_edges[number] = right
                break
        else:
            rows.append([bar])
            right_edges.append(right)
    return rows


def _room_needed(bar: Bar, time: Scale, measure: Measure | None) -> Span:
    left = time.clipped(bar.start)
    right = max(time.clipped(bar.end), left + look_of(bar).least_room)
    if measure is None:
        return left, right

    width = measure(bar.texts()[0], TEXT) + LABEL_GAP
    if width <= right - left:
        return left, right

    # The label overhangs the bar on the right. At the edge of the figure it shifts left, and needs no gap after it.
    left = min(left, time.last - width + LABEL_GAP)
    return left, left + width


def _with_length(bar: Bar) -> Bar:
    """Fills in the duration in a bar's labels, in the short form "15 s". ``Bar.texts`` would write "15.0 s"."""
    if not bar.has_length:
        return bar
    return bar._replace(labels=filled(bar.labels, length_text(bar.duration)))


# Leaders


def without_short_breaks(leaders: Iterable[Bar], time: Scale) -> list[Bar]:
    """Returns the leader bars, joining those that are separated by a loss of the majority that is too brief to see."""
    kept: dict[int, Bar] = {}  # Keyed by the position in ``leaders``.
    positions: dict[str, list[int]] = {}  # The keys of ``kept`` for each subject.
    for position, bar in enumerate(leaders):
        own = positions.setdefault(bar.subject, [])
        own.append(position)
        kept[position] = bar

        last_three = own[-3:]
        if [kept[key].style for key in last_three] != [LEADS, MINORITY, LEADS]:
            continue

        before, during, after = last_three
        if time.apart(kept[before].end, bar.start) < MIN_BREAK:
            kept[before] = bar._replace(start=kept[before].start)
            del kept[during], kept[after]
            del own[-2:]
    return list(kept.values())


def leader_rows(leaders: Iterable[Bar], time: Scale) -> list[list[Bar]]:
    """Packs the leader bars into rows. All the bars of one leadership stay in the same row."""
    parts: dict[str, list[Bar]] = {}  # The bars that stay together.
    for bar in shown(leaders, time):
        key = bar.subject
        if bar.style == LEADERLESS:  # These bars all have the same subject, but are unrelated.
            key = f"{LEADERLESS} {bar.start}"
        parts.setdefault(key, []).append(bar)

    # Each leadership is packed as one long bar, which is then replaced by its parts.
    wholes = [bars[0]._replace(subject=key, end=bars[-1].end) for key, bars in parts.items()]
    rows = []
    for row in packed(wholes, time):
        rows.append([part for whole in row for part in parts[whole.subject]])
    return rows


# Faults


def fault_rows(
    faults: Iterable[Bar], time: Scale, measure: Measure, is_tall: bool, *, merges_bursts: bool = True
) -> list[list[Bar]]:
    """Returns the rows of the fault lane, using the first of these arrangements that does not need too many rows.

    1. Each fault has its own bar, with space for its best label. This is tried for up to ``MAX_SINGLE_FAULTS`` faults.
    2. The same, except that each *burst* (a series of short faults in quick succession) is merged into one bar.
    3. Bursts are merged, and no space is reserved for labels.

    If ``merges_bursts`` is false, the faults of a burst keep their own bars in all three arrangements.
    """
    visible = shown(faults, time)
    if len(visible) <= MAX_SINGLE_FAULTS:
        rows = _roomy_rows([worded(bar) for bar in visible], time, measure, is_tall)
        if rows is not None:
            return rows

    ended = [bar for bar in visible if not bar.lasts]
    lasting = [bar for bar in visible if bar.lasts]  # Ongoing faults must not be hidden in a burst.
    if merges_bursts:
        ended = with_bursts(ended, time.low, time.high)
    fewer = [worded(bar) for bar in ended + lasting]
    rows = _roomy_rows(fewer, time, measure, is_tall)
    if rows is not None:
        return rows

    return _tight_rows(fewer, time)


def _roomy_rows(faults: Sequence[Bar], time: Scale, measure: Measure, is_tall: bool) -> list[list[Bar]] | None:
    """Returns rows with space for the best label of each fault, or None if that would take too many rows."""
    allowed = len(packed(faults, time))  # The bars need this many rows even without labels.
    if is_tall:
        allowed = max(allowed, ROOMY_ROWS)

    rows = packed(faults, time, measure)
    if len(rows) > min(allowed, MAX_ROWS):
        return None
    return rows


def _tight_rows(faults: Sequence[Bar], time: Scale) -> list[list[Bar]]:
    """Returns at most ``MAX_ROWS`` rows. Any overflow goes in the last row, in bars such as "3 more faults"."""
    rows = packed(faults, time)
    if len(rows) <= MAX_ROWS:
        return rows

    left_over = [bar for row in rows[MAX_ROWS - 1 :] for bar in row]
    last_row = []
    for overlapping in chains(left_over, time, apart=0.0):
        if len(overlapping) == 1:
            last_row += overlapping
        else:
            last_row.append(as_one(overlapping, "more fault"))
    return [*rows[: MAX_ROWS - 1], last_row]


def worded(fault: Bar) -> Bar:
    """Returns a fault's bar with its labels worded for the figure.

    An ongoing fault is labelled with its start time ("since 3 s", or "throughout" if it began at time 0) rather than
    with its duration.
    """
    # The lane mixes all kinds of fault, so a bare value such as "500 ms" would be mistaken for a duration.
    if fault.setting is not None:
        fault = fault._replace(labels=[label for label in fault.labels if label != fault.setting.value_label])
    if not fault.lasts:
        return _with_length(fault)

    if fault.start == 0:
        since = "throughout"
    else:
        since = f"since {moment_text(fault.start, trailing_zero=False)}"
    return fault._replace(labels=filled_since(fault.labels, since))


# Clients


def merged_waits(stuck: Iterable[Bar], time: Scale) -> list[Bar]:
    """Returns the bars for the client lane, merging waits that occur in close succession.

    If one of those waits spans all the others, only that one is drawn. Otherwise, three or more become a single bar
    that is labelled with their count.
    """
    # The longer wordings of a cause would only repeat what the fault lane shows.
    waits = [bar.with_shortest_cause().seen_between(time.low, time.high) for bar in shown(stuck, time)]
    if len(waits) <= MAX_HIDDEN_HICCUPS and all(_is_hiccup(wait, time) for wait in waits):
        return []

    bars = []
    for chain in chains(waits, time, WAITS_APART):
        longest = max(chain, key=lambda wait: wait.duration)
        covers_all = all(longest.start <= wait.start and wait.end <= longest.end for wait in chain)
        if covers_all:
            bars.append(_with_length(longest))
        elif len(chain) == 2:
            bars += [_with_length(wait) for wait in chain]
        else:
            bars.append(_counted_waits(chain, longest))
    return bars


def _is_hiccup(wait: Bar, time: Scale) -> bool:
    return not wait.lasts and wait.duration < HICCUP_SECONDS and time.apart(wait.start, wait.end) < HICCUP_PIXELS


def _counted_waits(waits: Sequence[Bar], longest: Bar) -> Bar:
    count = f"{len(waits):,} times"
    length = length_text(longest.duration)
    labels = [f"delayed {count}, for up to {length}", f"{count}, up to {length}", count]

    # A live chart omits brief waits, so its count can be lower. Stating the shortest wait shows what is counted here.
    least = length_text(min(wait.duration for wait in waits))
    if least != length and all(wait.has_length for wait in waits):
        labels.insert(0, f"delayed {count}, for {least} to {length}")
    return Bar(
        subject=WAITS,
        start=waits[0].start,
        end=max(wait.end for wait in waits),
        style=WAITS,
        labels=tuple(labels),
        lasts=any(wait.lasts for wait in waits),
    )


# Marks


def merged_marks(marks: Iterable[Bar], time: Scale) -> list[Bar]:
    """Returns the marks, merging those that are too close to tell apart. A merged mark looks like its worst member."""
    bars = []
    for chain in chains(marks, time, MARKS_APART):
        worst = max(chain, key=lambda mark: look_of(mark).severity)
        end = max(mark.end for mark in chain)
        labels = [*_joined_labels(chain), *worst.labels]
        bars.append(worst._replace(start=chain[0].start, end=end, labels=labels))
    return bars


def _joined_labels(marks: Sequence[Bar]) -> list[str]:
    """Returns labels that describe all of these marks together, or an empty list for a single mark."""
    if len(marks) == 1:
        return []
    if all(mark.subject == WIPE for mark in marks):
        return [f"{len(marks):,} restarts with an empty disk", f"{len(marks):,} wipes"]

    # Identical labels are listed only once.
    in_full = ", ".join(dict.fromkeys(mark.labels[0] for mark in marks))
    in_short = ", ".join(dict.fromkeys(mark.labels[-1] for mark in marks))
    return [label for label in (in_full, in_short) if len(label) <= LONGEST_JOINED_LABEL]
