"""Implements ``cluster.history()``, which converts client requests to operations for the linearizability checker.

A cluster runs either groupkit's Raft, or *nodes*: a protocol that the user has written as ``Node`` classes. Its
recorder stores each event as a *row*, ``(time, kind, peer, *details)`` (docs/contributing/file-format.md). In this
module, a *call* is one request from a client: a query, or commands that were submitted together.

For Raft, ``HistoryReader`` builds the operations from the rows:

- A call begins with ``(time, "command", peer, number, "submitted", (count, commands))`` or with
  ``(time, "query", peer, number, consistency, query)``. Later rows with the same number record its outcome.
- A "caller" row identifies the client that made the call. If there is none, the peer's name is used as the client.
- Equal timestamps are moved slightly apart, so that the checker sees the order of events at the same virtual time.
- The "log" and "committed" rows show the order in which the commands took effect. The history carries that order as a
  hint for the checker.

For nodes, the requests are tracked separately (``nodes/requests.py``), and ``operation_of`` converts each one.

``RaftHistory`` and ``NodeHistory`` support the ``Linearizable`` invariant, which runs after every response. They return
only the operations that have changed since the last check.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import count, repeat
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.history.operation import FailedOperation, Operation, SwapOperation
from groupkit.machines import Counter, KeyValue, NotApplied, Register
from groupkit.nodes.messages import kept_copy
from groupkit.plain import opened
from groupkit.sim.calls import offline_queries
from groupkit.sim.recorder import RowFollower
from groupkit.timeline.analysis.committed_log import CommittedLog, committed_parts
from groupkit.timeline.schema import client_name

if TYPE_CHECKING:
    from groupkit.nodes.requests import RequestOperation as NodeRequest
    from groupkit.nodes.requests import Requests
    from groupkit.sim.recorder import Recorder, Row

STEP: Final = 1e-9  # the minimum gap between two timestamps in the history, in seconds
LEFT_OUT: Final = object()  # replaces an input for which the model has no operation
UNKNOWN: Final = object()  # replaces an output that is not known
READ_KINDS: Final = frozenset({"caller", "command", "query", "answer", "log", "committed"})  # the relevant row kinds


class OrderedHistory(list[Operation]):
    """A list of operations with their ``likely_order``, which ``check.Linearizable`` tries before it searches.

    It is pickled as a plain list.
    """

    likely_order: Sequence[Operation] = ()
    incomplete = ""  # a sentence that says what is missing. If it is set, the checker gives no verdict

    def __reduce__(self) -> tuple[Any, ...]:
        return list, (list(self),)


def operations(rows: Iterable[Row], results: Mapping[int, Sequence[Any]] = {}, *, weak: bool = True) -> OrderedHistory:
    """Returns the commands and queries in the recorded ``rows``, in the form that ``Network.history`` describes.

    ``results`` maps the number of each call to the results of its commands.
    """
    reader = HistoryReader(results)
    reader.read(rows)
    return reader.history(weak=weak)


class _Failure(NamedTuple):
    """A call that had no effect."""

    client: str
    call: float  # when it began
    ret: float | None  # when it failed; None if that time is not known
    values: Sequence[Any]  # its commands, query or request, as recorded; use ``opened`` to unpack each one
    outcome: str  # "offline", "lost", "refused" or "unanswered"


_Writes = dict[int, tuple[str, float, Any]]  # call number -> (client, submission time, commands)


def failed_raft_calls(recorder: Recorder, *, weak: bool) -> Iterator[Operation]:
    """Yields the commands and queries of a Raft cluster that had no effect. With ``weak``, weak queries count too."""
    failures, _ = _failures_in_rows(recorder.rows, weak=weak)
    failures += _queries_without_rows(recorder, weak=weak)
    for client, call, ret, values, outcome in failures:
        for value in values:
            input, _ = _for_model(opened(value), UNKNOWN)
            if input is not LEFT_OUT:
                yield FailedOperation(client, call, ret, input, outcome)


def failed_node_requests(
    recorder: Recorder, requests: Requests, named: Mapping[int, tuple[str, Any]]
) -> Iterator[Operation]:
    """Yields the requests to a cluster of nodes that had no effect, and so are not part of the normal history.

    Most failures are found in the rows, but two kinds of refusal are not recorded there and come from ``requests``. An
    operation's ``counts`` is False if it was refused, and no node has answered it or is still holding it.
    ``named`` is ``NodeProtocol.named_requests``.
    """
    clients = {position - recorder.dropped_rows: client for position, (client, _) in named.items()}
    failures, other_writes = _failures_in_rows(recorder.rows, default_client="client", clients=clients)
    # The first kind: a node refused the request after the client had given up.
    for number, (client, submitted, values) in other_writes.items():
        if not requests.operation_of_attempt[number].counts:
            failures.append(_Failure(client, submitted, None, values, "refused"))
    for client, call, ret, values, outcome in failures:
        for value in values:
            yield FailedOperation(client, call, ret, opened(value), outcome)
    # The second kind: the client is itself a node. Only requests from outside the simulation have rows.
    for request in requests.begun:
        if not request.outside and not request.counts:
            yield FailedOperation(request.client, request.call, None, kept_copy(request.value), "refused")


def _failures_in_rows(
    rows: Sequence[Row], *, weak: bool = True, default_client: str | None = None, clients: Mapping[int, str] = {}
) -> tuple[list[_Failure], _Writes]:
    """Returns the failures that ``rows`` record, and the writes (commands or requests) with no recorded failure.

    A write without a "caller" row is attributed to the client that ``clients`` has for the index of its row, or else to
    ``default_client`` or, if that is None, to its peer.
    """
    failures: list[_Failure] = []
    callers: dict[int, str] = {}  # call number -> client, for calls that have not begun yet
    writes: _Writes = {}
    queries: dict[int, tuple[str, float, Any]] = {}  # unanswered queries: number -> (client, time, query)
    committed_counts = committed_parts(rows)  # number -> how many leading commands of a lost batch were committed
    for index, row in enumerate(rows):
        match row:
            case (_, "caller", _, number, client):
                callers[number] = client_name(client)
            # For a request to a node, or to a peer that is down, the row's kind is "call" instead of "command".
            case (time, "command" | "call", peer, number, "submitted", (_, commands)):
                writes[number] = callers.pop(number, clients.get(index, default_client or peer)), time, commands
            case (time, "command" | "call", _, number, "offline" | "lost" | "refused" as end, _) if number in writes:
                client, submitted, commands = writes.pop(number)
                uncommitted = commands[committed_counts.get(number, 0) :]
                failures.append(_Failure(client, submitted, time, uncommitted, end))
            case (time, "query", peer, number, consistency, query) if weak or consistency != "weak":
                queries[number] = callers.pop(number, peer), time, query
            case (_, "answer", _, number, _):
                queries.pop(number, None)
            # A ``cluster.client()`` queried a peer that was down. For any other reason, the outcome is "unanswered".
            case (time, "unanswered", _, number, ("is_down", _)) if number in queries:
                client, asked, query = queries.pop(number)
                failures.append(_Failure(client, asked, time, [query], "offline"))
    failures += [_Failure(client, asked, None, [query], "unanswered") for client, asked, query in queries.values()]
    return failures, writes


def _queries_without_rows(recorder: Recorder, *, weak: bool) -> Iterator[_Failure]:
    """Yields each ``group.query`` that was sent to a peer that was down.

    These queries have no rows. They appear only in ``recorder.inputs``, the calls that are kept for replays.
    """
    for time, read in offline_queries(recorder.inputs):
        if weak or read.consistency != "weak":
            yield _Failure(read.peer, time, time, [read.query], "offline")


class HistoryReader:
    """Builds operations from the recorded rows of a run, which it can read incrementally."""

    def __init__(self, results: Mapping[int, Sequence[Any]]) -> None:
        self._results = results
        self._calls: dict[int, _ClientCall] = {}  # by number
        self._callers: dict[int, str] = {}  # call number -> client, for calls that have not begun yet
        self._now = 0.0  # the last timestamp that was assigned to a row
        self._log = CommittedLog()

    def read(self, rows: Iterable[Row]) -> list[_ClientCall]:
        """Read the next rows. Returns the calls that they begin or change."""
        changed: dict[int, _ClientCall] = {}
        for row in rows:
            kind = row[1]  # most rows are irrelevant, and indexing is the fastest way to skip them
            if kind not in READ_KINDS:
                continue
            if kind == "committed":
                _, _, peer, index = row
                self._log.commit(peer, index)
            elif kind == "log":
                _, _, peer, first_index, entries, _, _ = row
                self._log.append(peer, first_index, entries)
            elif kind == "caller":
                _, _, _, number, client = row
                self._callers[number] = client_name(client)
            elif (number := self._read_client_row(row)) in self._calls:  # its first row may have been dropped
                changed[number] = self._calls[number]
        for call in changed.values():
            call.former, call.placed = call.placed, list(call.operations())
        return list(changed.values())

    def _read_client_row(self, row: Row) -> int:
        """Begin or update the call that a "command", "query" or "answer" row belongs to. Returns its number."""
        time, _, peer, number = row[:4]
        now = self._now = max(time, self._now + STEP)
        call, client = self._calls.get(number), self._callers.pop(number, peer)
        match row:
            case (_, "command", _, _, "submitted", (_, commands)):
                self._calls[number] = _ClientCall(client, now, commands, may_have_happened=True, weak=False)
            case (_, "command", _, _, "committed", (_, first_index, _)) if call is not None:
                call.finish(now, self._results.get(number, ()), first_index)
            case (_, "command", _, _, "indexed", place) if call is not None:
                call.indexed = place
            case (_, "command", _, _, "lost" | "offline", _) if call is not None:
                self._lose(call, now)
            case (_, "query", _, _, consistency, query):
                self._calls[number] = _ClientCall(
                    client, now, (query,), may_have_happened=False, weak=consistency == "weak"
                )
            case (_, "answer", _, _, result) if call is not None:
                # A query has no index. It takes effect between the last committed entry and the next one.
                call.may_have_happened = True
                call.finish(now, (result,), self._log.committed[peer] + 0.5)
        return int(number)

    def _lose(self, call: _ClientCall, now: float) -> None:
        """Finish a call whose commands were lost. If the first commands of a long batch were committed, keep those."""
        if call.indexed is not None and (committed := self._log.committed_part(*call.indexed)):
            _, first_index, _ = call.indexed
            call.values = call.values[:committed]
            call.finish(now, (), first_index)
        else:
            call.may_have_happened = False

    def history(self, *, weak: bool = True) -> OrderedHistory:
        """Returns the operations of all rows that were read so far."""
        all_placed = [placed for call in self._calls.values() if weak or not call.weak for placed in call.placed]
        history = OrderedHistory(placed.operation for placed in all_placed)
        history.likely_order = _in_order_of_log(all_placed, self._log)
        return history


class RaftHistory:
    """The history of a running Raft group, read incrementally. Implements the checker's ``GrowingHistory``."""

    def __init__(self, recorder: Recorder) -> None:
        self._rows = RowFollower(recorder)
        self._reader = HistoryReader(recorder.results)
        self.history = self._reader.history

    def changes(self) -> tuple[list[Operation], list[Operation]]:
        """Returns the operations that were removed from the history since the last call, and those that were added."""
        calls = self._reader.read(self._rows.read())
        gone = [placed.operation for call in calls for placed in call.former]
        new = [placed.operation for call in calls for placed in call.placed]
        return gone, new


