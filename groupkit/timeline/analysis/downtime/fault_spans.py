"""Provides each fault as a ``FaultSpan``, which has the same fields for all kinds of fault.

A ``Fault`` (``analysis/faults.py``) has no end if it only changes a setting, such as the packet loss. It also does not
say when each link of an isolation or partition was healed. An explanation needs both.
"""

from __future__ import annotations

import math
from collections.abc import Collection
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from groupkit.sim.verbs import Pair, both_ways
from groupkit.sim.world import TIME_TOLERANCE
from groupkit.timeline.analysis.faults import Fault, FaultHistory, Faults
from groupkit.timeline.place_names import NO_PLACES, Places, Scope
from groupkit.timeline.schema import KIND, TIME
from groupkit.timeline.verbs import CUTTING, KINDS, MOMENTARY, PAUSING

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row


@dataclass(slots=True, eq=False)
class FaultSpan:
    """One fault. ``end`` is infinite while it lasts, and equals ``start`` for a momentary fault."""

    number: int  # as ``Fault.number``
    kind: str  # its verb, such as "kill", or the link setting that it changed, such as "loss"
    peer: str  # "" for a fault of the whole network
    size: tuple[Any, ...]  # its arguments, such as (0.8,) for packet loss or (lowest, highest) for latency
    start: float
    end: float = math.inf
    pairs: set[Pair] = field(default_factory=set)  # the link directions that it applies to, if only to some
    healed_at: dict[Pair, float] = field(default_factory=dict)  # the directions that were healed before ``end``
    is_benign: bool = False  # whether it sets a latency that is no higher than the usual one
    scope: Scope | None = None  # as ``Fault.scope``
    places: Places = NO_PLACES  # as ``Fault.places``

    @property
    def blocks_links(self) -> bool:
        """Whether no message gets through its ``pairs``."""
        return self.kind in CUTTING or (self.kind, self.size) == ("loss", (1,))

    @property
    def isolated(self) -> str:
        """The peer or the place that it isolates, or "" if it is not an isolation."""
        if self.scope and self.scope.is_around:
            return self.scope.label
        return self.peer if self.kind == "isolate" else ""

    def pairs_at(self, time: float) -> set[Pair]:
        """Returns those of its ``pairs`` that had not been healed separately by ``time``."""
        return {pair for pair in self.pairs if self.healed_at.get(pair, math.inf) > time}

    def lies_between(self, peer: str, others: Collection[str], time: float) -> bool:
        """Whether the fault applied to a link between ``peer`` and one of the ``others`` at ``time``."""
        if self.pairs:
            pairs = self.pairs_at(time) if self.healed_at else self.pairs
            return not pairs.isdisjoint(both_ways(peer, others))
        if KINDS[self.kind].acts_on == "peer":
            return bool(others) and (self.peer == peer or self.peer in others)
        return bool(others) and not self.peer


