"""The depth-first search for an order of one part. `__init__.py` explains the algorithm and its words."""

from __future__ import annotations

import warnings
from bisect import bisect_left, bisect_right, insort
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from itertools import accumulate
from math import inf
from typing import Any, Protocol

from groupkit.check.doubts import ModelWarning
from groupkit.check.models import (
    NO_HINT,
    Model,
    Operation,
    OperationHint,
    Token,
    frozen,
    hashable_key,
    hints_of,
    is_hashable,
    short_repr,
    token,
)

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
        # The latest return that the search has reached without placing that operation, as an event's number.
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
        if self._lookahead.ending:
            rest = [timed for timed in part.operations if model.hints[model.kind_of(timed.operation)].avoids is None]
            self._relaxed = OrderSearch(Subhistory(part.key, tuple(rest)), model)
        if self._lookahead.is_impossible():
            self.outcome = False
        else:
            self._enter((self._table.arrive([], 0), self._lookahead.merge(model.start), 0, ()))

    def run(self, steps: int) -> bool | None:
        """Continues the search for about `steps` steps, and returns `outcome`."""
        stop = self.steps + steps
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
            guard = self._lookahead.guard(state, waiting, used)
            for index, kind in candidates:
                result, number = self._after(state, kind), waiting[index]
                if result != WRONG and not (guard and guard.forbids(result, number, kind)):
                    yield self._table.without(waiting, index), result, used, (*detour, number)
            yield None
            for number, kind in self._pending_candidates(waiting, used, excluded):
                result = self._after(state, kind)
                if result == state or (guard and guard.forbids(result)):
                    continue
                now_used, longer = used | 1 << number, (*detour, ~number)
                rest, settled = self._settle(waiting, result)
                if settled:
                    yield rest, result, now_used, longer + settled
                elif self._is_new(waiting, result, now_used):
                    detours.append((result, now_used, longer))

    def _candidates(self, waiting: Waiting) -> tuple[list[tuple[int, int]], frozenset[int]]:
        """Returns the waiting operations that may be next, as (index, kind), and the kinds that may not.

        While a dead write waits, no other operation may overwrite the state: it can always do so after the dead write.
        """
        kinds, reads, lookahead = self._table.kinds, self._table.reads, self._lookahead
        first: dict[int, int] = {}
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
            waiting = tuple(rest) if rest and rest[0] == first else table.arrive(rest, table.called_by[first])
        return waiting, tuple(placed)

    def _after(self, state: int, kind: int) -> int:
        """Takes one step: returns the state after an operation of this kind, or `WRONG`."""
        self.steps += 1
        result = self.model.after(state, kind)
        return result if result == WRONG else self._lookahead.merge(result)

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


@dataclass(frozen=True, slots=True)
class TimedOperation:
    """An operation, with the numbers of its call and its return among all events of the history."""

    operation: Operation
    call: int
    ret: int | None


@dataclass(frozen=True, slots=True)
class Subhistory:
    """The operations with one key (all operations if the model has no keys), in the order of their calls."""

    key: Any
    operations: tuple[TimedOperation, ...]

    def returns(self) -> list[int]:
        """Returns the event numbers of the returns, in order of time."""
        return sorted(timed.ret for timed in self.operations if timed.ret is not None)

    def until(self, event: int) -> Subhistory:
        """Returns the part as it was right after this event, without later calls and returns."""
        seen = []
        for timed in self.operations:
            if timed.call > event:
                break
            if timed.ret is not None and timed.ret > event:
                timed = TimedOperation(timed.operation.cut_off(), timed.call, None)
            seen.append(timed)
        return Subhistory(self.key, tuple(seen))


def split(operations: Sequence[Operation], model: Model) -> list[Subhistory]:
    """Numbers the events of a history, and splits it by key. The parts are in the order of their first calls.

    Of events with equal times the calls come first, so that the operations are concurrent.
    """
    events: list[tuple[Any, int, int]] = []  # time, whether it is a return, index of the operation
    for index, operation in enumerate(operations):
        events.append((operation.call, 0, index))
        if operation.ret is not None:
            events.append((operation.ret, 1, index))
    events.sort()
    called: dict[int, int] = {}
    returned: dict[int, int] = {}
    for event_number, (_, is_return, index) in enumerate(events):
        (returned if is_return else called)[index] = event_number
    key_of = getattr(model, "key", None)
    groups: dict[Hashable, tuple[Any, list[TimedOperation]]] = {}
    for index, event_number in called.items():
        operation = operations[index]
        key = key_of(operation.input) if key_of is not None else None
        _, timed = groups.setdefault(hashable_key(key), (key, []))
        timed.append(TimedOperation(operation, event_number, returned.get(index)))
    return [Subhistory(key, tuple(timed)) for key, timed in groups.values()]


