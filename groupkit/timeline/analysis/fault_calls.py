"""Turns the recorded faults into the rows of ``Timeline.faults``, in which a changed setting is one period.

A recording has a "link" row for each direction that ``set_loss`` or ``set_latency`` has changed. These rows have no
duration, and do not say which call made them. Simultaneous rows therefore count as one call if such a call would have
set the same links to the same values. This also works for excerpts, which lack the calls.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import cache, partial
from itertools import product
from operator import attrgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.sim.places import Latencies
from groupkit.sim.verbs import Pair, links_between, links_of
from groupkit.timeline.analysis.faults import Fault, faults
from groupkit.timeline.analysis.incremental import seen_in
from groupkit.timeline.place_names import Places
from groupkit.timeline.verbs import DESCRIPTIONS

if TYPE_CHECKING:
    from groupkit.timeline.recording import Recording

# What a call was passed: () for all links, one peer or place for the links around it, or two for those between them.
Ends = tuple[str, ...]


class FaultCall(NamedTuple):
    """One row of ``Timeline.faults``, and the recorded faults that it stands for (its ``parts``)."""

    verb: str
    peer: str | None
    place: str | None
    args: tuple[Any, ...]
    parts: Sequence[Fault]
    ends: Ends = ()  # only for a setting of several links

    @property
    def start(self) -> float:
        """The time of the call."""
        return self.parts[0].start

    @property
    def end(self) -> float:
        """The time at which the last of its parts ended."""
        return max(part.end for part in self.parts)

    @property
    def open(self) -> bool:
        """Whether any of its parts is still in effect."""
        return any(part.open for part in self.parts)


def fault_calls(run: Recording) -> list[FaultCall]:
    """Returns the rows of ``Timeline.faults`` in order, including stalls. A row's position is its index label."""
    recorded = faults(run.recorder.rows, run.peers, run.end, Latencies.from_meta(run.meta))
    _extend_settings(recorded, run)
    calls, simultaneous = [], defaultdict(list)
    for number, fault in enumerate(recorded):
        fault.number = number
        match fault.verb, fault.args:
            case "link", (_, "loss" | "latency" as setting, _):
                simultaneous[fault.start, setting, fault.places].append(fault)
            case _:
                calls.append(_single_call(fault))
    for settings in simultaneous.values():
        calls += _setting_calls(settings)
    return sorted(calls, key=lambda call: call.parts[0].number or 0)


def fault_labels(run: Recording, lists: Iterable[Iterable[int]]) -> list[list[int]]:
    """Converts each list of ``Fault.number`` to the labels of the rows that contain these faults."""
    has_links = any(verb == "link" for _, _, _, verb, _ in seen_in(run.recorder).faults)
    calls = fault_calls(run) if has_links else []  # Otherwise, each fault has a row of its own.
    label_of = {part.number: label for label, call in enumerate(calls) for part in call.parts}
    return [list(dict.fromkeys(label_of.get(number, number) for number in numbers)) for numbers in lists]


def _single_call(fault: Fault) -> FaultCall:
    place_of = fault.places.built.places
    if fault.scope:
        first, *second = fault.scope.names
        options = fault.args[2:] if fault.verb == "cut" else ()  # "one way"
        peer = None if first in fault.places.members else first
        return FaultCall(fault.called, peer, place_of.get(first) if peer else first, (*second, *options), [fault])

    place = place_of.get(fault.peer) if fault.peer else None
    if fault.verb == "partition":
        places = {place_of.get(peer) for peer in fault.args[0]}
        others = {place_of.get(peer) for side in fault.args[1:] for peer in side}
        place = places.pop() if len(places) == 1 and places.isdisjoint(others) else None
    return FaultCall(fault.verb, fault.peer, place, fault.args, [fault])


def _extend_settings(recorded: Sequence[Fault], run: Recording) -> None:
    """Makes each abnormal setting, such as a loss or a drift, last until all that it has changed is set again."""
    holders: dict[tuple[Any, ...], int] = {}  # what is set -> the position of the fault that has set it
    held: Counter[int] = Counter()  # how many of these keys each fault still has
    for position, fault in enumerate(recorded):
        settings = _settings_of(fault, run.peers)
        for key, is_abnormal in settings.items():
            if (earlier := holders.pop(key, None)) is not None:
                held[earlier] -= 1
                if not held[earlier]:
                    recorded[earlier].finish(fault.start)
            if is_abnormal:
                holders[key] = position
                held[position] += 1
                fault.end, fault.open = run.end, True


