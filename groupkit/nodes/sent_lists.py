"""Avoids copying a long list each time a node sends it, such as the log entries that a follower is missing.

Normally, a message holds a copy of each field, and the recorder keeps that copy. If a list grows by one entry between
messages, the time and memory needed for these copies would grow with the square of its length.
"""

from __future__ import annotations

from collections.abc import Hashable
from operator import is_
from typing import Any, Final, NamedTuple

from groupkit.plain import plain_copy

LONG: Final = 32  # entries; shorter lists are simply copied


class ListStart(NamedTuple):
    """Represents the first ``length`` items of ``entries``, an append-only list of immutable entries."""

    entries: list[Any]
    length: int

    def as_list(self) -> list[Any]:
        """Returns a new list of the entries."""
        return self.entries[: self.length]


class SentLists:
    """The long lists that one node has most recently sent."""

    def __init__(self) -> None:
        self._last: dict[Hashable, list[Any]] = {}

    def copy(self, value: list[Any], place: Hashable, where: str) -> ListStart | list[Any]:
        """Returns a copy of ``value`` that shares as much as possible with the previous list sent for ``place``.

        ``place`` identifies the receiver, the kind of message and the field. If an entry is not plain data, this raises
        a ``TypeError`` whose message begins with ``where``.
        """
        known = self._last.get(place, [])
        if not all(map(is_, value, known)):  # ``==`` would treat 1 and True as equal
            known = []
        added = value[len(known) :]
        copies = plain_copy(added, where)
        if not all(map(is_, added, copies)):  # an entry is mutable, so each message needs its own copy
            return [*known, *copies]
        known += added
        self._last[place] = known
        return ListStart(known, len(value))