class OperationTable:
    """The operations of a part, numbered and indexed for the search.

    Operations that returned are numbered by the order of their returns, so that of any set of them the smallest
    number returns first. Pending ones (never returned) are numbered by the order of their calls. The *call rank* of
    a returned operation is its place in the order of calls.
    """

    def __init__(self, part: Subhistory, model: CachedModel) -> None:
        kinds = [model.kind_of(timed.operation) for timed in part.operations]
        ended = [(timed.ret, timed, kind) for timed, kind in zip(part.operations, kinds) if timed.ret is not None]
        ended.sort(key=lambda entry: entry[0])

        # By the number of a returned operation:
        self.returned = [timed for _, timed, _ in ended]
        self.kinds = [kind for _, _, kind in ended]
        self.reads = [model.reads[kind] for kind in self.kinds]
        self.deadlines = [ret for ret, _, _ in ended]  # the event of its return

        # By call rank: the number of the operation, and the event of its call.
        self.arrivals = sorted(range(len(ended)), key=lambda number: self.returned[number].call)
        self.calls = [self.returned[number].call for number in self.arrivals]

        self.call_ranks = [0] * len(ended)  # by number
        for rank, number in enumerate(self.arrivals):
            self.call_ranks[number] = rank
        self.last_call = {self.kinds[number]: rank for rank, number in enumerate(self.arrivals)}  # by kind
        # By number: how many of the returned operations were called before this one returns.
        self.called_by = [bisect_left(self.calls, deadline) for deadline in self.deadlines]

        pending = [(timed, kind) for timed, kind in zip(part.operations, kinds) if timed.ret is None]
        # A pending read has no effect and no output to check.
        self._set_pending([(timed, kind) for timed, kind in pending if not model.reads[kind]])

    def all(self) -> Iterator[tuple[TimedOperation, int]]:
        """Yields every operation, with its kind."""
        yield from zip(self.returned, self.kinds)
        yield from zip(self.pending, self.pending_kinds)

    def drop_pending(self, useless: frozenset[int]) -> None:
        """Removes the pending operations of these kinds."""
        if useless:
            kept = [(timed, kind) for timed, kind in zip(self.pending, self.pending_kinds) if kind not in useless]
            self._set_pending(kept)

    def arrive(self, waiting: list[int], called: int) -> tuple[int, ...]:
        """Returns `waiting` and the operations that are called before its first return, from call rank `called` on."""
        arrivals, calls, deadlines = self.arrivals, self.calls, self.deadlines
        if not waiting and called < len(arrivals):
            waiting.append(arrivals[called])
            called += 1
        while called < len(arrivals) and calls[called] < deadlines[waiting[0]]:
            insort(waiting, arrivals[called])
            called += 1
        return tuple(waiting)

    def without(self, waiting: tuple[int, ...], index: int) -> tuple[int, ...]:
        """Returns the operations that wait after `waiting[index]` has been placed."""
        if index:
            return waiting[:index] + waiting[index + 1 :]
        return self.arrive(list(waiting[1:]), self.called_by[waiting[0]])

    def _set_pending(self, pending: list[tuple[TimedOperation, int]]) -> None:
        self.pending = [timed for timed, _ in pending]
        self.pending_kinds = [kind for _, kind in pending]
        self.pending_by_kind: dict[int, list[int]] = {}  # kind -> numbers
        for number, kind in enumerate(self.pending_kinds):
            self.pending_by_kind.setdefault(kind, []).append(number)
        calls = [timed.call for timed in self.pending]
        # By the number of a returned operation: how many pending ones were called before it returns.
        self.pending_called_by = [bisect_left(calls, deadline) for deadline in self.deadlines]


WRONG = -1  # in place of a state: the output of the operation is wrong
MOST_ANSWERS = 1_000_000  # a larger cache is emptied


