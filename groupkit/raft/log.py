"""One peer's copy of the replicated log, in memory. Indexes start at 1.

An entry is a (term, command, identity) tuple. The *identity* lets a leader recognise a command that is sent twice, and
is None if the entry does not need one. Entries that a snapshot has replaced are said to be *pruned*.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from groupkit.plain import BLANK as BLANK
from groupkit.plain import Names, Voters, short_repr
from groupkit.plain import Stamp as Stamp

Ident = tuple[str, int]  # the identity of a forwarded command: (client, serial number); see dissertation 6.3
Entry = tuple[int, Any, Ident | None]  # (term, command, identity); hot paths read the term as ``entry[0]``
Changes = Sequence[tuple[int, Sequence[Entry]]]  # changes to a log, each as (index of the first entry, entries)
Known = tuple[int, int, int]  # (serial number, index, term) of a client's last command
Runs = tuple[tuple[int, int], ...]  # the terms of a log: (index of the last entry with that term, term), ascending
NO_VOTERS: Final = Voters(Names(), Names())  # an empty set of voters, as under bonded quorum
MOST_ENTRIES: Final = 1024  # per message, so that a peer that is far behind catches up in visible steps


class Log:
    """The log entries of one peer, and a summary of the entries that a snapshot has replaced."""

    __slots__ = ("_latest", "_latest_at", "base", "base_term", "entries", "last", "last_term", "past", "pruned", "sets")

    def __init__(self, voters: Voters = NO_VOTERS) -> None:
        # The sets of voters as (index, set), oldest first. The first comes from the configuration or the snapshot.
        self.sets = [(0, voters)]
        self.base = 0  # the last index that a snapshot has replaced
        self.base_term = 0
        self.entries: list[Entry] = []  # starts at index ``base + 1``
        self.last = 0  # the index of the newest entry
        self.last_term = 0
        self.pruned: dict[str, Known] = {}  # like ``latest``, but only for the entries up to ``base``
        self.past: Runs = ()  # the terms of the entries up to ``base``
        self._latest: dict[str, Known] = {}  # the cache for ``latest``, valid up to index ``_latest_at``
        self._latest_at = 0

    def term_at(self, index: int) -> int:
        """Return the term of the entry at ``index``.

        Returns ``base_term`` at ``base``, which is 0 for index 0. Returns -1 before ``base`` and after ``last``.
        """
        if self.base < index <= self.last:
            return self.entries[index - self.base - 1][0]
        return self.base_term if index == self.base else -1

    def entry(self, index: int) -> Entry:
        """Return the entry at ``index``, which must exist and must not be pruned."""
        return self.entries[index - self.base - 1]

    def slice(self, first: int) -> tuple[Entry, ...]:
        """Return as many entries as fit into one message, starting at index ``first``."""
        start = first - self.base - 1
        return tuple(self.entries[start : start + MOST_ENTRIES])

    def extend(self, entries: Sequence[Entry]) -> None:
        """Append ``entries`` to the log."""
        if not entries:
            return
        self.entries.extend(entries)
        self.last += len(entries)
        self.last_term = entries[-1][0]

    def cut(self, first: int) -> None:
        """Remove the entry at ``first`` and all after it."""
        del self.entries[first - self.base - 1 :]
        self.last = first - 1
        self.last_term = self.term_at(self.last)
        while self.sets[-1][0] > self.last:
            self.sets.pop()
        if self._latest_at > self.last:
            self._latest = dict(self.pruned)
            self._latest_at = self.base

    def find_voters(self, first: int) -> None:
        """Add any sets of voters among the entries from index ``first`` onwards to ``sets``."""
        for index in range(max(first, self.base + 1), self.last + 1):
            _, command, _ = self.entries[index - self.base - 1]
            if type(command) is Voters:
                self.sets.append((index, command))

    def voters_at(self, index: int) -> tuple[int, Voters]:
        """Returns the index of the newest set of voters up to ``index``, and that set."""
        return next((at, voters) for at, voters in reversed(self.sets) if at <= index)

    @property
    def newest_voters(self) -> Voters:
        """The newest set of voters in this log, committed or not."""
        _, voters = self.sets[-1]
        return voters

    @property
    def latest(self) -> dict[str, Known]:
        """Each client's last command in this log. It is computed lazily, when this property is read."""
        if self._latest_at < self.last:
            self._latest |= self._clients(self._latest_at, self.last)
            self._latest_at = self.last
        return self._latest

    def _clients(self, after: int, last: int) -> dict[str, Known]:
        """Returns the last command of each client among the entries from index ``after + 1`` to ``last``."""
        newest: dict[str, Known] = {}
        for index, (term, _, ident) in enumerate(self.entries[after - self.base : last - self.base], after + 1):
            if ident is not None:
                client, serial = ident
                newest[client] = (serial, index, term)
        return newest

    def first_of_term(self, index: int) -> int:
        """Returns the first index of the run of entries with the same term that ends at ``index``."""
        term, entries, place = self.term_at(index), self.entries, index - self.base
        while place > 1 and entries[place - 2][0] == term:
            place -= 1
        return self.base + max(place, 1)

    def last_of_term(self, term: int, before: int) -> int:
        """Returns the last index up to ``before`` whose entry has ``term``, or 0 if there is none."""
        for index in range(min(before, self.last), self.base, -1):
            entry_term = self.entries[index - self.base - 1][0]
            if entry_term == term:
                return index
            if entry_term < term:
                break
        return 0

    def up_to_date(self, last_term: int, last_index: int) -> bool:
        """Whether a log that ends with this term and index is at least as up to date as this log (Raft 5.4.1)."""
        return (int(last_term), last_index) >= (int(self.last_term), self.last)

    def find(self, ident: Ident) -> tuple[int, int] | None:
        """Returns (term, index) of the command with this identity, or None if it is not in this log."""
        client, serial = ident
        newest = self.latest.get(client)
        if newest is None:
            return None
        newest_serial, index, term = newest
        if newest_serial < serial:
            return None
        if newest_serial == serial:
            return term, index
        for back, (term, _, entry_ident) in enumerate(reversed(self.entries)):
            if entry_ident == ident:
                return term, self.last - back
        return None

    def holds_later(self, ident: Ident) -> bool:
        """Whether this log contains the command with this identity, or a later command from the same client."""
        client, serial = ident
        if client not in self.latest:
            return False
        newest_serial, _, _ = self.latest[client]
        return newest_serial >= serial

    def runs(self, last: int) -> Runs:
        """Return the terms of all entries up to ``last``, including pruned ones, as (last index, term) pairs."""
        runs = list(runs_up_to(self.past, last))
        _, previous_term = runs[-1] if runs else (0, None)
        for place in range(min(last, self.last) - self.base):
            term = self.entries[place][0]
            if term == previous_term:
                runs.pop()
            runs.append((self.base + place + 1, term))
            previous_term = term
        return tuple(runs)

    def known_term_at(self, index: int) -> int:
        """Like ``term_at``, but also returns the terms of pruned entries."""
        if index >= self.base or index <= 0:
            return self.term_at(index) if index else 0
        return next((term for end, term in self.past if index <= end), -1)

    def prune(self, index: int) -> None:
        """Remove the entries up to ``index``, because a snapshot has replaced them (Raft 7)."""
        term = self.term_at(index)
        self.past = self.runs(index)
        self.sets = [self.voters_at(index), *((at, voters) for at, voters in self.sets if at > index)]
        self.latest  # noqa: B018 - brings it up to date before the entries are removed
        self.pruned |= self._clients(self.base, index)
        del self.entries[: index - self.base]
        self.base, self.base_term = index, term

    def restart_at(
        self, index: int, term: int, latest: dict[str, Known], past: Runs = (), voters: tuple[int, Voters] | None = None
    ) -> None:
        """Remove all entries, and continue the log after a snapshot that ends at ``index`` and ``term``.

        The other arguments are the snapshot's attributes of the same names. ``voters`` is None if the voters did not
        change up to ``index``.
        """
        self.entries.clear()
        if voters is not None:
            self.sets = [voters]
        else:
            del self.sets[1:]
        self.past = runs_up_to(past, index)
        self.base = self.last = index
        self.base_term = self.last_term = term
        self.pruned = dict(latest)
        self._latest = dict(latest)
        self._latest_at = index


