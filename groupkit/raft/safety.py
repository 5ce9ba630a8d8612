"""The safety properties of the Raft paper, checked while a cluster runs."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from operator import is_
from typing import TYPE_CHECKING, Any, Final, Protocol

from groupkit.plain import short_repr
from groupkit.raft.fingerprints import same
from groupkit.raft.log import Entry, Ident
from groupkit.raft.machine_prints import MachinePrint, difference, print_of, with_data
from groupkit.raft.protocol import LEADER, Raft
from groupkit.sim.disks import with_cause
from groupkit.sim.recorder import BrokenProperty

if TYPE_CHECKING:
    from groupkit.raft.machine import Replica
    from groupkit.sim.world import World

NEVER: Final = 1 << 64  # as ``Watchdog.every``: no index is a multiple of it
UNSEEN: Final[Entry] = (-1, None, None)  # committed by an earlier run on the same disks, and in a snapshot since
CHEAP: Final = 128  # so long a text (in characters) may be made for each index; larger machines are compared less often
EACH: Final = 256  # up to this index every one is compared, after that one in STRIDE
STRIDE: Final = 16
KEPT: Final = 4096  # indexes whose fingerprint is remembered
Hard = tuple[int, str | None]  # term and vote
Appended = tuple[int, list[Entry]]  # by the leader of a term: the first index, and all entries from there


class Watched(Protocol):
    """What the checks see of a peer."""

    id: str
    node: Raft
    replica: Replica
    world: World

    def record(self, kind: str, *details: Any) -> None: ...


class Watchdog:
    """Checks one group, and calls ``report`` with each violation at once.

    The properties are the five of the paper's Figure 3 and some more. Each check looks only at what has just changed
    and compares by reference where it can, so that it can always be on.
    """

    __slots__ = (
        "_by_term", "_committed", "_fingerprints", "_hard", "_highest", "_idents", "_leaders", "_led", "_stride",
        "_terms", "every", "report",
    )  # fmt: skip

    def __init__(self, report: Callable[[BrokenProperty], None]) -> None:
        self.report = report
        self.every = 1  # at its multiples machines are compared, see ``applied``
        self._stride = 1
        self._fingerprints: dict[int, tuple[str, MachinePrint]] = {}  # index -> (the first peer there, its machine's)
        self._idents: set[Ident] = set()  # of the forwarded commands among those committed
        self._hard: dict[str, tuple[Hard, ...]] = {}  # peer -> what its disk holds; several after a write that failed
        self._leaders: dict[int, str] = {}  # term -> its leader
        self._highest = 0  # the highest term anybody led in
        self._led: list[Watched] = []  # the last few who led
        self._terms: dict[int, Appended] = {}  # term -> what its leader appended
        self._committed: list[Entry] = []  # everything ever committed by anybody, by index
        self._by_term: list[tuple[int, int]] = []  # (last index of those committed in a term, that term)

    def close(self) -> None:
        """Nothing is reported any more."""
        self.report = _ignore
        self._led.clear()

    def led(self, host: Watched) -> None:
        """``host`` has won an election: Election Safety (5.2) and Leader Completeness (5.4)."""
        node = host.node
        before = self._leaders.setdefault(node.term, host.id)
        self._highest = max(self._highest, node.term)
        self._led = [*[other for other in self._led if other is not host][-7:], host]
        if before != host.id:
            self._add(host, "Election Safety", (before, host.id), 0, "two_leaders", node.term, before)
        log, base = node.log, node.log.base
        earlier = next((upto for upto, term in reversed(self._by_term) if term < node.term), 0)
        wanted = self._committed[base:earlier]  # what was committed in later terms it need not hold
        missing = _first_difference(wanted, log.entries)
        if missing < len(wanted):
            index = base + missing + 1
            self._add(host, "Leader Completeness", (host.id,), index, "committed_entry_missing", node.term, index)

    def logged(self, host: Watched, first: int, entries: Sequence[Entry], cut: bool) -> None:
        """``host`` put ``entries`` at ``first`` (``cut``: in place of others): Leader Append-Only, Log Matching."""
        node = host.node
        if node.role == LEADER:
            if cut:
                self._add(host, "Leader Append-Only", (host.id,), first, "leader_removed_entries", first, node.term)
            known = self._terms.get(node.term)
            if known is None:
                self._terms[node.term] = known = (first, [])
                self._terms.pop(node.term - 64, None)
            known[1].extend(entries)
            return
        known = self._terms.get(node.term)
        if known is None or not entries:
            return
        if first < known[0]:
            if entries[0][0] == node.term:
                peers = (host.id, self._leaders.get(node.term, "nobody"))
                self._add(host, "Log Matching", peers, first, "entry_before_leaders_first", node.term, first)
            return
        place = first - known[0]
        if len(entries) == 1 and place < len(known[1]) and known[1][place] is entries[0]:
            return  # the usual case: the very same entry
        theirs = known[1][place : place + len(entries)]
        if len(theirs) < len(entries) or _first_difference(entries, theirs) < len(entries):
            leader = self._leaders.get(node.term, "nobody")
            peers = (host.id, leader)
            self._add(host, "Log Matching", peers, first, "entries_differ_from_leader", first, leader, node.term)

    def committed(self, host: Watched, old: int, new: int) -> None:
        """``host`` committed up to ``new``: State Machine Safety (5.4.3)."""
        if new < old:
            self._add(host, "State Machine Safety", (host.id,), new, "commit_went_back", old, new)
            return
        log, known = host.node.log, self._committed
        if log.base <= old == new - 1 < len(known) and new <= log.last and known[old] is log.entries[old - log.base]:
            return  # the usual case: the very same entry
        if new > log.last:
            self._add(host, "State Machine Safety", (host.id,), new, "commit_beyond_log", new, log.last)
        start = max(old, log.base)
        if start > len(known):
            known += [UNSEEN] * (start - len(known))
        mine = log.entries[start - log.base : new - log.base]
        both = known[start : start + len(mine)]
        if both and (place := _first_difference(both, mine)) < len(both):
            index = start + 1 + place
            self._add(host, "State Machine Safety", (host.id,), index, "committed_other_entry", index)
        if len(both) < len(mine):
            for entry in mine[len(both) :]:
                known.append(entry)
                if entry[2] is not None:
                    self._once(host, len(known), entry[1], entry[2])
            if self._by_term and self._by_term[-1][1] == host.node.term:
                self._by_term.pop()
            self._by_term.append((len(known), host.node.term))
            if host.node.term < self._highest:
                self._known_above(host, new)

    def _once(self, host: Watched, index: int, command: Any, ident: Ident) -> None:
        """A command that was forwarded, perhaps again, is in the log once (diss. 6.3)."""
        if ident in self._idents:
            self._add(host, "Applied Once", (host.id,), index, "committed_again", short_repr(command), index)
        self._idents.add(ident)

    def applied(self, host: Watched) -> None:
        """``host`` has applied what is committed: its machine must be equal to the others' at the same index."""
        index = host.replica.applied
        known = self._fingerprints.get(index)
        found = print_of(host.replica, known[1] if known else None)
        if known is None:
            found = with_data(found, host.replica)  # this machine will have moved on when another one differs
        while found.size > CHEAP * self._stride:
            self._stride *= 2
        self.every = self._stride if index < EACH else STRIDE * self._stride
        other, theirs = self._fingerprints.setdefault(index, (host.id, found))
        if len(self._fingerprints) > KEPT:
            for old in list(self._fingerprints)[: KEPT // 2]:
                del self._fingerprints[old]
        if theirs is not found:
            self.every = NEVER  # reported once: what follows from it differs as well
            machine = type(host.replica.machine).__name__
            values = (index, other, machine, *difference(host.replica, theirs))
            self._add(host, "Machines Equal", (host.id, other), index, "machines_differ", *values)

    def wrote(self, host: Watched) -> None:
        """``host`` wrote its term and vote."""
        self._hard[host.id] = ((host.node.term, host.node.vote),)

    def perhaps_wrote(self, host: Watched) -> None:
        """The disk of ``host`` failed as it wrote: term and vote may be there, or the ones before."""
        self._hard[host.id] = (*self._hard.get(host.id, ((0, None),)), (host.node.term, host.node.vote))

    def wiped(self, host: Watched) -> None:
        """``host`` begins with an empty disk, or its disk has lost writes: its former term and vote do not count."""
        self._hard.pop(host.id, None)

    def booted(self, host: Watched) -> None:
        """``host`` has read its disk: term and vote are what was written last (5.1)."""
        node = host.node
        found = (node.term, node.vote)
        written = self._hard.get(host.id, (found,))
        if found in written:
            self._hard[host.id] = (found,)
        else:
            term, vote = written[0]
            self._add(host, "Term and Vote Kept", (host.id,), 0, "vote_lost", term, vote, node.term, node.vote)

    def _known_above(self, host: Watched, index: int) -> None:
        """Committed in a lower term than somebody leads in by now: that leader must hold it too (5.4.3)."""
        entry = host.node.log.entry(index)
        for leader in self._led:
            log = leader.node.log
            lacks = log.last < index or (index > log.base and _first_difference([entry], [log.entry(index)]) == 0)
            if leader.node.role == LEADER and leader.node.term > host.node.term and lacks:
                values = (index, host.node.term, leader.id, leader.node.term)
                self._add(host, "Leader Completeness", (host.id, leader.id), index, "leader_lacks_entry", *values)

    def _add(
        self, host: Watched, property: str, peers: tuple[str, ...], index: int, code: str, *values: object
    ) -> None:
        reason = with_cause(host.world, (code, host.id, *values))
        broken = BrokenProperty(property, peers, index, host.node.term, host.world.now, reason)
        host.record("violation", property, broken.reason, peers, index, int(broken.term))
        self.report(broken)


def _first_difference(wanted: Sequence[Entry], found: Sequence[Entry]) -> int:
    """The place of the first entry of ``wanted`` that ``found`` has not; if there is none, the shorter length."""
    if not all(map(is_, wanted, found)):  # as a rule they are the very same
        for place, (one, other) in enumerate(zip(wanted, found)):
            if one is other or one is UNSEEN:
                continue
            if not (one[0] == other[0] and one[2] == other[2] and same(one[1], other[1])):
                return place
    return min(len(wanted), len(found))


def _ignore(broken: BrokenProperty) -> None:
    """After ``close``."""