def _looks_swapped(before: Any, ok: Any, after: Any) -> bool:
    """Whether `step` seems to return (state, ok): only the new state is a truth value, of Python or of numpy."""
    return [type(value).__name__ in ("bool", "bool_") for value in (before, ok, after)] == [False, False, True]


class CachedModel:
    """Caches the answers of a model. States and kinds of operation are small numbers.

    Operations of one kind have equal inputs and outputs, so they have the same effect on a state.
    """

    def __init__(self, model: Model) -> None:
        self.model = model
        self.states: list[Any] = []  # by number
        self._state_numbers: dict[Hashable, int] = {}
        self._frozen_states: list[Hashable | None] = []  # None for states that cannot be changed in place
        self._kind_numbers: dict[Hashable, int] = {}
        self._examples: list[Operation] = []  # by kind: the first operation of that kind
        self._answers: list[dict[int, int]] = []  # by kind: state -> state afterwards
        self._answers_held = 0
        self.reads: list[bool] = []  # by kind: leaves every state as it is
        self.hints: list[OperationHint] = []  # by kind
        self._hint = hints_of(model)
        self._tokens: dict[int, Token | None] = {}
        self._is_read: Callable[[Any, Any], bool] | None = getattr(model, "is_read", None)
        init = model.init
        self.start = self._number(init() if callable(init) else init)

    def kind_of(self, operation: Operation) -> int:
        """Returns the number of the operation's kind."""
        returned = operation.ret is not None
        identity = (returned, frozen(operation.input), frozen(operation.output) if returned else None)
        number = self._kind_numbers.setdefault(identity, len(self._examples))
        if number == len(self._examples):
            self._examples.append(operation)
            self._answers.append({})
            output = operation.output if returned else None
            self.reads.append(self._is_read is not None and bool(self._is_read(operation.input, output)))
            self.hints.append(NO_HINT if self._hint is None else self._hint(operation.input, output))
        return number

    def after(self, state: int, kind: int) -> int:
        """Returns the state after an operation of this kind, or `WRONG` if its output would be wrong."""
        answers = self._answers[kind]
        number = answers.get(state)
        if number is None:
            number = self._ask(state, kind)
            if self._answers_held >= MOST_ANSWERS:
                self._forget()
            answers[state] = number
            self._answers_held += 1
        return number

    def token(self, state: int) -> Token | None:
        """Returns the token of a state, to compare it with hints."""
        if state not in self._tokens:
            self._tokens[state] = token(self.states[state])
        return self._tokens[state]

    def _ask(self, number: int, kind: int) -> int:
        """Calls the model's `step` in the state of this number, and checks that the model keeps its promises."""
        operation = self._examples[kind]
        state = self.states[number]
        returned = operation.ret is not None
        try:
            answer = self.model.step(state, operation.input, operation.output if returned else None)
        except Exception as error:
            error.add_note(f"while {self._name()} checked {operation} in state {short_repr(state)}")
            raise
        if not (isinstance(answer, (tuple, list)) and len(answer) == 2):
            raise TypeError(f"{self._name()}.step returns (ok, state), not {short_repr(answer)}, for {operation}")
        ok, new_state = answer
        if returned and type(ok) is not bool and _looks_swapped(state, ok, new_state):
            text = f"{self._name()}.step seems to return (state, ok): return (ok, state), with True or False first"
            warnings.warn(text, ModelWarning, stacklevel=1)
        frozen_state = self._frozen_states[number]
        if frozen_state is not None and frozen(state) != frozen_state:
            raise ValueError(
                f"{self._name()}.step changed the state it was given, for {operation}; "
                "let it copy the state, change the copy and return that"
            )
        if returned and not ok:
            return WRONG
        result = self._number(new_state)
        if self.reads[kind] and result != number:
            raise ValueError(f"{self._name()}.is_read promises that nothing changes, but step does, for {operation}")
        return result

    def _number(self, state: Any) -> int:
        """Returns the number of a state. A new state gets the next one."""
        frozen_state = frozen(state)
        number = self._state_numbers.setdefault(frozen_state, len(self.states))
        if number == len(self.states):
            self.states.append(state)
            self._frozen_states.append(None if is_hashable(state) else frozen_state)
        return number

    def _forget(self) -> None:
        for answers in self._answers:
            answers.clear()
        self._answers_held = 0

    def _name(self) -> str:
        return type(self.model).__name__


