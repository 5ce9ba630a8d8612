"""Pairs Jepsen's events, such as ``{:process 0, :type :invoke, :f :write, :value 3}``, into operations.

Jepsen is a tool for testing distributed systems. It records each call as an ``invoke`` event. The next event of the
same process says how the call ended: ``ok``, ``fail`` (it had no effect), or ``info`` (the outcome is unknown). The
linearizability checker needs one ``Operation`` per call. A call with an unknown outcome stays *pending*, which means
that it has no return time.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import groupby, pairwise
from operator import attrgetter
from typing import Any, Final

from groupkit.check.ambiguity import Ambiguity
from groupkit.check.formats.reading import NAMES, ParsedHistory, call_name
from groupkit.check.formats.repeated_hour import clock_notice
from groupkit.check.formats.text import check_value
from groupkit.check.formats.times import Time, Times
from groupkit.check.formats.transactions import transaction_message
from groupkit.check.formats.twelve_hours import TimedRow
from groupkit.check.models import READS, Operation
from groupkit.check.monitor import WorkMonitor
from groupkit.history.short_text import brief_repr
from groupkit.history.values import hashable_key, same
from groupkit.internal.new_builtins import DICTS

KINDS: Final = ("invoke", "ok", "fail", "info")
KEY_VALUE_CALLS: Final = {"read": "get", "write": "put"}  # one register per key is a key-value store
TIE_BREAK_SECONDS: Final = 1e-9  # added between events with equal times, to preserve their order


@dataclass(slots=True)
class JepsenEvent:
    """A call or a return, as Jepsen records it."""

    where: str  # its location in the file, for error messages
    process: Any
    kind: str  # one of KINDS
    name: str  # the name of the function (Jepsen's :f)
    key: tuple[Any, ...]  # empty, or the event's :key
    value: Any
    time: Time | None


def pair_events(format: str, items: Iterable[tuple[int, Any]], monitor: WorkMonitor) -> ParsedHistory:
    """Builds a history from the events in ``items``, each of which is a pair of a line number and a parsed map."""
    times = Times()
    events = _client_events(monitor.track(items, "Reading: {:,} events"), times)
    keyed = _has_keys([event for event in events if event.kind == "invoke"])
    history = ParsedHistory(format, ambiguity=Ambiguity(transaction=transaction_message(events)))
    if any(event.time is None for event in events):
        history.notes.append(
            "Times are missing, so the events are taken in the order in which they appear in the file."
        )
    else:
        history.clock = times.clock
    timed = (TimedRow(event.where, event.process, event.time) for event in events if event.time is not None)
    history.clock_notice = clock_notice(timed, times)
    open_calls: dict[Any, tuple[float, JepsenEvent]] = {}  # by process: the time and the event of its call
    for now, event in monitor.track(_in_order(events), "Pairing: {:,} events"):
        called_at, call = open_calls.pop(event.process, (now, None))
        if event.kind == "invoke":
            if call is not None:  # it never returned
                history.add(_pending_operation(called_at, call, keyed), call.where)
            open_calls[event.process] = now, event
            continue
        if call is None or call.name != event.name:
            returns = f"process {brief_repr(event.process)} returns from {brief_repr(event.name)}"
            raise ValueError(f"{event.where}: {returns} without a matching :invoke event")
        operation = _pending_operation(called_at, call, keyed)
        if event.kind == "ok":
            try:
                output = _output(call, event, keyed)
            except ValueError as error:
                if history.ambiguity.transaction:  # A transaction of two steps looks like a key and a value.
                    error.add_note(f"In {history.ambiguity.transaction}.")
                raise
            operation = Operation(operation.client, called_at, now, operation.input, output)
        history.add(operation, call.where, has_failed=event.kind == "fail")
    for called_at, call in open_calls.values():
        history.add(_pending_operation(called_at, call, keyed), call.where)
    history.operations.sort(key=attrgetter("call"))
    history.ambiguity = history.ambiguity._replace(value=_changed_write_message(history))
    return history


def _changed_write_message(history: ParsedHistory) -> str:
    """Describes a write whose ``ok`` event has a value that is read although no call writes it, or returns ""."""
    calls = history.operations + history.failed
    written = {hashable_key(call.input[-1]) for call in calls if call.input[0] not in READS}
    unexplained = {hashable_key(call.output) for call in calls if call.input[0] in READS} - written
    for call in history.operations:
        if call.input[0] in ("write", "put") and call.output is not None and hashable_key(call.output) in unexplained:
            return (
                f"{history.location(call)}: a read returns the value of this write's :ok event, which differs from "
                "that of its :invoke event: log the stored value in both events, or write your own model"
            )
    return ""


def _client_events(items: Iterable[tuple[int, Any]], times: Times) -> list[JepsenEvent]:
    """Returns the clients' events, without those of the *nemesis*, which is the process that injects faults."""
    events = [
        _parse_event(item, f"line {line}, event {number}", times)
        for number, (line, item) in enumerate(items, 1)
        if not (isinstance(item, DICTS) and item.get("process") in ("nemesis", ":nemesis"))
    ]
    times.check()
    for event in events:
        event.time = None if event.time is None else times.resolved(event.time)
    # The nemesis may have a different name. If a process has only ``info`` events, drop those whose function is neither
    # supported by a built-in model (``NAMES``) nor called by a client.
    clients = {event.process for event in events if event.kind != "info"}
    names = NAMES | {event.name for event in events if event.kind != "info"}
    return [event for event in events if event.process in clients or event.name in names]


