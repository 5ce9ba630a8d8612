"""Tracks what happened to each log entry: which peers held it, when it was committed, and which peers discarded it.

``losses.py`` passes each recorded event (a *row*, see ``schema.py``) to ``Entries.take``, which reconstructs the log of
each peer. A single ``Entry`` object represents all copies of an entry. The results appear in the DataFrames of entries
and discards, and ``losses.py`` reads ``Entries.changed`` to find lost writes.

A run uses either the built-in Raft or *user-defined nodes*, which implement their own protocol. Raft's quorum is either
a majority of the configured voters, or it is *bonded*: a majority of the connected peers, which allows each side of a
partition to commit. The logs are reconstructed according to these rules:

- Two entries are the same if they have the same index, term and command. With a bonded quorum, the term also identifies
  its leader. As an exception, if wiped peers start a term for the second time, its leader's entries are new.
- A user-defined node may edit a command in its log, for example in ``apply`` or to save memory. If an entry's command
  changes to a value not seen in any earlier request or entry, it is therefore treated as the same entry. However,
  an entry that a leader appends to its own log is still new.
- A snapshot counts as holding the entries that it covers. Its row identifies only the last of them, so each ``Entry``
  links to its predecessor. This works because logs that share an entry also share all earlier ones (Raft paper, 5.3).
- A running peer *discards* the entries that it removes from its log. Copies that vanish because a disk was wiped or had
  not synced are not discards.
- A peer that is down keeps its copies. A peer that leaves the group has none, but leaving does not revert committed
  entries.

With configured voters, the group has a single committed log, called its *history*. An entry is *replaced* when the
history has a different entry at its index, or differs from its log at an earlier index. An entry that was committed or
acknowledged is *reverted* when it is replaced, or when its last copy disappears. Correct Raft with intact disks never
replaces such an entry. If two peers do commit different entries at the same index, the history takes the entry of the
most recently elected leader (see ``_overrules_history``). A strong read also marks entries as replaced if it shows that
the group is continuing without them (see ``_take_strong_read``).

If the beginning of a recording is missing, the reconstructed logs have gaps, and only entries created during the
remaining part are listed.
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
DISK_VERBS: Final = ("restart", "lose_writes")  # After these faults, a "log" row shows the contents of the disk.
READ_KINDS: Final = frozenset({"query", "answer", "unanswered"})
WIPED, UNSYNCED, RESTARTED = "wiped", "unsynced", "restarted"  # the ways in which a disk can lose an entry


@dataclass(slots=True, eq=False)
class Leadership:
    """The interval during which a peer was the leader of a term. ``end`` is None while it is still the leader."""

    start: float
    end: float | None = None
    voters: frozenset[str] = frozenset()  # the leader's voter set when it was elected, or at its latest commit


@dataclass(slots=True, eq=False, repr=False)
class Entry:
    """One log entry, and what happened to it. Times are in virtual seconds, or None if the event has not happened."""

    index: int
    term: int
    command: Any
    leader: str | None  # the peer that created the entry, or None if the rows do not show this
    appended: float
    is_new: bool  # whether the entry was created during the recording, rather than before it
    identity: Sequence[Any] | None = None  # client and serial number, if its command was forwarded to the leader
    leadership: Leadership | None = None  # the leadership during which it was created, if known
    previous: Entry | None = None  # the entry before it, if that is known
    committed: float | None = None
    discarded: float | None = None  # when its last copy disappeared
    changed: float = 0.0  # when its status last changed; see ``Entries.changed``
    is_acknowledged: bool = False  # whether a client was told that its command is committed; see ``losses.py``
    is_replaced: bool = False
    held: int = 0  # how many peers hold it now
    copies: int = 0  # the highest value of ``held``
    discarded_by: tuple[str, ...] = ()
    # For each peer whose disk lost the entry, and which has not received it again: how the entry was lost.
    lost_by: dict[str, str] | None = None
    committed_by: str | None = None  # the peer that committed it first

    def matches(self, term: int, command: Any) -> bool:
        """Whether a recorded term and command denote this entry.

        Commands are also compared by their text, because user-defined nodes and file-backed disks hold copies of them.
        """
        return self.term == term and (self.command is command or short_repr(self.command) == short_repr(command))

    @property
    def is_gone(self) -> bool:
        """Whether the entry has no copies left, or has been replaced."""
        return self.discarded is not None or self.is_replaced

    @property
    def was_promised(self) -> bool:
        """Whether the entry was committed or acknowledged. A buggy protocol can acknowledge an uncommitted entry."""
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
    """A log entry as it was when a peer discarded it."""

    at: int  # its index
    term: int
    command: Any
    was_committed: bool  # whether it had been committed or acknowledged


class Discard(NamedTuple):
    """The ``entries`` that a peer discarded, in index order, and the "log" ``row`` in which it did so."""

    row: Row
    entries: tuple[DiscardedEntry, ...]


@dataclass(slots=True)
class _Peer:
    """One peer's reconstructed log, including entries in its snapshot, and the state needed to interpret its rows."""

    name: str
    log: dict[int, Entry] = field(default_factory=dict)  # by index
    last: int = 0
    marked: int = 0  # the commit index up to which ``_take_committed`` has processed the log
    agrees: int = 0  # The log is known to match the history up to this index, which never exceeds ``marked``.
    term: int | None = None
    leader: str | None = None
    leadership: Leadership | None = None  # set while the peer is a leader
    voters: frozenset[str] = frozenset()  # the voter set in its log; empty while the initial configuration applies
    installed: int = 0  # the index of the last snapshot that it got from a leader
    is_down: bool = False
    # The time of a start or crash. A "log" row with this time shows the contents of the disk.
    reads_disk: float | None = None
    disk_fault: str = RESTARTED  # why that row may lack entries

    def holds(self, entry: Entry) -> bool:
        return self.log.get(entry.index) is entry

    def check_again_from(self, index: int) -> None:
        self.marked, self.agrees = min(self.marked, index - 1), min(self.agrees, index - 1)

    def leads(self, term: int) -> bool:
        return self.leader == self.name and self.term in (term, None)

    def between(self, first: int, last: int) -> list[Entry]:
        """Returns the known entries from index ``first`` to ``last``, inclusive. The log may have gaps of any size."""
        if last - first > len(self.log):
            return [self.log[index] for index in sorted(self.log) if first <= index <= last]
        return [self.log[index] for index in range(first, last + 1) if index in self.log]