@dataclass(frozen=True, slots=True)
class Sources:
    """The operations that can produce a state, or a beginning of it, again."""

    kinds: frozenset[int]
    last: int  # the highest call rank among those that returned
    pending: int  # those that never returned, one bit each


class Lookahead:
    """Excludes orders of one part by the model's hints, with the rules at the top of this file."""

    def __init__(self, table: OperationTable, model: CachedModel, enabled: bool) -> None:
        self._table = table
        self._model = model

        # Kinds of operation. The search reads the first three.
        self.dead_writes: frozenset[int] = frozenset()
        self.overwriting: frozenset[int] = frozenset()  # the dead writes, and all that give one state from every state
        self.ending: frozenset[int] = frozenset()  # the ending writes; they are not in `dead_writes`
        self._kinds = dict.fromkeys([*table.kinds, *table.pending_kinds])  # all of this part, as an ordered set
        self._writers: dict[Token, list[int]] = {}  # by the state that they give
        self._pending_writers: dict[Token, list[int]] | None = None  # likewise; None if any pending one may be useful
        self._chained: list[int] = []  # pending writers of a state that another pending operation needs

        self._avoided: set[Token] = set()  # states in which the output of some operation is wrong
        self._never_dead: set[Token] = set()  # these, and the states that pending operations need
        self._dead: int | None = None  # the state that stands for all dead ones

        # Caches of `merge`, `_sources_of` and `last_lost`.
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
        """Returns the kinds of pending operations that can make a waiting one possible, directly or with others."""
        if self._pending_writers is None:
            return self._table.pending_by_kind
        useful = dict.fromkeys(self._chained)
        for number in waiting:
            hint = self._model.hints[self._table.kinds[number]]
            if hint.avoids is not None:  # any other state will do
                return self._table.pending_by_kind
            if hint.needs is not None:
                useful |= dict.fromkeys(self._pending_writers.get(hint.needs, ()))
        return useful

    def merge(self, state: int) -> int:
        """Returns the state itself or, if it is dead, the one that stands for all dead states."""
        merged = self._merged
        if merged is None or self._needed is None:
            return state
        result = merged.get(state)
        if result is None:
            current = self._model.token(state)
            result = state
            if current is None or (not self._needed.span(current) and current not in self._never_dead):
                self._dead = state if self._dead is None else self._dead
                result = self._dead
            merged[state] = result
        return result

    def is_dead(self, state: int) -> bool:
        """Whether this merged state stands for the dead ones."""
        return state == self._dead

    def guard(self, state: int, waiting: tuple[int, ...], used: int) -> Guard | None:
        """Returns a guard if this state is needed and only waiting operations can write it again, or else None."""
        needed, table = self._needed, self._table
        current = self._model.token(state) if needed is not None else None
        if needed is None or current is None:
            return None
        if not needed.span(current):
            return None
        sources = self._sources_of(current, needed)
        called = table.called_by[waiting[0]]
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
        """Returns the highest call rank whose need can be met from `current` but not from `following`, or -1."""
        last = self._lost.get((current, following))
        if last is None:
            assert self._needed is not None
            call_ranks, met_now, met_later = (
                self._needed.call_ranks,
                self._needed.span(current),
                self._needed.span(following),
            )
            last = max((call_ranks[need] for need in met_now if need not in met_later), default=-1)
            self._lost[current, following] = last
        return last

    def token(self, state: int) -> Token:
        """Returns the token of a state; for a state without one, a token that no operation needs."""
        return self._model.token(state) or ("?", None)

    def _find_needs(self) -> NeededStates | None:
        """Collects which states are written, avoided and needed. Returns None if the hints do not cover everything."""
        hints, table = self._model.hints, self._table
        states = [self._model.token(self._model.start)]
        for kind in self._kinds:
            hint = hints[kind]
            if hint.gives is not None:
                self._writers.setdefault(hint.gives, []).append(kind)
            elif not self._model.reads[kind] and hint.appends is None:
                return None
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
        if None in states:
            return None
        if all(hints[kind].appends is None for kind in self._kinds):
            self._pending_writers = {}
            for kind in table.pending_by_kind:
                given = hints[kind].gives
                if given is not None:
                    self._pending_writers.setdefault(given, []).append(kind)
            chained = {hints[kind].needs for kind in table.pending_by_kind}
            self._chained = [
                kind for given, kinds in self._pending_writers.items() if given in chained for kind in kinds
            ]
            return NeededValues(needs, self._writers)
        is_text = all(state is not None and state[0] == "str" for state in states)  # a token begins with its type
        return NeededTexts(needs, self._writers) if is_text else None

    def _find_dead_writes(self, needed: NeededStates) -> None:
        """Sets `dead_writes`, `ending` and `overwriting`, and turns on the merging of dead states, if that is safe."""
        hints = {kind: self._model.hints[kind] for kind in self._kinds}
        if NO_HINT in hints.values():
            return
        if self._never_dead and isinstance(needed, NeededTexts):  # appends may lead to such a state from many others
            return
        self._merged = {}
        dead_writes = set()
        for kind, hint in hints.items():
            if hint.blind and hint.gives is not None:
                if not needed.span(hint.gives) and hint.gives not in self._never_dead:
                    dead_writes.add(kind)
            elif (
                hint.appends is not None
                and hint.needs is None
                and isinstance(needed, NeededTexts)
                and not needed.contain(hint.appends)
            ):
                dead_writes.add(kind)
        self.ending = self._find_ending_writes(dead_writes)
        self.dead_writes = frozenset(dead_writes) - self.ending
        self.overwriting = self.dead_writes | {kind for kind, hint in hints.items() if hint.blind}

    def _find_ending_writes(self, dead_writes: set[int]) -> frozenset[int]:
        """Returns the dead writes that may have to end a state which another operation must avoid.

        One that returned can do so only if it overlaps the write of that state; otherwise their order is fixed.
        """
        table = self._table
        avoided = {kind for state in self._avoided for kind in self._writers.get(state, ())}
        ending: set[int] = set()
        if avoided or self._model.token(self._model.start) in self._avoided:
            ending = dead_writes.intersection(table.pending_kinds)
        spans = [(timed.call, inf if timed.ret is None else timed.ret, kind) for timed, kind in table.all()]
        writers = sorted((call, end) for call, end, kind in spans if kind in avoided)
        calls = [call for call, _ in writers]
        latest = list(accumulate((end for _, end in writers), max))
        for call, end, kind in spans:
            if kind in dead_writes and kind not in ending:
                earlier = bisect_left(calls, end)
                if earlier and latest[earlier - 1] > call:
                    ending.add(kind)
        return frozenset(ending)

    def _sources_of(self, current: Token, needed: NeededStates) -> Sources:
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
class Guard:
    """Forbids steps that would lose a needed state, at a position where no pending or later call writes it again."""

    lookahead: Lookahead
    needed: NeededStates
    current: Token  # the guarded state
    called: int  # the operations from this call rank on do not wait yet
    sources: int  # how many waiting operations can write the state again
    source_kinds: frozenset[int]
    needs: list[tuple[int, Token]]  # the waiting operations that need the state: (number, need)

    def forbids(self, state: int, number: int = -1, kind: int = -1) -> bool:
        """Whether the operation of this number and kind (-1: a pending one) must not be next, leading to `state`."""
        if self.sources - (kind in self.source_kinds) > 0:
            return False
        following = self.lookahead.token(state)
        if self.lookahead.last_lost(self.current, following) >= self.called:
            return True
        return any(other != number and not self.needed.may_become(following, need) for other, need in self.needs)


Need = tuple[Token, int]  # the state that an operation needs, and the operation's call rank


class NeededStates(Protocol):
    """An index of the needs of a part. It is sorted so that the needs which one state can meet are neighbours."""

    call_ranks: list[int]  # of the operation of each need

    def span(self, state: Token) -> range:
        """Returns the indexes of the needs that this state meets, or may meet after more is appended to it."""

    def may_become(self, state: Token, need: Token) -> bool:
        """Whether this state is the needed one, or may become it."""

    def sources(self, state: Token) -> list[Token]:
        """Returns the written states from which the needs of this one could be met again, and perhaps a few more."""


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
        longer = [self._written[place] for place in _beginning_with(text, self._written)]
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
