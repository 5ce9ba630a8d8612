"""Selects what plots show of the values in ``shows``: numbers become lines, and other values label the peers' rows.

``pictures/figure/value_lane.py`` draws the lines. In the browser, ``js/run/value_labels.js`` labels the rows in the
same way as ``with_value_labels``.
"""

from __future__ import annotations

import math
from bisect import bisect_right
from collections.abc import Collection, Hashable, Mapping, Sequence
from itertools import pairwise
from operator import attrgetter, itemgetter
from typing import Final, NamedTuple

from groupkit.internal.new_builtins import DICTS
from groupkit.sim.recorder import Recorder
from groupkit.timeline.analysis.incremental import seen_in
from groupkit.timeline.analysis.value_history import PeerValues, values_of
from groupkit.timeline.content.roles import RoleChange
from groupkit.timeline.nested_values import value_named
from groupkit.timeline.protocols import attributes_of
from groupkit.timeline.recording import Recording
from groupkit.timeline.short_texts import value_text
from groupkit.timeline.shown_values import MAX_DRAWN_NUMBER, Values, as_number, item_of, label_of, restored

MAX_NUMBERS: Final = 12  # A widget offers at most this many numbers.
MAX_LABEL_CHANGES: Final = 12  # An attribute that changes more often at one peer does not label the rows.
MAX_LABEL_ITEMS: Final = 8  # A label gives only the size of a larger container.
MAX_LABEL_STEPS: Final = 400  # The labels are based on samples if a peer's values change more often than this.


class ShownNumber(NamedTuple):
    """A number that can be drawn as lines: an attribute or a nested value, or the item ``key`` of one."""

    attribute: str
    key: Hashable = None

    @property
    def label(self) -> str:
        """The name to display, such as "price" or "balances[ann]"."""
        return self.attribute if self.key is None else label_of(self.attribute, self.key)

    def read(self, values: Values) -> float | None:
        """Returns this number from a peer's values, or None if it is missing or cannot be drawn."""
        value = value_named(values, self.attribute)
        number = as_number(value if self.key is None else item_of(value, self.key))
        return number if number is not None and abs(number) <= MAX_DRAWN_NUMBER else None


class ValueLines(NamedTuple):
    """One number over time. ``peers[name][i]`` applies from ``times[i]`` on, and is None in a gap."""

    times: list[float]
    peers: dict[str, list[float | None]]

    def between(self, start: float, end: float) -> ValueLines:
        """Returns the steps that apply from ``start`` to ``end``. The first one may begin earlier."""
        first, last = (max(0, bisect_right(self.times, time) - 1) for time in (start, end))
        peers = {name: [*line[first : last + 1], line[last]] for name, line in self.peers.items()}
        return ValueLines([*self.times[first : last + 1], min(end, self.times[-1])], peers)


def numbers_of(recorder: Recorder) -> list[ShownNumber]:
    """Returns the numbers of a run, in the order of ``shows``."""
    if not seen_in(recorder).has_values:
        return []

    numbers = []
    for name, found in values_of(recorder).number_keys.items():
        keys = list(found or ())
        if set(keys).issubset(recorder.meta.get("peers", ())):  # The order in which peers were added is arbitrary.
            keys.sort(key=str)
        numbers += [ShownNumber(name, key) for key in keys]
    return numbers[:MAX_NUMBERS]


def label_names(recorder: Recorder) -> list[str]:
    """Returns the attributes that may label the peers' rows. The rows of a protocol with leaders show roles instead."""
    if not seen_in(recorder).has_values or "leader" in attributes_of(recorder):
        return []
    return values_of(recorder).names


def texts_of(values: Values, names: Sequence[str]) -> list[str]:
    """Returns the text of each attribute in ``names``, which is "" if it is None or missing."""
    return [_text_of(value) for value in map(dict(values).get, names)]


def _text_of(value: object) -> str:
    if isinstance(value, (*DICTS, list, tuple, set, frozenset)) and len(value) > MAX_LABEL_ITEMS:
        return f"{len(value):,} items"
    return "" if value is None else " ".join(value_text(restored(value)).split())