class _Peers(dict[str, _Peer]):
    def __missing__(self, name: str) -> _Peer:
        peer = self[name] = _Peer(name)
        return peer


class Entries:
    """Collects the ``entries`` of a run, in the order in which they were appended, and the peers' ``discards``."""

    def __init__(self, meta: Mapping[str, Any]) -> None:
        self.entries: list[Entry] = []
        self.discards: dict[int, Discard] = {}  # by ``id(discard.row)``
        self.leaders: dict[int | None, str] = {}  # by term
        self.peers = _Peers()
        self.history: dict[int, Entry] = {}  # Keyed by index. It stays empty with a bonded quorum.
        # An entry is appended here each time it is committed, loses a copy, is replaced or is restored.
        self.changed: list[Entry] = []
        # Whether a user-defined node has dropped the start of its log, so that list positions are not log indexes.
        self.is_compacted = False
        self._has_snapshots = is_builtin_raft(meta)
        self._is_bonded = meta.get("quorum") == "bonded"
        self._highest = 0  # no entry above this index is committed
        self._uncommitted: list[Entry] = []  # acknowledged entries that are neither in the history nor replaced
        self._at: dict[int, tuple[Entry, ...]] = {}  # by index, the newest first
        self._unknown = 0  # entries up to this index may have been created before the recording began
        self._changed_at: list[float] = []  # the time of each item in ``changed``
        # The commands seen in requests and entries, for ``_is_edited``. They stay in ``_unread`` until they need to be
        # converted to text.
        self._unread: list[Any] = []
        self._commands: set[str] = set()
        self._first_voters = frozenset(meta.get("voters") or ())
        self._strong_reads: set[int] = set()  # the numbers of the strong reads that are still pending
        # Maps each entry that a strong read marked as replaced to the leadership that served the read.
        self._missed: dict[Entry, Leadership] = {}

    @property
    def shows_losses(self) -> bool:
        """Whether the removal of an entry can be interpreted as a loss.

        This is False for a user-defined protocol that compacts its logs or has had no leader.
        """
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
            _, _, name, voters, _ = row
            self.peers[name].voters = frozenset(voters)
        elif kind in READ_KINDS:
            self._take_read(row)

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
        # A row without entries truncates the log or installs a snapshot.
        if from_disk or first <= peer.last or not recorded:
            self._replace(peer, row, from_disk)
        else:  # fast path: the row only appends
            for one in recorded:
                self._add(peer, self._entry(peer, first, one, time, False), time)
                first += 1
        peer.last, peer.disk_fault = last, RESTARTED

    def _replace(self, peer: _Peer, row: Row, from_disk: bool) -> None:
        """Applies a "log" row that may remove entries or install a snapshot.

        The row replaces the log from index ``first`` onwards with ``recorded``, a list of (term, command, identity).
        Afterwards, the log ends at ``last``. For example, a row with first=8, no entries and last=7 truncates a log of
        9 entries. For a log of 3 entries, the same row means a snapshot up to index 7, so the peer gains the entries
        from 4 to 7.

        ``from_disk`` is true if the row shows the peer's disk after a start or crash. Entries missing from such a row
        were lost rather than discarded.
        """
        time, _, _, first, recorded, last_term, last = row
        if self._has_snapshots and from_disk and recorded and last == peer.last and last in peer.log:
            term, command, _ = recorded[-1]
            if peer.log[last].matches(term, command):
                return  # The log ends with the same entry as before the restart, so it is unchanged.
        added = [self._entry(peer, index, one, time, from_disk) for index, one in enumerate(recorded, first)]
        removed = peer.between(first, peer.last)
        if self._has_snapshots and (from_disk or not added):
            # The log before ``first`` may now be a snapshot, which can cover different entries than the peer had.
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
                self.is_compacted = True  # A leader has no other reason to remove entries (Raft paper, 5.3).

    def _entry(self, peer: _Peer, index: int, recorded: Sequence[Any], time: float, from_disk: bool) -> Entry:
        """Returns the ``Entry`` for an item of a "log" row, creating it if no log has contained it before."""
        term, command, identity = recorded
        others = self._at.get(index, ())
        is_author = not from_disk and peer.leads(term)  # Only the leader of a term creates that term's entries.
        if len(others) > 1:  # If several entries match, prefer the one in the log that this copy came from.
            source = peer if from_disk else self.peers.get(peer.leader or "", peer)
            if (known := source.log.get(index)) is not None and known.matches(term, command):
                return known
        for entry in others:
            if entry.matches(term, command) and not (is_author and self._is_made_again(entry, peer)):
                return entry
        if not self._has_snapshots:  # For a user-defined node, this may be a known entry with an edited command.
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
        """Whether a leader that appends an entry equal to ``entry`` is creating a new one.

        This can happen because a term can start for a second time after disks are wiped.
        """
        if not entry.held:
            return True
        # A peer that was not wiped may still hold the entry. A user-defined protocol could have fetched it from that
        # peer, but Raft cannot.
        return self._has_snapshots and entry.leadership is not None and entry.leadership.end is not None

    def _is_edited(self, command: Any) -> bool:
        """Whether a node appears to have edited this command: it is None, or no earlier request or entry had it."""
        self._commands.update(map(short_repr, self._unread))
        self._unread.clear()
        return command is None or short_repr(command) not in self._commands

    def _last_of_snapshot(self, peer: _Peer, index: int, term: int, from_disk: bool) -> Entry | None:
        """Returns the entry at ``index`` with which a truncated log or a snapshot ends, or None if it is unknown.

        With a bonded quorum, two leaders of the same term can each have an entry at ``index``, and the row does not
        identify the leader. The source of the snapshot then decides: either the peer's own disk, or its leader.
        """
        source = peer if from_disk else self.peers.get(peer.leader or "")
        sources = [source] if source else [other for other in self.peers.values() if other.leader == other.name]
        fitting = [entry for entry in self._at.get(index, ()) if int(entry.term) == term]

        if from_disk and index < peer.installed:  # The disk lost the snapshot, and holds the entries from before it.
            fitting = [entry for entry in fitting if peer.name in entry.discarded_by] or fitting

        # Prefer the entry that the source holds, then one that is new to this peer, then a committed one.
        def rank(entry: Entry) -> tuple[bool, bool, bool]:
            is_held = any(other.log.get(index) is entry for other in sources)
            return is_held, peer.log.get(index) is not entry, entry.committed is not None

        return max(fitting, key=rank, default=None)

    def _follow_snapshot(self, peer: _Peer, index: int, entry: Entry | None) -> tuple[list[Entry], list[Entry]]:
        """Returns the entries that a log gains and loses up to ``index`` from a snapshot ending in ``entry``."""
        lacking, top = [], index
        while entry is not None and peer.log.get(index) is not entry:
            lacking.append(entry)
            entry, index = entry.previous, index - 1
        replaced = peer.between(index + 1, top)
        if entry is None:  # The rest of the snapshot predates the recording, so it cannot cover any new entry.
            replaced = [old for old in peer.between(1, index) if old.is_new] + replaced
        return lacking[::-1], replaced

    def _add(self, peer: _Peer, entry: Entry, time: float) -> None:
        peer.log[entry.index] = entry
        if entry.index <= peer.marked:
            peer.check_again_from(entry.index)
        if entry.previous is None:
            entry.previous = peer.log.get(entry.index - 1)
        entry.held += 1
        if entry.discarded is not None:  # A message or a disk has restored the entry.
            entry.discarded = None
            self._note_change(entry, time)
        if entry.lost_by:
            entry.lost_by = {name: fault for name, fault in entry.lost_by.items() if name != peer.name}
        if self._is_bonded and peer.name in entry.discarded_by:  # The log with this entry has won after all.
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
        # Installing a snapshot also removes the entries after it. Those that the leader holds may be sent again, so
        # they do not count as discarded.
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
        # A leader can commit beyond the end of its log only if it has dropped the start of the log.
        if peer.leadership is not None and index > peer.last and not self._has_snapshots:
            self.is_compacted = True
        # If the peer's log differs from the history and now overrules it, reprocess the log from where they differ.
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
        """Updates the history with the ``entries`` that a peer has committed, up to ``index``.

        Returns the new value for ``peer.agrees``.
        """
        agrees = index if peer.agrees == peer.marked else peer.agrees
        for entry in entries:
            other = self.history.get(entry.index)
            if other is entry:
                continue
            # If ``agrees == index``, the peer's log matches the history before this entry. The peer then wins a
            # conflict if the other entry is gone, or if it overrules the history. Otherwise, its own entry is replaced.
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
        """Whether the log of ``peer`` takes precedence over the history when the two conflict.

        The peer must be a leader. In addition, the last entry of the history must not be held by a more recent leader.
        If that entry was created in a later term, after ``peer`` was elected, it must not be held by a running
        non-leader either.
        """
        if peer.leadership is None:
            return False
        end = self._end_of_history()
        if end is None:
            return True
        for other in self.peers.values():
            if other.leadership is not None:
                is_later = other.leadership.start > peer.leadership.start and (other.term or 0) >= (peer.term or 0)
            else:  # An election on the other side of a partition must not hand the history back to the old leader.
                is_later = not other.is_down and end.term > (peer.term or 0) and end.appended > peer.leadership.start
            if is_later and other.holds(end):
                return False
        return True

    def _end_of_history(self) -> Entry | None:
        """Returns the last entry in the history that is not gone. A rival leader may have committed beyond it."""
        index = self._highest
        while index in self._at and (index not in self.history or self.history[index].is_gone):
            index -= 1
        return self.history.get(index)

    def _replace_history(self, peer: _Peer, first: int, time: float) -> None:
        """Removes the entries from index ``first`` onwards from the history, except for those that ``peer`` holds."""
        for index in range(first, self._highest + 1):
            if index in self.history and not peer.holds(self.history[index]):
                self.set_replaced(self.history.pop(index), True, time)
        for other in self.peers.values():
            other.check_again_from(first)

    def _check_uncommitted(self, time: float) -> None:
        """Checks each entry that was acknowledged but never committed, and marks it if it has been replaced."""
        undecided = []
        for entry in self._uncommitted:
            # Walk back through the entry's log to an index that is in the history. If the two differ at that index, the
            # entry has been replaced.
            earlier: Entry | None = entry
            while earlier is not None and earlier.index not in self.history:
                earlier = earlier.previous
            if earlier is not None and self.history[earlier.index] is not earlier:
                self.set_replaced(entry, True, time)
            elif earlier is not entry and not entry.is_gone:
                undecided.append(entry)
        self._uncommitted = undecided

    def acknowledge(self, entry: Entry, time: float) -> None:
        """Records that a client was told that the command in ``entry`` is committed."""
        entry.is_acknowledged = True
        if self._is_bonded:
            self.set_replaced(entry, False, time)
        elif entry.committed is None:
            self._uncommitted.append(entry)
            self._check_uncommitted(time)
        if entry.is_gone:
            self._note_change(entry, time)

    def set_replaced(self, entry: Entry, is_replaced: bool, time: float) -> None:
        """Sets whether ``entry`` has been replaced by other entries, and records the change if there is one."""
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
        """Marks committed entries as replaced if ``leader`` has just served a strong read without having them."""
        if leader.leadership is None:
            return
        if self._is_bonded:  # A side that is still running keeps its own history.
            for entry in self._held_only_by_dead():
                self._missed[entry] = leader.leadership
                self.set_replaced(entry, True, time)
                for peer in self.peers.values():
                    peer.check_again_from(entry.index)
        elif (missed := self.history.get(leader.last + 1)) is not None:
            made = missed.appended if missed.leadership is None else missed.leadership.start
            if made < leader.leadership.start:  # Otherwise, an old leader served a stale read, and nothing is lost.
                self._missed[missed] = leader.leadership
                self._replace_history(leader, missed.index, time)

    def _held_only_by_dead(self) -> list[Entry]:
        """Returns the committed or acknowledged entries, not yet replaced, that only peers that are down still hold."""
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
        """Whether ``entry``, which a strong read missed, should stay replaced even though ``peer`` has committed it.

        It stays replaced as long as the leader that served the read is still leading, unless ``peer`` is a more recent
        leader.
        """
        served = self._missed.get(entry)
        if served is None or served.end is not None:
            return False
        return peer.leadership is None or peer.leadership.start < served.start

    def _bring_back(self, committed: list[Entry], time: float) -> None:
        """Restores entries that a strong read missed, once a running peer commits them (bonded quorum only)."""
        for entry in committed:
            if self._missed.pop(entry, None):
                self.set_replaced(entry, False, time)

    # -- peers leaving the group, and change tracking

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
