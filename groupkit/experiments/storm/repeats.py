"""Lists a repeated timer or an idle heartbeat only once in a storm's report, with the number of its repetitions.

An event is *quiet* if it is a timer or a message, and no change of state was recorded for it. It may still have changed
an attribute that the node does not show. Repetitions are therefore not merged across an unusual message.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import groupby
from typing import Final

from groupkit.experiments.storm.event_texts import repeated_text
from groupkit.experiments.storm.events import Event, Weight

MIN_HEARTBEATS: Final = 3  # A message that occurs only twice may be a retry or a duplicate.
MAX_COMPARED_EVENTS: Final = 5_000  # Formatting messages is slow, and a report shows only the last ones.

_Key = tuple[Hashable, ...]  # Events with equal keys are repetitions of each other.


def without_repeats(events: Sequence[Event]) -> Iterator[Event]:
    """Yields ``events``, with one event in place of each series of repetitions."""
    yield from _without_repeated_timers(events[:-MAX_COMPARED_EVENTS])
    for is_quiet, group in groupby(events[-MAX_COMPARED_EVENTS:], _is_quiet):
        series = list(group)
        yield from _without_heartbeats(series) if is_quiet else series


def _is_quiet(event: Event) -> bool:
    is_message = bool(event.receivers) and "client" not in (*event.peers, *event.receivers)
    return (bool(event.timer) or is_message) and event.weight is Weight.DETAIL and not event.changes


def _is_only_timer(event: Event) -> bool:
    return bool(event.timer) and not event.changes and not event.folded_messages


def _key(event: Event) -> _Key:
    if event.receivers:
        return (event.describe(), *event.peers, *event.receivers)
    return (event.timer, event.timer_arguments, event.describe() if event.folded_messages else "")


def _without_heartbeats(quiet: list[Event]) -> Iterator[Event]:
    counts = Counter(map(_key, quiet))
    for is_usual, group in groupby(quiet, lambda event: _is_only_timer(event) or counts[_key(event)] >= MIN_HEARTBEATS):
        series = list(group)
        expiries = Counter((event.timer, event.timer_arguments, *event.peers) for event in series if event.timer)
        is_periodic = max(expiries.values(), default=0) >= MIN_HEARTBEATS
        yield from _counted(series) if is_usual and is_periodic else _without_repeated_timers(series)


def _without_repeated_timers(events: Sequence[Event]) -> Iterator[Event]:
    for are_timers, group in groupby(events, _is_only_timer):
        series = list(group)
        yield from _counted(series) if are_timers else series


def _counted(events: list[Event]) -> Iterator[Event]:
    keys = list(map(_key, events))
    alike: dict[_Key, list[Event]] = defaultdict(list)
    peers: dict[_Key, set[str]] = defaultdict(set)
    for key, event in zip(keys, events):
        alike[key].append(event)
        peers[key].update(event.peers)

    for key, event in zip(keys, events):
        series = alike[key]
        if len(series) == len(peers[key]):  # It has happened only once at each peer.
            yield event
        elif event is series[0]:
            describe = partial(repeated_text, event.describe, len(series), series[-1].time)
            yield replace(event, peers=sorted(peers[key]), describe=describe)
