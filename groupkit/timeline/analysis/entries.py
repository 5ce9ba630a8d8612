"""What became of each log entry: who held it, when it was committed, and which peers discarded it.

``Entries`` follows the log of each peer through the rows "log", and counts the copies of each entry.

- Entries are the same if they have the same index, term and command. Under bonded quorum the term names its leader.
- A user's node may edit a command in its log, in ``apply`` or to save memory. So a command that no client has sent and
  no entry has is no new entry, unless a leader appends it.
- A snapshot holds the entries that it has replaced. Its row names only the last of them, so each entry knows the one
  before it: equal entries have equal logs before them (Raft 5.3).
- A running peer *discards* the entries that it removes. A disk that is wiped or not synced only loses its copies.
- A peer that is down keeps its copies. One that leaves the group has none, but this reverts nothing.

A recording may lack its beginning. Then the logs have gaps, and only the entries that were made since are listed.
``Timeline.last`` has the whole run at hand, and passes on what is missing (``hand_over``).

Sentences, marks and the panel of the logs all show the same ``Discard``, which ``with_discards`` puts among the rows.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final, NamedTuple
from weakref import WeakKeyDictionary

from groupkit.internal.garbage import collector_paused
from groupkit.plain import Stamp, short_repr
from groupkit.timeline.analysis.incremental import ReaderCache
from groupkit.timeline.analysis.state import shown_role
from groupkit.timeline.schema import KIND, PEER, TIME

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder, Row

ENTRY_OUTCOMES: Final = ("pending", "committed", "discarded", "reverted")
DISK_VERBS: Final = ("restart", "lose_writes")  # after these faults, a row "log" has what the disk holds


@dataclass(slots=True, eq=False, repr=False)
class Entry:
    """One log entry, and what became of it. Times are virtual seconds, or None for "not so far"."""

    index: int
    term: int
    command: Any
    leader: str | None  # None if the rows do not show who made it
    appended: float
    is_new: bool  # it was made during the recording, and not before
    previous: Entry | None = None  # the entry before it, if that is known
    committed: float | None = None
    discarded: float | None = None  # when its last copy went
    held: int = 0  # by so many peers now
    copies: int = 0  # the highest value of ``held``
    discarded_by: tuple[str, ...] = ()

    def matches(self, term: int, command: Any) -> bool:
        """Whether a row means this entry. A user's nodes and a disk in a file have copies of the command."""
        return self.term == term and (self.command is command or short_repr(self.command) == short_repr(command))

    @property
    def outcome(self) -> str:
        """One of ``ENTRY_OUTCOMES``."""
        if self.discarded is None:
            return "pending" if self.committed is None else "committed"
        return "discarded" if self.committed is None else "reverted"


