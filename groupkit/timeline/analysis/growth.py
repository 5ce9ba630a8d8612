"""A quick check that the logs of a run have only grown, which saves the slow search of ``losses.py``.

In groupkit's Raft two majorities of the same voters overlap. So some peer has to cut its log or to lose its end,
before another entry can be committed at an index.

A peer that restarts records its whole log again, and that alone cuts nothing. But its disk may have forgotten a vote.
Then two leaders can share a term, and a follower confirms the entry of one while it holds that of the other. So a run
with a restart passes only if each log is also a prefix of the longest one.

In doubt the check fails, which costs only time. One discarded entry is enough for the whole run to be searched.

One limit: with the rule ``log_matching`` off, a follower can append and commit entries at wrong indexes. The check
notices nothing of that until a log is cut or a peer restarts.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from groupkit.timeline.recording import rules_off
from groupkit.timeline.schema import CALL_KINDS, KIND, is_builtin_raft

if TYPE_CHECKING:
    from groupkit.sim.recorder import Row


class OnlyGrowth:
    """A reader for the rows of a run. While ``holds`` is true, the run has no discard, loss or divergence."""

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
        elif kind == "state" and self._is_bonded:  # Nor need the majorities of two leaders under bonded quorum.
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

        # A row without entries cuts a log, or installs a snapshot. A user's protocol need not wait for a majority.
        if not entries or last < last_before or not self._is_raft:
            self.holds = False
            return

        # A row that overwrites entries counts as a restart here. Its log then differs from the longest one.
        if first <= last_before:
            self._has_restart = True
        self._longest_log.merge(first, entries)

        # With rules off, a leader with a shorter log may serve a strong read, which shows the other entries as lost.
        if self._has_restart and (self._longest_log.has_conflict or self._has_rules_off):
            self.holds = False


class _LongestLog:
    """The longest log of a run. Unless it ``has_conflict``, each log so far was a prefix of it."""

    def __init__(self) -> None:
        self.has_conflict = False
        self._entries: list[object] = []

    def merge(self, first_index: int, entries: Sequence[object]) -> None:
        """Compares a part of a peer's log with this log, and appends the entries that go beyond its end."""
        longest = self._entries
        position = first_index - 1
        if not 0 <= position <= len(longest):  # The log begins after a snapshot whose entries no row has shown.
            self.has_conflict = True
            return

        for entry in entries:
            if position == len(longest):
                longest.append(entry)
            elif entry is not longest[position]:  # Peers share their entries, and ``==`` would run users' code.
                self.has_conflict = True
            position += 1
