"""The faults of a recorded run, each from its beginning to its end."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.links import UNKNOWN, Links, Pair, pairs_cut
from groupkit.timeline.schema import KIND
from groupkit.timeline.verbs import CUTTING, DESCRIPTIONS, LINK_VERBS

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row


@dataclass(slots=True)
class Fault:
    """One fault or repair. ``peer`` is None if it is about the whole network.

    ``end`` is the moment at which the fault was undone, or ``start`` for a verb that does not last; ``Description``
    says which verbs last. ``open``: it has not been undone.
    """

    verb: str
    peer: str | None
    args: tuple[Any, ...]
    start: float
    end: float
    open: bool
    pairs: set[Pair] = field(default_factory=set)  # the directions that it cut, and that are still cut

    @property
    def subject(self) -> str | None:
        """The peer that the fault is about, or the number of its rule that drops messages."""
        return str(self.args[-1]) if self.verb in ("drop", "undrop") else self.peer

    def ends(self, other: Fault) -> bool:
        """Whether this verb undoes ``other``, or replaces it by another value."""
        ended_by = DESCRIPTIONS[other.verb].ended_by
        replaces = bool(ended_by) and self.verb == other.verb and self.peer is not None
        return (replaces or self.verb in ended_by) and self.subject == other.subject

    def finish(self, time: float) -> None:
        """Notes that the fault was undone at ``time``."""
        self.end, self.open = time, False


class Faults:
    """A reader for the faults that have not been undone (``lasting``), and for the ``links``."""

    def __init__(self, peers: Iterable[str], built: Latencies = UNKNOWN) -> None:
        self._peers = list(peers)
        self.links = Links(self._peers, built)
        self.lasting: list[Fault] = []

    def take(self, row: Row) -> Fault:
        """Applies the next "fault" row. Returns its fault, which a later row may finish."""
        time, _, peer, verb, args = row
        lasts = bool(DESCRIPTIONS[verb].ended_by) or verb in CUTTING
        fault = Fault(verb, peer, args, time, time, open=lasts)
        for other in self.lasting:
            if fault.ends(other):
                other.finish(time)
                if peer is None:  # of two equal rules, one was removed
                    break
        if verb in LINK_VERBS:
            self.links.take(row)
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
    """Returns every fault, repair and stall, in order. A fault that is still open ends at ``end``."""
    reader = Faults(peers)
    all_faults = []
    for row in rows:
        if row[KIND] == "fault":
            all_faults.append(reader.take(row))
        elif row[KIND] == "stall":
            time, _, _, seconds = row
            all_faults.append(Fault("stall", None, (seconds,), time, time, open=False))
    for fault in all_faults:
        if fault.open:
            fault.end = end
    return all_faults
