"""The state of a run at one time, folded from its recorded rows: peers, logs, links and faults."""

from __future__ import annotations

import math
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import combinations, permutations
from operator import attrgetter
from typing import TYPE_CHECKING, Any, NamedTuple

from groupkit.sim.entries import first_of
from groupkit.sim.places import Latencies

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row

Pair = tuple[str, str]  # one direction of a link: source, destination
UNKNOWN = Latencies((0.0, 0.0))  # where only changes matter


class RunState:
    """What holds at one time of a run. ``take`` its rows in order; ``rows`` gives the same state as a few rows.

    ``peers``: name -> ``PeerState``; ``links``. Rows of kinds that are not known here, and of peers that were not
    named, change nothing.
    """

    __slots__ = ("_lasting", "links", "peers")

    def __init__(self, peers: Iterable[str], built: Latencies = UNKNOWN) -> None:
        self.peers = {name: PeerState() for name in peers}
        self.links = Links(self.peers, built)
        self._lasting: list[Fault] = []  # the faults that are not undone

    @classmethod
    def after(cls, rows: Iterable[Row], peers: Iterable[str], built: Latencies = UNKNOWN) -> RunState:
        """The state after these rows."""
        state = cls(peers, built)
        for row in rows:
            state.take(row)
        return state

    def take(self, row: Row) -> None:
        """Apply the next row."""
        peer = self.peers.get(row[2])
        if peer is not None:
            peer.take(row)
        if row[1] == "fault":
            self.take_fault(*row)

    def take_fault(self, time: float, _: str, peer: str | None, verb: str, args: tuple[Any, ...]) -> Fault:
        """Apply a row about a fault to the links. Returns the fault, which a later row may finish."""
        fault = Fault(verb, peer, args, time, time, verb in ENDED_BY or verb in CUTTING)
        for other in self._lasting:
            if verb in ENDED_BY.get(other.verb, ()) and fault.subject == other.subject:
                other.finish(time)  # only one: of two equal rules, one was removed
                break
        if verb in LINK_VERBS:
            self.links.take((time, _, peer, verb, args))
            for other in self._lasting:
                if other.verb in CUTTING:
                    other.pairs.intersection_update(self.links.cut)
                    if not other.pairs or verb == other.verb == "partition":  # a partition replaces the one before
                        other.finish(time)
        self._lasting = [other for other in self._lasting if other.open]
        if fault.open:
            if verb in CUTTING:
                fault.pairs = pairs_cut(verb, peer, args, list(self.peers))
            self._lasting.append(fault)
        return fault

    def rows(self, time: float) -> list[Row]:
        """The state as rows of the moment ``time`` (virtual seconds). Of a log only its end is in them."""
        found: list[Row] = []
        peers = self.peers.items()
        found += [(time, "log", n, p.log.last + 1, (), p.log.term, p.log.last) for n, p in peers if p.log.last]
        found += [(time, "committed", n, p.committed) for n, p in peers if p.committed]  # before its peer is down
        found += [(time, "state", n, p.role, p.term, p.leader) for n, p in peers if p.role]
        found += [(time, "values", n, p.values) for n, p in peers if p.values]
        found += [(time, "voters", n, *p.voters) for n, p in peers if p.voters is not None]
        found += [(time, "online", n, True) for n, p in peers if p.online]
        found += [(time, "bond", n, other, True, "") for n, p in peers for other in sorted(p.bonds)]
        found += [(time, "fault", n, "drift", (p.rate,)) for n, p in peers if p.rate != 1.0]
        broken = [(time, "fault", fault.peer, fault.verb, fault.args) for fault in self._lasting]
        return [*found, *broken, *((time, "fault", *verb) for verb in self.links.verbs_after(broken))]


def summarise(rows: Sequence[Row], peers: Sequence[str], time: float) -> list[Row]:
    """What still holds after ``rows``, as a few rows of the moment ``time``: the recorder keeps them when it drops the
    others."""
    return RunState.after(rows, peers).rows(time)


def shown_role(peer: str, role: str, leader: str | None) -> str:
    """The role of a peer in pictures. In a protocol without roles, a peer leads that is its own ``leader``."""
    return "leader" if role == "peer" and leader == peer else role


