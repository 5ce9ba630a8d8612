"""What became of each log entry: who held it, when it was committed, and which peers discarded it.

``losses.py`` passes each recorded event (a *row*, see ``schema.py``) to ``Entries.take``, which rebuilds the log of
each peer. All copies of an entry are one ``Entry`` object. The results are shown in the frames of entries and discards,
and ``losses.py`` reads ``Entries.changed`` to find lost writes.

A run has either groupkit's Raft or *users' nodes*, with a protocol of their own. Raft's quorum is a majority of the
*named voters*, or it is *bonded*: a majority of the connected peers, so that each side of a partition can commit.

- Entries are the same if they have the same index, term and command. Under bonded quorum the term names its leader.
  But if wiped peers begin a term for the second time, its leader's entries are new.
- A user's node may edit a command in its log, in ``apply`` or to save memory. So if an entry's command changes to
  one that no call and no entry had before, it remains the same entry. Only what a leader appends is new then.
- A snapshot holds the entries that it has replaced. Its row names only the last of them, so each entry knows the one
  before it: equal entries have equal logs before them (Raft 5.3).
- A running peer *discards* the entries that it removes. A disk that is wiped or not synced only loses its copies.
- A peer that is down keeps its copies. One that leaves the group has none, but this reverts nothing.

An entry that was committed or acknowledged is *reverted* when its last copy goes, or when it is *replaced*. With named
voters the group has one committed log, its *history*. An entry is replaced when the history has another one at its
index, or at an earlier index of its log. In a correct Raft that never happens. If two peers do commit different
entries at one index, the history takes that of the leader that was elected last (``_overrules_history``). A strong
read also replaces entries, if it shows that the group goes on without them (``_take_strong_read``).

A recording may lack its beginning. Then the logs have gaps, and only the entries that were made since are listed.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.plain import Stamp, short_repr
from groupkit.timeline.analysis.state import shown_role
from groupkit.timeline.schema import KIND, PEER, TIME, is_builtin_raft

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row

ENTRY_OUTCOMES: Final = ("pending", "committed", "discarded", "reverted")
DISK_VERBS: Final = ("restart", "lose_writes")  # after these faults, a row "log" has what the disk holds
READ_KINDS: Final = frozenset({"query", "answer", "unanswered"})
WIPED, UNSYNCED, RESTARTED = "wiped", "unsynced", "restarted"  # how a disk has lost an entry


@dataclass(slots=True, eq=False)
class Leadership:
    """The time in which a peer led a term. ``end`` is None while it lasts."""

    start: float
    end: float | None = None
    voters: frozenset[str] = frozenset()  # the named voters that it counted at its start, or at its last commit


@dataclass(slots=True, eq=False, repr=False)
class Entry:
    """One log entry, and what became of it. Times are virtual seconds, or None for "not so far"."""

    index: int
    term: int
    command: Any
    leader: str | None  # None if the rows do not show who made it
    appended: float
    is_new: bool  # it was made during the recording, and not before
    identity: Sequence[Any] | None = None  # client and serial number, if its command was forwarded to the leader
    leadership: Leadership | None = None  # in which it was made, if the rows show that
    previous: Entry | None = None  # the entry before it, if that is known
    committed: float | None = None
    discarded: float | None = None  # when its last copy went
    changed: float = 0.0  # when it was last committed, lost a copy, went or came back
    is_acknowledged: bool = False  # a client was answered that its command is committed; see ``losses.py``
    is_replaced: bool = False
    held: int = 0  # how many peers hold it now
    copies: int = 0  # the highest value of ``held``
    discarded_by: tuple[str, ...] = ()
    lost_by: dict[str, str] | None = None  # peer -> how its disk has lost the entry, if it has not got it again
    committed_by: str | None = None  # the peer that committed it first

    def matches(self, term: int, command: Any) -> bool:
        """Whether a row means this entry. A user's nodes and a disk in a file have copies of the command."""
        return self.term == term and (self.command is command or short_repr(self.command) == short_repr(command))

    @property
    def is_gone(self) -> bool:
        """Whether it has no copy left, or is replaced."""
        return self.discarded is not None or self.is_replaced

    @property
    def was_promised(self) -> bool:
        """Whether it was committed or acknowledged. A wrong protocol acknowledges what it has not committed."""
        return self.committed is not None or self.is_acknowledged

    @property
    def outcome(self) -> str:
        """One of ``ENTRY_OUTCOMES``."""
        if self.is_gone and self.was_promised:
            return "reverted"
        if self.discarded is not None:
            return "discarded"
        return "pending" if self.committed is None else "committed"


