"""The depth-first search for a linearization: an order of the operations on one key that explains their outputs.

The search *places* one operation at a time at the end of the order, and backtracks if none fits. ``search/__init__.py``
describes the algorithm. This module uses these terms:

- A *part* of a history consists of the operations on one key.
- Operations are of the same *kind* if they have equal inputs and outputs.
- A *pending* operation never returned. It may be placed at any time after its call, or not at all.
- An operation that returned is *waiting* if it could be placed next. That is, it has not been placed yet, and it was
  called before the earliest return of any unplaced operation.
- A state is *dead* if no operation needs it, such as a value that is never read. A *dead write* leads to such a state.

Instead of recursing, the search keeps its own stack, ``_path``, because histories are long and a search must be able to
pause after any step. Each entry on the stack holds a generator of the positions that can follow it.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from groupkit.check.search.cached_model import WRONG_OUTPUT, CachedModel
from groupkit.check.search.lookahead import Lookahead
from groupkit.check.search.operation_table import OperationTable
from groupkit.check.search.subhistory import Subhistory, TimedOperation

Waiting = tuple[int, ...]  # the numbers of the waiting operations, sorted so that the first one returns first
Placed = tuple[int, ...]  # operation numbers; a pending operation is stored as ~number
# A node of the search: the waiting operations, the state, a bitmask of the pending operations that have been used, and
# the operations that were placed since the previous position.
Position = tuple[Waiting, int, int, Placed]
STATES_SHOWN = 12  # the maximum number of states that a failure reports


class OrderSearch:
    """A resumable search for a linearization of one part. Call ``run`` repeatedly to continue it.

    With ``lookahead=False``, the search ignores the model's hints, so it also enters positions that cannot lead to a
    complete order. If such a search fails, ``frontier`` is exact: it is the first return that no order gets past.
    """

    def __init__(self, part: Subhistory, model: CachedModel, lookahead: bool = True) -> None:
        self.part = part
        self.steps = 0  # counts calls to the model (including cached ones) and iterations of ``run``
        self.outcome: bool | None = None  # True: an order was found; False: there is none; None: not known yet
        # The event number of the latest return that the search has reached without having placed its operation, or -1.
        self.frontier = -1
        self._frontier_states: dict[int, None] = {}  # an ordered set
        self.model = model
        self._table = OperationTable(part, model)
        self._lookahead = Lookahead(self._table, model, enabled=lookahead)
        self._table.drop_pending(self._lookahead.dead_writes)
        # For each pair of waiting operations and state: the bitmask of used pending operations at each earlier visit.
        self._visited: dict[tuple[Waiting, int], tuple[int, ...]] = {}
        # The stack. Each entry holds the untried successors of a position, and the operations placed to reach it.
        self._path: list[tuple[Iterator[Position | None], Placed]] = []
        # A *relaxed* search of the same part without its failed compare-and-sets, which may be much faster. These
        # operations do not change the state, so if the part has no valid order without them, it has none with them.
        self._relaxed: OrderSearch | None = None
        # The relaxed search is created only if there are *ending writes* (see ``lookahead.py``), which slow down the
        # main search. For example, a failed "cas 3 4" needs any state except 3, so it matters whether a dead write
        # comes before or after "write 3". Only a failed cas has an ``avoids`` hint.
        if self._lookahead.ending:
            rest = [timed for timed in part.operations if model.hints[model.kind_of(timed.operation)].avoids is None]
            self._relaxed = OrderSearch(Subhistory(part.key, tuple(rest)), model)
        if self._lookahead.is_impossible():
            self.outcome = False
        else:
            # ``merge`` maps all dead states to one, since no operation can tell them apart.
            self._enter((self._table.arrive([], 0), self._lookahead.merge(model.start), 0, ()))

    def run(self, steps: int) -> bool | None:
        """Continues the search for about ``steps`` steps, and returns ``outcome``."""
        stop = self.steps + steps
        # The relaxed search gets half of the steps. If it fails, so does this search. Its success proves nothing.
        if self._relaxed is not None and self.outcome is None:
            before = self._relaxed.steps
            outcome = self._relaxed.run(steps // 2)
            self.steps += self._relaxed.steps - before
            if outcome is False:
                self._end(False)
            if outcome is not None:
                self._relaxed = None
        path = self._path
        while self.outcome is None and self.steps < stop:
            self.steps += 1
            successors, _ = path[-1]
            try:
                position = next(successors)
            except StopIteration:
                path.pop()
                if not path:
                    self._end(False)
                continue
            if position is not None:
                self._enter(position)
        return self.outcome

    def order(self) -> list[TimedOperation]:
        """Returns the order that was found, without the pending operations that had no effect."""
        table = self._table
        placed = [number for _, numbers in self._path for number in numbers]
        return [table.returned[number] if number >= 0 else table.pending[~number] for number in placed]

    def frontier_states(self) -> list[Any]:
        """Returns some of the states that the model can be in when the operation at ``frontier`` returns."""
        return [self.model.states[number] for number in self._frontier_states]

    def close(self) -> None:
        """Frees the memory immediately, by breaking the reference cycle between this search and its generators."""
        self._path.clear()
        if self._relaxed is not None:
            self._relaxed.close()

    def _end(self, outcome: bool) -> None:
        self.outcome = outcome
        self._visited.clear()

    def _enter(self, position: Position) -> None:
        """Moves to a position. Ends the search if nothing is waiting, or else pushes the position if it is new."""
        waiting, state, used, placed = position
        waiting, settled = self._settle(waiting, state)
        placed += settled
        if not waiting:
            self._path.append((iter(()), placed))
            self._end(True)
        elif self._is_new(waiting, state, used):
            self._path.append((self._successors(waiting, state, used), placed))

    def _successors(self, waiting: Waiting, state: int, used: int) -> Iterator[Position | None]:
        """Yields the next positions. Each places zero or more pending operations, and then an operation that returned.

        Also yields None from time to time, so that ``run`` can pause even if there are many pending operations to try.
        """
        candidates, excluded = self._candidates(waiting)
        # A *detour* is a sequence of pending operations. Each entry holds the state and the ``used`` mask after the
        # detour, and then the detour itself.
        detours: list[tuple[int, int, Placed]] = [(state, used, ())]
        for state, used, detour in detours:  # the list grows during the loop, so shorter detours come first
            # The guard forbids steps that would permanently overwrite a state that an operation still needs.
            guard = self._lookahead.guard(state, waiting, used)
            for index, kind in candidates:
                result, number = self._after(state, kind), waiting[index]
                if result != WRONG_OUTPUT and not (guard and guard.forbids(result, number, kind)):
                    yield self._table.without(waiting, index), result, used, (*detour, number)
            yield None
            for number, kind in self._pending_candidates(waiting, used, excluded):
                result = self._after(state, kind)
                if result == state or (guard and guard.forbids(result)):  # if it has no effect, it need not be placed
                    continue
                now_used, longer = used | 1 << number, (*detour, ~number)
                rest, settled = self._settle(waiting, result)
                if settled:  # a returned operation fits now, such as a read of the new value, so the detour ends
                    yield rest, result, now_used, longer + settled
                elif self._is_new(waiting, result, now_used):
                    detours.append((result, now_used, longer))

    def _candidates(self, waiting: Waiting) -> tuple[list[tuple[int, int]], frozenset[int]]:
        """Returns the waiting operations to try next, as (index, kind) pairs, and the set of excluded kinds.

        If a dead write is waiting, no other operation that overwrites the state is tried before it. This cannot miss a
        valid order, because the dead write can always be placed directly before such an operation, which hides its
        value.
        """
        kinds, reads, lookahead = self._table.kinds, self._table.reads, self._lookahead
        # Operations of the same kind are interchangeable, so only the one that returns first is tried. Reads are not
        # candidates, because ``_settle`` places them as soon as they fit.
        first: dict[int, int] = {}  # kind -> index in ``waiting``
        for index, number in enumerate(waiting):
            if not reads[number]:
                first.setdefault(kinds[number], index)
        dead = next((kind for kind in first if kind in lookahead.dead_writes), None)
        if dead is None:
            return [(index, kind) for kind, index in first.items()], frozenset()
        excluded = lookahead.overwriting
        return [(index, kind) for kind, index in first.items() if kind == dead or kind not in excluded], excluded

    def _pending_candidates(self, waiting: Waiting, used: int, excluded: frozenset[int]) -> Iterator[tuple[int, int]]:
        """Yields (number, kind) for the first unused pending operation of each useful kind, if it has been called."""
        # Pending operations with a number below ``called`` have been called by now. If all operations of a kind have
        # been used, ``next`` returns ``called`` itself, so that kind is skipped.
        called, numbers = self._table.pending_called_by[waiting[0]], self._table.pending_by_kind
        for kind in self._lookahead.useful_kinds(waiting):
            number = next((number for number in numbers.get(kind, ()) if not used >> number & 1), called)
            if number < called and kind not in excluded:
                yield number, kind

    def _settle(self, waiting: Waiting, state: int) -> tuple[Waiting, Placed]:
        """Places the waiting operations that do not change the state.

        These are reads whose output is correct and, if the state is dead, dead writes. Returns the operations that are
        waiting afterwards, and those that were placed.
        """
        table, lookahead = self._table, self._lookahead
        reads, kinds = table.reads, table.kinds
        free: frozenset[int] = lookahead.dead_writes if lookahead.is_dead(state) else frozenset()
        placed: list[int] = []
        while waiting:
            rest = []
            for number in waiting:
                kind = kinds[number]
                if kind in free or (reads[number] and self._after(state, kind) == state):
                    placed.append(number)
                else:
                    rest.append(number)
            if len(rest) == len(waiting):
                break
            first = waiting[0]
            if rest and rest[0] == first:
                waiting = tuple(rest)
            else:  # the earliest return has moved, so more operations may now be waiting
                waiting = table.arrive(rest, table.called_by[first])
        return waiting, tuple(placed)

    def _after(self, state: int, kind: int) -> int:
        """Takes one step: returns the state after an operation of this kind, or ``WRONG_OUTPUT``."""
        self.steps += 1
        result = self.model.after(state, kind)
        return result if result == WRONG_OUTPUT else self._lookahead.merge(result)

    def _is_new(self, waiting: Waiting, state: int, used: int) -> bool:
        """Whether this position still has to be explored. If so, marks it as visited and updates the frontier."""
        key = (waiting, state)
        earlier_visits = self._visited.get(key, ())
        if any(not used_then & ~used for used_then in earlier_visits):  # a subset of ``used`` was enough to get here
            return False
        self._visited[key] = (*earlier_visits, used)
        deadline = self._table.deadlines[waiting[0]]
        if deadline > self.frontier:
            self.frontier = deadline
            self._frontier_states.clear()
        if deadline == self.frontier and len(self._frontier_states) < STATES_SHOWN:
            self._frontier_states[state] = None
        return True
