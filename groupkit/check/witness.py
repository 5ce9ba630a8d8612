"""Checks a growing history incrementally, by keeping a *witness*: a valid order of the operations so far.

An operation that has just returned usually fits at the end of the order. If it does not, the last few operations are
taken off the order and searched again, together with the calls that are still in progress. If that fails too, the
search is repeated with more operations, up to a limit.

This method can show that a history is linearizable, but not that it is not. If it finds no order, the caller has to
search the whole history.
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

TAKEN_BACK: Final = (0, 4, 16, 64)  # how many operations each attempt removes from the end of the order
STEPS_AN_OPERATION: Final = 100  # the search budget of an attempt, per operation


class Witness:
    """A valid order of the operations on each key. Operations are compared by identity."""

    def __init__(self, model: Model) -> None:
        self._model = model
        cached = CachedModel(model)
        start = cached.start
        self._orders: dict[Hashable, _Order] = defaultdict(lambda: _Order(cached, start))

    def update(self, removed: Iterable[Operation], added: Iterable[Operation]) -> bool:
        """Removes and adds operations, and returns whether a valid order was found for the updated history.

        When a call returns, its unfinished form is in ``removed`` and its completed form is in ``added``.
        """
        changed: dict[_Order, None] = {}
        for operation in removed:
            changed[order := self._order_of(operation)] = None
            order.remove(operation)
        for operation in added:
            changed[order := self._order_of(operation)] = None
            order.add(operation)
        return all(order.complete() for order in changed)

    def begin(self, history: Sequence[Operation], order: Iterable[Operation]) -> bool:
        """Initialises the witness with a history and an ``order`` found for it. Returns whether that order is valid."""
        for operation in history:
            self._order_of(operation).add(operation)
        fits = all(self._order_of(operation).append(operation) for operation in order)
        return fits and not any(part.returned for part in self._orders.values())

    def _order_of(self, operation: Operation) -> _Order:
        return self._orders[key_in(self._model, operation)]


class _Placement(NamedTuple):
    """An operation in an order, the ``state`` after it, and the ``latest`` call time up to and including it."""

    operation: Operation
    state: int
    latest: float


class _Order:
    """The order of the operations on one key, and the *waiting* operations, which are not in that order yet."""

    def __init__(self, model: CachedModel, start: int) -> None:
        self._model, self._start = model, start
        self._placements: list[_Placement] = []
        self._places: dict[int, int] = {}  # id of an operation -> its index in ``_placements``
        self.returned: dict[int, Operation] = {}  # by id: the waiting operations that must be placed in the order
        self._pending: dict[int, Operation] = {}  # by id: those that have not returned, so placing them is optional

    def add(self, operation: Operation) -> None:
        """Adds the operation to the waiting operations."""
        self._waiting(operation)[id(operation)] = operation

    def remove(self, operation: Operation) -> None:
        """Removes the operation. If it was in the order, the operations after it have to be placed again."""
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
        """Tries to place every operation that has returned, and returns whether it succeeded."""
        length = len(self._placements)
        if all(map(self.append, sorted(self.returned.values(), key=lambda operation: operation.ret or 0))):
            return True
        for count in TAKEN_BACK:
            self._take_back(max(0, length - count))
            if self._search():
                return True
        return False

    def _search(self) -> bool:
        """Searches for an order of the waiting operations, starting from the last state, and appends it.

        Returns whether it succeeded.
        """
        (part,) = split([*self.returned.values(), *self._pending.values()], self._model.model)
        self._model.start, _ = self._end()
        search = OrderSearch(part, self._model)
        succeeded = search.run(STEPS_AN_OPERATION * (len(part.operations) + 10))
        order = [timed.operation for timed in search.order()] if succeeded else []
        search.close()
        return all(map(self.append, order)) and not self.returned

    def _take_back(self, length: int) -> None:
        """Truncates the order to this length. The removed operations become waiting operations again."""
        for placement in self._placements[length:]:
            del self._places[id(placement.operation)]
            self.add(placement.operation)
        del self._placements[length:]

    def _end(self) -> tuple[int, float]:
        """Returns the state at the end of the order, and the time of the latest call in it."""
        return (self._placements[-1].state, self._placements[-1].latest) if self._placements else (self._start, -inf)

    def _waiting(self, operation: Operation) -> dict[int, Operation]:
        return self._pending if operation.ret is None else self.returned
