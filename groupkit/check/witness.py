"""Continues a check while the history grows, by keeping a *witness*: an order that explains the history so far.

A new answer usually fits at the end of the order. If it does not, the last few operations are taken back and searched
again, together with the calls that are still open; then some more of them. This can only show that a history is
linearizable. Where it finds no order, the whole history has to be searched.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Sequence
from math import inf
from typing import Final, NamedTuple

from groupkit.check.models import Model, Operation, key_in
from groupkit.check.search.backtracking import OrderSearch
from groupkit.check.search.cached_model import WRONG_OUTPUT, CachedModel
from groupkit.check.search.subhistory import split

TAKEN_BACK: Final = (0, 4, 16, 64)  # how many operations each attempt takes back from the end of the order
STEPS_AN_OPERATION: Final = 100  # the budget of an attempt, for each operation in it


class Witness:
    """An order that explains a history, for each key. Operations are distinguished by their identity."""

    def __init__(self, model: Model) -> None:
        self._model = model
        cached = CachedModel(model)
        start = cached.start
        self._orders: dict[Hashable, _Order] = defaultdict(lambda: _Order(cached, start))

    def update(self, removed: Iterable[Operation], added: Iterable[Operation]) -> bool:
        """Removes and adds operations; a call that has returned is in both. Returns whether an order was found."""
        changed: dict[_Order, None] = {}
        for operation in removed:
            changed[order := self._order_of(operation)] = None
            order.remove(operation)
        for operation in added:
            changed[order := self._order_of(operation)] = None
            order.add(operation)
        return all(order.complete() for order in changed)

    def begin(self, history: Sequence[Operation], order: Iterable[Operation]) -> bool:
        """Takes a first history, and an ``order`` that a search has found for it. Returns whether that order fits."""
        for operation in history:
            self._order_of(operation).add(operation)
        fits = all(self._order_of(operation).append(operation) for operation in order)
        return fits and not any(part.returned for part in self._orders.values())

    def _order_of(self, operation: Operation) -> _Order:
        return self._orders[key_in(self._model, operation)]


class _Placement(NamedTuple):
    """An operation in an order, the ``state`` after it, and the ``latest`` time of a call up to it."""

    operation: Operation
    state: int
    latest: float


class _Order:
    """The order of the operations of one key, and the operations that wait for a place in it."""

    def __init__(self, model: CachedModel, start: int) -> None:
        self._model, self._start = model, start
        self._placements: list[_Placement] = []
        self._places: dict[int, int] = {}  # id of an operation -> its index in ``_placements``
        self.returned: dict[int, Operation] = {}  # by id: the waiting operations that need a place
        self._pending: dict[int, Operation] = {}  # by id: those that have not returned, and may get a place

    def add(self, operation: Operation) -> None:
        """Lets the operation wait for a place."""
        self._waiting(operation)[id(operation)] = operation

    def remove(self, operation: Operation) -> None:
        """Forgets the operation. What came after it in the order needs a place again."""
        self._take_back(self._places.get(id(operation), len(self._placements)))
        del self._waiting(operation)[id(operation)]

    def append(self, operation: Operation) -> bool:
        """Puts a waiting operation at the end of the order. Returns False if its time or output does not fit there."""
        state, latest = self._end()
        if operation.ret is not None and operation.ret < latest:
            return False
        state = self._model.after(state, self._model.kind_of(operation))
        if state == WRONG_OUTPUT:
            return False
        del self._waiting(operation)[id(operation)]
        self._places[id(operation)] = len(self._placements)
        self._placements.append(_Placement(operation, state, max(latest, operation.call)))
        return True

    def complete(self) -> bool:
        """Finds a place for each operation that has returned. Returns whether that has succeeded."""
        length = len(self._placements)
        if all(map(self.append, sorted(self.returned.values(), key=lambda operation: operation.ret or 0))):
            return True
        for count in TAKEN_BACK:
            self._take_back(max(0, length - count))
            if self._search():
                return True
        return False

    def _search(self) -> bool:
        """Searches an order of the waiting operations from the last state, and appends it. Returns whether it could."""
        (part,) = split([*self.returned.values(), *self._pending.values()], self._model.model)
        self._model.start, _ = self._end()
        search = OrderSearch(part, self._model)
        succeeded = search.run(STEPS_AN_OPERATION * (len(part.operations) + 10))
        order = [timed.operation for timed in search.order()] if succeeded else []
        search.close()
        return all(map(self.append, order)) and not self.returned

    def _take_back(self, length: int) -> None:
        """Cuts the order to this length. The operations after it wait again."""
        for placement in self._placements[length:]:
            del self._places[id(placement.operation)]
            self.add(placement.operation)
        del self._placements[length:]

    def _end(self) -> tuple[int, float]:
        """Returns the state at the end of the order, and the time of the latest call in it."""
        return (self._placements[-1].state, self._placements[-1].latest) if self._placements else (self._start, -inf)

    def _waiting(self, operation: Operation) -> dict[int, Operation]:
        return self._pending if operation.ret is None else self.returned
