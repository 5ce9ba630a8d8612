"""Bars that name what a peer shows, such as ``view=0, status=normal``, for the figure of a protocol without ``role``.

A *state* is the values of the attributes in ``shows``, and of ``term``. An attribute that changes all the time is no
part of it, or it would cut the bars into pieces without room for a label.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.internal.colours import TERMS
from groupkit.plain import cut, short_repr
from groupkit.plot.glyphs import drawable
from groupkit.plot.scene import roles_of
from groupkit.timeline.analysis.spans import RoleSpan
from groupkit.timeline.content.bars.bar import Bar
from groupkit.timeline.short_texts import value_text

if TYPE_CHECKING:
    from groupkit.timeline.timeline import Timeline

NO_ROLE: Final = "peer"  # is recorded as the role of a node that has none
STATE: Final = "state"  # the style of these bars
FEW_CHANGES: Final = 12  # of an attribute at one peer, within the picture
MOST_CHANGES: Final = 40  # the same for the attribute that changes least often
MOST_SENTENCES: Final = 30  # of the text alternative
WHOLE: Final = 10_000  # the most characters of a value in a ``Key``; so many that values are hardly ever shortened

Values = dict[str, Any]
Moments = dict[float, Values]  # of one peer, by time
Key = tuple[tuple[str, str], ...]  # a state as sorted pairs of an attribute's name and the text of its value


class _Period(NamedTuple):
    """A state of one peer, from ``start`` to that of the next period."""

    start: float
    key: Key
    values: Values


class ShownStates:
    """The states of the peers without a role, for a picture from ``start`` to ``end`` and for its close-ups.

    ``caption`` names the attributes that are left out.
    """

    def __init__(self, timeline: Timeline, start: float, end: float) -> None:
        self._start, self._end = start, end
        self._spans = [span for span in roles_of(timeline) if span.role == NO_ROLE]
        recorded = _recorded(timeline, {span.peer for span in self._spans})
        visible = {peer: _between(moments, start, end) for peer, moments in recorded.items()}
        restless = _left_out(_changes(recorded), _changes(visible))
        self._periods = {peer: _periods(moments, restless) for peer, moments in visible.items()}
        # For each peer, the time of its first change after the picture. Its last period ends there.
        self._next = {peer: next((time for time in recorded[peer] if time > end), math.inf) for peer in recorded}
        self._colours = _colours(list(self._periods.values()))
        self.caption = f"changes too often to be shown: {drawable(', '.join(restless))}" if restless else ""

    def bars(self, span: RoleSpan) -> list[Bar]:
        """Returns the bars of a peer while it is up; none if it shows nothing."""
        return [bar._replace(labels=[drawable(label) for label in bar.labels]) for bar in self._bars(span)]

    def _bars(self, span: RoleSpan) -> list[Bar]:
        periods, bars = self._periods.get(span.peer, []), []
        for place, (start, key, values) in enumerate(periods):
            end = periods[place + 1].start if place + 1 < len(periods) else self._next[span.peer]
            first, last = max(start, span.start), min(end, span.end)
            # A run often ends with the change that somebody has waited for. That state gets a bar without a length.
            begins_at_end_of_run = span.open and start == span.end
            if values and (first < last or begins_at_end_of_run):
                before = periods[place - 1].key if place else ()
                new = [name for name, text in key if (name, text) not in before]
                bars.append(Bar(span.peer, first, last, STATE, self._colours[key], _labels(values, new)))
        return bars

    def in_words(self) -> str:
        """Returns the bars as sentences, for the text alternative of the figure."""
        bars = [bar for span in self._spans for bar in self._bars(span)]
        bars = [bar for bar in bars if bar.end >= self._start and bar.start <= self._end]
        bars.sort(key=lambda bar: bar.start)
        sentences = [f"From {max(bar.start, self._start):.4g} s, {bar.subject} has {bar.labels[0]}." for bar in bars]
        if len(sentences) > MOST_SENTENCES:
            sentences[MOST_SENTENCES:] = [f"Later states that are left out: {len(sentences) - MOST_SENTENCES}."]
        return " ".join(sentences)


def _recorded(timeline: Timeline, peers: set[str]) -> dict[str, Moments]:
    """Returns the values of these peers after each time at which one of them has changed."""
    recorded: dict[str, Moments] = defaultdict(dict)
    latest: dict[str, Values] = defaultdict(dict)
    for row in timeline.recorder.rows:
        match row:
            case (time, "values", peer, values) if peer in peers:
                recorded[peer][time] = latest[peer] = latest[peer] | dict(values)
            case (time, "state", peer, _, term, _) if peer in peers and term is not None:
                recorded[peer][time] = latest[peer] = latest[peer] | {"term": term}
    return recorded


def _between(moments: Moments, start: float, end: float) -> Moments:
    """Returns the last moment up to ``start``, and the later ones up to ``end``."""
    first = max((time for time in moments if time <= start), default=start)
    return {time: values for time, values in moments.items() if first <= time <= end}


def _changes(recorded: Mapping[str, Moments]) -> Counter[str]:
    """Returns how often each attribute changes, at the peer where it does most often."""
    most: Counter[str] = Counter()
    for moments in recorded.values():
        changes: Counter[str] = Counter()
        for old, new in pairwise(moments.values()):
            changes.update(name for name in new if name not in old or _differ(old[name], new[name]))
        most |= changes
    return most


def _left_out(in_run: Counter[str], in_picture: Counter[str]) -> list[str]:
    """Returns the attributes that are no part of a state, from the numbers of their changes.

    Example: ``ticks`` changes all the time, and ``view`` rarely. A picture of a short time has room for the few values
    of ``ticks`` in it. They are shown only if ``view`` does not change there, since they would hide that change.
    """
    restless = _too_often(in_picture)
    restless_in_run = _too_often(in_run)
    rare_changes_in_picture = in_picture.keys() - {*restless, *restless_in_run}
    if rare_changes_in_picture:
        restless += [name for name in restless_in_run if name not in restless]
    return restless


def _too_often(changes: Counter[str]) -> list[str]:
    """Returns the attributes with more than ``FEW_CHANGES`` changes.

    If that is all of them, the bars would show no change. Then those with the fewest stay, up to ``MOST_CHANGES``.
    """
    fewest = min(changes.values(), default=0)
    allowed = fewest if FEW_CHANGES < fewest <= MOST_CHANGES else FEW_CHANGES
    return [name for name, count in changes.items() if count > allowed]


def _differ(old: Any, new: Any) -> bool:
    return old is not new and bool(old != new)  # a NaN is not equal to itself


def _periods(moments: Moments, restless: Sequence[str]) -> list[_Period]:
    """Returns the states of one peer, each from the time at which it began."""
    periods: list[_Period] = []
    for time, shown in moments.items():
        values = {name: value for name, value in shown.items() if name not in restless}
        if not periods or values != periods[-1].values:
            key = tuple(sorted((name, short_repr(value, WHOLE)) for name, value in values.items()))
            periods.append(_Period(time, key, values))
    return periods


def _colours(peers: Sequence[list[_Period]]) -> dict[Key, int]:
    """Gives each state one of the colours of terms. They are few, so they repeat, but not beside each other."""
    neighbours: dict[Key, set[Key]] = defaultdict(set)
    for periods in peers:
        for before, after in pairwise(periods):
            neighbours[before.key].add(after.key)
            neighbours[after.key].add(before.key)
    colours: dict[Key, int] = {}
    used: Counter[int] = Counter()
    for period in sorted((period for periods in peers for period in periods), key=lambda period: period.start):
        if period.key not in colours:
            beside = {colours.get(other) for other in neighbours[period.key]}
            colours[period.key] = min(range(1, len(TERMS) + 1), key=lambda colour: (colour in beside, used[colour]))
            used[colours[period.key]] += 1
    return colours


def _labels(values: Values, new: Sequence[str]) -> list[str]:
    """Returns the possible labels of a bar, the most complete first. ``new`` names the attributes that have changed.

    For ``view=1, round=2, votes=3``, where ``view`` and ``round`` are new, they are:

    1. All values in one line, and then in two lines.
    2. The new ones: "view=1, round=2, …", "view=1, round=2" and "1, 2".
    3. Each new one alone: "view=1" and "round=2".
    4. The first label, cut to fewer and fewer characters.
    """
    texts = {name: " ".join(value_text(value).split()) for name, value in values.items()}
    named = {name: f"{name}={text}" for name, text in texts.items()}
    whole, half = list(named.values()), (len(named) + 1) // 2
    labels = [", ".join(whole)]
    if len(whole) > 1:
        labels.append(f"{', '.join(whole[:half])}\n{', '.join(whole[half:])}")
    new = [name for name in texts if name in new]  # in the order of ``values``
    parts = [", ".join(named[name] for name in new), ", ".join(texts[name] for name in new)]
    parts += [named[name] for name in new]
    if new and len(new) < len(whole):
        labels.append(f"{parts[0]}, …")
    labels += parts
    labels += [cut(labels[0], most) for most in (80, 40, 20, 12)]  # in case even a single value is too long
    return [label for label in dict.fromkeys(labels) if label]