def runs_up_to(runs: Runs, last: int) -> Runs:
    """Returns the part of ``runs`` up to the index ``last``."""
    kept = tuple((end, term) for end, term in runs if end < last)
    if len(kept) == len(runs) or not last:
        return kept
    _, last_term = runs[len(kept)]
    return (*kept, (last, last_term))


def common_prefix(runs: Runs, other_runs: Runs) -> int:
    """Return the index up to which two logs are identical, given the terms of each.

    If two logs have the same term at an index, they are identical up to that index (Raft 5.3).
    """
    agreed = 0
    for (end, term), (other_end, other_term) in zip(runs, other_runs):
        if term != other_term:
            break
        agreed = min(end, other_end)
        if end != other_end:
            break
    return agreed


def check_stored(peer: str, term: int, base: int, entries: Sequence[Any]) -> None:
    """Raise ``ValueError`` if the term and entries read from a disk cannot have been written by Raft.

    ``base`` is the index before the first entry.
    """
    way_out = "To begin with given logs, use Situation(logs)"
    for index, entry in enumerate(entries, base + 1):
        if not isinstance(entry, tuple | list) or len(entry) != 3:
            raise ValueError(
                f"the disk of {peer} has {short_repr(entry)} at index {index}, but an entry is (term, command, None). "
                + way_out
            )
        entry_term, _, _ = entry
        if not isinstance(entry_term, Stamp) and entry_term > term:  # a bonded group may go back to an earlier term
            raise ValueError(
                f"the disk of {peer} is in term {term}, but has an entry of term {entry_term} at index {index}: write "
                f"it with at least that term. {way_out}"
            )
