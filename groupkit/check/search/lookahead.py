"""Prunes the search for a linearization, using the hints that the built-in models provide (``OperationHint``).

The checker searches for an order of the operations on one key (a *part*). A hint says which state an operation *needs*,
and which state it produces (*gives*). For example, a read of 3 needs the state 3, and a write of 3 gives it. An
operation is *pending* if it never returned, and *waiting* if it could be next in the order. Operations are of the same
*kind* if they have equal inputs and outputs.

Nothing is pruned if the hints are insufficient, for example because an operation that changes the state has no hint
(see ``_find_needs``). The rules are:

- If an operation needs a state that is not the initial state and is never written, no order exists (``is_impossible``).
- A state must not be overwritten if an operation still needs it and no later operation can write it again (``Guard``).
- A pending operation is tried only if it can help a waiting operation to succeed (``useful_kinds``).
- A state is *dead* if no operation needs it, even after more text is appended to it. All dead states are treated as a
  single state (``merge``).
- A *dead write* always leads to a dead state. Its exact position does not matter, so it is placed directly before
  another write, or where the state is already dead.
- The exception is an *ending write*, which may be needed to end a state that another operation must avoid. Suppose that
  the state is 1, and a compare-and-set that expects 1 has failed. A write of 7 must then come before the
  compare-and-set, even if nobody reads 7. Because its position matters, it is searched like any other write.

Hints identify a state by its ``Token``, a hashable pair such as ``("number", 3)``. An instance of a user-defined class
has no token. The *call rank* of an operation that returned is its index when these operations are sorted by call time.

If every value is written only once, as in most tests, these rules mean that the search hardly ever has to backtrack.
"""

from __future__ import annotations

from bisect import bisect_left
from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass
from itertools import accumulate
from math import inf

from groupkit.check.models import NO_HINT
from groupkit.check.search.cached_model import CachedModel
from groupkit.check.search.needed_states import Need, NeededStates, NeededTexts, NeededValues
from groupkit.check.search.operation_table import OperationTable
from groupkit.history.values import Token, alike_token


