"""``cluster.history()``: commands and queries as operations for the linearizability checker."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

from groupkit.machines import Counter, KeyValue, Register
from groupkit.plain import opened

if TYPE_CHECKING:
    from groupkit.check import Operation
    from groupkit.sim.recorder import Row

STEP: Final = 1e-9  # seconds between two events of the same instant: no two times are equal, and the order is kept
LEFT_OUT: Final = object()


def operations(rows: Iterable[Row], *, weak: bool = True) -> list[Operation]:
    """The commands and queries among recorded ``rows``, for the linearizability checker.

    Those of groupkit's own machines become the inputs of the ready-made models:

    - ``Register``: ``("write", v)``, ``("cas", old, new)``, ``("read",)``;
    - ``KeyValue``: ``("put", k, v)`` (a delete puts ``""``), ``("append", k, v)``, ``("get", k)``;
    - ``Counter``: ``("inc", n)``, ``("dec", n)``, ``("reset",)``, ``("value",)``.

    Others stay as they are. Left out are commands that were certainly not executed, ``KeyValue.Items()``, which has no
    single key, and with ``weak=False`` weak queries. A compare-and-set has no result, so its outcome is unknown.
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
            calls[number].learn(row, now)
    return [operation for call in calls.values() if weak or not call.weak for operation in call.operations()]


@dataclass(slots=True, eq=False)
class _Call:
    client: str
    call: float
    given: Iterable[Any]
    happened: bool  # or may have happened
    weak: bool
    ret: float | None = None
    output: Any = None

    def learn(self, row: Row, now: float) -> None:
        """Take over the outcome from a later row."""
        if row[1] == "answer":
            self.happened, self.ret, self.output = True, now, row[4]
        elif row[4] == "committed":
            self.ret = now
        elif row[4] in ("lost", "offline"):
            self.happened = False

    def operations(self) -> Iterator[Operation]:
        """One for each command."""
        from groupkit.check import Operation

        for given in self.given if self.happened else ():
            command = opened(given)
            input, output = _translated(command, self.output)
            if input is not LEFT_OUT:
                ret = None if isinstance(command, Register.CompareAndSet) else self.ret
                yield Operation(self.client, self.call, ret, input, output)


def _translated(given: Any, output: Any) -> tuple[Any, Any]:
    match given:
        case Register.Write(value=value):
            return ("write", value), None
        case Register.CompareAndSet(old=old, new=new):
            return ("cas", old, new), None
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
            return ("inc", n), None
        case Counter.Decrement(n=n):
            return ("dec", n), None
        case Counter.Reset():
            return ("reset",), None
        case Counter.Value():
            return ("value",), output
    return given, output
