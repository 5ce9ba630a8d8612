"""Lookup tables that find the operations that need a given state. ``lookahead.py`` uses them to prune the search.

An operation *needs* a state if its output is correct only in that state. For example, a read that returned 3 needs the
state 3. Each such *need* is stored with the operation's *call rank*, which is its position in the order of calls. A
``Token`` represents a state as a hashable pair of a type name and a value.

There are two lookup tables. In ``NeededValues``, a state meets a need only if the two are equal. ``NeededTexts`` is for
histories in which operations also append to a string, so the state "a" may still meet the need "ab" later.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable
from typing import Protocol

from groupkit.history.values import Token

Need = tuple[Token, int]  # the state that an operation needs, and the operation's call rank


class NeededStates(Protocol):
    """A list of the needs of the operations on one key. The needs that a given state can meet are adjacent."""

    call_ranks: list[int]  # for each need, the call rank of its operation

    def span(self, state: Token) -> range:
        """Returns the indexes of the needs that this state meets, or may meet after more is appended to it."""

    def may_become(self, state: Token, need: Token) -> bool:
        """Whether this state is the needed one, or may become it."""

    def sources(self, state: Token) -> list[Token]:
        """Returns the written states that could meet the same needs as ``state``. The list may include others too."""


class NeededValues:
    """``NeededStates`` for values that are only ever overwritten, so a state meets a need only if the two are equal."""

    def __init__(self, needs: Iterable[Need], written: Iterable[Token]) -> None:
        self._written = set(written)
        self.call_ranks: list[int] = []
        self._spans: dict[Token, range] = {}
        groups: dict[Token, list[int]] = {}
        for need, rank in needs:
            groups.setdefault(need, []).append(rank)
        for need, ranks in groups.items():
            self._spans[need] = range(len(self.call_ranks), len(self.call_ranks) + len(ranks))
            self.call_ranks += ranks

    def span(self, state: Token) -> range:
        return self._spans.get(state, range(0))

    def may_become(self, state: Token, need: Token) -> bool:
        return state == need

    def sources(self, state: Token) -> list[Token]:
        return [state] if state in self._written else []


class NeededTexts:
    """``NeededStates`` for strings that are appended to, so a state may become any string that starts with it."""

    def __init__(self, needs: Iterable[Need], written: Iterable[Token]) -> None:
        ordered = sorted((_text(need), rank) for need, rank in needs)
        self.call_ranks = [rank for _, rank in ordered]
        self._needs = [need for need, _ in ordered]
        following = [*self._needs[1:], None]
        # A need that is a prefix of another is omitted, because ``contain`` finds the same substrings in the longer
        # one.
        self._longest = [need for need, after in zip(self._needs, following) if not (after and after.startswith(need))]
        self._written = sorted({_text(state) for state in written})
        self._lengths = sorted({len(state) for state in self._written})
        self._written_set = set(self._written)

    def span(self, state: Token) -> range:
        return _beginning_with(_text(state), self._needs)

    def may_become(self, state: Token, need: Token) -> bool:
        return _text(need).startswith(_text(state))

    def sources(self, state: Token) -> list[Token]:
        text = _text(state)
        # A written text can meet the same needs if it begins with ``text``, or ``text`` begins with it.
        longer = [self._written[index] for index in _beginning_with(text, self._written)]
        starts = {text[:length] for length in self._lengths if length < len(text)}
        return [("str", state) for state in (*longer, *(starts & self._written_set))]

    def contain(self, text: str) -> bool:
        """Whether any needed text contains this text."""
        return any(text in need for need in self._longest)


def _text(state: Token) -> str:
    _, text = state
    return str(text)


def _beginning_with(text: str, ordered: list[str]) -> range:
    """Returns the indexes of the texts in a sorted list that begin with ``text``."""
    start = bisect_left(ordered, text)
    return range(start, bisect_right(ordered, text, lo=start, key=lambda other: other[: len(text)]))