class Lookahead:
    """Prunes the search of one part with the model's hints. The module docstring lists the rules."""

    def __init__(self, table: OperationTable, model: CachedModel, enabled: bool) -> None:
        self._table = table
        self._model = model

        # Sets of operation kinds. ``OrderSearch`` reads the first three.
        self.dead_writes: frozenset[int] = frozenset()
        # the dead writes, and all blind writes (``OperationHint.blind``)
        self.overwriting: frozenset[int] = frozenset()
        self.ending: frozenset[int] = frozenset()  # the ending writes; they are not in ``dead_writes``
        self._kinds = dict.fromkeys([*table.kinds, *table.pending_kinds])  # all kinds in this part, as an ordered set
        self._writers: dict[Token, list[int]] = {}  # state -> the kinds that give it
        # the same for pending kinds; None means that any pending operation may be useful
        self._pending_writers: dict[Token, list[int]] | None = None
        self._chained: list[int] = []  # pending writers of a state that another pending operation needs

        self._avoided: set[Token] = set()  # states in which the output of some operation is wrong
        self._never_dead: set[Token] = set()  # the avoided states, and those that pending operations need
        self._dead: int | None = None  # the state that represents all dead states

        # Caches of ``merge``, ``_sources_of`` and ``last_lost``.
        self._merged: dict[int, int] | None = None  # None: dead states are not merged
        self._sources: dict[Token, Sources] = {}
        self._lost: dict[tuple[Token, Token], int] = {}

        self._needed = self._find_needs() if enabled else None
        if self._needed is not None:
            self._find_dead_writes(self._needed)

    def is_impossible(self) -> bool:
        """Whether an operation needs a state that is neither the initial one nor written by any operation."""
        if self._needed is None:
            return False
        start = self._model.token(self._model.start)
        for kind in dict.fromkeys(self._table.kinds):
            need = self._model.hints[kind].needs
            if need is None or (start is not None and self._needed.may_become(start, need)):
                continue
            if not any(self._needed.may_become(state, need) for state in self._needed.sources(need)):
                return True
        return False

    def useful_kinds(self, waiting: tuple[int, ...]) -> Iterable[int]:
        """Returns the kinds of pending operations that can help a waiting operation to succeed, alone or in a chain."""
        if self._pending_writers is None:
            return self._table.pending_by_kind
        useful = dict.fromkeys(self._chained)
        for number in waiting:
            hint = self._model.hints[self._table.kinds[number]]
            if hint.needs is None and not hint.blind:  # a failed cas, or a read of a value that has no token
                return self._table.pending_by_kind
            if hint.needs is not None:
                useful |= dict.fromkeys(self._pending_writers.get(hint.needs, ()))
        return useful

    def merge(self, state: int) -> int:
        """Returns the representative of all dead states if this state is dead, and the state itself otherwise."""
        merged = self._merged
        if merged is None or self._needed is None:
            return state
        result = merged.get(state)
        if result is None:
            current = self._model.token(state)
            result = state
            # ``span`` returns the needs that a state can meet. A state without a token meets no need, because every
            # need has a token.
            if current is None or (not self._needed.span(current) and current not in self._never_dead):
                self._dead = state if self._dead is None else self._dead
                result = self._dead
            merged[state] = result
        return result

    def is_dead(self, state: int) -> bool:
        """Whether this state, as returned by ``merge``, is the representative of all dead states."""
        return state == self._dead

    def guard(self, state: int, waiting: tuple[int, ...], used: int) -> Guard | None:
        """Returns a ``Guard`` if this state is needed and no later or unused pending operation can write it again.

        Otherwise, returns None. ``used`` is a bitmask of the pending operations that are already in the order.
        """
        needed, table = self._needed, self._table
        current = self._model.token(state) if needed is not None else None
        if needed is None or current is None:
            return None
        if not needed.span(current):
            return None
        sources = self._sources_of(current, needed)
        # ``waiting[0]`` returns first, and ``called`` operations were called before that. An operation with a call rank
        # of ``called`` or more is therefore not waiting yet.
        called = table.called_by[waiting[0]]
        # No guard is needed if a later operation, or an unused pending one, can write the state again.
        if sources.last >= called or sources.pending & ~used:
            return None
        waiting_sources = sum(table.kinds[number] in sources.kinds for number in waiting)
        needs = []
        for number in waiting:
            need = self._model.hints[table.kinds[number]].needs
            if need is not None and needed.may_become(current, need):
                needs.append((number, need))
        return Guard(self, needed, current, called, waiting_sources, sources.kinds, needs)

    def last_lost(self, current: Token, following: Token) -> int:
        """Returns the highest call rank whose need can be met from ``current`` but not from ``following``, or -1."""
        last = self._lost.get((current, following))
        if last is None:
            assert self._needed is not None
            call_ranks = self._needed.call_ranks
            met_now, met_later = self._needed.span(current), self._needed.span(following)
            last = max((call_ranks[need] for need in met_now if need not in met_later), default=-1)
            self._lost[current, following] = last
        return last

    def token(self, state: int) -> Token:
        """Returns the token of a state. If the state has none, returns a placeholder that no operation needs."""
        return self._model.token(state) or ("?", None)

    def _find_needs(self) -> NeededStates | None:
        """Collects the states that are written, avoided and needed. Returns None if the hints are insufficient."""
        hints, table = self._model.hints, self._table
        states = [self._model.token(self._model.start)]  # all needed and written states are added below
        for kind in self._kinds:
            hint = hints[kind]
            if hint.gives is not None:
                self._writers.setdefault(hint.gives, []).append(kind)
            elif not self._model.reads[kind] and hint.appends is None:
                return None  # this operation may lead to any state
            if hint.needs is not None:
                states.append(hint.needs)
        self._avoided = {state for kind in self._kinds if (state := hints[kind].avoids) is not None}
        self._never_dead = {need for kind in table.pending_kinds if (need := hints[kind].needs) is not None}
        self._never_dead |= self._avoided
        states += self._writers
        needs: list[Need] = []
        for number, kind in enumerate(table.kinds):
            need = hints[kind].needs
            if need is not None:
                needs.append((need, table.call_ranks[number]))
        if None in states or self._swaps_alike(states):  # tokens cannot decide which state meets a need
            return None
        if all(hints[kind].appends is None for kind in self._kinds):
            self._index_pending_writers()
            return NeededValues(needs, self._writers)
        # With appends, the state "a" may still meet the need "ab". This comparison requires all states to be strings.
        is_text = all(state is not None and state[0] == "str" for state in states)  # a token begins with its type
        return NeededTexts(needs, self._writers) if is_text else None

    def _index_pending_writers(self) -> None:
        """Sets ``_pending_writers`` and ``_chained`` for ``useful_kinds``, in a part without appends.

        A pending "write 1" can help a read of 2 through a pending "cas 1 2". Such a write is *chained*.
        """
        hints, table = self._model.hints, self._table
        self._pending_writers = {}
        for kind in table.pending_by_kind:
            given = hints[kind].gives
            if given is not None:
                self._pending_writers.setdefault(given, []).append(kind)
        needs = {hints[kind].needs for kind in table.pending_by_kind}
        self._chained = [kind for given, kinds in self._pending_writers.items() if given in needs for kind in kinds]

    def _swaps_alike(self, states: list[Token | None]) -> bool:
        """Whether a compare-and-set may succeed in one of these states although its hint says that it needs another.

        For example, one that expects the list [1] may succeed on the tuple (1,). Both have the same ``alike_token``.
        """
        hints = [self._model.hints[kind] for kind in self._kinds]
        expected = {hint.needs for hint in hints if hint.needs is not None and hint.gives is not None}
        if not expected:
            return False
        counts = Counter(alike_token(state) for state in set(states) if state is not None)
        return any(counts[alike_token(state)] > 1 for state in expected)

    def _find_dead_writes(self, needed: NeededStates) -> None:
        """If it is safe to merge dead states, enables that and sets ``dead_writes``, ``ending`` and ``overwriting``."""
        hints = {kind: self._model.hints[kind] for kind in self._kinds}
        if NO_HINT in hints.values():  # an operation without a hint may need any state
            return
        if self._never_dead and isinstance(needed, NeededTexts):  # appends can reach such a state from many others
            return
        self._merged = {}
        dead_writes = set()
        for kind, hint in hints.items():
            if hint.blind and hint.gives is not None:  # a plain write, which gives its value regardless of the state
                if not needed.span(hint.gives) and hint.gives not in self._never_dead:
                    dead_writes.add(kind)
            elif (
                hint.appends is not None
                and hint.needs is None
                and isinstance(needed, NeededTexts)
                and not needed.contain(hint.appends)
            ):  # an append that fits every state, and whose text occurs in no needed state
                dead_writes.add(kind)
        self.ending = self._find_ending_writes(dead_writes)
        self.dead_writes = frozenset(dead_writes) - self.ending
        self.overwriting = self.dead_writes | {kind for kind, hint in hints.items() if hint.blind}

    def _find_ending_writes(self, dead_writes: set[int]) -> frozenset[int]:
        """Returns the dead writes that may be needed to end a state that another operation must avoid.

        A dead write that returned qualifies only if it overlaps a write of that state. Otherwise, the order of the two
        writes is already fixed.
        """
        table = self._table
        avoided_writers = {kind for state in self._avoided for kind in self._writers.get(state, ())}
        ending: set[int] = set()
        # If an avoided state can occur at all, any pending dead write may be the one that ends it.
        if avoided_writers or self._model.token(self._model.start) in self._avoided:
            ending = dead_writes.intersection(table.pending_kinds)
        spans = [(timed.call, inf if timed.ret is None else timed.ret, kind) for timed, kind in table.all()]
        writers = sorted((call, end) for call, end, kind in spans if kind in avoided_writers)
        calls = [call for call, _ in writers]
        latest = list(accumulate((end for _, end in writers), max))  # a running maximum of the writers' end times
        for call, end, kind in spans:
            if kind in dead_writes and kind not in ending:
                earlier = bisect_left(calls, end)  # how many writers are called before this dead write ends
                if earlier and latest[earlier - 1] > call:
                    ending.add(kind)
        return frozenset(ending)

    def _sources_of(self, current: Token, needed: NeededStates) -> Sources:
        """Returns the operations that can write this state again."""
        sources = self._sources.get(current)
        if sources is None:
            table = self._table
            kinds = frozenset(
                kind
                for state in needed.sources(current)
                for kind in self._writers[state]
                if kind not in self.dead_writes
            )
            last = max((table.last_call[kind] for kind in kinds if kind in table.last_call), default=-1)
            pending = sum(1 << number for number, kind in enumerate(table.pending_kinds) if kind in kinds)
            sources = self._sources[current] = Sources(kinds, last, pending)
        return sources


