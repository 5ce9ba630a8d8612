"""Builds the bars that ``Timeline.plot`` draws for nodes that have no ``role`` attribute.

Each bar is labelled with the peer's *state*, such as ``view=0, status=normal``. A state consists of the values of
``term`` and of the attributes listed in the node's ``shows``. Attributes that change very often (*restless* attributes)
are excluded, because they would split the bars into pieces too small to label.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Mapping, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.internal.colours import TERMS
from groupkit.internal.new_builtins import DICTS
from groupkit.plain import cut, short_repr, stable_repr
from groupkit.plot.glyphs import drawable
from groupkit.plot.scene import roles_of
from groupkit.timeline.analysis.spans import RoleSpan
from groupkit.timeline.content.bars.bar import Bar
from groupkit.timeline.content.value_lines import numbers_of
from groupkit.timeline.short_texts import value_text

if TYPE_CHECKING:
    from groupkit.timeline.timeline import Timeline

NO_ROLE: Final = "peer"  # the role recorded for a node that has none
STATE: Final = "state"  # the style of these bars
FEW_CHANGES: Final = 12  # an attribute is restless if it changes more often than this at one peer
MAX_CHANGES: Final = 40  # a higher limit for the most stable attribute; see ``_too_often``
MAX_SENTENCES: Final = 30  # the maximum number of states described in the alt text
WHOLE: Final = 10_000  # the maximum length of a value in a ``Key``; large enough that truncation is rare

Values = dict[str, Any]
Moments = dict[float, Values]  # one peer's values, keyed by time
Key = tuple[tuple[str, str], ...]  # a state as sorted pairs of an attribute's name and the text of its value


class _Period(NamedTuple):
    """An interval in which a peer's state is constant. It lasts from ``start`` until the next period starts."""

    start: float
    key: Key
    values: Values


class ShownStates:
    """The states of the peers that have no role, for a plot from ``start`` to ``end`` and for its close-ups.

    ``caption`` lists the attributes that were omitted because they change too often.
    """

    def __init__(self, timeline: Timeline, start: float, end: float) -> None:
        self._start, self._end = start, end
        self._spans = [span for span in roles_of(timeline) if span.role == NO_ROLE]
        recorded = _recorded(timeline, {span.peer for span in self._spans})
        visible = {peer: _between(moments, start, end) for peer, moments in recorded.items()}
        restless = _left_out(_changes(recorded), _changes(visible))
        self._periods = {peer: _periods(moments, restless) for peer, moments in visible.items()}
        # For each peer, the time of its first change after the plot's time range. Its last period ends at that time.
        self._next = {peer: next((time for time in recorded[peer] if time > end), math.inf) for peer in recorded}
        self._colours = _colours(list(self._periods.values()))
        self.caption = drawable(_caption(timeline, restless)) if restless else ""

    def bars(self, span: RoleSpan) -> list[Bar]:
        """Returns the state bars for an interval in which a peer is up, or [] if it has no values to show."""
        return [bar._replace(labels=[drawable(label) for label in bar.labels]) for bar in self._bars(span)]

    def _bars(self, span: RoleSpan) -> list[Bar]:
        periods, bars = self._periods.get(span.peer, []), []
        for place, (start, key, values) in enumerate(periods):
            end = periods[place + 1].start if place + 1 < len(periods) else self._next[span.peer]
            first, last = max(start, span.start), min(end, span.end)
            # A run often ends with the change that the user was waiting for. That state gets a bar of zero length.
            begins_at_end_of_run = span.open and start == span.end
            if values and (first < last or begins_at_end_of_run):
                before = periods[place - 1].key if place else ()
                new = [name for name, text in key if (name, text) not in before]
                bars.append(Bar(span.peer, first, last, STATE, self._colours[key], _labels(values, new)))
        return bars

    def in_words(self) -> str:
        """Describes the bars in sentences, for the figure's alt text."""
        bars = [bar for span in self._spans for bar in self._bars(span)]
        bars = [bar for bar in bars if bar.end >= self._start and bar.start <= self._end]
        bars.sort(key=lambda bar: bar.start)
        sentences = [f"From {max(bar.start, self._start):.4g} s, {bar.subject} has {bar.labels[0]}." for bar in bars]
        if len(sentences) > MAX_SENTENCES:
            sentences[MAX_SENTENCES:] = [f"Later states that are left out: {len(sentences) - MAX_SENTENCES}."]
        return " ".join(sentences)