class DiscardedEntry(NamedTuple):
    """An entry at the moment at which a peer discarded it."""

    at: int  # its index
    term: int
    command: Any
    was_committed: bool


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
    marked: int = 0  # up to this index, its entries have their time of commit
    term: int | None = None
    leader: str | None = None
    reads_disk: float | None = None  # the moment at which its next row "log" comes from its disk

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
    """A reader for the ``entries`` of a run in the order of their making, and for the ``discards`` of its peers."""

    def __init__(self, meta: Mapping[str, Any]) -> None:
        self.entries: list[Entry] = []
        self.discards: dict[int, Discard] = {}  # by the id of the row, which each of them keeps alive
        self.leaders: dict[int | None, str] = {}  # by term
        self._has_snapshots = bool(meta.get("quorum"))  # only groupkit's Raft has
        self._peers = _Peers()
        self._at: dict[int, tuple[Entry, ...]] = {}  # by index, the newest first
        self._unknown = 0  # up to this index, entries may have been made before the recording
        self._changed: list[Entry] = []  # an entry, each time that it is committed or loses a copy
        self._changed_at: list[float] = []  # the time of each of these
        self._unread: list[Any] = []  # the commands of calls and entries that are not yet in ``_commands``
        self._commands: set[str] = set()  # as text, which is made only when a node seems to edit one

    def take(self, row: Row) -> None:
        """Applies the next row."""
        kind = row[KIND]
        if kind == "log":
            self._take_log(row)
        elif kind == "committed":
            self._take_committed(row)
        elif kind == "state":
            _, _, name, role, term, leader = row
            peer = self._peers[name]
            peer.term, peer.leader = term, name if shown_role(name, role, leader) == "leader" else leader
            if peer.leader is not None:
                self.leaders.setdefault(term, peer.leader)
        elif kind == "fault":
            time, _, name, verb, _ = row
            if verb in DISK_VERBS:
                self._peers[name].reads_disk = time
        elif kind == "call" and not self._has_snapshots:
            _, _, _, _, event, info = row
            if event == "submitted":
                _, commands = info
                self._unread.extend(commands)
        elif kind == "join":
            self._peers[row[PEER]].reads_disk = row[TIME]
        elif kind == "leave":
            self._leave(self._peers[row[PEER]], row[TIME])

    def _take_log(self, row: Row) -> None:
        time, _, name, first, recorded, _, last = row
        peer = self._peers[name]
        from_disk, peer.reads_disk = peer.reads_disk == time, None
        if from_disk or first <= peer.last or not recorded:
            self._replace(peer, row, from_disk)
        else:  # the usual case, in short
            for one in recorded:
                self._add(peer, self._entry(peer, first, one, time, False))
                first += 1
        peer.last = last

    def _replace(self, peer: _Peer, row: Row, from_disk: bool) -> None:
        """Applies a row that may remove entries, or that has a snapshot."""
        time, _, _, first, recorded, last_term, last = row
        if self._has_snapshots and from_disk and recorded and last == peer.last and last in peer.log:
            term, command, _ = recorded[-1]
            if peer.log[last].matches(term, command):
                return  # a restart records the whole log again, which is long
        added = [self._entry(peer, index, one, time, from_disk) for index, one in enumerate(recorded, first)]
        removed = peer.between(first, peer.last)
        if self._has_snapshots and (from_disk or not added):
            base = added[0].previous if added else self._last_of_snapshot(peer, last, last_term, from_disk)
            lacking, replaced = self._follow_snapshot(peer, first - 1, base)
            added, removed = lacking + added, replaced + removed
        if not added and last not in peer.log:
            self._unknown = max(self._unknown, last)
        kept = set(added).intersection(removed)
        removed = [entry for entry in removed if entry not in kept]
        for entry in removed:
            self._remove(peer, entry, time)
        for entry in added:
            if entry not in kept:
                self._add(peer, entry)
        if not from_disk:
            self._note_discard(peer, row, removed)

    def _entry(self, peer: _Peer, index: int, recorded: Sequence[Any], time: float, from_disk: bool) -> Entry:
        """Returns the entry that a row has at an index. It is made if no log has had it."""
        term, command, _ = recorded
        others = self._at.get(index, ())
        for entry in others:
            # A leader makes an equal entry again if all disks were wiped, and its term begins for the second time.
            if entry.matches(term, command) and (entry.held or from_disk or not peer.leads(term)):
                return entry
        is_author = not from_disk and peer.leads(term)
        if not self._has_snapshots:
            own = peer.log.get(index)
            originals = [own] if is_author or from_disk else [own, *others]
            for original in originals:
                if original is not None and original.term == term and self._is_edited(command):
                    return original
            self._unread.append(command)
        leader = term.leader if type(term) is Stamp else peer.name if is_author else None
        entry = Entry(index, term, command, leader, time, is_author or (not from_disk and index > self._unknown))
        self._at[index] = (entry, *others)
        self.entries.append(entry)
        return entry

    def _is_edited(self, command: Any) -> bool:
        """Whether a node must have made this command of another one. None stands for a command that was not kept."""
        self._commands.update(map(short_repr, self._unread))
        self._unread.clear()
        return command is None or short_repr(command) not in self._commands

    def _last_of_snapshot(self, peer: _Peer, index: int, term: int, from_disk: bool) -> Entry | None:
        """Returns the entry at which a log ends, if it is known.

        The row has a plain term. If that had two leaders, the entry is that of the peer from which the log has come."""
        source = peer if from_disk else self._peers.get(peer.leader or "")
        sources = [source] if source else [other for other in self._peers.values() if other.leader == other.name]
        fitting = [entry for entry in self._at.get(index, ()) if int(entry.term) == term]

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

    def _add(self, peer: _Peer, entry: Entry) -> None:
        peer.log[entry.index] = entry
        if entry.index <= peer.marked:
            peer.marked = entry.index - 1
        if entry.previous is None:
            entry.previous = peer.log.get(entry.index - 1)
        entry.held += 1
        entry.discarded = None  # a message or a disk can bring it back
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
        leader = self._peers.get(peer.leader or "")
        if self._has_snapshots and not recorded and leader is not None:  # those behind a snapshot may be sent again
            removed = [entry for entry in removed if leader.log.get(entry.index) is not entry]
        for entry in removed:
            if peer.name not in entry.discarded_by:
                entry.discarded_by += (peer.name,)
        if removed:
            dropped = [DiscardedEntry(one.index, one.term, one.command, one.committed is not None) for one in removed]
            self.discards[id(row)] = Discard(row, tuple(dropped))

    def _take_committed(self, row: Row) -> None:
        time, _, name, index = row
        peer = self._peers[name]
        if index == peer.marked + 1 and index in peer.log:  # the usual case, in short
            entries = [peer.log[index]]
        elif index > peer.marked:
            entries = peer.between(peer.marked + 1, int(index))
        else:
            return
        peer.marked = int(index)
        for entry in entries:
            if entry.committed is None:
                entry.committed = time
                self._note_change(entry, time)

    def _leave(self, peer: _Peer, time: float) -> None:
        del self._peers[peer.name]
        for entry in list(peer.log.values()):
            if entry.committed is None:
                self._remove(peer, entry, time)
            else:
                entry.held -= 1

    def _note_change(self, entry: Entry, time: float) -> None:
        self._changed.append(entry)
        self._changed_at.append(time)

    def open_at(self, start: float) -> set[Entry]:
        """Returns the entries from before ``start`` that are pending, or were committed or lost a copy since."""
        found = set(self._changed[bisect_left(self._changed_at, start) :])
        for peer in self._peers.values():
            found.update(entry for entry in peer.between(peer.marked + 1, peer.last) if entry.committed is None)
        return {entry for entry in found if entry.appended < start}