class PeerState:
    """One peer at one time. ``role``: "" before the first row about it. ``term``: None if its protocol has none.
    ``committed`` stays while it is down and begins at 0 after a restart. ``bonds``: the peers to which its side of the
    bond is up. ``rate``: of its clock. ``values``: (name, value) of each attribute that a user's protocol shows.
    ``voters``: those in which it believes, and during a joint change the old ones; None: those of the configuration."""

    __slots__ = ("bonds", "committed", "frozen", "leader", "log", "online", "rate", "role", "term", "values", "voters")

    def __init__(self) -> None:
        self.role = ""
        self.term: int | None = 0
        self.leader: str | None = None
        self.committed = 0
        self.log = PeerLog()
        self.online = self.frozen = False
        self.bonds: set[str] = set()
        self.rate = 1.0
        self.values: tuple[tuple[str, Any], ...] = ()
        self.voters: tuple[tuple[str, ...], tuple[str, ...]] | None = None

    def take(self, row: Row) -> None:
        """Apply the next row about this peer."""
        kind = row[1]
        if kind == "log":
            self.log.put(row[3], row[4], row[5], row[6])
        elif kind == "committed":
            if self.role != "down":
                self.committed = row[3]
        elif kind == "state":
            if self.role == "down" != row[3]:
                self.committed = 0
            self.role, self.term, self.leader = row[3:6]
        elif kind == "bond":
            (self.bonds.add if row[4] else self.bonds.discard)(row[3])
        elif kind == "online":
            self.online = row[3]
        elif kind == "values":
            self.values = row[3]
        elif kind == "voters":
            self.voters = row[3], row[4]
        elif kind == "fault" and row[3] in ("freeze", "thaw", "kill"):
            self.frozen = row[3] == "freeze"
        elif kind == "fault" and row[3] == "drift":
            self.rate = row[4][0]


class PeerLog:
    """The log of one peer at one time; it ends at index ``last`` with an entry of ``term``. It refers to the entries in
    the rows: there may be millions."""

    __slots__ = ("_pieces", "last", "term")

    def __init__(self) -> None:
        self._pieces: list[tuple[int, Sequence[Any]]] = []  # first index and entries, in order
        self.last = self.term = 0

    def put(self, first: int, entries: Sequence[Any], term: int, last: int) -> None:
        """Cut the log before ``first`` and add ``entries`` there; it ends at ``term`` and ``last`` now."""
        while self._pieces and self._pieces[-1][0] >= first:
            self._pieces.pop()
        if self._pieces:
            start, kept = self._pieces[-1]
            if start + len(kept) > first:
                self._pieces[-1] = (start, first_of(kept, first - start))
        if entries:
            self._pieces.append((first, entries))
        self.term, self.last = term, last

    def entry(self, index: int) -> Any:
        """As recorded, (term, command, identity); None where the recorder dropped it or the log has ended."""
        place = bisect_right(self._pieces, index, key=lambda piece: piece[0]) - 1
        if place < 0:
            return None
        start, entries = self._pieces[place]
        return entries[index - start] if index < start + len(entries) else None

    def newest(self, most: int) -> list[Any]:
        """The last entries, at most so many."""
        found: list[Any] = []
        while len(found) < most and (entry := self.entry(self.last - len(found))) is not None:
            found.append(entry)
        return found[::-1]


def entries_at(rows: Iterable[Row], peers: Sequence[str], time: float) -> dict[str, PeerLog]:
    """Each peer's log at ``time`` (virtual seconds)."""
    state = RunState.after((row for row in rows if row[1] == "log" and row[0] <= time), peers)
    return {name: peer.log for name, peer in state.peers.items()}


# Links

LINK_VERBS = frozenset({"add_peer", "cut", "isolate", "partition", "heal", "link", "set_latency"})
SETTINGS = ("latency", "loss", "duplicate", "reorder")  # what can be set for a link