def _settings_of(fault: Fault, peers: Sequence[str]) -> dict[tuple[Any, ...], bool]:
    """Returns a key for each value that a fault sets, and whether the new value is abnormal."""
    built = fault.places.built
    match fault.verb, fault.args:
        case "link", (_, setting, _):
            return {(setting, *_pair_of(fault)): not _restores(fault)}
        case "set_latency", latency:  # It also applies to the peers that are added later.
            return {("latency", *pair): latency not in ((), built.between(*pair)) for pair in links_of(None, peers)}
        case verb, args if verb != "stall" and DESCRIPTIONS[verb].normal:
            return {(verb, fault.peer): args != DESCRIPTIONS[verb].normal}
    return {}


def _pair_of(link: Fault) -> Pair:
    destination, _, _ = link.args
    return str(link.peer), destination


def _restores(link: Fault) -> bool:
    """Whether a "link" fault sets the value that its link was built with."""
    _, setting, value = link.args
    return bool(value == (link.places.built.between(*_pair_of(link)) if setting == "latency" else 0))


def _setting_calls(settings: Sequence[Fault]) -> Iterator[FaultCall]:
    """Divides simultaneous "link" faults of one setting into calls.

    A call sets its links in a fixed order, which tells it apart from other calls at the same time. ``recover`` and the
    start of an excerpt use another order, so a second pass combines the remaining faults regardless of their order.
    """
    places = settings[0].places
    links = cache(partial(_links_of_call, places))
    remaining, position = [], 0
    while position < len(settings):
        call = _largest_call(settings[position], links, partial(_in_order, settings, position))
        if call:
            yield call
        else:
            remaining.append(settings[position])
        position += len(call.parts) if call else 1

    by_pair = {_pair_of(fault): fault for fault in remaining}
    combined = set()
    for fault in remaining:
        if fault.number not in combined:
            is_latest = by_pair.get(_pair_of(fault)) is fault  # A direction may have been set twice.
            call = _largest_call(fault, links, partial(_in_any_order, by_pair)) if is_latest else None
            for part in call.parts if call else ():
                combined.add(part.number)
                del by_pair[_pair_of(part)]
            yield call or _single_call(fault)


def _in_order(settings: Sequence[Fault], position: int, pairs: Sequence[Pair]) -> Sequence[Fault]:
    """Returns the faults from ``position`` on that set ``pairs`` in this order, or [] if they do not."""
    if position + len(pairs) > len(settings):
        return []
    fits = all(_pair_of(settings[number]) == pair for number, pair in enumerate(pairs, position))
    return settings[position : position + len(pairs)] if fits else []


def _in_any_order(by_pair: dict[Pair, Fault], pairs: Sequence[Pair]) -> Sequence[Fault]:
    """Returns the faults that set ``pairs``, in the order of the recording, or [] if one is missing."""
    if not all(pair in by_pair for pair in pairs):
        return []
    return sorted((by_pair[pair] for pair in pairs), key=attrgetter("number"))


def _largest_call(
    first: Fault, links: Callable[[Ends], list[Pair]], find: Callable[[Sequence[Pair]], Sequence[Fault]]
) -> FaultCall | None:
    """Returns the largest call that sets the link of ``first``, among those for which ``find`` has all the faults."""
    _, setting, value = first.args
    places = first.places
    for ends in sorted(_possible_ends(places, *_pair_of(first)), key=lambda ends: -len(links(ends))):
        parts = find(links(ends))
        if not parts:
            continue
        if setting == "latency" and all(map(_restores, parts)):
            values: tuple[float, ...] = ()
        elif all(part.args[-1] == value for part in parts):
            values = value if setting == "latency" else (value,)
        else:
            continue
        peers = _peers_of(places, ends[0]) if ends else []
        peer = peers[0] if len(peers) == 1 else None
        place = places.built.places.get(peers[0]) if peers else None
        return FaultCall(f"set_{setting}", peer, place, (*values, *ends[1:]), parts, ends)
    return None


def _possible_ends(places: Places, source: str, destination: str) -> list[Ends]:
    """Returns the ends of each call that sets the link from ``source`` to ``destination``."""
    ours, theirs = [source], [destination]
    if places.built.places.get(source) != places.built.places.get(destination):
        for names in ours, theirs:
            if place := places.built.places.get(names[0]):
                names.insert(0, place)
    return [(), *((name,) for name in (*ours, *theirs)), *product(ours, theirs)]


def _links_of_call(places: Places, ends: Ends) -> list[Pair]:
    """Returns the directions that a call sets, in the order of ``for_each_link`` in ``sim/faults.py``."""
    match ends:
        case (one, other):
            return links_between(_peers_of(places, one), _peers_of(places, other))
        case (place,) if place in places.members:
            return places.boundary(place)
    return links_of(ends[0] if ends else None, places.peers)


def _peers_of(places: Places, name: str) -> list[str]:
    return places.members.get(name, [name])
