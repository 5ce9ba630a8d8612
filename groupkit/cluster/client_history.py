"""``cluster.history()``: commands and queries as operations for the linearizability checker."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import count, repeat
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.machines import Counter, KeyValue, Register
from groupkit.nodes.host import kept_copy
from groupkit.plain import opened

if TYPE_CHECKING:
    from groupkit.check import Operation
    from groupkit.nodes.requests import Operation as Asked
    from groupkit.nodes.requests import Requests
    from groupkit.sim.recorder import Recorder, Row

STEP: Final = 1e-9  # seconds between two events of the same instant: no two times are equal, and the order is kept
LEFT_OUT: Final = object()
UNKNOWN: Final = object()  # the result of a command


class History(list["Operation"]):
    """Operations with their ``likely_order``, which ``check.Linearizable`` tries before it searches."""

    likely_order: Sequence[Operation] = ()

    def __reduce__(self) -> tuple[Any, ...]:
        return list, (list(self),)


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
    reader = HistoryReader(results)
    reader.read(rows)
    return reader.history(weak=weak)


class HistoryReader:
    """Makes operations of the rows of a run, which it may get a few at a time."""

    def __init__(self, results: Mapping[int, Sequence[Any]]) -> None:
        self._results = results
        self._calls: dict[int, _Call] = {}
        self._now, self._log = 0.0, _Log()

    def read(self, rows: Iterable[Row]) -> list[_Call]:
        """Take over the next rows. Returns the calls that they begin or change."""
        calls, changed = self._calls, {}
        for row in rows:
            if row[1] in ("log", "committed"):
                self._log.learn(row)
            if row[1] not in ("command", "query", "answer"):
                continue
            now = self._now = max(row[0], self._now + STEP)
            number, what = row[3], row[4]
            if row[1] == "query":
                calls[number] = _Call(row[2], now, (row[5],), happened=False, weak=what == "weak")
            elif what == "submitted":
                calls[number] = _Call(row[2], now, row[5][1], happened=True, weak=False)
            elif number in calls:
                calls[number].learn(row, now, self._results.get(number, ()), self._log)
            else:  # its first row was trimmed
                continue
            changed[number] = calls[number]
        for call in changed.values():
            call.former, call.placed = call.placed, list(call.operations())
        return list(changed.values())

    def history(self, *, weak: bool = True) -> History:
        """The operations of all rows so far."""
        placed = [one for call in self._calls.values() if weak or not call.weak for one in call.placed]
        history = History(one.operation for one in placed)
        history.likely_order = self._log.order(placed)
        return history


class RaftHistory:
    """The ``GrowingHistory`` of a run of groupkit's own Raft."""

    def __init__(self, recorder: Recorder) -> None:
        self._recorder, self._read = recorder, 0
        self._reader = HistoryReader(recorder.results)
        self.history = self._reader.history

    def changes(self) -> tuple[list[Operation], list[Operation]]:
        """See ``GrowingHistory``."""
        self._read, rows = self._recorder.since(self._read)
        calls = self._reader.read(rows)
        gone = [one.operation for call in calls for one in call.former]
        return gone, [one.operation for call in calls for one in call.placed]


class NodeHistory:
    """The ``GrowingHistory`` of the requests to users' nodes."""

    def __init__(self, requests: Requests) -> None:
        self._requests = requests
        self._changed = requests.follow()
        self._operations: dict[Asked, Operation] = {}

    def changes(self) -> tuple[list[Operation], list[Operation]]:
        """See ``GrowingHistory``."""
        gone = [self._operations.pop(asked) for asked in self._changed if asked in self._operations]
        new = {asked: operation_of(asked) for asked in self._changed if asked.counts}
        self._operations |= new
        self._changed.clear()
        return gone, list(new.values())

    def history(self) -> list[Operation]:
        """See ``GrowingHistory``."""
        return [self._operations[asked] for asked in self._requests.history()]


def operation_of(asked: Asked) -> Operation:
    """A request to a node, with copies of its value and its answer."""
    from groupkit.check import Operation  # the checker would be a tenth of the time to import Cluster

    return Operation(asked.client, asked.call, asked.ret, kept_copy(asked.value), kept_copy(asked.output))


class _Placed(NamedTuple):
    operation: Operation
    given: Any
    place: float | None  # the index of a command that was acknowledged; a query lies between two


class _Log:
    """The committed commands, as far as the rows show them."""

    def __init__(self) -> None:
        self.committed: dict[str, int] = defaultdict(int)
        self._entries: dict[str, dict[int, Any]] = defaultdict(dict)  # of each peer, until it commits them
        self._commands: dict[int, Any] = {}

    def learn(self, row: Row) -> None:
        """Take over new entries of a peer, or its committed index."""
        peer, index = row[2:4]
        entries = self._entries[peer]
        if row[1] == "log":
            entries.update(enumerate(row[4], index))
            return
        for place in range(self.committed[peer] + 1, index + 1):
            if place in entries:
                self._commands.setdefault(place, entries.pop(place)[1])
        self.committed[peer] = index

    def order(self, found: Sequence[_Placed]) -> list[Operation]:
        """Those that took effect, in the order of the log. A command without an answer is looked for in it."""
        placed = [(one.place, one.operation) for one in found if one.place is not None]
        unanswered = defaultdict(list)
        for one in reversed(found):
            if one.place is None:
                unanswered[id(one.given)].append(one.operation)
        for index in sorted(self._commands.keys() - {place for place, _ in placed}):
            if same := unanswered.get(id(self._commands[index])):
                placed.append((index, same.pop()))
        return [operation for _, operation in sorted(placed, key=lambda one: one[0])]


@dataclass(slots=True, eq=False)
class _Call:
    client: str
    call: float
    given: Iterable[Any]
    happened: bool  # or may have happened
    weak: bool
    ret: float | None = None
    outputs: Sequence[Any] = ()
    place: float | None = None
    placed: Sequence[_Placed] = ()  # its operations
    former: Sequence[_Placed] = ()  # the same, before its last change

    def learn(self, row: Row, now: float, results: Sequence[Any], log: _Log) -> None:
        """Take over the outcome from a later row."""
        if row[1] == "answer":
            self.happened, self.ret, self.outputs = True, now, (row[4],)
            self.place = log.committed[self.client] + 0.5
        elif row[4] == "committed":
            self.ret, self.outputs, self.place = now, results, row[5][1]
        elif row[4] in ("lost", "offline"):
            self.happened = False

    def operations(self) -> Iterator[_Placed]:
        """One for each command."""
        from groupkit.check import Operation

        places = repeat(None) if self.place is None else count(self.place)
        for given, result, place in zip(self.given if self.happened else (), self.outputs or repeat(UNKNOWN), places):
            input, output = _translated(opened(given), result)
            if output is UNKNOWN:
                yield _Placed(Operation(self.client, self.call, None, input), given, place)
            elif input is not LEFT_OUT:
                yield _Placed(Operation(self.client, self.call, self.ret, input, output), given, place)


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