class _Cuts:
    """A reader that counts the rows which do more than append to a log. Other rows discard nothing."""

    def __init__(self) -> None:
        self.count = 0
        self.read = 0  # how many of them ``discards`` covers
        self.discards: dict[int, Discard] = {}
        self._last: dict[str, int] = {}  # by peer

    def take(self, row: Row) -> None:
        """Applies the next row."""
        if row[KIND] == "log":
            _, _, peer, first, entries, _, last = row
            if not entries or first <= self._last.get(peer, 0):
                self.count += 1
            self._last[peer] = last


class _Inherited(NamedTuple):
    """What the rows of the end of a run do not show."""

    entries: list[Entry]  # that were made before
    discards: dict[int, Discard]


_ENTRIES: Final = ReaderCache(lambda recorder: Entries(recorder.meta))
_CUTS: Final = ReaderCache(lambda _: _Cuts())
_INHERITED: Final[WeakKeyDictionary[Recorder, _Inherited]] = WeakKeyDictionary()


def entries_of(recorder: Recorder) -> list[Entry]:
    """Returns the entries of a run, in the order of their making. They change when the run goes on."""
    reader = _ENTRIES.of(recorder)
    entries = [entry for entry in reader.entries if entry.is_new or not recorder.dropped_rows]
    if recorder in _INHERITED:
        entries += _INHERITED[recorder].entries
    return sorted(entries, key=attrgetter("appended", "index", "term"))


def leaders_of(recorder: Recorder, entries: Iterable[Entry]) -> list[str | None]:
    """Returns the peer that made each entry. For one that a log began with, that is the leader of its term."""
    leaders = _ENTRIES.of(recorder).leaders
    return [entry.leader or leaders.get(entry.term) for entry in entries]


def discards_of(recorder: Recorder) -> dict[int, Discard]:
    """Returns the discards of a run in order, by the id of their row. While logs only grow, it looks at no entry."""
    if recorder in _INHERITED:
        return _INHERITED[recorder].discards
    cuts = _CUTS.of(recorder)
    if cuts.read < cuts.count:
        cuts.discards, cuts.read = _ENTRIES.of(recorder).discards, cuts.count
    return cuts.discards


def with_discards(rows: Iterable[Row], recorder: Recorder) -> Iterable[Row]:
    """Returns these rows of a recorder, with ``(time, "discard", peer, discard)`` before each that discards entries."""
    discards = discards_of(recorder)

    def merged() -> Iterator[Row]:
        for row in rows:
            if id(row) in discards:
                yield row[TIME], "discard", row[PEER], discards[id(row)]
            yield row

    return merged() if discards else rows


@collector_paused()
def hand_over(recorder: Recorder, part: Recorder, start: float) -> None:
    """Gives ``part``, the end of a run from ``start`` on, the discards and the earlier entries that belong to it."""
    reader = _ENTRIES.of(recorder)
    earlier = [entry for entry in reader.open_at(start) if entry.is_new or not recorder.dropped_rows]
    copies = [
        replace(entry, previous=None, leader=leader) for entry, leader in zip(earlier, leaders_of(recorder, earlier))
    ]
    if recorder in _INHERITED:
        for entry in _INHERITED[recorder].entries:
            if entry.outcome == "pending" or max(entry.committed or 0.0, entry.discarded or 0.0) >= start:
                copies.append(entry)
    discards = {}
    for key, discard in reversed(discards_of(recorder).items()):
        if discard.row[TIME] < start:
            break
        discards[key] = discard
    _INHERITED[part] = _Inherited(copies, dict(reversed(discards.items())))
