"""Searches for an order of the operations that explains all outputs: the algorithm of Wing and Gong, with Lowe's cache.

A position of the search is the set of operations already placed, and the state they lead to. The next operation may be
any that was called before the first return of an operation not yet placed: these are *waiting*. The waiting operations
determine the placed ones (all that were called before their first return, without themselves), so this short tuple and
the state are the key of the cache. Lowe's linked list of events needs a bit for every operation instead.

Rules that keep the search short; none of them misses an order:
- A read whose output is correct now is placed now: it changes nothing, and has to be placed some time.
- Of several equal waiting operations, the one that returns first is placed first.
- Pending operations (those that never returned) are placed only right before one that returned, as few as possible.
- A position is skipped if the search was at the same one before with fewer pending operations used.
- Hints of the model exclude more: see `Lookahead`.
"""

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
    Hint,
    Model,
    Operation,
    Token,
    frozen,
    hints_of,
    is_hashable,
    short_repr,
    token,
)

Waiting = tuple[int, ...]  # numbers, ascending: the first returns first
Placed = tuple[int, ...]  # returned operations by number, pending ones as ~number
Position = tuple[Waiting, int, int, Placed]  # waiting, state, pending ones used (bits), what was placed to get here

STATES_SHOWN = 12


class Search:
    """The search in one part. `run` can be called again to continue it.

    `outcome`: True (an order was found), False (there is none) or None (not known yet).
    `steps`: how often the model was asked so far, cached answers included.
    `lookahead=False` tries every order, impossible ones too. Then `frontier` is the latest return that any order
    reaches without placing that operation (as a position in the order of events).
    """

    def __init__(self, part: Part, model: CachedModel, lookahead: bool = True) -> None:
        self.part = part
        self.steps = 0
        self.outcome: bool | None = None
        self.frontier = -1
        self._states_there: dict[int, None] = {}
        self.model = model
        self._table = Table(part, model)
        self._lookahead = Lookahead(self._table, model, enabled=lookahead)
        self._table.drop_pending(self._lookahead.dead_writes)
        self._met: dict[tuple[Waiting, int], tuple[int, ...]] = {}
        self._path: list[tuple[Iterator[Position | None], Placed]] = []
        # A failed compare-and-set changes nothing. So if no order explains the part without them, none explains it with
        # them, and the smaller search may be much faster.
        self._easier: Search | None = None
        if self._lookahead.ending:
            rest = [one for one in part.timed if model.hints[model.kind(one.operation)].avoids is None]
            self._easier = Search(Part(part.key, tuple(rest)), model)
        if self._lookahead.is_impossible():
            self.outcome = False
        else:
            self._enter((self._table.arrive([], 0), self._lookahead.merge(model.start), 0, ()))

    def run(self, steps: int) -> bool | None:
        """Continues for about so many steps; returns `outcome`."""
        stop = self.steps + steps
        if self._easier is not None and self.outcome is None:
            before = self._easier.steps
            outcome = self._easier.run(steps // 2)
            self.steps += self._easier.steps - before
            if outcome is False:
                self._end(False)
            if outcome is not None:
                self._easier = None
        path = self._path
        while self.outcome is None and self.steps < stop:
            self.steps += 1
            try:
                position = next(path[-1][0])
            except StopIteration:
                path.pop()
                if not path:
                    self._end(False)
                continue
            if position is not None:
                self._enter(position)
        return self.outcome

    def order(self) -> list[Timed]:
        """The order found, without the pending operations that had no effect."""
        table = self._table
        placed = [number for _, numbers in self._path for number in numbers]
        return [table.timed[number] if number >= 0 else table.pending[~number] for number in placed]

    def states_there(self) -> list[Any]:
        """Some of the states in which an order can be when the operation at the frontier returns."""
        return [self.model.states[number] for number in self._states_there]

    def close(self) -> None:
        """Lets the memory be returned at once: the generators of the path refer to this search."""
        self._path.clear()
        if self._easier is not None:
            self._easier.close()

    def _end(self, outcome: bool) -> None:
        self.outcome = outcome
        self._met.clear()

    def _enter(self, position: Position) -> None:
        waiting, state, used, placed = position
        waiting, settled = self._settle(waiting, state)
        placed += settled
        if not waiting:
            self._path.append((iter(()), placed))
            self._end(True)
        elif self._is_new(waiting, state, used):
            self._path.append((self._moves(waiting, state, used), placed))

    def _moves(self, waiting: Waiting, state: int, used: int) -> Iterator[Position | None]:
        """The next positions: an operation that returned, after none, one or more of the pending ones.

        Yields None now and then, so that `run` can stop between many pending operations.
        """
        tries, excluded = self._tries(waiting)
        rows: list[tuple[int, int, Placed]] = [(state, used, ())]
        for state, used, row in rows:  # grows while it is read: the fewest pending operations first
            guard = self._lookahead.guard(state, waiting, used)
            for index, kind in tries:
                result, number = self._after(state, kind), waiting[index]
                if result != WRONG and not (guard and guard.forbids(result, number, kind)):
                    yield self._table.without(waiting, index), result, used, (*row, number)
            yield None
            for number, kind in self._open_kinds(waiting, used, excluded):
                result = self._after(state, kind)
                if result == state or (guard and guard.forbids(result)):
                    continue
                now_used, longer = used | 1 << number, (*row, ~number)
                rest, settled = self._settle(waiting, result)
                if settled:
                    yield rest, result, now_used, longer + settled
                elif self._is_new(waiting, result, now_used):
                    rows.append((result, now_used, longer))

    def _tries(self, waiting: Waiting) -> tuple[list[tuple[int, int]], frozenset[int]]:
        """The waiting operations that may be next, as (index, kind), and the kinds that may not.

        While a dead write waits, no other operation may overwrite the state: it can always do so after the dead write.
        """
        kinds, reads, ahead = self._table.kinds, self._table.reads, self._lookahead
        first: dict[int, int] = {}
        for index, number in enumerate(waiting):
            if not reads[number]:
                first.setdefault(kinds[number], index)
        dead = next((kind for kind in first if kind in ahead.dead_writes), None)
        if dead is None:
            return [(index, kind) for kind, index in first.items()], frozenset()
        excluded = ahead.overwriting
        return [(index, kind) for kind, index in first.items() if kind == dead or kind not in excluded], excluded

    def _open_kinds(self, waiting: Waiting, used: int, excluded: frozenset[int]) -> Iterator[tuple[int, int]]:
        """The first unused pending operation of each useful kind that is not excluded, if it has been called by now."""
        called, numbers = self._table.pending_by[waiting[0]], self._table.pending_of
        for kind in self._lookahead.useful_kinds(waiting):
            number = next((number for number in numbers.get(kind, ()) if not used >> number & 1), called)
            if number < called and kind not in excluded:
                yield number, kind

    def _settle(self, waiting: Waiting, state: int) -> tuple[Waiting, Placed]:
        """Places what changes nothing: reads with a correct output and, in a dead state, dead writes."""
        table, ahead = self._table, self._lookahead
        reads, kinds = table.reads, table.kinds
        free: frozenset[int] = ahead.dead_writes if ahead.is_dead(state) else frozenset()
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
        self.steps += 1
        result = self.model.after(state, kind)
        return result if result == WRONG else self._lookahead.merge(result)

    def _is_new(self, waiting: Waiting, state: int, used: int) -> bool:
        where = (waiting, state)
        met = self._met.get(where, ())
        if any(not before & ~used for before in met):
            return False
        self._met[where] = (*met, used)
        deadline = self._table.deadlines[waiting[0]]
        if deadline > self.frontier:
            self.frontier = deadline
            self._states_there.clear()
        if deadline == self.frontier and len(self._states_there) < STATES_SHOWN:
            self._states_there[state] = None
        return True


@dataclass(frozen=True, slots=True)
class Timed:
    """An operation, and the positions of its call and return in the order of all events of the history."""

    operation: Operation
    call: int
    ret: int | None


@dataclass(frozen=True, slots=True)
class Part:
    """The operations with one key (all operations if the model has no keys), in the order of their calls."""

    key: Any
    timed: tuple[Timed, ...]

    def returns(self) -> list[int]:
        """The positions of the returns, in order of time."""
        return sorted(timed.ret for timed in self.timed if timed.ret is not None)

    def until(self, event: int) -> Part:
        """The part as it was right after this event, without later calls and returns."""
        seen = []
        for timed in self.timed:
            if timed.call > event:
                break
            if timed.ret is not None and timed.ret > event:
                timed = Timed(timed.operation.cut_off(), timed.call, None)
            seen.append(timed)
        return Part(self.key, tuple(seen))


def split(operations: Sequence[Operation], model: Model) -> list[Part]:
    """The parts, in the order in which they are first called. Equal times: calls first, then as in the history."""
    events: list[tuple[Any, int, int]] = []
    for place, operation in enumerate(operations):
        events.append((operation.call, 0, place))
        if operation.ret is not None:
            events.append((operation.ret, 1, place))
    events.sort()
    called: dict[int, int] = {}
    returned: dict[int, int] = {}
    for position, (_, is_return, place) in enumerate(events):
        (returned if is_return else called)[place] = position
    key_of = getattr(model, "key", None)
    groups: dict[Hashable, tuple[Any, list[Timed]]] = {}
    for place, position in called.items():
        operation = operations[place]
        key = key_of(operation.input) if key_of is not None else None
        _, timed = groups.setdefault(key if is_hashable(key) else frozen(key), (key, []))
        timed.append(Timed(operation, position, returned.get(place)))
    return [Part(key, tuple(timed)) for key, timed in groups.values()]


class Table:
    """A part in the form that the search needs.

    Operations that returned are numbered by the order of their returns, so that of any set of them the smallest
    number returns first. Pending ones (never returned) are numbered by the order of their calls.
    """

    def __init__(self, part: Part, model: CachedModel) -> None:
        kinds = [model.kind(timed.operation) for timed in part.timed]
        ended = [(timed.ret, timed, kind) for timed, kind in zip(part.timed, kinds) if timed.ret is not None]
        ended.sort(key=lambda entry: entry[0])
        self.timed = [timed for _, timed, _ in ended]
        self.kinds = [kind for _, _, kind in ended]
        self.reads = [model.reads[kind] for kind in self.kinds]
        self.deadlines = [ret for ret, _, _ in ended]
        self.arrivals = sorted(range(len(ended)), key=lambda number: self.timed[number].call)  # numbers
        self.calls = [self.timed[number].call for number in self.arrivals]
        self.places = [0] * len(ended)  # of the numbers in `arrivals`
        for place, number in enumerate(self.arrivals):
            self.places[number] = place
        self.last_call = {self.kinds[number]: place for place, number in enumerate(self.arrivals)}  # by kind
        self.called_by = [bisect_left(self.calls, deadline) for deadline in self.deadlines]
        pending = [(timed, kind) for timed, kind in zip(part.timed, kinds) if timed.ret is None]
        # A pending read has no effect and no output to check.
        self._set_pending([(timed, kind) for timed, kind in pending if not model.reads[kind]])

    def all(self) -> Iterator[tuple[Timed, int]]:
        """Every operation, with its kind."""
        yield from zip(self.timed, self.kinds)
        yield from zip(self.pending, self.pending_kinds)

    def drop_pending(self, useless: frozenset[int]) -> None:
        """Removes the pending operations of these kinds."""
        if useless:
            kept = [(timed, kind) for timed, kind in zip(self.pending, self.pending_kinds) if kind not in useless]
            self._set_pending(kept)

    def arrive(self, waiting: list[int], called: int) -> tuple[int, ...]:
        """Adds what is called before the first return of those waiting; `called` operations were called before."""
        arrivals, calls, deadlines = self.arrivals, self.calls, self.deadlines
        if not waiting and called < len(arrivals):
            waiting.append(arrivals[called])
            called += 1
        while called < len(arrivals) and calls[called] < deadlines[waiting[0]]:
            insort(waiting, arrivals[called])
            called += 1
        return tuple(waiting)

    def without(self, waiting: tuple[int, ...], index: int) -> tuple[int, ...]:
        """What waits when the one at this index has been placed."""
        if index:
            return waiting[:index] + waiting[index + 1 :]
        return self.arrive(list(waiting[1:]), self.called_by[waiting[0]])

    def _set_pending(self, pending: list[tuple[Timed, int]]) -> None:
        self.pending = [timed for timed, _ in pending]
        self.pending_kinds = [kind for _, kind in pending]
        self.pending_of: dict[int, list[int]] = {}  # the numbers of a kind
        for number, kind in enumerate(self.pending_kinds):
            self.pending_of.setdefault(kind, []).append(number)
        calls = [timed.call for timed in self.pending]
        self.pending_by = [bisect_left(calls, deadline) for deadline in self.deadlines]


WRONG = -1
MOST_ANSWERS = 1_000_000


def _looks_swapped(before: Any, ok: Any, after: Any) -> bool:
    """Whether only the new state is a truth value, of Python or of numpy."""
    return [type(one).__name__ in ("bool", "bool_") for one in (before, ok, after)] == [False, False, True]


class CachedModel:
    """Caches the answers of a model. States and kinds of operation are small numbers.

    Operations of one kind have equal inputs and outputs, so they have the same effect on a state.
    """

    def __init__(self, model: Model) -> None:
        self.model = model
        self.states: list[Any] = []
        self._state_numbers: dict[Hashable, int] = {}
        self._frozen_states: list[Hashable | None] = []  # None for states that cannot be changed in place
        self._kind_numbers: dict[Hashable, int] = {}
        self._examples: list[Operation] = []
        self._answers: list[dict[int, int]] = []
        self._answers_held = 0
        self.reads: list[bool] = []  # by kind: leaves every state as it is
        self.hints: list[Hint] = []  # by kind
        self._hint = hints_of(model)
        self._tokens: dict[int, Token | None] = {}
        self._is_read: Callable[[Any, Any], bool] | None = getattr(model, "is_read", None)
        init = model.init
        self.start = self._number(init() if callable(init) else init)

    def kind(self, operation: Operation) -> int:
        """The number of the operation's kind."""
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
        """The state after an operation of this kind, or WRONG where its output would be wrong."""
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
        """The state as it stands in hints."""
        if state not in self._tokens:
            self._tokens[state] = token(self.states[state])
        return self._tokens[state]

    def _ask(self, number: int, kind: int) -> int:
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
        if returned and type(answer[0]) is not bool and _looks_swapped(state, *answer):
            text = f"{self._name()}.step seems to return (state, ok): return (ok, state), with True or False first"
            warnings.warn(text, ModelWarning, stacklevel=1)
        frozen_state = self._frozen_states[number]
        if frozen_state is not None and frozen(state) != frozen_state:
            raise ValueError(
                f"{self._name()}.step changed the state it was given, for {operation}; "
                "let it copy the state, change the copy and return that"
            )
        if returned and not answer[0]:
            return WRONG
        result = self._number(answer[1])
        if self.reads[kind] and result != number:
            raise ValueError(f"{self._name()}.is_read promises that nothing changes, but step does, for {operation}")
        return result

    def _number(self, state: Any) -> int:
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
    last: int  # the last call among those that returned
    pending: int  # those that never returned, as bits


class Lookahead:
    """Excludes orders by the model's hints. If an operation has no hint, nothing is excluded.

    - A state that an operation still needs, and that no later operation can write again, must not be overwritten.
    - A state that no operation needs, now or after more is appended to it, is *dead*, and all dead states are
      treated as one. A *dead write* always leads to one. It only has to fit somewhere: right before another write, or
      where the state is dead already. The exception (`ending`) are dead writes that may have to end a state which
      another operation (a compare-and-set that failed) must avoid.

    If every value is written once, as in most tests, the search then hardly ever has to go back.

    `dead_writes`, `ending`, `overwriting`: kinds of operation; the last are the dead writes and all that lead to one
    state from every state.
    """

    def __init__(self, table: Table, model: CachedModel, enabled: bool) -> None:
        self._table = table
        self._model = model
        self.overwriting: frozenset[int] = frozenset()
        self.dead_writes: frozenset[int] = frozenset()
        self.ending: frozenset[int] = frozenset()
        self._dead: int | None = None
        self._merged: dict[int, int] | None = None  # None: dead states are not merged
        self._sources: dict[Token, Sources] = {}
        self._lost: dict[tuple[Token, Token], int] = {}
        self._kinds = dict.fromkeys([*table.kinds, *table.pending_kinds])
        self._writers: dict[Token, list[int]] = {}
        self._avoided: set[Token] = set()
        self._wanted: set[Token] = set()  # by pending operations, or to be avoided: never dead
        self._givers: dict[Token, list[int]] | None = None  # kinds of pending operations, by the state they lead to
        self._chained: list[int] = []  # those that lead to a state which another pending operation needs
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
        """The kinds of pending operations that can make one of those waiting possible, directly or with others."""
        if self._givers is None:
            return self._table.pending_of
        found = dict.fromkeys(self._chained)
        for number in waiting:
            hint = self._model.hints[self._table.kinds[number]]
            if hint.avoids is not None:  # any other state will do
                return self._table.pending_of
            if hint.needs is not None:
                found |= dict.fromkeys(self._givers.get(hint.needs, ()))
        return found

    def merge(self, state: int) -> int:
        """The state, or the one that stands for all dead states."""
        merged = self._merged
        if merged is None or self._needed is None:
            return state
        result = merged.get(state)
        if result is None:
            here = self._model.token(state)
            result = state
            if here is None or (not self._needed.span(here) and here not in self._wanted):
                self._dead = state if self._dead is None else self._dead
                result = self._dead
            merged[state] = result
        return result

    def is_dead(self, state: int) -> bool:
        """Whether this merged state stands for the dead ones."""
        return state == self._dead

    def guard(self, state: int, waiting: tuple[int, ...], used: int) -> Guard | None:
        """What must not be lost by leaving this state here; None if nothing can be lost."""
        needed, table = self._needed, self._table
        here = self._model.token(state) if needed is not None else None
        if needed is None or here is None:
            return None
        if not needed.span(here):
            return None
        sources = self._sources_of(here, needed)
        called = table.called_by[waiting[0]]
        if sources.last >= called or sources.pending & ~used:
            return None
        waiting_sources = sum(table.kinds[number] in sources.kinds for number in waiting)
        needs = []
        for number in waiting:
            need = self._model.hints[table.kinds[number]].needs
            if need is not None and needed.may_become(here, need):
                needs.append((number, need))
        return Guard(self, needed, here, called, waiting_sources, sources.kinds, needs)

    def last_lost(self, here: Token, there: Token) -> int:
        """The last call among the operations whose need can be met from `here` but not from `there`; -1: none."""
        last = self._lost.get((here, there))
        if last is None:
            assert self._needed is not None
            places, mine, theirs = self._needed.places, self._needed.span(here), self._needed.span(there)
            last = max((places[need] for need in mine if need not in theirs), default=-1)
            self._lost[here, there] = last
        return last

    def token(self, state: int) -> Token:
        return self._model.token(state) or ("?", None)

    def _find_needs(self) -> NeededStates | None:
        hints, table = self._model.hints, self._table
        known = [self._model.token(self._model.start)]
        for kind in self._kinds:
            hint = hints[kind]
            if hint.gives is not None:
                self._writers.setdefault(hint.gives, []).append(kind)
            elif not self._model.reads[kind] and hint.appends is None:
                return None
            if hint.needs is not None:
                known.append(hint.needs)
        self._avoided = {state for kind in self._kinds if (state := hints[kind].avoids) is not None}
        self._wanted = {need for kind in table.pending_kinds if (need := hints[kind].needs) is not None}
        self._wanted |= self._avoided
        known += self._writers
        needs: list[Need] = []
        for number, kind in enumerate(table.kinds):
            need = hints[kind].needs
            if need is not None:
                needs.append((need, table.places[number]))
        if None in known:
            return None
        if all(hints[kind].appends is None for kind in self._kinds):
            self._givers = {}
            for kind in table.pending_of:
                given = hints[kind].gives
                if given is not None:
                    self._givers.setdefault(given, []).append(kind)
            chained = {hints[kind].needs for kind in table.pending_of}
            self._chained = [kind for given, kinds in self._givers.items() if given in chained for kind in kinds]
            return NeededValues(needs, self._writers)
        is_text = all(state is not None and state[0] == "str" for state in known)
        return NeededTexts(needs, self._writers) if is_text else None

    def _find_dead_writes(self, needed: NeededStates) -> None:
        hints = {kind: self._model.hints[kind] for kind in self._kinds}
        if NO_HINT in hints.values():
            return
        if self._wanted and isinstance(needed, NeededTexts):  # appends may lead to such a state from many others
            return
        self._merged = {}
        dead_writes = set()
        for kind, hint in hints.items():
            if hint.blind and hint.gives is not None:
                if not needed.span(hint.gives) and hint.gives not in self._wanted:
                    dead_writes.add(kind)
            elif (
                hint.appends is not None
                and hint.needs is None
                and isinstance(needed, NeededTexts)
                and not needed.contain(hint.appends)
            ):
                dead_writes.add(kind)
        self.ending = self._ending(dead_writes)
        self.dead_writes = frozenset(dead_writes) - self.ending
        self.overwriting = self.dead_writes | {kind for kind, hint in hints.items() if hint.blind}

    def _ending(self, dead_writes: set[int]) -> frozenset[int]:
        """Those of these kinds that may have to end a state which another operation must avoid.

        One that returned can do so only if it overlaps the write of that state; otherwise their order is fixed.
        """
        table = self._table
        avoided = {kind for state in self._avoided for kind in self._writers.get(state, ())}
        ending: set[int] = set()
        if avoided or self._model.token(self._model.start) in self._avoided:
            ending = dead_writes.intersection(table.pending_kinds)
        spans = [(one.call, inf if one.ret is None else one.ret, kind) for one, kind in table.all()]
        writers = sorted((call, end) for call, end, kind in spans if kind in avoided)
        calls = [call for call, _ in writers]
        latest = list(accumulate((end for _, end in writers), max))
        for call, end, kind in spans:
            if kind in dead_writes and kind not in ending:
                earlier = bisect_left(calls, end)
                if earlier and latest[earlier - 1] > call:
                    ending.add(kind)
        return frozenset(ending)

    def _sources_of(self, here: Token, needed: NeededStates) -> Sources:
        sources = self._sources.get(here)
        if sources is None:
            table = self._table
            kinds = frozenset(
                kind for state in needed.sources(here) for kind in self._writers[state] if kind not in self.dead_writes
            )
            last = max((table.last_call[kind] for kind in kinds if kind in table.last_call), default=-1)
            pending = sum(1 << number for number, kind in enumerate(table.pending_kinds) if kind in kinds)
            sources = self._sources[here] = Sources(kinds, last, pending)
        return sources


@dataclass(frozen=True, slots=True)
class Guard:
    """A needed state at one position that no pending operation and no later call can write again."""

    lookahead: Lookahead
    needed: NeededStates
    here: Token
    called: int
    sources: int  # how many waiting operations can write it again
    source_kinds: frozenset[int]
    needs: list[tuple[int, Token]]  # of waiting operations, with their numbers

    def forbids(self, state: int, number: int = -1, kind: int = -1) -> bool:
        """Whether the operation of this number and kind (-1: a pending one) must not be next, leading to `state`."""
        if self.sources - (kind in self.source_kinds) > 0:
            return False
        there = self.lookahead.token(state)
        if self.lookahead.last_lost(self.here, there) >= self.called:
            return True
        return any(other != number and not self.needed.may_become(there, need) for other, need in self.needs)


Need = tuple[Token, int]  # the state that an operation needs, and the position of its call in the order of calls


class NeededStates(Protocol):
    """The states that operations need, sorted so that those which one state may become are neighbours.

    `places`: for each need, the position of the call.
    """

    places: list[int]

    def span(self, state: Token) -> range:
        """The needs that this state meets, or may meet after more is appended to it."""

    def may_become(self, state: Token, need: Token) -> bool:
        """Whether this state is the needed one, or may become it."""

    def sources(self, state: Token) -> list[Token]:
        """The written states from which the needs of this one could be met again, and perhaps a few more."""


class NeededValues:
    """For values that are only overwritten: a state becomes no other one."""

    def __init__(self, needs: Iterable[Need], written: Iterable[Token]) -> None:
        self._written = set(written)
        self.places: list[int] = []
        self._spans: dict[Token, range] = {}
        groups: dict[Token, list[int]] = {}
        for need, place in needs:
            groups.setdefault(need, []).append(place)
        for need, places in groups.items():
            self._spans[need] = range(len(self.places), len(self.places) + len(places))
            self.places += places

    def span(self, state: Token) -> range:
        return self._spans.get(state, range(0))

    def may_become(self, state: Token, need: Token) -> bool:
        return state == need

    def sources(self, state: Token) -> list[Token]:
        return [state] if state in self._written else []


class NeededTexts:
    """For text that is appended to: a state may become every text that begins with it. All tokens stand for text."""

    def __init__(self, needs: Iterable[Need], written: Iterable[Token]) -> None:
        ordered = sorted((_text(need), place) for need, place in needs)
        self.places = [place for _, place in ordered]
        self._needs = [need for need, _ in ordered]
        following = [*self._needs[1:], None]
        self._longest = [need for need, after in zip(self._needs, following) if not (after and after.startswith(need))]
        self._written = sorted({_text(state) for state in written})
        self._lengths = sorted({len(state) for state in self._written})
        self._known = set(self._written)

    def span(self, state: Token) -> range:
        return _beginning_with(_text(state), self._needs)

    def may_become(self, state: Token, need: Token) -> bool:
        return _text(need).startswith(_text(state))

    def sources(self, state: Token) -> list[Token]:
        text = _text(state)
        longer = [self._written[place] for place in _beginning_with(text, self._written)]
        starts = {text[:length] for length in self._lengths if length < len(text)}
        return [("str", state) for state in (*longer, *(starts & self._known))]

    def contain(self, text: str) -> bool:
        """Whether any of them contains this text."""
        return any(text in need for need in self._longest)


def _text(state: Token) -> str:
    return str(state[1])


def _beginning_with(text: str, ordered: list[str]) -> range:
    start = bisect_left(ordered, text)
    return range(start, bisect_right(ordered, text, lo=start, key=lambda other: other[: len(text)]))
