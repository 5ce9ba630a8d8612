"""Finds the acknowledged writes that are lost, and says why. All frames and pictures show this one finding.

``derived_rows.py`` passes each recorded event (a *row*) to ``Losses.take``. There ``Entries`` follows the logs of the
peers, and ``Writes`` links log entries to the calls of clients. If the row has changed what is lost, a ``Loss`` is
added, with a sentence such as "c was elected without them". A *write* is one call, with one or more commands.

One ``Entry`` (``entries.py``) stands for all copies of a log entry. It is:

- *promised* if it was committed, or *acknowledged*: a client got the answer that it is committed;
- *discarded* by a running peer that removes it from its log. A copy that a disk loses is not discarded;
- *replaced* if the *history*, the committed log of the group, has other entries in its place, or a strong read has
  shown that the group goes on without it. Copies may still exist;
- *gone* if it is replaced, or no copy is left;
- *reverted* if it is both promised and gone.

A command is lost when all of its entries are reverted. The cause makes no difference: a wiped disk, a wrong protocol,
or a *rule* (a part of Raft) that the user has turned off.

A *bonded quorum* is a majority of the connected peers only. Then both sides of a split have a history, and either may
still win. There an entry counts as replaced when the last running peer with a copy takes another log, or the peer that
acknowledged it (the write's *origin*) does. That peer records this, too (``raft/acknowledged.py``).

A lost command can come back, as when a peer with a copy restarts and wins an election.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from operator import attrgetter
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.timeline.analysis.divergence import Divergences
from groupkit.timeline.analysis.entries import RESTARTED, UNSYNCED, WIPED, Entries, Entry, Leadership
from groupkit.timeline.analysis.outage_causes import listed, named_peers
from groupkit.timeline.analysis.writes import Write, Writes
from groupkit.timeline.recording import rules_off
from groupkit.timeline.schema import CALL_KINDS, KIND, PEER, TIME, is_builtin_raft

if TYPE_CHECKING:
    from groupkit.sim.recorder import Input, Row

DISK_WORDS: Final = {  # after the name of one peer, and of several
    WIPED: ("restarted with an empty disk", "restarted with empty disks"),
    UNSYNCED: ("crashed before its disk had synced them", "crashed before their disks had synced them"),
    RESTARTED: ("restarted without them", "restarted without them"),
}
# Without these rules, Raft still loses no write.
HARMLESS_RULES: Final = frozenset(
    {"pre_vote", "check_quorum", "read_index", "applied_once", "timers_randomised", "newcomers_catch_up"}
)


class LostWrite(NamedTuple):
    """A write of which ``lost`` commands are lost now; 0 if all have come back."""

    write: Write
    lost: int


class Loss(NamedTuple):
    """What one row has changed: committed entries are reverted, or writes are lost or have come back."""

    time: float
    writes: tuple[LostWrite, ...]
    more: int  # how many more commands are lost than before; negative if some have come back
    total: int  # how many commands of the whole run are lost now
    highest: int  # the highest committed index that is left
    first: int  # the lowest and the highest index of the entries that are reverted by this row; 0 if there are none
    last: int
    leadership: Leadership | None  # in which the last of them was made
    why: str


class Losses:
    """Collects the ``losses`` of a run. ``is_whole`` is false if the run's oldest rows were dropped."""

    def __init__(self, meta: Mapping[str, Any], is_whole: bool, inputs: Sequence[Input] = ()) -> None:
        self.entries = Entries(meta)
        self.writes = Writes(self.entries, meta, is_whole, inputs)
        self.losses: list[tuple[Row, Loss]] = []  # each with the row that caused it
        self._is_raft, self._is_bonded = is_builtin_raft(meta), meta.get("quorum") == "bonded"
        self.divergences = Divergences(self.entries, self.writes, self._is_bonded)
        self._rules_off = [rule for rule in rules_off(dict(meta)) if rule not in HARMLESS_RULES]
        self._read = 0  # how many items of ``entries.changed`` are processed
        self._reverted: set[Entry] = set()
        self._lost: dict[Write, set[int]] = {}  # for each write, the positions of its lost commands
        self._total = 0

    def take(self, row: Row) -> None:
        """Applies the next row."""
        entries = self.entries
        entries.take(row)
        self.writes.take(row)
        # ``_set_lost`` fills this: for each write that it touches, the number of lost commands before this row.
        lost_before: dict[Write, int] = {}
        if self._is_bonded:
            self._take_bonded(row, lost_before)
        # ``entries.changed`` only grows: an entry is appended whenever it is committed, loses a copy, goes or comes
        # back. So the items from ``_read`` on are due to this row. Even without any, ``_take_bonded`` may have changed
        # a write, which is then in ``lost_before``.
        changed, self._read = entries.changed[self._read :], len(entries.changed)
        self.divergences.take(row, changed)
        if not (changed or lost_before) or not entries.shows_losses:
            return
        reverted = []  # the entries from which the ``Loss`` gets its indexes and its reason
        for entry in changed:
            if not (entry.is_gone and entry.was_promised):
                self._reverted.discard(entry)
            elif entry not in self._reverted:
                self._reverted.add(entry)
                reverted.append(entry)
            if not (self._lost or entry.is_gone):  # nothing can come back, and this entry loses nothing
                continue
            for write, position in self.writes.commands_of.get(entry, ()):
                is_lost = self.writes.is_lost(write, position)
                # An entry that an earlier row has reverted was not added above. If its command is acknowledged only
                # now, the ``Loss`` still needs that entry. An entry that is added twice does no harm.
                if is_lost and position not in self._lost.get(write, ()):
                    reverted.append(entry)
                self._set_lost(write, position, is_lost, lost_before)
        self._note_loss(row, reverted, lost_before)

    def _take_bonded(self, row: Row, lost_before: dict[Write, int]) -> None:
        """Under bonded quorum: marks entries as replaced when a peer discards them, or records them as reverted."""
        time, entries = row[TIME], self.entries
        if id(row) in entries.discards:  # in this row, a running peer has removed entries from its log
            # These are the entries that this row has changed. ``take`` reads them again and advances ``_read``.
            for entry in entries.changed[self._read :]:
                holders = {peer.name for peer in entries.peers.values() if peer.holds(entry) and not peer.is_down}
                # The entry was committed or acknowledged, and the peer of this row has discarded it.
                if entry.was_promised and row[PEER] in entry.discarded_by and row[PEER] not in holders:
                    writes = [write for write, _ in self.writes.commands_of.get(entry, ()) if write.is_acknowledged]
                    if not holders or any(write.origin == row[PEER] for write in writes):
                        entries.set_replaced(entry, True, time)
        elif row[KIND] in CALL_KINDS:
            _, _, origin, number, event, _ = row
            if event not in ("reverted", "committed"):
                return
            write = self.writes.by_number[number]
            for position in range(len(write.commands)):
                acknowledged = [entry for entry in write.entries.get(position, ()) if entry.is_acknowledged]
                if not acknowledged:  # the recorder has dropped the entries' rows, so only this event can decide
                    self._set_lost(write, position, event == "reverted", lost_before)
                for entry in acknowledged:
                    if event == "reverted" and not entries.peers[origin].holds(entry):
                        entries.set_replaced(entry, True, time)

    def _set_lost(self, write: Write, position: int, is_lost: bool, lost_before: dict[Write, int]) -> None:
        """Notes whether a command is lost. ``lost_before`` gets the write's count of lost commands before this row."""
        if is_lost or write in self._lost:
            lost = self._lost.setdefault(write, set())
            lost_before.setdefault(write, len(lost))
            if is_lost:
                lost.add(position)
            else:
                lost.discard(position)

    def _note_loss(self, row: Row, reverted: list[Entry], lost_before: dict[Write, int]) -> None:
        """Adds a ``Loss`` if ``row`` has reverted entries, or has changed a count in ``lost_before``."""
        writes, more = [], 0
        for write, count in lost_before.items():
            if len(self._lost[write]) != count:
                writes.append(LostWrite(write, len(self._lost[write])))
                more += len(self._lost[write]) - count
        if not writes and not reverted:
            return
        self._total += more
        first, last, leadership, why = 0, 0, None, "another log won"
        if reverted:
            reverted.sort(key=attrgetter("index"))
            first, last = reverted[0].index, reverted[-1].index
            leadership, why = reverted[-1].leadership, self._why(row, reverted)
        highest = self.entries.highest_committed()
        loss = Loss(row[TIME], tuple(writes), more, self._total, highest, first, last, leadership, why)
        self.losses.append((row, loss))

    # -- the cause

    def _why(self, row: Row, reverted: Sequence[Entry]) -> str:
        """Returns what the rows show of the reason why these entries are reverted by ``row``."""
        disks = _disk_reason(reverted)
        # A "log" row that discards nothing can remove entries by showing what a disk holds after a crash or restart.
        # Then the disk has lost the last copy, and no leader is to blame.
        if disks and row[KIND] == "log" and id(row) not in self.entries.discards:
            return disks
        why = self._leader_reason(row[PEER], reverted, "" if disks else self._minority_reason(reverted))
        if disks:
            return f"{why}, after {disks}"
        if self._is_bonded and row[KIND] == "answer":
            holders = [peer.name for peer in self.entries.peers.values() if peer.holds(reverted[0])]
            why = f"the only copies are on {named_peers(holders)}, which went down"
        if reverted[0].committed is None:
            return f"{why}; {reverted[0].leader or 'a leader'} had answered before the commit"
        if self._is_bonded:
            return f"{why}; under bonded quorum, each side commits"
        if len(self._rules_off) == 1:
            return f"{why}, while the rule {self._rules_off[0]} was off"
        return f"{why}, while the rules {listed(self._rules_off)} were off" if self._rules_off else why

    def _minority_reason(self, reverted: Sequence[Entry]) -> str:
        """Returns as text who has committed one of these entries that no majority ever held; "" if no peer has."""
        if self._is_raft:  # it always waits for a majority of the peers that it counts
            return ""
        # A node without a term and without a log may be a client or a proxy.
        servers = sum(peer.term is not None or peer.last > 0 for peer in self.entries.peers.values())
        for entry in reverted:
            if entry.committed_by and entry.is_new and 2 * entry.copies <= servers:
                return f"{entry.committed_by} committed without a majority ({entry.copies} of {servers} peers)"
        return ""

    def _leader_reason(self, name: str, reverted: Sequence[Entry], mistake: str = "") -> str:
        """Returns as text which leader has replaced the entries, after the ``mistake`` that allowed it, if any.

        ``name`` is the peer whose row reverted them.
        """
        entries, first, last = self.entries, reverted[0], reverted[-1]
        peer = entries.peers[name]
        # ``successor`` is an entry of the winning log. If this peer still holds the reverted entry, its own log has
        # lost, so look in the history. That may end before ``last.index``; then take its last entry.
        if peer.holds(first):
            successor = entries.history.get(min(last.index, entries.highest_committed()))
        else:
            successor = peer.log.get(first.index)
        if successor is not None and (_is_rival(successor.leadership, last) or _lead_other_voters(last, successor)):
            return f"{mistake or self._rivalry(last, successor)}, and the log of {successor.leader} won"
        before = f"{mistake}, and " if mistake else ""
        own_leader_first = sorted(entries.peers.values(), key=lambda other: other.name != peer.leader)
        for leader in own_leader_first:
            if leader.leadership and leader.leadership.start >= first.appended and not leader.holds(first):
                return f"{before}{leader.name} was elected without them"
        return before + ("another log won" if peer.holds(first) else f"{name} dropped them from its log")

    def _rivalry(self, lost: Entry, successor: Entry) -> str:
        """Returns as text why the leaders of both entries could commit. In Raft, two leaders at once do no harm."""
        if mistake := self._minority_reason([successor]):
            return mistake
        both = listed(sorted([str(lost.leader), str(successor.leader)]))
        if lost.leadership and successor.leadership and lost.leadership.voters != successor.leadership.voters:
            return f"{both} had majorities of different voters"
        if lost.term == successor.term and not self._is_bonded:
            return f"{both} were both elected in term {lost.term}"
        return f"{both} led at the same time"


def _is_rival(leadership: Leadership | None, entry: Entry) -> bool:
    """Whether another leadership had begun when ``entry`` was made, and overlaps with that of the entry."""
    own = entry.leadership
    if leadership is None or own is None or leadership is own:
        return False
    return leadership.start <= entry.appended and (leadership.end is None or leadership.end > own.start)


def _lead_other_voters(entry: Entry, other: Entry) -> bool:
    """Whether the leaders that made both entries still lead, and count different voters."""
    one, two = entry.leadership, other.leadership
    return one is not None and two is not None and one.end is None and two.end is None and one.voters != two.voters


def _disk_reason(entries: Sequence[Entry]) -> str:
    """Returns how disks have lost copies of these entries, or "" if none has."""
    by_fault: dict[str, set[str]] = {}
    for entry in entries:
        for peer, fault in (entry.lost_by or {}).items():
            by_fault.setdefault(fault, set()).add(peer)
    parts = []
    for fault, (of_one, of_several) in DISK_WORDS.items():
        if peers := by_fault.get(fault):
            parts.append(f"{named_peers(peers)} {of_one if len(peers) == 1 else of_several}")
    return ", and ".join(parts)
