"""The state of a run at one time, folded from its recorded rows: peers, logs, links and faults."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable, Sequence
from typing import TYPE_CHECKING, Any

from groupkit.sim.entries import first_of
from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.faults import Fault, Faults
from groupkit.timeline.analysis.links import UNKNOWN
from groupkit.timeline.verbs import DESCRIPTIONS, PeerFaults, faults_after

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row


class RunState:
    """What holds at one time of a run. ``take`` its rows in order; ``rows`` gives the same state as a few rows.

    ``peers``: name -> ``PeerState``; ``links``; ``group``: its committed index. Rows of kinds that are not known here,
    and of peers that were not named, change nothing.
    """

    __slots__ = ("_faults", "group", "links", "peers")

    def __init__(self, peers: Iterable[str], built: Latencies = UNKNOWN) -> None:
        self.peers = {name: PeerState() for name in peers}
        self._faults = Faults(self.peers, built)
        self.links = self._faults.links
        self.group = GroupIndex()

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
            self.group.take(row)
        if row[1] == "fault":
            self._faults.take(*row)

    @property
    def lasting_faults(self) -> list[Fault]:
        """The faults that are not undone."""
        return self._faults.lasting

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
        found += [(time, "fault", n, *one) for n, p in peers for one in p.faults.items() if DESCRIPTIONS[one[0]].normal]
        broken = [(time, "fault", fault.peer, fault.verb, fault.args) for fault in self._faults.lasting]
        return [*found, *broken, *((time, "fault", *verb) for verb in self.links.verbs_after(broken))]


def summarise(rows: Sequence[Row], peers: Sequence[str], time: float) -> list[Row]:
    """What still holds after ``rows``, as a few rows of the moment ``time``: the recorder keeps them when it drops the
    others."""
    return RunState.after(rows, peers).rows(time)


def shown_role(peer: str, role: str, leader: str | None) -> str:
    """The role of a peer in pictures. In a protocol without roles, a peer leads that is its own ``leader``."""
    return "leader" if role == "peer" and leader == peer else role


class GroupIndex:
    """``index``: the committed index of the group, the highest that a peer has reached. A restart does not lower it:
    the peer forgets what is committed, but the entries stay. If a running peer takes its index back, which only a
    bonded quorum allows, it is the highest that a running peer has then."""

    __slots__ = ("_down", "_running", "index")

    def __init__(self) -> None:
        self.index = 0
        self._running: dict[str, int] = {}  # peer -> its committed index
        self._down: set[str] = set()

    def copy(self) -> GroupIndex:
        """The same, to go on from here."""
        other = GroupIndex()
        other.index, other._running, other._down = self.index, dict(self._running), set(self._down)
        return other

    def take(self, row: Row) -> None:
        """Apply the next row."""
        kind, peer = row[1], row[2]
        if kind == "committed" and peer not in self._down:
            before, self._running[peer] = self._running.get(peer, 0), row[3]
            self.index = max(self._running.values()) if row[3] < before else max(self.index, row[3])
        elif kind == "state" and row[3] == "down":
            self._down.add(peer)
            self._running.pop(peer, None)
        elif kind == "state":
            self._down.discard(peer)


class PeerState:
    """One peer at one time. ``role``: "" before the first row about it. ``term``: None if its protocol has none.
    ``committed`` stays while it is down and begins at 0 after a restart. ``bonds``: the peers to which its side of the
    bond is up. ``faults``: those that last. ``values``: (name, value) of each attribute that a user's protocol shows.
    ``voters``: those in which it believes, and during a joint change the old ones; None: those of the configuration."""

    __slots__ = ("bonds", "committed", "faults", "leader", "log", "online", "role", "term", "values", "voters")

    def __init__(self) -> None:
        self.role = ""
        self.term: int | None = 0
        self.leader: str | None = None
        self.committed = 0
        self.log = PeerLog()
        self.online = False
        self.bonds: set[str] = set()
        self.faults: PeerFaults = {}
        self.values: tuple[tuple[str, Any], ...] = ()
        self.voters: tuple[tuple[str, ...], tuple[str, ...]] | None = None

    def take(self, row: Row) -> None:
        """Apply the next row about this peer."""
        kind = row[1]
        if kind == "log":
            self.log.put(row[3], row[4], row[5], row[6])
        elif kind == "applied":  # a snapshot has replaced the entries, which may have been of another history
            self.log.put(1, (), self.log.term, self.log.last)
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
        elif kind == "fault":
            self.faults = faults_after(self.faults, row[3], row[4])

    @property
    def rate(self) -> float:
        """The rate of its clock."""
        return float(self.faults.get("drift", DESCRIPTIONS["drift"].normal)[0])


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
        """As recorded, (term, command, identity); None if it was dropped or came in a snapshot, or after the end."""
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
    state = RunState.after((row for row in rows if row[1] in ("log", "applied") and row[0] <= time), peers)
    return {name: peer.log for name, peer in state.peers.items()}


# Indexes over time