def _parse_event(item: Any, where: str, times: Times) -> JepsenEvent:
    """Validates one map from the file, and returns it as an event."""
    if not isinstance(item, DICTS) or not {"process", "type", "f"} <= item.keys():
        raise ValueError(f"{where} is {brief_repr(item)}: an event must be a map with :process, :type, :f and :value")
    process, value, key = item["process"], item.get("value"), (item["key"],) if "key" in item else ()
    time = item.get("time", item.get("timestamp", item.get("ts")))
    kind = item["type"].strip(": ").lower() if isinstance(item["type"], str) else ""
    if kind not in KINDS:
        raise ValueError(f"{where} has the :type {brief_repr(item['type'])}, but it must be one of {', '.join(KINDS)}")
    try:
        for part in (process, item["f"], time, *key, value if kind in ("invoke", "ok") else None):
            check_value(part)
    except ValueError as error:
        raise ValueError(f"{where}: {error}") from None
    if not isinstance(process, int | float | str):
        raise ValueError(f"{where} has the :process {brief_repr(process)}, but it must be a number or a name")
    name = call_name(str(item["f"]).strip(": "))
    if kind == "invoke" and name in ("write", "put") and "value" not in item:
        raise ValueError(f"{where} is a {name} without a :value: add the value that was written")
    if kind == "ok" and value is None and name in READS:
        for other in ("result", "output", "val"):
            if item.get(other) is not None:
                raise ValueError(f"{where} has :{other} but no :value: use :value for the result of a read")
    return JepsenEvent(
        where, process, kind, name, key, value, None if time is None else times.read(time, f"{where}: time")
    )


def _in_order(events: list[JepsenEvent]) -> Iterator[tuple[float, JepsenEvent]]:
    """Yields (time in seconds, event), in the order in which the events happened."""
    times = [event.time for event in events if event.time is not None]
    ordered = all(earlier <= later for earlier, later in pairwise(times))
    if len(times) < len(events):
        if not ordered:
            where = next(event.where for event in events if event.time is None)
            raise ValueError(
                f"{where} has no :time, and the other events are not in chronological order: add a :time to every event"
            )
        yield from enumerate(events)
        return
    unit = 1e-9 if all(isinstance(time, int) for time in times) else 1  # Jepsen's integer times are in nanoseconds
    now = -math.inf
    for time, group in groupby(sorted(events, key=attrgetter("time")), key=attrgetter("time")):
        # In a file that is sorted by time, the order of the lines breaks ties.
        for together in [[event] for event in group] if ordered else _simultaneous_groups(list(group)):
            now = max(float(time) * unit, now + TIE_BREAK_SECONDS, math.nextafter(now, math.inf))
            for event in together:
                yield now, event