class Links:
    """The links that differ from how the network was built. ``cut``: direction -> "cut" or "partition"; ``tuned``:
    direction -> its settings, if any of them was changed; ``built``: the latencies at first."""

    __slots__ = ("_latency", "_peers", "built", "cut", "tuned")

    def __init__(self, peers: Iterable[str], built: Latencies = UNKNOWN) -> None:
        self._peers = list(peers)
        self.built = built
        self._latency: tuple[float, float] | None = None  # of all links, if it was set since
        self.cut: dict[Pair, str] = {}
        self.tuned: dict[Pair, dict[str, Any]] = {}

    def _plain(self, pair: Pair) -> dict[str, Any]:
        """The settings with which one direction was built."""
        return {"latency": list(self.built.between(*pair)), "loss": 0.0, "duplicate": 0.0, "reorder": 0.0}

    def copy(self) -> Links:
        """The same links, to go on from here."""
        other = Links(self._peers, self.built)
        other.cut, other.tuned = dict(self.cut), {pair: dict(tuned) for pair, tuned in self.tuned.items()}
        return other

    def take(self, row: Row) -> bool:
        """Apply the next row; returns whether a link may have changed."""
        if row[1] != "fault" or row[3] not in LINK_VERBS:
            return False
        peer, verb, args = row[2], row[3], row[4]
        if verb == "link":
            self._tune((peer, args[0]), args[1], args[2])
        elif verb == "set_latency":
            self._latency = args or None
            for pair in permutations(self._peers, 2):
                self._tune(pair, "latency", args or self.built.between(*pair))
        elif verb == "partition":
            self._partition(args)
        elif verb == "add_peer":  # its links are whole, but to those on the other side of a partition
            self.cut = {pair: why for pair, why in self.cut.items() if peer not in pair}
            self.cut |= {pair: "partition" for other in args for pair in ((peer, other), (other, peer))}
        elif verb == "heal":
            for pair in list(self.cut) if peer is None else ((peer, args[0]), (args[0], peer)):
                self.cut.pop(pair, None)
        else:
            for pair in pairs_cut(verb, peer, args, self._peers):
                self.cut.setdefault(pair, "cut")
        return True

    def _tune(self, pair: Pair, name: str, value: Any) -> None:
        plain = self._plain(pair)
        tuned = self.tuned.setdefault(pair, dict(plain))
        tuned[name] = list(value) if name == "latency" else value
        if tuned == plain:
            del self.tuned[pair]

    def _partition(self, sides: Sequence[Sequence[str]]) -> None:
        """A later partition replaces an earlier one; links that were cut one by one stay cut."""
        side_of = {peer: number for number, side in enumerate(sides) for peer in side}
        for a, b in permutations(self._peers, 2):
            if side_of.get(a) != side_of.get(b):
                self.cut.setdefault((a, b), "partition")
            elif self.cut.get((a, b)) == "partition":
                del self.cut[a, b]

    def verbs_after(self, rows: Iterable[Row]) -> Iterator[tuple[str | None, str, tuple[Any, ...]]]:
        """The fault verbs (peer, verb, arguments) that lead to these links when ``rows`` were taken before."""
        before = Links(self._peers, self.built)
        for row in rows:
            before.take(row)
        for a, b in sorted({(min(pair), max(pair)) for pair in before.cut.keys() - self.cut.keys()}):
            yield a, "heal", (b,)
            yield from ((src, "cut", (dst, "one way")) for src, dst in ((a, b), (b, a)) if (src, dst) in self.cut)
        if self._latency is not None:
            before.take((0.0, "fault", None, "set_latency", self._latency))
            yield None, "set_latency", self._latency
        for src, dst in sorted({*before.tuned, *self.tuned}):
            was, tuned = (links.tuned.get((src, dst)) or self._plain((src, dst)) for links in (before, self))
            for name in SETTINGS:
                if tuned[name] != was[name]:
                    yield src, "link", (dst, name, tuple(tuned[name]) if name == "latency" else tuned[name])

    def as_lists(self) -> list[list[Any]]:
        """For the browser: [source, destination, cut], and the four settings if one of them was changed."""
        found = []
        for pair in sorted({*self.cut, *self.tuned}):
            tuned = self.tuned.get(pair)
            found.append([*pair, self.cut.get(pair), *([tuned[name] for name in SETTINGS] if tuned else [])])
        return found