class NodeHistory:
    """The history of requests to users' nodes, read incrementally. Implements the checker's ``GrowingHistory``."""

    def __init__(self, requests: Requests) -> None:
        self._requests = requests
        self._changed = requests.follow()
        self._operations: dict[NodeRequest, Operation] = {}

    def changes(self) -> tuple[list[Operation], list[Operation]]:
        """Returns the operations that were removed from the history since the last call, and those that were added."""
        gone = [self._operations.pop(request) for request in self._changed if request in self._operations]
        new = {request: operation_of(request) for request in self._changed if request.counts}
        self._operations |= new
        self._changed.clear()
        return gone, list(new.values())

    def history(self) -> list[Operation]:
        """Returns all operations, as of the last call of ``changes``."""
        return [self._operations[request] for request in self._requests.history()]


def operation_of(request: NodeRequest) -> Operation:
    """Converts a request to a node into an operation, copying its value and its response."""
    return Operation(request.client, request.call, request.ret, kept_copy(request.value), kept_copy(request.output))


class _Placed(NamedTuple):
    """An operation with its position in the log."""

    operation: Operation
    value: Any  # the recorded command or query; a command is the same object as in the log entry
    place: float | None  # a command's log index; for a query, halfway between two indexes; None if unanswered


def _in_order_of_log(all_placed: Sequence[_Placed], log: CommittedLog) -> list[Operation]:
    """Returns the operations that took effect, in log order.

    An unanswered command took effect if it is in the log at an index that no answered command accounts for.
    """
    ordered = [(place, operation) for operation, _, place in all_placed if place is not None]
    unanswered = defaultdict(list)  # keyed by the identity of the command, with the oldest operation last
    for operation, command, place in reversed(all_placed):
        if place is None:
            unanswered[id(command)].append(operation)
    for index in sorted(log.entries.keys() - {place for place, _ in ordered}):
        _, command, _ = log.entries[index]
        if candidates := unanswered.get(id(command)):
            ordered.append((index, candidates.pop()))
    return [operation for _, operation in sorted(ordered, key=itemgetter(0))]