class DiscardedEntry(NamedTuple):
    """An entry at the moment at which a peer discarded it."""

    at: int  # its index
    term: int
    command: Any
    was_committed: bool  # or acknowledged


class Discard(NamedTuple):
    """With the ``row`` "log", a peer has discarded these ``entries``. They are in the order of their indexes."""

    row: Row
    entries: tuple[DiscardedEntry, ...]


@dataclass(slots=True)
class _Peer:
    """The log of one peer, with the entries in its snapshot, and what else is needed to read its rows."""

    name: str
    log: dict[int, Entry] = field(default_factory=dict)  # by index
    last: int = 0
    marked: int = 0  # its committed index, as far as ``_take_committed`` has processed its entries
    agrees: int = 0  # up to this index, its log is known to be the history. Never above ``marked``
    term: int | None = None
    leader: str | None = None
    leadership: Leadership | None = None  # while it leads
    voters: frozenset[str] = frozenset()  # those in its log; empty while those of the configuration count
    installed: int = 0  # the index of the last snapshot that it got from a leader
    is_down: bool = False
    reads_disk: float | None = None  # the time of a start or crash: a "log" row of that time shows its disk
    disk_fault: str = RESTARTED  # why that row may lack entries

    def holds(self, entry: Entry) -> bool:
        return self.log.get(entry.index) is entry

    def check_again_from(self, index: int) -> None:
        self.marked, self.agrees = min(self.marked, index - 1), min(self.agrees, index - 1)

    def leads(self, term: int) -> bool:
        return self.leader == self.name and self.term in (term, None)

    def between(self, first: int, last: int) -> list[Entry]:
        """Returns the known entries from one index to another. A gap in the log may be of any length."""
        if last - first > len(self.log):
            return [self.log[index] for index in sorted(self.log) if first <= index <= last]
        return [self.log[index] for index in range(first, last + 1) if index in self.log]


class _Peers(dict[str, _Peer]):
    def __missing__(self, name: str) -> _Peer:
        peer = self[name] = _Peer(name)
        return peer


