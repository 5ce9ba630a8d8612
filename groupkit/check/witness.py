"""Keeps an order that explains a growing history, so that a check continues where the last one ended.

A new answer usually fits at the end of the order. If it does not, the last few operations are taken back and searched
again, together with the calls that are still open; then some more of them. This can only show that a history is
linearizable. Where it finds no order, the whole history has to be searched.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence
from math import inf
from typing import Any, Final, NamedTuple

from groupkit.check.models import Model, Operation, frozen, is_hashable
from groupkit.check.search import WRONG, CachedModel, Search, split

TAKEN_BACK: Final = (0, 4, 16, 64)  # operations at the end of the order, in one attempt after the other
STEPS_AN_OPERATION: Final = 100  # of an attempt


class Witness:
    """An order of the operations of each key. Operations are told apart by their identity."""

    def __init__(self, model: Model) -> None:
        self._model = model
        cached = CachedModel(model)
        start = cached.start
        self._orders: dict[Hashable, _Order] = defaultdict(lambda: _Order(cached, start))

    def update(self, gone: Iterable[Operation], new: Iterable[Operation]) -> bool:
        """Remove and add operations; a call that has returned is in both. Returns whether an order was found."""
        changed: dict[_Order, None] = {}
        for operation in gone:
            changed[order := self._order_of(operation)] = None
            order.remove(operation)
        for operation in new:
            changed[order := self._order_of(operation)] = None
            order.add(operation)
        return all(order.complete() for order in changed)

    def begin(self, history: Sequence[Operation], order: Iterable[Operation]) -> bool:
        """Take over a first history, and an ``order`` that a search has found for it. Returns whether that fits."""
        for operation in history:
            self._order_of(operation).add(operation)
        fits = all(self._order_of(operation).append(operation) for operation in order)
        return fits and not any(part.returned for part in self._orders.values())

    def _order_of(self, operation: Operation) -> _Order:
        key_of: Any = getattr(self._model, "key", None)
        key = None if key_of is None else key_of(operation.input)
        return self._orders[key if is_hashable(key) else frozen(key)]


class _Step(NamedTuple):
    """An operation in an order, the ``state`` after it, and the ``latest`` time of a call up to it."""

    operation: Operation
    state: int
    latest: float


class _Order:
    """The order of one key. Operations that are not in it wait, by their ids: the ``returned`` ones need a place, and
    the open ones may get one."""

    def __init__(self, model: CachedModel, start: int) -> None:
        self._model, self._start = model, start
        self._steps: list[_Step] = []
        self._places: dict[int, int] = {}  # id of an operation -> its index in ``_steps``
        self.returned: dict[int, Operation] = {}
        self._open: dict[int, Operation] = {}

    def add(self, operation: Operation) -> None:
        """Let the operation wait for a place."""
        self._waiting(operation)[id(operation)] = operation

    def remove(self, operation: Operation) -> None:
        """Forget the operation. What came after it in the order needs a place again."""
        self._take_back(self._places.get(id(operation), len(self._steps)))
        del self._waiting(operation)[id(operation)]

    def append(self, operation: Operation) -> bool:
        """Put a waiting operation at the end of the order, if its time and its output fit there."""
        state, latest = self._end()
        if operation.ret is not None and operation.ret < latest:
            return False
        state = self._model.after(state, self._model.kind(operation))
        if state == WRONG:
            return False
        del self._waiting(operation)[id(operation)]
        self._places[id(operation)] = len(self._steps)
        self._steps.append(_Step(operation, state, max(latest, operation.call)))
        return True

    def complete(self) -> bool:
        """Find a place for each operation that has returned. Returns whether that has succeeded."""
        length = len(self._steps)
        if all(map(self.append, sorted(self.returned.values(), key=lambda operation: operation.ret or 0))):
            return True
        for count in TAKEN_BACK:
            self._take_back(max(0, length - count))
            if self._search():
                return True
        return False

    def _search(self) -> bool:
        """Search an order of the waiting operations that begins in the last state, and append it."""
        (part,) = split([*self.returned.values(), *self._open.values()], self._model.model)
        self._model.start, _ = self._end()
        search = Search(part, self._model)
        found = search.run(STEPS_AN_OPERATION * (len(part.timed) + 10))
        order = [timed.operation for timed in search.order()] if found else []
        search.close()
        return all(map(self.append, order)) and not self.returned

    def _take_back(self, length: int) -> None:
        for step in self._steps[length:]:
            del self._places[id(step.operation)]
            self.add(step.operation)
        del self._steps[length:]

    def _end(self) -> tuple[int, float]:
        return (self._steps[-1].state, self._steps[-1].latest) if self._steps else (self._start, -inf)

    def _waiting(self, operation: Operation) -> dict[int, Operation]:
        return self._open if operation.ret is None else self.returned
