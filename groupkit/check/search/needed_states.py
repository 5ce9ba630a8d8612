"""Finds quickly which operations of a history need a given state. `lookahead.py` prunes the checker's search with it.

An operation *needs* a state if its output is right only there: a read that returned 3 needs the state 3. Such a *need*
is stored with the operation's call rank, its position in the order of calls. A `Token` is a state as a hashable pair of
its type's name and its value.

There are two lookup tables. In `NeededValues`, a state meets only the need for itself. In `NeededTexts`, operations
also append to a text, so the state "a" may still meet the need "ab".
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Iterable
from typing import Protocol

from groupkit.history.values import Token

Need = tuple[Token, int]  # the state that an operation needs, and the operation's call rank


class NeededStates(Protocol):
    """The needs of the operations on one key, in a list. Those that one state can meet are neighbours in it."""

    call_ranks: list[int]  # of the operation of each need

    def span(self, state: Token) -> range:
        """Returns the indexes of the needs that this state meets, or may meet after more is appended to it."""

    def may_become(self, state: Token, need: Token) -> bool:
        """Whether this state is the needed one, or may become it."""

    def sources(self, state: Token) -> list[Token]:
        """Returns the states that some operation writes, and that could meet the needs of `state`; perhaps more."""


class NeededValues:
    """`NeededStates` for values that are only overwritten: a state meets only the need for itself."""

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
    """`NeededStates` for text that is appended to: a state may become every text that begins with it."""

    def __init__(self, needs: Iterable[Need], written: Iterable[Token]) -> None:
        ordered = sorted((_text(need), rank) for need, rank in needs)
        self.call_ranks = [rank for _, rank in ordered]
        self._needs = [need for need, _ in ordered]
        following = [*self._needs[1:], None]
        # A need that begins another one is left out, since `contain` finds the same in the longer one.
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
        # A written text can meet the same needs if it begins with `text`, or `text` begins with it.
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
    """Returns the indexes of the texts in a sorted list that begin with `text`."""
    start = bisect_left(ordered, text)
    return range(start, bisect_right(ordered, text, lo=start, key=lambda other: other[: len(text)]))
