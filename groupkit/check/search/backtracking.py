"""The depth-first search for a linearization: an order of the operations on one key that explains their outputs.

The search *places* one operation after the other, and goes back if none fits. `search/__init__.py` has the algorithm.

- A *part* of a history has the operations on one key. Operations of one *kind* have equal inputs and outputs.
- A *pending* operation never returned. It may be placed at any time after its call, or never.
- Any other is *waiting* if it may be next: it is not placed, and was called before the first unplaced one returned.
- A state is *dead* if no operation needs it, such as a value that is never read. A *dead write* leads to such a state.

The search keeps its own stack, `_path`, in place of recursion: histories are long, and a search must be able to stop
after any step and go on later. Each entry has a generator of the positions that follow it.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from groupkit.check.search.cached_model import WRONG_OUTPUT, CachedModel
from groupkit.check.search.lookahead import Lookahead
from groupkit.check.search.operation_table import OperationTable
from groupkit.check.search.subhistory import Subhistory, TimedOperation

Waiting = tuple[int, ...]  # the numbers of the waiting operations, ascending: the first returns first
Placed = tuple[int, ...]  # returned operations by number, pending ones as ~number
# Waiting operations, state, pending operations used (one bit each), and what was placed since the position before.
Position = tuple[Waiting, int, int, Placed]
STATES_SHOWN = 12  # the most states that a failure reports


class OrderSearch:
    """The search for an order of one part. `run` can be called again to continue it.

    `lookahead=False` ignores the model's hints, so the search also enters positions that cannot lead to an order.
    Then `frontier` is exact: no order gets past that return.
    """

    def __init__(self, part: Subhistory, model: CachedModel, lookahead: bool = True) -> None:
        self.part = part
        self.steps = 0  # how often the model was asked so far, cached answers included
        self.outcome: bool | None = None  # True: an order was found; False: there is none; None: not known yet
        # The latest return that the search has reached without placing that operation, as an event's number, or -1.
        self.frontier = -1
        self._frontier_states: dict[int, None] = {}  # an ordered set
        self.model = model
        self._table = OperationTable(part, model)
        self._lookahead = Lookahead(self._table, model, enabled=lookahead)
        self._table.drop_pending(self._lookahead.dead_writes)
        # For each pair of waiting operations and state: the sets of pending operations with which the search was there.
        self._visited: dict[tuple[Waiting, int], tuple[int, ...]] = {}
        # The stack: for each position, its successors that are not tried yet, and what was placed to get there.
        self._path: list[tuple[Iterator[Position | None], Placed]] = []
        # A failed compare-and-set changes nothing. So if no order explains the part without them, none explains it with
        # them, and the smaller search may be much faster.
        self._relaxed: OrderSearch | None = None
        # That second search is made only if there are `ending` writes, which make this one slow: a failed "cas 3 4"
        # needs any state but 3, so the place of a dead write near "write 3" matters. Only a failed cas has `avoids`.
        if self._lookahead.ending:
            rest = [timed for timed in part.operations if model.hints[model.kind_of(timed.operation)].avoids is None]
            self._relaxed = OrderSearch(Subhistory(part.key, tuple(rest)), model)
        if self._lookahead.is_impossible():
            self.outcome = False
        else:
            # `merge` maps all dead states to one, since no operation can tell them apart.
            self._enter((self._table.arrive([], 0), self._lookahead.merge(model.start), 0, ()))

    def run(self, steps: int) -> bool | None:
        """Continues the search for about `steps` steps, and returns `outcome`."""
        stop = self.steps + steps
        # The relaxed search gets half of the steps. Its failure decides; an order that it finds proves nothing.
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
        """Returns some of the states in which an order can be when the operation at the frontier returns."""
        return [self.model.states[number] for number in self._frontier_states]

    def close(self) -> None:
        """Frees the memory at once. The generators on the path refer to this search, which makes a cycle."""
        self._path.clear()
        if self._relaxed is not None:
            self._relaxed.close()

    def _end(self, outcome: bool) -> None:
        self.outcome = outcome
        self._visited.clear()

    def _enter(self, position: Position) -> None:
        """Goes to a position: ends the search if nothing waits there, or puts it on the path if it is new."""
        waiting, state, used, placed = position
        waiting, settled = self._settle(waiting, state)
        placed += settled
        if not waiting:
            self._path.append((iter(()), placed))
            self._end(True)
        elif self._is_new(waiting, state, used):
            self._path.append((self._successors(waiting, state, used), placed))

    def _successors(self, waiting: Waiting, state: int, used: int) -> Iterator[Position | None]:
        """Yields the next positions: each places an operation that returned, after none or some pending ones.

        Yields None now and then, so that `run` can stop between many pending operations.
        """
        candidates, excluded = self._candidates(waiting)
        # A detour is a sequence of pending operations, with the state and the used operations after it.
        detours: list[tuple[int, int, Placed]] = [(state, used, ())]
        for state, used, detour in detours:  # grows while it is read: the fewest pending operations first
            # The guard forbids steps that overwrite a state for good while an operation still needs it.
            guard = self._lookahead.guard(state, waiting, used)
            for index, kind in candidates:
                result, number = self._after(state, kind), waiting[index]
                if result != WRONG_OUTPUT and not (guard and guard.forbids(result, number, kind)):
                    yield self._table.without(waiting, index), result, used, (*detour, number)
            yield None
            for number, kind in self._pending_candidates(waiting, used, excluded):
                result = self._after(state, kind)
                if result == state or (guard and guard.forbids(result)):  # without an effect, it need not be placed
                    continue
                now_used, longer = used | 1 << number, (*detour, ~number)
                rest, settled = self._settle(waiting, result)
                if settled:  # a returned operation fits now, such as a read of the new value, so the detour ends
                    yield rest, result, now_used, longer + settled
                elif self._is_new(waiting, result, now_used):
                    detours.append((result, now_used, longer))

    def _candidates(self, waiting: Waiting) -> tuple[list[tuple[int, int]], frozenset[int]]:
        """Returns the waiting operations that may be next, as (index, kind), and the kinds that may not.

        If a dead write waits, no other write that overwrites the state is tried before it. No order is missed: the
        dead write can always stand right before such a write, which hides its value.
        """
        kinds, reads, lookahead = self._table.kinds, self._table.reads, self._lookahead
        # Operations of one kind are interchangeable, so only the one that returns first is tried. Reads are no
        # candidates: `_settle` places them as soon as they fit.
        first: dict[int, int] = {}  # kind -> index in `waiting`
        for index, number in enumerate(waiting):
            if not reads[number]:
                first.setdefault(kinds[number], index)
        dead = next((kind for kind in first if kind in lookahead.dead_writes), None)
        if dead is None:
            return [(index, kind) for kind, index in first.items()], frozenset()
        excluded = lookahead.overwriting
        return [(index, kind) for kind, index in first.items() if kind == dead or kind not in excluded], excluded

    def _pending_candidates(self, waiting: Waiting, used: int, excluded: frozenset[int]) -> Iterator[tuple[int, int]]:
        """Yields (number, kind) of the first unused pending operation of each useful kind, if it is called by now."""
        # Pending operations with a number below `called` are called by now. If all of a kind are used, `next` returns
        # `called` itself, so that kind is skipped.
        called, numbers = self._table.pending_called_by[waiting[0]], self._table.pending_by_kind
        for kind in self._lookahead.useful_kinds(waiting):
            number = next((number for number in numbers.get(kind, ()) if not used >> number & 1), called)
            if number < called and kind not in excluded:
                yield number, kind

    def _settle(self, waiting: Waiting, state: int) -> tuple[Waiting, Placed]:
        """Places what changes nothing: reads with a correct output and, in a dead state, dead writes.

        Returns the operations that wait afterwards, and those that were placed.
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
            else:  # the first return is later now, so more operations may wait
                waiting = table.arrive(rest, table.called_by[first])
        return waiting, tuple(placed)

    def _after(self, state: int, kind: int) -> int:
        """Takes one step: returns the state after an operation of this kind, or `WRONG_OUTPUT`."""
        self.steps += 1
        result = self.model.after(state, kind)
        return result if result == WRONG_OUTPUT else self._lookahead.merge(result)

    def _is_new(self, waiting: Waiting, state: int, used: int) -> bool:
        """Whether the search has to go on from this position. If so, notes it as visited, and moves the frontier."""
        key = (waiting, state)
        earlier_visits = self._visited.get(key, ())
        if any(not used_then & ~used for used_then in earlier_visits):  # a subset of `used` was enough to get here
            return False
        self._visited[key] = (*earlier_visits, used)
        deadline = self._table.deadlines[waiting[0]]
        if deadline > self.frontier:
            self.frontier = deadline
            self._frontier_states.clear()
        if deadline == self.frontier and len(self._frontier_states) < STATES_SHOWN:
            self._frontier_states[state] = None
        return True
