"""Makes operations of Jepsen's events, such as `{:process 0, :type :invoke, :f :write, :value 3}`."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import groupby, pairwise
from operator import attrgetter
from typing import Any, Final

from groupkit.check.formats.reading import NAMES, READS, Reading, call_name
from groupkit.check.formats.text import check_value
from groupkit.check.formats.times import Time, Times
from groupkit.check.models import Operation, same, short_repr
from groupkit.check.work import Work

KINDS: Final = ("invoke", "ok", "fail", "info")
KEYED: Final = {"read": "get", "write": "put"}  # a register for each key is a key-value store
STEP: Final = 1e-9  # seconds between two events of the same time, so that they keep their order


@dataclass(slots=True)
class Event:
    """A call or a return. `where`: its place in the file, for errors. `key`: empty, or its one key."""

    where: str
    process: Any
    kind: str
    name: str
    key: tuple[Any, ...]
    value: Any
    time: Time | None


def paired(format: str, items: Iterable[tuple[int, Any]], work: Work) -> Reading:
    """The history of these maps, each with its line."""
    events = _of_clients(work.through(items, "Reading: {:,} events"))
    keyed = _has_keys([event for event in events if event.kind == "invoke"])
    found = Reading(format)
    if any(event.time is None for event in events):
        found.notes.append("Times are missing, so the events count in the order of the file.")
    waiting: dict[Any, tuple[float, Event]] = {}
    for now, event in work.through(_in_order(events), "Pairing: {:,} events"):
        called = waiting.pop(event.process, None)
        if event.kind == "invoke":
            if called:  # it never returned
                found.operations.append(_called(*called, keyed))
            waiting[event.process] = now, event
            continue
        if called is None or called[1].name != event.name:
            what = f"process {short_repr(event.process)} returns {short_repr(event.name)}"
            raise ValueError(f"{event.where}: {what}, and has not called it before")
        one = _called(*called, keyed)
        if event.kind == "ok":
            one = Operation(one.client, one.call, now, one.input, _output(called[1], event, keyed))
        (found.failed if event.kind == "fail" else found.operations).append(one)
    found.operations += [_called(*called, keyed) for called in waiting.values()]
    found.operations.sort(key=attrgetter("call"))
    return found


def _of_clients(items: Iterable[tuple[int, Any]]) -> list[Event]:
    """The events without those of the nemesis, which causes the faults."""
    times = Times()
    events = [
        _event(item, f"line {line}, event {number}", times)
        for number, (line, item) in enumerate(items, 1)
        if not (isinstance(item, dict) and item.get("process") in ("nemesis", ":nemesis"))
    ]
    times.check()
    # A nemesis of another name calls nothing, and reports other things than the clients call.
    clients = {event.process for event in events if event.kind != "info"}
    names = NAMES | {event.name for event in events if event.kind != "info"}
    return [event for event in events if event.process in clients or event.name in names]


def _event(item: Any, where: str, times: Times) -> Event:
    if not isinstance(item, dict) or not {"process", "type", "f"} <= item.keys():
        raise ValueError(f"{where} is {short_repr(item)}: it needs :process, :type, :f and :value")
    process, value, key = item["process"], item.get("value"), (item["key"],) if "key" in item else ()
    time = item.get("time", item.get("timestamp", item.get("ts")))
    kind = item["type"].strip(": ").lower() if isinstance(item["type"], str) else ""
    if kind not in KINDS:
        raise ValueError(f"{where} has the :type {short_repr(item['type'])}, which is none of {', '.join(KINDS)}")
    try:
        for part in (process, item["f"], time, *key, value if kind in ("invoke", "ok") else None):
            check_value(part)
    except ValueError as error:
        raise ValueError(f"{where}: {error}") from None
    if not isinstance(process, int | float | str):
        raise ValueError(f"{where} has the :process {short_repr(process)}: write a number or a name")
    name = call_name(str(item["f"]).strip(": "))
    if kind == "invoke" and name in ("write", "put") and "value" not in item:
        raise ValueError(f"{where} is a {name} without :value: add what was written")
    if kind == "ok" and value is None and name in READS:
        for other in ("result", "output", "val"):
            if item.get(other) is not None:
                raise ValueError(f"{where} has no :value, but :{other}: write what was read as :value")
    return Event(where, process, kind, name, key, value, None if time is None else times.read(time, f"{where}: time"))


def _in_order(events: list[Event]) -> Iterator[tuple[float, Event]]:
    """The events in the order in which they happened, with their times in seconds."""
    times = [event.time for event in events if event.time is not None]
    ordered = all(earlier <= later for earlier, later in pairwise(times))
    if len(times) < len(events):
        if not ordered:
            where = next(event.where for event in events if event.time is None)
            raise ValueError(f"{where} has no :time, and the others are not in the order of time: give each a time")
        yield from enumerate(events)
        return
    unit = 1e-9 if all(isinstance(time, int) for time in times) else 1
    now = -math.inf
    for time, group in groupby(sorted(events, key=attrgetter("time")), key=attrgetter("time")):
        for together in [[event] for event in group] if ordered else _moments(list(group)):
            now = max(float(time) * unit, now + STEP, math.nextafter(now, math.inf))
            for event in together:
                yield now, event


def _moments(events: list[Event]) -> list[list[Event]]:
    """Events of one time from several logs, in groups that count as simultaneous.

    Different processes are concurrent. A process that returns and calls again keeps this order, if it is the only one:
    no times can keep the orders of two processes without making up an order between them.
    """
    seen, again = set(), set()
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


def _has_keys(calls: list[Event]) -> bool:
    """Whether values are pairs of key and value, as `jepsen.independent` writes them."""
    pairs = [call for call in calls if _is_pair(call.value) and not call.key]
    if any(call.name == "read" for call in pairs):
        return True
    swaps = [call.value for call in pairs if call.name == "cas"]
    nested = all(isinstance(key, int | str) and _is_pair(value) for key, value in swaps)
    return len(pairs) == len(calls) and bool(swaps) and nested


def _called(time: float, call: Event, keyed: bool) -> Operation:
    """The operation before it returns."""
    name, arguments, value = call.name, list(call.key), call.value
    if keyed and _is_pair(value):
        name, arguments, value = KEYED.get(name, name), [value[0]], value[1]
    takes_no_value = name == "reset" or (name == "delete" and bool(arguments))
    if name == "cas" and isinstance(value, list):
        arguments += value
    elif name not in READS and not (takes_no_value and value is None):
        arguments.append(value)
    return Operation(call.process, time, None, (name, *arguments))


def _output(call: Event, answer: Event, keyed: bool) -> Any:
    asked, result = call.value, answer.value
    if call.key and answer.key and not same(call.key, answer.key):
        raise ValueError(f"{answer.where} has the :key {short_repr(answer.key[0])}, and its call has another one")
    if keyed and _is_pair(asked) and result is not None:
        if _is_pair(result) and same(result[0], asked[0]):
            asked, result = asked[1], result[1]
        elif call.name in READS:
            raise ValueError(
                f"{answer.where} has the :value {short_repr(result)}: write [{short_repr(asked[0])} value]"
            )
    if call.name == "cas":
        if not (result in (None, "ok") or isinstance(result, bool) or same(result, asked)):
            raise ValueError(f"{answer.where}: a cas returns its [old new], true or false, not {short_repr(result)}")
        return result is not False
    if call.name in NAMES and call.name not in READS and same(result, asked):
        return None  # Jepsen repeats what was asked for
    return result


def _is_pair(value: Any) -> bool:
    return isinstance(value, list) and len(value) == 2