class Entries:
    """Collects the ``entries`` of a run, the first appended first, and the ``discards`` of its peers."""

    def __init__(self, meta: Mapping[str, Any]) -> None:
        self.entries: list[Entry] = []
        self.discards: dict[int, Discard] = {}  # by ``id(discard.row)``
        self.leaders: dict[int | None, str] = {}  # by term
        self.peers = _Peers()
        self.history: dict[int, Entry] = {}  # by index. Under bonded quorum there is none
        self.changed: list[Entry] = []  # an entry, each time that it is committed, loses a copy, goes or comes back
        self.is_compacted = False  # a user's node drops the beginning of its log, so positions are no indexes
        self._has_snapshots = is_builtin_raft(meta)
        self._is_bonded = meta.get("quorum") == "bonded"
        self._highest = 0  # no entry above this index is committed
        self._uncommitted: list[Entry] = []  # acknowledged entries that are not in the history, and not replaced
        self._at: dict[int, tuple[Entry, ...]] = {}  # by index, the newest first
        self._unknown = 0  # up to this index, entries may have been made before the recording
        self._changed_at: list[float] = []  # the time of each of ``changed``
        # For ``_is_edited``: the commands of calls and entries. They wait in ``_unread`` until their text is needed.
        self._unread: list[Any] = []
        self._commands: set[str] = set()
        self._first_voters = frozenset(meta.get("voters") or ())
        self._strong_reads: set[int] = set()  # the numbers of those that wait for their answer
        self._missed: dict[Entry, Leadership] = {}  # the entries that a strong read has replaced, and who served it

    @property
    def shows_losses(self) -> bool:
        """False for a user's protocol that compacts logs, or has no leader: a removed entry need not be lost."""
        return self._has_snapshots or (bool(self.leaders) and not self.is_compacted)

    def take(self, row: Row) -> None:
        """Applies the next row."""
        kind = row[KIND]
        if kind == "log":
            self._take_log(row)
        elif kind == "committed":
            self._take_committed(row)
        elif kind == "state":
            self._take_state(row)
        elif kind == "fault":
            time, _, name, verb, args = row
            if verb in DISK_VERBS:
                peer = self.peers[name]
                peer.reads_disk = time
                if args:  # a restart has an argument only with a wipe
                    peer.disk_fault = WIPED if verb == "restart" else UNSYNCED
        elif kind == "call" and not self._has_snapshots:
            _, _, _, _, event, info = row
            if event == "submitted":
                _, commands = info
                self._unread.extend(commands)
        elif kind == "join":
            self.peers[row[PEER]].reads_disk = row[TIME]
        elif kind == "leave":
            self._leave(self.peers[row[PEER]], row[TIME])
        elif kind == "voters":
            self._take_voters(row)
        elif kind in READ_KINDS:
            self._take_read(row)

    def _take_voters(self, row: Row) -> None:
        _, _, name, voters, _ = row
        self.peers[name].voters = frozenset(voters)

    def _take_read(self, row: Row) -> None:
        match row:
            case (_, "query", _, number, "strong", _):
                self._strong_reads.add(number)
            case (_, "unanswered", _, number, _):
                self._strong_reads.discard(number)
            case (time, "answer", name, number, _) if number in self._strong_reads:
                self._strong_reads.remove(number)
                if leader := self.peers.get(self.peers[name].leader or ""):
                    self._take_strong_read(leader, time)

    def _take_state(self, row: Row) -> None:
        time, _, name, role, term, leader = row
        peer, leads = self.peers[name], shown_role(name, role, leader) == "leader"
        if peer.leadership is not None and not (leads and term == peer.term):
            peer.leadership.end, peer.leadership = time, None
        if leads and peer.leadership is None:
            peer.leadership = Leadership(time, voters=peer.voters or self._first_voters)
        peer.term, peer.leader, peer.is_down = term, name if leads else leader, role == "down"
        if peer.leader is not None:
            self.leaders.setdefault(term, peer.leader)

    def _take_log(self, row: Row) -> None:
        time, _, name, first, recorded, _, last = row
        peer = self.peers[name]
        from_disk, peer.reads_disk = peer.reads_disk == time, None
        # A row without entries cuts the log, or installs a snapshot.
        if from_disk or first <= peer.last or not recorded:
            self._replace(peer, row, from_disk)
        else:  # fast path: the row only appends
            for one in recorded:
                self._add(peer, self._entry(peer, first, one, time, False), time)
                first += 1
        peer.last, peer.disk_fault = last, RESTARTED

    def _replace(self, peer: _Peer, row: Row, from_disk: bool) -> None:
        """Applies a row "log" that may remove entries, or that has a snapshot.

        The row replaces the log from the index ``first`` on by ``recorded``, a list of (term, command, identity). Then
        the log ends at ``last``. For example, first=8, no entries and last=7 cuts a log of 9 entries. For a log of 3
        entries, the same row means a snapshot up to index 7, so the peer gains the entries 4 to 7.
        ``from_disk``: the row shows the peer's disk after a start or crash. What it lacks is lost, not discarded.
        """
        time, _, _, first, recorded, last_term, last = row
        if self._has_snapshots and from_disk and recorded and last == peer.last and last in peer.log:
            term, command, _ = recorded[-1]
            if peer.log[last].matches(term, command):
                return  # the log ends as before the restart, so it is unchanged
        added = [self._entry(peer, index, one, time, from_disk) for index, one in enumerate(recorded, first)]
        removed = peer.between(first, peer.last)
        if self._has_snapshots and (from_disk or not added):
            # The log before ``first`` may be a snapshot now, which can stand for other entries than the peer had.
            base = added[0].previous if added else self._last_of_snapshot(peer, last, last_term, from_disk)
            lacking, replaced = self._follow_snapshot(peer, first - 1, base)
            added, removed = lacking + added, replaced + removed
            if from_disk:
                peer.installed = min(peer.installed, last)
            elif lacking:
                peer.installed = last
        if not added and last not in peer.log:  # the log ends with an entry that no row has shown
            self._unknown = max(self._unknown, last)
        kept = set(added).intersection(removed)
        removed = [entry for entry in removed if entry not in kept]
        for entry in removed:
            self._remove(peer, entry, time)
        for entry in added:
            if entry not in kept:
                self._add(peer, entry, time)
        if from_disk:
            for entry in removed:
                entry.lost_by = {**(entry.lost_by or {}), peer.name: peer.disk_fault}
        else:
            self._note_discard(peer, row, removed)
            if removed and peer.leadership is not None and not self._has_snapshots:
                self.is_compacted = True  # a leader has no other reason to remove entries (Raft 5.3)

    def _entry(self, peer: _Peer, index: int, recorded: Sequence[Any], time: float, from_disk: bool) -> Entry:
        """Returns the entry that a row has at an index. It is made if no log has had it."""
        term, command, identity = recorded
        others = self._at.get(index, ())
        is_author = not from_disk and peer.leads(term)  # only the leader of a term makes its entries
        if len(others) > 1:  # of equal entries, prefer that of the log from which this one has come
            source = peer if from_disk else self.peers.get(peer.leader or "", peer)
            if (known := source.log.get(index)) is not None and known.matches(term, command):
                return known
        for entry in others:
            if entry.matches(term, command) and not (is_author and self._is_made_again(entry, peer)):
                return entry
        if not self._has_snapshots:  # a user's node: this may be a known entry with an edited command
            own = peer.log.get(index)
            originals = [own] if is_author or from_disk else [own, *others]
            for original in originals:
                if original is not None and original.term == term and self._is_edited(command):
                    return original
            self._unread.append(command)
        # Under bonded quorum, a term is a ``Stamp``: an int that also names its leader.
        leader = term.leader if type(term) is Stamp else peer.name if is_author else None
        is_new = is_author or (not from_disk and index > self._unknown)
        entry = Entry(index, term, command, leader, time, is_new, identity, peer.leadership if is_author else None)
        self._at[index] = (entry, *others)
        self.entries.append(entry)
        return entry

    def _is_made_again(self, entry: Entry, leader: _Peer) -> bool:
        """Whether a leader that appends an equal entry makes a new one: after wipes, a term can begin a second time."""
        if not entry.held:
            return True
        # A peer that was not wiped may still hold it. A user's protocol could have fetched it from there; Raft cannot.
        return self._has_snapshots and entry.leadership is not None and entry.leadership.end is not None

    def _is_edited(self, command: Any) -> bool:
        """Whether a node has edited this command: no call or entry had it before, or the node has set it to None."""
        self._commands.update(map(short_repr, self._unread))
        self._unread.clear()
        return command is None or short_repr(command) not in self._commands

    def _last_of_snapshot(self, peer: _Peer, index: int, term: int, from_disk: bool) -> Entry | None:
        """Returns the entry at which a log ends, if it is known.

        Under bonded quorum, two leaders of one term can each have an entry at ``index``, and the row names no leader.
        Then the source of the snapshot decides: the peer's own disk, or its leader."""
        source = peer if from_disk else self.peers.get(peer.leader or "")
        sources = [source] if source else [other for other in self.peers.values() if other.leader == other.name]
        fitting = [entry for entry in self._at.get(index, ()) if int(entry.term) == term]

        if from_disk and index < peer.installed:  # the disk has lost that snapshot, and has what it had replaced
            fitting = [entry for entry in fitting if peer.name in entry.discarded_by] or fitting

        # Prefer the entry of the source, then one that is new to this peer, then a committed one.
        def rank(entry: Entry) -> tuple[bool, bool, bool]:
            is_held = any(other.log.get(index) is entry for other in sources)
            return is_held, peer.log.get(index) is not entry, entry.committed is not None

        return max(fitting, key=rank, default=None)

    def _follow_snapshot(self, peer: _Peer, index: int, entry: Entry | None) -> tuple[list[Entry], list[Entry]]:
        """Returns what a log gains and what it loses up to ``index``, if it has a snapshot that ends with ``entry``."""
        lacking, top = [], index
        while entry is not None and peer.log.get(index) is not entry:
            lacking.append(entry)
            entry, index = entry.previous, index - 1
        replaced = peer.between(index + 1, top)
        if entry is None:  # the rest of the snapshot is older than the recording, so it has no new entry
            replaced = [old for old in peer.between(1, index) if old.is_new] + replaced
        return lacking[::-1], replaced

    def _add(self, peer: _Peer, entry: Entry, time: float) -> None:
        peer.log[entry.index] = entry
        if entry.index <= peer.marked:
            peer.check_again_from(entry.index)
        if entry.previous is None:
            entry.previous = peer.log.get(entry.index - 1)
        entry.held += 1
        if entry.discarded is not None:  # a message or a disk has brought it back
            entry.discarded = None
            self._note_change(entry, time)
        if entry.lost_by:
            entry.lost_by = {name: fault for name, fault in entry.lost_by.items() if name != peer.name}
        if self._is_bonded and peer.name in entry.discarded_by:  # its log has won after all
            self.set_replaced(entry, False, time)
        if entry.held > entry.copies:
            entry.copies = entry.held

    def _remove(self, peer: _Peer, entry: Entry, time: float) -> None:
        del peer.log[entry.index]
        entry.held -= 1
        if not entry.held:
            entry.discarded = time
        self._note_change(entry, time)

    def _note_discard(self, peer: _Peer, row: Row, removed: list[Entry]) -> None:
        _, _, _, _, recorded, _, _ = row
        leader = self.peers.get(peer.leader or "")
        # A snapshot also removes the entries after it. If the leader holds them, it may send them again: no discard.
        if self._has_snapshots and not recorded and leader is not None:
            removed = [entry for entry in removed if leader.log.get(entry.index) is not entry]
        for entry in removed:
            if peer.name not in entry.discarded_by:
                entry.discarded_by += (peer.name,)
        if removed:
            dropped = [DiscardedEntry(one.index, one.term, one.command, one.was_promised) for one in removed]
            self.discards[id(row)] = Discard(row, tuple(dropped))

    def _take_committed(self, row: Row) -> None:
        time, _, name, index = row
        peer, index = self.peers[name], int(index)
        # A leader commits beyond the end of its log only if it has dropped the beginning.
        if peer.leadership is not None and index > peer.last and not self._has_snapshots:
            self.is_compacted = True
        # The peer's log differs from the history, and now overrules it: process its entries from the difference again.
        if peer.agrees < peer.marked and self._overrules_history(peer):
            peer.marked = peer.agrees
        if index == peer.marked + 1 and index in peer.log:  # fast path: one more entry is committed
            entries = [peer.log[index]]
        elif index > peer.marked:
            entries = peer.between(peer.marked + 1, index)
        else:
            return
        for entry in entries:
            if entry.committed is None:
                entry.committed, entry.committed_by = time, name
                self._note_change(entry, time)
        if peer.leadership is not None and peer.voters:
            peer.leadership.voters = peer.voters
        if self._is_bonded and self._missed:
            self._bring_back(entries, time)
        agrees = index if self._is_bonded or self.is_compacted else self._add_to_history(peer, entries, index, time)
        peer.marked, peer.agrees = index, agrees
        if index > self._highest:
            self._highest = max(self._highest, min(index, peer.last))

    # -- the history

    def _add_to_history(self, peer: _Peer, entries: list[Entry], index: int, time: float) -> int:
        """Applies that a peer has committed ``entries``, up to ``index``. Returns its new value of ``agrees``."""
        agrees = index if peer.agrees == peer.marked else peer.agrees
        for entry in entries:
            other = self.history.get(entry.index)
            if other is entry:
                continue
            # ``agrees == index``: the peer's log equals the history before this entry. Then it wins a conflict if the
            # other entry is gone, or if the peer overrules the history. Otherwise its own entry is replaced.
            if other is not None and agrees == index and (other.is_gone or self._overrules_history(peer)):
                self._replace_history(peer, entry.index, time)
            elif other is not None or agrees < index or self._stays_missed(entry, peer):
                agrees = min(agrees, entry.index - 1)
                self.set_replaced(entry, True, time)
                continue
            self.history[entry.index] = entry
            self.set_replaced(entry, False, time)
        if self._uncommitted:
            self._check_uncommitted(time)
        return agrees

    def _overrules_history(self, peer: _Peer) -> bool:
        """Whether a peer leads, and the end of the history is not held by a later leader, or a peer that awaits one."""
        if peer.leadership is None:
            return False
        end = self._end_of_history()
        if end is None:
            return True
        for other in self.peers.values():
            if other.leadership is not None:
                is_later = other.leadership.start > peer.leadership.start and (other.term or 0) >= (peer.term or 0)
            else:  # an election on the other side of a split does not give the history back to the old leader
                is_later = not other.is_down and end.term > (peer.term or 0) and end.appended > peer.leadership.start
            if is_later and other.holds(end):
                return False
        return True

    def _end_of_history(self) -> Entry | None:
        """Returns the last entry of the history that is not gone. A rival may have committed beyond it."""
        index = self._highest
        while index in self._at and (index not in self.history or self.history[index].is_gone):
            index -= 1
        return self.history.get(index)

    def _replace_history(self, peer: _Peer, first: int, time: float) -> None:
        """Removes the entries from the index ``first`` on from the history, except those that ``peer`` holds."""
        for index in range(first, self._highest + 1):
            if index in self.history and not peer.holds(self.history[index]):
                self.set_replaced(self.history.pop(index), True, time)
        for other in self.peers.values():
            other.check_again_from(first)

    def _check_uncommitted(self, time: float) -> None:
        """Finds the acknowledged entries that were never committed, and are replaced now."""
        undecided = []
        for entry in self._uncommitted:
            # Go back in the entry's log to an index that the history has. If the two differ there, it is replaced.
            earlier: Entry | None = entry
            while earlier is not None and earlier.index not in self.history:
                earlier = earlier.previous
            if earlier is not None and self.history[earlier.index] is not earlier:
                self.set_replaced(entry, True, time)
            elif earlier is not entry and not entry.is_gone:
                undecided.append(entry)
        self._uncommitted = undecided

    def acknowledge(self, entry: Entry, time: float) -> None:
        """Notes that a client was answered that the command of ``entry`` is committed."""
        entry.is_acknowledged = True
        if self._is_bonded:
            self.set_replaced(entry, False, time)
        elif entry.committed is None:
            self._uncommitted.append(entry)
            self._check_uncommitted(time)
        if entry.is_gone:
            self._note_change(entry, time)

    def set_replaced(self, entry: Entry, is_replaced: bool, time: float) -> None:
        """Notes whether other entries have taken the place of ``entry``."""
        if entry.is_replaced != is_replaced:
            entry.is_replaced = is_replaced
            self._note_change(entry, time)

    def highest_committed(self) -> int:
        """Returns the highest index with an entry that is committed, and not reverted."""
        index = self._highest
        while index in self._at and not any(entry.outcome == "committed" for entry in self._at[index]):
            index -= 1
        return index

    def at(self, index: int) -> tuple[Entry, ...]:
        """Returns all entries that any log has had at an index, the newest first."""
        return self._at.get(index, ())

    # -- strong reads

    def _take_strong_read(self, leader: _Peer, time: float) -> None:
        """Replaces the committed entries that the group does not have, now that ``leader`` has served a strong read."""
        if leader.leadership is None:
            return
        if self._is_bonded:  # a side that still runs has its own history
            for entry in self._held_only_by_dead():
                self._missed[entry] = leader.leadership
                self.set_replaced(entry, True, time)
                for peer in self.peers.values():
                    peer.check_again_from(entry.index)
        elif (missed := self.history.get(leader.last + 1)) is not None:
            made = missed.appended if missed.leadership is None else missed.leadership.start
            if made < leader.leadership.start:  # otherwise a former leader gave a stale answer, and nothing is lost
                self._missed[missed] = leader.leadership
                self._replace_history(leader, missed.index, time)

    def _held_only_by_dead(self) -> list[Entry]:
        """Returns the committed entries that are not replaced yet, and whose copies are all on peers that are down."""
        running, found = [peer for peer in self.peers.values() if not peer.is_down], []
        for peer in self.peers.values():
            entry = peer.log.get(peer.last) if peer.is_down else None
            while entry is not None and entry.is_new and not entry.is_replaced:
                if any(other.holds(entry) for other in running):
                    break
                if entry.was_promised:
                    found.append(entry)
                entry = entry.previous
        return found

    def _stays_missed(self, entry: Entry, peer: _Peer) -> bool:
        """Whether a leader that has served a read without ``entry`` still leads, and ``peer`` is no later leader."""
        served = self._missed.get(entry)
        if served is None or served.end is not None:
            return False
        return peer.leadership is None or peer.leadership.start < served.start

    def _bring_back(self, committed: list[Entry], time: float) -> None:
        """Under bonded quorum: entries that a read has missed count again when a running peer commits them."""
        for entry in committed:
            if self._missed.pop(entry, None):
                self.set_replaced(entry, False, time)

    # -- leaving, and what has changed

    def _leave(self, peer: _Peer, time: float) -> None:
        del self.peers[peer.name]
        if peer.leadership is not None:
            peer.leadership.end = time
        for entry in list(peer.log.values()):
            if entry.committed is None:
                self._remove(peer, entry, time)
            else:
                entry.held -= 1

    def _note_change(self, entry: Entry, time: float) -> None:
        entry.changed = time
        self.changed.append(entry)
        self._changed_at.append(time)

    def open_at(self, start: float) -> set[Entry]:
        """Returns the entries that are pending, or that have changed since ``start``."""
        found = set(self.changed[bisect_left(self._changed_at, start) :])
        for peer in self.peers.values():
            found.update(entry for entry in peer.between(peer.marked + 1, peer.last) if entry.committed is None)
        return found