def _simultaneous_groups(events: list[JepsenEvent]) -> list[list[JepsenEvent]]:
    """Splits events that have the same time, but may come from different logs, into groups that count as simultaneous.

    Events of different processes are treated as concurrent. If exactly one process returns and then calls again, its
    events keep their order. If several processes do so, all events form a single group, because no choice of times
    could preserve the order within two processes without inventing an order between them.

    For example, suppose that p returns and calls again, q calls, and r returns. The groups are [q calls], [p returns],
    [p calls] and [r returns], so the operations of q and r overlap both operations of p.
    """
    seen, again = set(), set()  # all processes so far, and those that call after an earlier event of their own
    for event in events:
        if event.kind == "invoke" and event.process in seen:
            again.add(event.process)
        seen.add(event.process)
    if len(again) != 1:
        return [events]
    others = [event for event in events if event.process not in again]
    return [
        [event for event in others if event.kind == "invoke"],
        *[[event] for event in events if event.process in again],
        [event for event in others if event.kind != "invoke"],
    ]


def _has_keys(calls: list[JepsenEvent]) -> bool:
    """Whether the calls' values are [key value] pairs, as written by ``jepsen.independent``."""
    pairs = [call for call in calls if _is_pair(call.value) and not call.key]
    if any(call.name == "read" for call in pairs):
        return True
    # A compare-and-set has a pair as its value in both cases: [old new] without a key, and [key [old new]] with one.
    swaps = [call.value for call in pairs if call.name == "cas"]
    nested = all(isinstance(key, int | str) and _is_pair(value) for key, value in swaps)
    return len(pairs) == len(calls) and bool(swaps) and nested


def _pending_operation(time: float, call: JepsenEvent, keyed: bool) -> Operation:
    """Converts a call to an operation that has not returned yet, with its input in the form of the built-in models."""
    name, arguments, value = call.name, list(call.key), call.value
    if keyed and _is_pair(value):
        key, value = value
        name, arguments = KEY_VALUE_CALLS.get(name, name), [key]
    # The input is ("cas", old, new), ("read",) or ("write", 3). A key follows the name: ("put", key, 3).
    takes_no_value = name == "reset" or (name == "delete" and bool(arguments))
    if name == "cas" and isinstance(value, list):
        arguments += value
    elif name not in READS and not (takes_no_value and value is None):
        arguments.append(value)
    return Operation(call.process, time, None, (name, *arguments))


def _output(call: JepsenEvent, answer: JepsenEvent, keyed: bool) -> Any:
    """Returns the output of a successful operation, in the form that the built-in models expect.

    The key is either in the event's :key or, if ``keyed`` is true, in its :value. In the second case, a read of [x nil]
    that returns [x 3] has the output 3, and a write of [x 3] that returns [x 3] has the output None.
    """
    call_value, result = call.value, answer.value
    if call.key and answer.key and not same(call.key, answer.key):
        raise ValueError(
            f"{answer.where} has the :key {brief_repr(answer.key[0])}, but its :invoke event has a different key"
        )
    if keyed and _is_pair(call_value) and result is not None:
        key, value_without_key = call_value
        if _is_pair(result) and same(result[0], key):
            _, result = result
            call_value = value_without_key
        elif call.name in READS:
            raise ValueError(
                f"{answer.where} has the :value {brief_repr(result)}, but it must have the form [{brief_repr(key)} "
                "value]"
            )
    if call.name == "cas":
        if not (result in (None, "ok") or isinstance(result, bool) or same(result, call_value)):
            raise ValueError(
                f"{answer.where}: a cas must return its [old new] pair, true or false, not {brief_repr(result)}"
            )
        return result is not False
    if call.name in NAMES and call.name not in READS and same(result, call_value):
        return None  # the ``ok`` event only repeats the argument of the call
    return result


def _is_pair(value: Any) -> bool:
    return isinstance(value, list) and len(value) == 2