@dataclass(slots=True, eq=False)
class _ClientCall:
    """One call by a client: either a query, or one or more commands that were submitted together."""

    client: str
    call: float  # when it began
    values: Sequence[Any]  # its commands, or its query
    may_have_happened: bool  # False for a lost command, and for an unanswered query
    weak: bool
    indexed: tuple[int, int, int] | None = None  # the (term, first index, count) that a leader assigned
    ret: float | None = None  # when it was answered
    outputs: Sequence[Any] = ()
    place: float | None = None  # the log position of its first value; see ``_Placed``
    placed: Sequence[_Placed] = ()  # its operations
    former: Sequence[_Placed] = ()  # its operations before its last change

    def finish(self, now: float, outputs: Sequence[Any], place: float) -> None:
        """Store the response to this call, and its position in the log."""
        self.ret, self.outputs, self.place = now, outputs, place

    def operations(self) -> Iterator[_Placed]:
        """Yields an operation for each command, or for the query."""
        if not self.may_have_happened:
            return
        places = repeat(None) if self.place is None else count(self.place)
        for value, result, place in zip(self.values, self.outputs or repeat(UNKNOWN), places):
            input, output = _for_model(command := opened(value), result)
            kind = SwapOperation if isinstance(command, Register.CompareAndSet) else Operation
            if output is UNKNOWN:
                # The checker accepts any result for an operation without a return time. So omit the return time, even
                # if the call was answered.
                yield _Placed(kind(self.client, self.call, None, input), value, place)
            elif input is not LEFT_OUT:
                yield _Placed(kind(self.client, self.call, self.ret, input, output), value, place)


def _for_model(command: Any, output: Any) -> tuple[Any, Any]:
    """Converts a command and its output to the form that the built-in models expect.

    The commands and outputs of users' own state machines are returned unchanged.
    """
    number = None if output is UNKNOWN else output  # the counter model does not need a result
    match command:
        case Register.Write(value=value):
            return ("write", value), None
        case Register.CompareAndSet(old=old, new=new):
            swapped = output if isinstance(output, bool) else UNKNOWN  # a subclass may return None
            return ("cas", old, new), swapped
        case Register.Read():
            return ("read",), output
        case KeyValue.Put(key=key, value=value):
            return ("put", key, value), None
        case KeyValue.Append() if isinstance(output, NotApplied):  # It was refused, so it has had no effect.
            return LEFT_OUT, None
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
    return command, output
