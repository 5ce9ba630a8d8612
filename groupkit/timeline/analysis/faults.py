"""The faults of a recorded run, each from its beginning to its end."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.links import UNKNOWN, Links, Pair, pairs_cut
from groupkit.timeline.verbs import CUTTING, DESCRIPTIONS, LINK_VERBS

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row


@dataclass(slots=True)
class Fault:
    """A fault verb. ``peer``: None if it is about the whole network. ``end`` is ``start`` for a verb of an instant;
    otherwise the moment the fault was undone, see ``Description``. ``open``: it was not undone."""

    verb: str
    peer: str | None
    args: tuple[Any, ...]
    start: float
    end: float
    open: bool
    pairs: set[Pair] = field(default_factory=set)  # what it cut and is still cut

    @property
    def subject(self) -> str | None:
        """What it is about: a peer, or a rule that drops messages."""
        return str(self.args[-1]) if self.verb in ("drop", "undrop") else self.peer

    def ends(self, other: Fault) -> bool:
        """Whether it undoes ``other``, or replaces it by another value."""
        ended_by = DESCRIPTIONS[other.verb].ended_by
        again = bool(ended_by) and self.verb == other.verb and self.peer is not None
        return (again or self.verb in ended_by) and self.subject == other.subject

    def finish(self, time: float) -> None:
        """It was undone."""
        self.end, self.open = time, False


class Faults:
    """``lasting``: the faults that are not undone at one time; ``links``: the links at that time."""

    def __init__(self, peers: Iterable[str], built: Latencies = UNKNOWN) -> None:
        self._peers = list(peers)
        self.links = Links(self._peers, built)
        self.lasting: list[Fault] = []

    def take(self, time: float, _: str, peer: str | None, verb: str, args: tuple[Any, ...]) -> Fault:
        """Apply a row about a fault to the links. Returns the fault, which a later row may finish."""
        fault = Fault(verb, peer, args, time, time, bool(DESCRIPTIONS[verb].ended_by) or verb in CUTTING)
        for other in self.lasting:
            if fault.ends(other):
                other.finish(time)
                if peer is None:  # of two equal rules, one was removed
                    break
        if verb in LINK_VERBS:
            self.links.take((time, _, peer, verb, args))
            for other in self.lasting:
                if other.verb in CUTTING:
                    other.pairs.intersection_update(self.links.cut)
                    if not other.pairs or verb == other.verb == "partition":  # a partition replaces the one before
                        other.finish(time)
        self.lasting = [other for other in self.lasting if other.open]
        if fault.open:
            if verb in CUTTING:
                fault.pairs = pairs_cut(verb, peer, args, self._peers)
            self.lasting.append(fault)
        return fault


def faults(rows: Iterable[Row], peers: Sequence[str], end: float) -> list[Fault]:
    """Every fault verb and every stall, in order; ``end``: when the rows end (virtual seconds)."""
    state = Faults(peers)
    found = []
    for row in rows:
        if row[1] == "fault":
            found.append(state.take(*row))
        elif row[1] == "stall":
            found.append(Fault("stall", None, row[3:], row[0], row[0], False))
    for fault in found:
        if fault.open:
            fault.end = end
    return found