# Faults

CUTTING = ("cut", "partition", "isolate")
ENDED_BY = {
    "kill": ("restart",),
    "freeze": ("thaw", "kill"),
    "fail_disk": ("mend_disk",),
    "drop": ("undrop",),
    "random_faults": ("end_random_faults",),
}


@dataclass(slots=True)
class Fault:
    """A fault verb. ``peer``: None if it is about the whole network. ``end`` is ``start`` for a verb of an instant;
    otherwise the moment the fault was undone: kill by restart, freeze by thaw, fail_disk by mend_disk, drop by undrop,
    random faults by their end; cut, partition and isolate when the last link they cut was healed. ``open``: it was not
    undone."""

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

    def finish(self, time: float) -> None:
        """It was undone."""
        self.end, self.open = time, False


def faults(rows: Iterable[Row], peers: Sequence[str], end: float) -> list[Fault]:
    """Every fault verb and every stall, in order; ``end``: when the rows end (virtual seconds)."""
    state = RunState(peers)
    found = []
    for row in rows:
        if row[1] == "fault":
            found.append(state.take_fault(*row))
        elif row[1] == "stall":
            found.append(Fault("stall", None, row[3:], row[0], row[0], False))
    for fault in found:
        if fault.open:
            fault.end = end
    return found


def pairs_cut(verb: str, peer: str | None, args: Sequence[Any], peers: Sequence[str]) -> set[Pair]:
    """The directions that a verb cuts."""
    if verb == "partition":
        return {pair for one, two in combinations(args, 2) for a in one for b in two for pair in ((a, b), (b, a))}
    if peer is None:
        return set()
    if verb == "isolate":
        return {pair for other in peers if other != peer for pair in ((peer, other), (other, peer))}
    return {(peer, args[0])} if "one way" in args[1:] else {(peer, args[0]), (args[0], peer)}


# Indexes over time


class Steps(NamedTuple):
    """A step line: ``values[i]`` holds from ``times[i]`` (virtual seconds, strictly rising) until ``times[i + 1]``."""

    times: list[float]
    values: list[int]

    def at(self, time: float) -> int:
        """The value at ``time``; 0 before the first."""
        place = bisect_right(self.times, time)
        return self.values[place - 1] if place else 0

    def put(self, time: float, value: int) -> None:
        """Go to ``value`` at ``time``. Of several changes at one instant only the last is kept, but a step down is kept
        in any case: the change after it moves on by the smallest time there is."""
        times, values = self.times, self.values
        if values[-1] == value:
            return
        if time > times[-1]:
            times.append(time)
            values.append(value)
        elif len(values) > 1 and values[-1] < values[-2] and value > values[-1]:
            times.append(math.nextafter(times[-1], math.inf))
            values.append(value)
        else:
            values[-1] = value
            if len(values) > 1 and values[-2] == value:
                del times[-1], values[-1]


def committed_steps(rows: Iterable[Row], peers: Sequence[str], start: float = 0.0) -> dict[str, Steps]:
    """Each peer's committed index. A peer that is down keeps its last one; after its restart it begins again at 0."""
    return _steps(rows, peers, start, ("committed", "state"), attrgetter("committed"))


def log_steps(
    rows: Iterable[Row], peers: Sequence[str], start: float = 0.0, *, terms: bool = False
) -> dict[str, Steps]:
    """Each peer's last log index (``terms``: the term of that entry instead). A log is on the disk: it outlives a
    kill."""
    return _steps(rows, peers, start, ("log",), attrgetter("log.term" if terms else "log.last"))


def _steps(
    rows: Iterable[Row], peers: Sequence[str], start: float, kinds: tuple[str, ...], value: Callable[[PeerState], int]
) -> dict[str, Steps]:
    """What ``value`` gives for each peer over time; it changes only by rows of these ``kinds``."""
    lines = {peer: Steps([start], [0]) for peer in peers}
    state = RunState(peers)
    for row in rows:
        if row[1] in kinds and row[2] in lines:
            peer = state.peers[row[2]]
            peer.take(row)
            lines[row[2]].put(row[0], int(value(peer)))
    return lines