def sample_times(peers: Collection[PeerValues], start: float, end: float, most: int) -> list[float] | None:
    """Returns up to about ``most`` times at which to sample all peers, or None if none has more changes than that.

    The times are multiples of a power of two, so that a line keeps its shape while the run grows.
    """
    if all(bisect_right(peer.times, end) - bisect_right(peer.times, start) <= most for peer in peers):
        return None
    step = 2.0 ** math.ceil(math.log2((end - start) / most))
    return [start, *(step * count for count in range(math.floor(start / step) + 1, math.ceil(end / step))), end]


def lines_between(
    peers: Mapping[str, PeerValues], number: ShownNumber, start: float, end: float, most: int
) -> ValueLines:
    """Returns the lines from ``start`` to ``end``. They are sampled if a peer has more than ``most`` changes."""
    samples = sample_times(peers.values(), start, end, most)
    numbers = {
        name: {time: number.read(values) for time, values in peer.steps(start, end, samples)}
        for name, peer in peers.items()
    }
    times = sorted({start, end}.union(*numbers.values()))

    lines = {}
    for name, by_time in numbers.items():
        line = [by_time[start]]
        for time in times[1:]:
            line.append(by_time.get(time, line[-1]))
        lines[name] = line
    return ValueLines(times, lines)


def peer_values(run: Recording) -> dict[str, PeerValues]:
    """Returns the values of each peer over time, in the order of ``run.peers``."""
    history = values_of(run.recorder)
    return {name: history.peers[name] for name in run.peers}


def with_value_labels(
    roles: dict[str, list[RoleChange]], run: Recording, start: float, end: float, drawn: ShownNumber | None
) -> dict[str, list[RoleChange]]:
    """Returns ``roles``, with a peer's values as its title wherever it is merely up. The ``drawn`` one is omitted."""
    names = [name for name in label_names(run.recorder) if drawn is None or name != drawn.attribute]
    if not names:
        return roles

    peers = peer_values(run)
    samples = sample_times(peers.values(), start, end, MAX_LABEL_STEPS)
    steps = {peer: [step for step in peers[peer].steps(start, end, samples) if step[1]] for peer in roles}
    names = [name for name in names if all(_count_changes(own, name) <= MAX_LABEL_CHANGES for own in steps.values())]
    return {peer: _labelled(changes, _labels(steps[peer], names)) for peer, changes in roles.items()}


def _count_changes(steps: Sequence[tuple[float, Values]], name: str) -> int:
    return sum(old != new for old, new in pairwise(texts_of(values, [name]) for _, values in steps))


def _labels(steps: Sequence[tuple[float, Values]], names: Sequence[str]) -> list[tuple[float, list[str]]]:
    """Returns the time and the alternative labels of each change: all values, the new ones, and those without names."""
    labels: list[tuple[float, list[str]]] = []
    before: dict[str, str] = {}
    for time, values in steps:
        texts = {f"{name}={text}": text for name, text in zip(names, texts_of(values, names)) if text}
        if texts != before:
            new = {named: text for named, text in texts.items() if named not in before} or texts
            labels.append((round(time, 6), [", ".join(parts) for parts in (texts, new, new.values())]))
        before = texts
    return labels


def _labelled(changes: list[RoleChange], labels: list[tuple[float, list[str]]]) -> list[RoleChange]:
    merged = []
    for time in sorted({time for time, *_ in changes} | {time for time, _ in labels}):
        changes_so_far = bisect_right(changes, time, key=attrgetter("time"))
        labels_so_far = bisect_right(labels, time, key=itemgetter(0))
        if not changes_so_far:
            continue

        since, role, cause = changes[changes_so_far - 1]
        if labels_so_far and role.kind == "up" and not role.title:
            _, (title, *shorter) = labels[labels_so_far - 1]
            role = role._replace(title=title, short_titles=tuple(filter(None, shorter)))
        merged.append(RoleChange(time, role, cause if since == time else ""))
    return merged
