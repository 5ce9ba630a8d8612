"""Splits a history into one *part* per key, and replaces its times with event numbers.

An *event* is the call or the return of an operation. The events of the whole history are numbered chronologically.
"""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from dataclasses import dataclass
from typing import Any

from groupkit.check.models import Model, Operation
from groupkit.history.values import hashable_key


@dataclass(frozen=True, slots=True)
class TimedOperation:
    """An operation with the event numbers of its call and its return."""

    operation: Operation
    call: int
    ret: int | None


@dataclass(frozen=True, slots=True)
class Subhistory:
    """The operations on one key, in the order of their calls. If the model has no keys, these are all operations."""

    key: Any
    operations: tuple[TimedOperation, ...]

    def returns(self) -> list[int]:
        """Returns the event numbers of the returns, in chronological order."""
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

    If a call and a return have the same time, the call comes first, so that the two operations are concurrent.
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
