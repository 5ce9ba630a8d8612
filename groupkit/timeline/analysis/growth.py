"""A fast check that the logs in a run have only ever grown, in which case the slow search in ``losses.py`` is skipped.

In the built-in Raft, any two majorities of the same voters overlap. Before a different entry can be committed at an
index, some peer therefore has to truncate its log or lose the end of it.

A peer that restarts records its whole log again, which by itself truncates nothing. However, its disk may have lost a
vote. Two leaders can then be elected in the same term, and a follower can confirm one leader's entry while it holds the
other's. A run with a restart therefore passes the check only if every log is also a prefix of the longest one.

When in doubt, the check fails, since that only costs time. A single discarded entry is enough to make ``losses.py``
search the whole run.

There is one limitation. If the ``log_matching`` rule is disabled, a follower can append and commit entries at the wrong
indexes. The check does not detect this until a log is truncated or a peer restarts.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from groupkit.timeline.recording import rules_off
from groupkit.timeline.schema import CALL_KINDS, KIND, is_builtin_raft

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row


class OnlyGrowth:
    """Reads the rows of a run. As long as ``holds`` is true, the run has no discards, losses or divergences."""

    def __init__(self, meta: dict[str, Any]) -> None:
        self.holds = True
        self._is_raft = is_builtin_raft(meta)
        self._is_bonded = meta.get("quorum") == "bonded"
        self._has_rules_off = bool(rules_off(meta))
        self._first_leader: str | None = None
        self._last_index: dict[str, int] = {}  # by peer
        self._has_restart = False
        self._longest_log = _LongestLog()

    def take(self, row: Row) -> None:
        """Applies the next row."""
        if not self.holds:
            return

        kind = row[KIND]
        if kind == "log":
            self._take_log(row)
        elif kind == "voters":  # Majorities of different sets of voters need not overlap.
            self.holds = False
        elif kind == "state" and self._is_bonded:  # The same is true of two leaders' bonded quorums.
            _, _, peer, role, _, _ = row
            if role == "leader":
                self._first_leader = self._first_leader or peer
                self.holds = peer == self._first_leader
        elif kind in CALL_KINDS:
            _, _, _, _, event, _ = row
            if event == "reverted":
                self.holds = False

    def _take_log(self, row: Row) -> None:
        _, _, peer, first, entries, _, last = row
        last_before = self._last_index.get(peer, 0)
        self._last_index[peer] = last

        # A row without entries truncates a log or installs a snapshot. User-defined protocols fail the check because
        # they might not wait for a majority.
        if not entries or last < last_before or not self._is_raft:
            self.holds = False
            return

        # A row that overwrites entries is also treated as a restart. That log then conflicts with the longest one.
        if first <= last_before:
            self._has_restart = True
        self._longest_log.merge(first, entries)

        # If rules are disabled, a leader with a shorter log may serve a strong read, which marks the entries that it
        # lacks as lost.
        if self._has_restart and (self._longest_log.has_conflict or self._has_rules_off):
            self.holds = False


class _LongestLog:
    """The longest log seen in a run. Unless ``has_conflict`` is true, every log so far has been a prefix of it."""

    def __init__(self) -> None:
        self.has_conflict = False
        self._entries: list[object] = []

    def merge(self, first_index: int, entries: Sequence[object]) -> None:
        """Compares a part of a peer's log with this log, and appends the entries that go beyond its end."""
        longest = self._entries
        position = first_index - 1
        if not 0 <= position <= len(longest):  # The log starts after a snapshot whose entries are in no row.
            self.has_conflict = True
            return

        for entry in entries:
            if position == len(longest):
                longest.append(entry)
            elif entry is not longest[position]:  # Peers share their entries, and ``==`` would run users' code.
                self.has_conflict = True
            position += 1