@dataclass(frozen=True, slots=True)
class Sources:
    """The operations that can write a given state, or a prefix of it, again."""

    kinds: frozenset[int]
    last: int  # the highest call rank among those that returned
    pending: int  # a bitmask of those that never returned


@dataclass(frozen=True, slots=True)
class Guard:
    """Forbids steps that would permanently overwrite a state that is still needed.

    A guard applies to one position of the search, at which no pending or later operation can write the state again.
    """

    lookahead: Lookahead
    needed: NeededStates
    current: Token  # the guarded state
    called: int  # operations with this call rank or a higher one are not waiting yet
    sources: int  # how many waiting operations can write the state again
    source_kinds: frozenset[int]
    needs: list[tuple[int, Token]]  # the waiting operations that need the state: (number, need)

    def forbids(self, state: int, number: int = -1, kind: int = -1) -> bool:
        """Whether to forbid placing an operation next, given that it would lead to ``state``.

        ``number`` and ``kind`` identify the operation. Both are -1 for a pending operation.
        """
        if self.sources - (kind in self.source_kinds) > 0:  # another waiting operation can write it again
            return False
        following = self.lookahead.token(state)
        if self.lookahead.last_lost(self.current, following) >= self.called:  # a later call needs the current state
            return True
        return any(other != number and not self.needed.may_become(following, need) for other, need in self.needs)