class FaultSpans:
    """A reader of "fault" and "stall" rows. Pass each "fault" row to ``faults`` first."""

    def __init__(self, faults: Faults) -> None:
        self._faults = faults
        self._history = FaultHistory(faults)
        self._spans: dict[int | None, FaultSpan] = {}  # by the number of the fault

    def take(self, row: Row) -> None:
        """Applies the next row."""
        before = self._history.lasting
        ended = self._history.take(row)
        new = self._faults.newest
        if row[KIND] == "stall" or new is None:
            return

        span = self._spans[new.number] = _span_of(new)
        span.is_benign = span.kind == "latency" and max(span.size, default=0) <= self._usual_latency(span)
        ended_numbers = {fault.number for fault in ended}
        for fault in ended if new.verb == "link" else before:  # A link's setting changes no fault that continues.
            span = self._spans[fault.number]
            span.places = fault.places
            is_overwritten = span.kind == "latency" and new.verb == "set_latency"
            if fault.number in ended_numbers or is_overwritten:
                span.end = min(span.end, row[TIME])
                span.healed_at = {pair: time for pair, time in span.healed_at.items() if time < span.end}
            elif span.kind in CUTTING:
                span.pairs |= fault.pairs  # A peer that is added during a partition joins one side.
                for pair in span.pairs - fault.pairs:
                    span.healed_at.setdefault(pair, row[TIME])

    def _usual_latency(self, span: FaultSpan) -> float:
        """Returns the highest initial latency of the links of ``span``, or of the fastest one if they differ."""
        links = self._faults.links
        pairs = span.pairs or links.tuned
        return min((max(links.built.between(*pair)) for pair in pairs), default=max(links.built.extremes()))

    def touching(self, start: float, end: float, *, with_benign: bool = False) -> list[FaultSpan]:
        """Returns the faults that overlap the interval, even if only at its first or last instant, in order."""
        first, last = self._history.mark_at(start - TIME_TOLERANCE), self._history.mark_at(end + TIME_TOLERANCE)
        spans = [self._spans[fault.number] for fault in self._history.between(first, last)]
        overlapping = [span for span in spans if span.end >= start - TIME_TOLERANCE]
        return overlapping if with_benign else [span for span in overlapping if not span.is_benign]

    def during(self, start: float, end: float, *, with_benign: bool = False) -> list[FaultSpan]:
        """Like ``touching``, but omits earlier faults that ended at ``start``, and those that began only at ``end``."""
        return [
            span
            for span in self.touching(start, end, with_benign=with_benign)
            if abs(span.start - start) <= TIME_TOLERANCE
            or (span.start < end - TIME_TOLERANCE and span.end > start + TIME_TOLERANCE)
        ]

    def at(self, time: float, *, with_benign: bool = False) -> list[FaultSpan]:
        """Returns the faults that were in effect just after ``time``."""
        spans = self.touching(time, time, with_benign=with_benign)
        return [span for span in spans if span.end > time + TIME_TOLERANCE]

    def of_peer(self, peer: str, kind: str, time: float) -> FaultSpan | None:
        """Returns the fault of this kind that ``peer`` had just after ``time``, if any."""
        return next((span for span in self.at(time) if (span.peer, span.kind) == (peer, kind)), None)

    def was_replaced(self, old: FaultSpan) -> bool:
        """Whether a fault ended without a repair: it got a new size, or its peer was killed while frozen."""
        for new in self.touching(old.end, old.end):
            if new.number > old.number and new.start == old.end:
                if old.kind in PAUSING and (new.kind, new.peer) == ("kill", old.peer):
                    return True
                if new.kind == old.kind and (not new.peer or (new.peer, new.pairs) == (old.peer, old.pairs)):
                    return True
        return False

    def is_failed_restart(self, span: FaultSpan) -> bool:
        """Whether a peer crashed by itself at the instant of its restart."""
        return bool(span.size) and any(other.number < span.number for other in self._kills_at(span, span.start))

    def extent(self, span: FaultSpan) -> tuple[float, float]:
        """Returns the start and the end of a fault. A peer stays down across failed restarts."""
        start, end = span.start, span.end
        while earlier := [other.start for other in self._kills_at(span, start) if other.start < start]:
            start = min(earlier)
        while end < math.inf and (later := [other.end for other in self._kills_at(span, end) if other.end > end]):
            end = max(later)
        return start, end

    def _kills_at(self, kill: FaultSpan, time: float) -> list[FaultSpan]:
        """Returns the kills of the same peer that touch ``time``, or [] if ``kill`` is another kind of fault."""
        if kill.kind != "kill":
            return []
        return [span for span in self.touching(time, time) if (span.kind, span.peer) == ("kill", kill.peer)]

    def halting(self, peer: str, time: float) -> FaultSpan | None:
        """Returns the fault that had stopped ``peer`` just after ``time``, if any."""
        return next((span for span in self.at(time) if span.peer == peer and KINDS[span.kind].halts), None)

    def cutting(self, peer: str, other: str, time: float) -> FaultSpan | None:
        """Returns the oldest fault that cut the link between two peers just after ``time``, if any."""
        cuts = (span for span in self.at(time) if span.blocks_links)
        return next((span for span in cuts if span.lies_between(peer, [other], time)), None)


def _span_of(fault: Fault) -> FaultSpan:
    span = FaultSpan(fault.number or 0, fault.verb, fault.peer or "", fault.args, fault.start, pairs=set(fault.pairs))
    span.scope, span.places = fault.scope, fault.places
    if fault.verb == "link":
        destination, span.kind, value = fault.args
        span.size = tuple(value) if span.kind == "latency" else (value,)
        span.pairs = {(span.peer, destination)}
    elif fault.verb == "set_latency":
        span.kind = "latency"
    elif fault.verb == "cut":
        span.size = ()  # Its arguments only identify the link.
    elif fault.verb in MOMENTARY:
        span.end = span.start
    return span
