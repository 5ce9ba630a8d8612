"""Infers the calls of ``set_loss`` and ``set_latency`` from the "link" faults that they have recorded.

Such a call records one fault for each direction that it sets, and an excerpt has only these faults, not the call.
Simultaneous faults therefore count as one call if that call would have set the same directions to the same values.
``Places.directions`` says which directions a call sets.

Several calls can fit the same faults. For example, if there are only two places, the links around one of them are also
the links around the other. These rules decide, in this order:

1. A repair has the ends of the call that it undoes.
2. A call sets its directions in a fixed order, so faults in that order belong to that call.
3. ``recover`` and the start of an excerpt use another order. Their faults are combined regardless of it, and the call
   is marked if its place remains unknown.

Under rules 2 and 3, the call that sets the most directions wins.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from itertools import product
from operator import attrgetter
from typing import Any, NamedTuple

from groupkit.sim.verbs import Pair
from groupkit.timeline.analysis.faults import Fault
from groupkit.timeline.place_names import Ends, Places


class LinkCall(NamedTuple):
    """One call, and the "link" faults that it has recorded (its ``parts``), in the order of the recording."""

    ends: Ends | None  # None for a single direction that belongs to no call of ``set_loss`` or ``set_latency``
    parts: Sequence[Fault]
    is_place_unknown: bool = False  # The call may have named either of its two ends first.

    @property
    def setting(self) -> str:
        """Either "loss" or "latency"."""
        _, setting, _ = self.parts[0].args
        return str(setting)

    @property
    def values(self) -> tuple[float, ...] | None:
        """The call's loss or range of latency, () if it restores the latencies, or None if no one call sets these."""
        if self.setting == "latency" and all(map(restores, self.parts)):
            return ()  # The links need not have been built with the same latency.
        value = _value_of(self.parts[0])
        if any(_value_of(part) != value for part in self.parts):
            return None
        return value if self.setting == "latency" else (value,)


def link_calls(faults: Iterable[Fault], restated_at: float | None) -> list[LinkCall]:
    """Divides chronological "link" faults of loss and latency into calls. Each fault is a part of exactly one call.

    ``restated_at`` is the start of an excerpt, at which it restates the settings that are in effect.
    """
    batches: dict[tuple[float, str, Places], list[Fault]] = {}
    for fault in faults:
        _, setting, _ = fault.args
        batches.setdefault((fault.start, setting, fault.places), []).append(fault)

    calls: list[LinkCall] = []
    unrepaired = {"loss": _Unrepaired(), "latency": _Unrepaired()}
    for (time, setting, places), batch in batches.items():
        finder = _CallFinder(places, is_ordered=restated_at is None or time > restated_at)
        found = finder.divide(batch)
        if repairs := unrepaired[setting].take_repairs(batch):
            with_repairs = [*repairs, *finder.divide(_without(batch, repairs))]
            if len(with_repairs) <= len(found):  # Otherwise, a larger call such as ``set_loss(0)`` made these repairs.
                found = with_repairs
        unrepaired[setting].add(found)
        calls += found
    return calls


def calls_in_order(batch: Sequence[Fault]) -> list[LinkCall]:
    """Divides simultaneous faults of one setting into calls that would record them in the same order (rule 2)."""
    in_order = list(_CallFinder(batch[0].places, is_ordered=True).calls_in_order(batch))
    singles = [LinkCall(None, [fault]) for fault in _without(batch, in_order)]
    return sorted([*in_order, *singles], key=lambda call: call.parts[0].number or 0)


def direction_of(link: Fault) -> Pair:
    """Returns the source and the destination of a "link" fault."""
    destination, _, _ = link.args
    return str(link.peer), destination


def restores(link: Fault) -> bool:
    """Whether a "link" fault sets the value that its link was built with."""
    _, setting, value = link.args
    return bool(value == (link.places.built.between(*direction_of(link)) if setting == "latency" else 0))


def _value_of(link: Fault) -> Any:
    _, _, value = link.args
    return value


def _without(faults: Sequence[Fault], calls: Iterable[LinkCall]) -> list[Fault]:
    numbers = {part.number for call in calls for part in call.parts}
    return [fault for fault in faults if fault.number not in numbers]


def _parts_for(directions: Iterable[Pair], available: dict[Pair, Fault]) -> list[Fault]:
    """Returns the faults that set these ``directions``, in the order of the recording, or [] if one is missing."""
    parts = []
    for direction in directions:
        if direction not in available:
            return []
        parts.append(available[direction])
    return sorted(parts, key=attrgetter("number"))