def _caption(timeline: Timeline, restless: Sequence[str]) -> str:
    """Returns the note about the omitted attributes, with a call that shows one of them."""
    call = f"timeline.values({restless[0]!r})" if restless[0] != "term" else "timeline.status()"
    for attribute, key in numbers_of(timeline.recorder):
        if attribute in restless:
            call = f"plot.values(timeline, {attribute!r}{'' if key is None else f', key={short_repr(key)}'})"
            break
    return f"changes too often to be shown: {', '.join(restless)}; see {call}"


def _recorded(timeline: Timeline, peers: set[str]) -> dict[str, Moments]:
    """Returns, for each peer, all of its values after each recorded change, keyed by time."""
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
    """Returns the values that were current at ``start``, and all later ones up to ``end``."""
    first = max((time for time in moments if time <= start), default=start)
    return {time: values for time, values in moments.items() if first <= time <= end}


def _changes(recorded: Mapping[str, Moments]) -> Counter[str]:
    """Counts the changes of each attribute, taking the maximum over all peers."""
    most: Counter[str] = Counter()
    for moments in recorded.values():
        changes: Counter[str] = Counter()
        for old, new in pairwise(moments.values()):
            changes.update(name for name in new if name not in old or _differ(old[name], new[name]))
        most |= changes
    return most


def _left_out(in_run: Counter[str], in_picture: Counter[str]) -> list[str]:
    """Returns the attributes to omit, given how often each changes in the whole run and in the plotted range.

    For example, suppose that ``ticks`` changes constantly and ``view`` changes rarely. A plot of a short time range has
    space for the few values of ``ticks`` in that range. They are shown only if ``view`` does not change in the range,
    since they would obscure that change.
    """
    restless = _too_often(in_picture)
    restless_in_run = _too_often(in_run)
    rare_changes_in_picture = in_picture.keys() - {*restless, *restless_in_run}
    if rare_changes_in_picture:
        restless += [name for name in restless_in_run if name not in restless]
    return restless


def _too_often(changes: Counter[str]) -> list[str]:
    """Returns the attributes that have more than ``FEW_CHANGES`` changes.

    If this applies to every attribute that changes, the bars would show no change at all. In that case the attributes
    with the fewest changes are kept, provided that they have at most ``MAX_CHANGES``.
    """
    fewest = min(changes.values(), default=0)
    allowed = fewest if FEW_CHANGES < fewest <= MAX_CHANGES else FEW_CHANGES
    return [name for name, count in changes.items() if count > allowed]


def _differ(old: Any, new: Any) -> bool:
    return old is not new and bool(old != new)  # a NaN is not equal to itself


def _periods(moments: Moments, restless: Sequence[str]) -> list[_Period]:
    """Returns the successive states of one peer, ignoring the ``restless`` attributes."""
    periods: list[_Period] = []
    for time, shown in moments.items():
        values = {name: value for name, value in shown.items() if name not in restless}
        if not periods or values != periods[-1].values:
            key = tuple(sorted((name, short_repr(_in_order(value), WHOLE)) for name, value in values.items()))
            periods.append(_Period(time, key, values))
    return periods


def _in_order(value: Any) -> Any:
    """Returns ``value`` with its dicts sorted, so that equal values have the same text."""
    if isinstance(value, DICTS):
        return {key: _in_order(value[key]) for key in sorted(value, key=stable_repr)}
    return type(value)(map(_in_order, value)) if type(value) in (list, tuple) else value


def _colours(peers: Sequence[list[_Period]]) -> dict[Key, int]:
    """Assigns a term colour to each state. Colours are reused, but adjacent states differ whenever possible."""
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
    """Returns alternative labels for a bar, most complete first. ``new`` lists the attributes that have changed.

    For ``view=1, round=2, votes=3``, where ``view`` and ``round`` have changed, the labels are:

    1. All values on one line, and then on two lines.
    2. The changed values: "view=1, round=2, …", "view=1, round=2" and "1, 2".
    3. Each changed value alone: "view=1" and "round=2".
    4. The first label, truncated to fewer and fewer characters.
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
