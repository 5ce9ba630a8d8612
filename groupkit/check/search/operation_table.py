"""Numbers the operations on one key (a *part*) for the search, and computes which of them can be placed next.

The search adds operations to an order one at a time. An operation that returned is *waiting* if it could be next. That
is, it is not in the order yet, and it was called before the earliest return of any operation that is not in the order.
Operations with equal inputs and outputs are of the same *kind*. All times are event numbers (see ``subhistory.py``).
"""

from __future__ import annotations

from bisect import bisect_left, insort
from collections.abc import Iterator

from groupkit.check.search.cached_model import CachedModel
from groupkit.check.search.subhistory import Subhistory, TimedOperation


class OperationTable:
    """The operations of a part, numbered and indexed for the search.

    Operations that returned are numbered in the order of their returns, so in any set of them, the one with the
    smallest number returns first. Pending operations, which never returned, are numbered separately, in the order of
    their calls. The *call rank* of a returned operation is its index when the returned operations are sorted by call
    time.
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
        """Adds newly waiting operations to ``waiting``, and returns the result as a tuple.

        Starting at the call rank ``called``, it adds each operation that was called before the earliest return in the
        list.
        """
        arrivals, calls, deadlines = self.arrivals, self.calls, self.deadlines
        if not waiting and called < len(arrivals):
            waiting.append(arrivals[called])
            called += 1
        while called < len(arrivals) and calls[called] < deadlines[waiting[0]]:
            insort(waiting, arrivals[called])
            called += 1
        return tuple(waiting)

    def without(self, waiting: tuple[int, ...], index: int) -> tuple[int, ...]:
        """Returns the operations that are waiting after ``waiting[index]`` has been placed."""
        if index:  # the earliest return stays the same, so no other operation starts waiting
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