class _Unrepaired:
    """The calls that have changed one setting of some links, and that no later call has undone as a whole (rule 1)."""

    def __init__(self) -> None:
        # By the directions that they have set, oldest first. A call replaces an earlier one with the same directions.
        self._calls: dict[frozenset[Pair], LinkCall] = {}

    def add(self, calls: Iterable[LinkCall]) -> None:
        """Remembers those of the ``calls`` that have ends, unless they are repairs."""
        for call in calls:
            if call.ends and not all(map(restores, call.parts)):
                directions = frozenset(map(direction_of, call.parts))
                self._calls.pop(directions, None)
                self._calls[directions] = call

    def take_repairs(self, batch: Sequence[Fault]) -> list[LinkCall]:
        """Forgets the calls that ``batch`` undoes, and returns their repairs. If calls overlap, the latest gets one."""
        restoring = {direction_of(fault): fault for fault in batch if restores(fault)}
        undone = [directions for directions in reversed(self._calls) if directions <= restoring.keys()]
        repairs = []
        for directions in undone:
            call = self._calls.pop(directions)
            if parts := _parts_for(directions, restoring):
                repairs.append(call._replace(parts=parts))
                for direction in directions:
                    del restoring[direction]
        return repairs


class _CallFinder:
    """Divides simultaneous faults of one setting into calls, by rules 2 and 3.

    Unless the faults are ``is_ordered``, their order says nothing about the calls, and only rule 3 applies.
    """

    def __init__(self, places: Places, *, is_ordered: bool) -> None:
        self._places, self._is_ordered = places, is_ordered
        self._directions = cache(places.directions)

    def divide(self, batch: Sequence[Fault]) -> list[LinkCall]:
        """Returns calls that have each of the faults in ``batch`` as a part."""
        in_order = list(self.calls_in_order(batch)) if self._is_ordered else []
        return [*in_order, *self._calls_in_any_order(_without(batch, in_order))]

    def calls_in_order(self, batch: Sequence[Fault]) -> Iterator[LinkCall]:
        """Yields the calls that rule 2 finds in ``batch``."""
        position = 0
        while position < len(batch):
            call = self._call_at(batch, position)
            if call:
                yield call
            position += len(call.parts) if call else 1

    def _call_at(self, batch: Sequence[Fault], position: int) -> LinkCall | None:
        """Returns the largest call that has recorded the faults from ``position`` on, in their order."""
        for ends in self._candidates(batch[position]):
            directions = self._directions(ends)
            positions = range(position, position + len(directions))
            if positions.stop > len(batch):
                continue
            if all(direction_of(batch[index]) == direction for index, direction in zip(positions, directions)):
                call = LinkCall(ends, batch[position : positions.stop])
                if call.values is not None:
                    return call
        return None

    def _calls_in_any_order(self, faults: Sequence[Fault]) -> Iterator[LinkCall]:
        available = {direction_of(fault): fault for fault in faults}  # If a direction was set twice, the latest fault.
        combined: set[int | None] = set()  # the numbers of the faults that have become parts of a call
        for fault in faults:
            if fault.number in combined:
                continue
            is_latest = available.get(direction_of(fault)) is fault
            call = self._call_among(available, fault) if is_latest else None
            if call is None:
                yield LinkCall(None, [fault])
                continue
            for part in call.parts:
                combined.add(part.number)
                del available[direction_of(part)]
            yield call

    def _call_among(self, available: dict[Pair, Fault], fault: Fault) -> LinkCall | None:
        """Returns the largest call that consists of ``fault`` and other ``available`` faults."""
        for ends in self._candidates(fault):
            if parts := _parts_for(self._directions(ends), available):
                call = LinkCall(ends, parts)
                if call.values is not None:
                    return self._with_both_ends(call, ends)
        return None

    def _with_both_ends(self, call: LinkCall, ends: Ends) -> LinkCall:
        """Marks a call whose links are those between two different places, because it may have named either first."""
        members = self._places.members
        if len(ends) == 1 and len(members) == 2:
            both = tuple(members)
            if set(self._directions(both)) == set(self._directions(ends)):
                ends = both
        names_two_places = len(ends) == 2 and all(end in members for end in ends)
        return LinkCall(ends, call.parts, is_place_unknown=True) if names_two_places else call

    def _candidates(self, fault: Fault) -> list[Ends]:
        """Returns the ends of each call that sets the direction of ``fault``, starting with the largest call."""
        source, destination = direction_of(fault)
        ours, theirs = [source], [destination]
        place_of = self._places.built.places
        if place_of.get(source) != place_of.get(destination):
            ours, theirs = ([place_of[peer], peer] if peer in place_of else [peer] for peer in (source, destination))
        candidates = [(), *((name,) for name in (*ours, *theirs)), *product(ours, theirs)]
        return sorted(candidates, key=lambda ends: -len(self._directions(ends)))
