"""``cluster.history()``: commands and queries as operations for the linearizability checker."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import repeat
from typing import TYPE_CHECKING, Any, Final

from groupkit.machines import Counter, KeyValue, Register
from groupkit.plain import opened

if TYPE_CHECKING:
    from groupkit.check import Operation
    from groupkit.sim.recorder import Row

STEP: Final = 1e-9  # seconds between two events of the same instant: no two times are equal, and the order is kept
LEFT_OUT: Final = object()
UNKNOWN: Final = object()  # the result of a command


def operations(rows: Iterable[Row], results: Mapping[int, Sequence[Any]] = {}, *, weak: bool = True) -> list[Operation]:
    """The commands and queries among recorded ``rows``, with their ``results``, for the linearizability checker.

    Those of groupkit's own machines become the inputs of the ready-made models:

    - ``Register``: ``("write", v)``, ``("cas", old, new)``, ``("read",)``;
    - ``KeyValue``: ``("put", k, v)`` (a delete puts ``""``), ``("append", k, v)``, ``("get", k)``;
    - ``Counter``: ``("inc", n)``, ``("dec", n)``, ``("reset",)``, ``("value",)``.

    Others stay as they are. Left out are commands that were certainly not executed, ``KeyValue.Items()``, which has no
    single key, and with ``weak=False`` weak queries. A peer that received a snapshot instead of a command does not know
    its result: the command counts as not answered, unless its ready-made model needs no result.
    """
    calls: dict[int, _Call] = {}
    now = 0.0
    for row in rows:
        if row[1] not in ("command", "query", "answer"):
            continue
        now = max(row[0], now + STEP)
        number, what = row[3], row[4]
        if row[1] == "query":
            calls[number] = _Call(row[2], now, (row[5],), happened=False, weak=what == "weak")
        elif what == "submitted":
            calls[number] = _Call(row[2], now, row[5][1], happened=True, weak=False)
        elif number in calls:  # its first row may have been trimmed
            calls[number].learn(row, now, results.get(number, ()))
    return [operation for call in calls.values() if weak or not call.weak for operation in call.operations()]


@dataclass(slots=True, eq=False)
class _Call:
    client: str
    call: float
    given: Iterable[Any]
    happened: bool  # or may have happened
    weak: bool
    ret: float | None = None
    outputs: Sequence[Any] = ()

    def learn(self, row: Row, now: float, results: Sequence[Any]) -> None:
        """Take over the outcome from a later row."""
        if row[1] == "answer":
            self.happened, self.ret, self.outputs = True, now, (row[4],)
        elif row[4] == "committed":
            self.ret, self.outputs = now, results
        elif row[4] in ("lost", "offline"):
            self.happened = False

    def operations(self) -> Iterator[Operation]:
        """One for each command."""
        from groupkit.check import Operation

        for given, result in zip(self.given if self.happened else (), self.outputs or repeat(UNKNOWN)):
            input, output = _translated(opened(given), result)
            if output is UNKNOWN:
                yield Operation(self.client, self.call, None, input)
            elif input is not LEFT_OUT:
                yield Operation(self.client, self.call, self.ret, input, output)


def _translated(given: Any, output: Any) -> tuple[Any, Any]:
    number = None if output is UNKNOWN else output  # the model of a counter does not need it
    match given:
        case Register.Write(value=value):
            return ("write", value), None
        case Register.CompareAndSet(old=old, new=new):
            return ("cas", old, new), output if isinstance(output, bool) else UNKNOWN  # a subclass may not say
        case Register.Read():
            return ("read",), output
        case KeyValue.Put(key=key, value=value):
            return ("put", key, value), None
        case KeyValue.Append(key=key, value=value):
            return ("append", key, value), None
        case KeyValue.Delete(key=key):
            return ("put", key, ""), None
        case KeyValue.Get(key=key):
            return ("get", key), "" if output is None else output
        case KeyValue.Items():
            return LEFT_OUT, None
        case Counter.Increment(n=n):
            return ("inc", n), number
        case Counter.Decrement(n=n):
            return ("dec", n), number
        case Counter.Reset():
            return ("reset",), number
        case Counter.Value():
            return ("value",), output
    return given, output
