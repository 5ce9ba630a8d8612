"""Turns recorded calls into lines of Python.

Most calls have a line of their own. However, ``set_loss`` and ``set_latency`` are recorded as one call for each link,
and these are combined again. A timeout has no line, because the repeated request sets it.
"""

from __future__ import annotations

import ast
from collections.abc import Iterable, Iterator, Sequence
from itertools import groupby
from typing import Any, Final, NamedTuple

from groupkit import fork
from groupkit.cluster.as_python import as_python
from groupkit.cluster.client import USUAL_PAUSE
from groupkit.cluster.recorded_calls import FORK_VERBS, TIMEOUT_VERBS
from groupkit.sim.calls import (
    AddPeer,
    Call,
    Reseed,
    Schedule,
    SetLink,
    StartClient,
    StopClient,
    added_peer_names,
    calls_in,
    unwrapped,
)
from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.faults import Fault
from groupkit.timeline.analysis.link_calls import LinkCall, calls_in_order, direction_of
from groupkit.timeline.place_names import Places
from groupkit.timeline.verbs import DESCRIPTIONS
from groupkit_widgets.dashboard.copied_cell.cluster_line import first_peers
from groupkit_widgets.dashboard.copied_cell.snapshot import Point, Snapshot
from groupkit_widgets.dashboard.copied_cell.values import Code, source_of

VERBS_WITHOUT_LINE: Final = frozenset({"wake", "undrop", *TIMEOUT_VERBS})
CLIENT_DEFAULTS: Final = {"every": USUAL_PAUSE, "reads": 0.0}  # The other settings are None by default.


class CallLine(NamedTuple):
    """The ``code`` of a call, or else the reason why it is ``missing``. ``position`` is that of its first input."""

    point: Point
    position: int
    code: Code
    missing: str = ""

    @property
    def expression(self) -> str:
        """The code in a form that a lambda can contain: without a comment, and without an assignment."""
        match ast.parse(self.code.text).body:
            case [ast.Assign([ast.Attribute(link, setting)], value)]:
                return f"setattr({ast.unparse(link)}, {setting!r}, {ast.unparse(value)})"
            case statements:
                return ast.unparse(statements[0])


class CallWriter:
    """Writes the calls of a ``run`` as calls on ``variable``. A position is an index of ``run.inputs``."""

    def __init__(self, run: Snapshot, variable: str) -> None:
        self._run, self._variable = run, variable

    def lines(self, positions: Iterable[int]) -> Iterator[CallLine]:
        """Yields the lines for the calls at these positions."""
        for (verb, *_), group in groupby(positions, key=self._batch_of):
            batch = list(group)
            if verb == "link":
                yield from self._link_lines(batch)
            elif verb == "fork":
                yield self._fork_line(batch)
            elif verb not in VERBS_WITHOUT_LINE:
                yield self._single_line(*batch)

    def _batch_of(self, position: int) -> tuple[Any, ...]:
        """Returns a key that consecutive inputs share if one call may have recorded them all."""
        call = self._run.call_at(position)
        if call.verb in FORK_VERBS:
            return "fork", call.events, call.time
        if isinstance(link := call.action.details, SetLink) and link.setting in ("loss", "latency"):
            return "link", call.events, call.time, call.verb, call.due, link.setting
        return "other" if call.verb == "link" else call.verb, position

    def _line(self, position: int, text: str, values: Sequence[Any] = (), missing: str = "") -> CallLine:
        return CallLine(self._run.point_of(position), position, Code(text, values), missing)

    def _single_line(self, position: int) -> CallLine:
        call = self._run.call_at(position)
        match call.details:
            case StartClient() as client:
                settings = client._asdict().items()
                given = {name: one for name, one in settings if name != "number" and not _is_default(name, one)}
                listed = ", ".join(f"{name}={source_of(value)}" for name, value in given.items())
                return self._line(position, f"{self._variable}.client({listed})", list(given.values()))
            case StopClient(number=number):
                index = self._running_clients(position).index(number)
                return self._line(position, f"{self._variable}.clients[{index}].stop()")
        if call.action.verb == "drop":
            return self._line(position, "", missing="the drop() rule, because its function is not recorded")

        values: list[Any] = []

        def write(value: Any) -> str:
            values.append(value)
            return source_of(value)

        verb, arguments = unwrapped(call.verb, call.arguments)
        text = as_python(verb, *arguments, cluster=self._variable, write=write)
        if call.action.verb in DESCRIPTIONS and DESCRIPTIONS[call.action.verb].acts_on == "message":
            text += "  # The message has this number only in this exact run."
        return self._line(position, text, values)

    def _running_clients(self, position: int) -> list[int]:
        """Returns the numbers of the clients that run before a call, in the order of ``cluster.clients``."""
        running: dict[int, None] = {}
        for call in calls_in(self._run.inputs[:position], "client", "stop_client"):
            match call.details:
                case StartClient(number=number):
                    running[number] = None
                case StopClient(number=number):
                    del running[number]
        return list(running)

    def _fork_line(self, batch: list[int]) -> CallLine:
        """Returns the line that repeats a fork's change of the random numbers or faults, by forking the copy."""
        calls = [self._run.call_at(position) for position in batch]
        if any(call.verb == "skip_random_faults" for call in calls):
            return self._line(batch[0], "", missing="the fork's omission of some random faults")
        arguments = [f"{self._variable}.timeline"]
        if any(call.verb == "stop_random_faults" for call in calls):
            arguments += [f"{self._variable}.clock.now", "without='all'"]
        arguments += [f"seed={call.details.seed!r}" for call in calls if isinstance(call.details, Reseed)]
        return self._line(batch[0], f"{self._variable} = fork({', '.join(arguments)}, pace=float('inf'))", [fork])

    def _link_lines(self, batch: list[int]) -> Iterator[CallLine]:
        """Yields the lines for simultaneous changes of the same setting of links."""
        first = self._run.call_at(batch[0])
        if first.verb == "at" and self._follows_new_peer(batch[0]):
            return  # ``add_peer`` has extended a scheduled fault of a place to the peer's links, and will do so again.

        places = Places(Latencies.from_meta(self._run.meta), self._peers_before(batch[0]))
        links = [_as_fault(self._run.call_at(position), position, places) for position in batch]
        for call in calls_in_order(links):
            positions = [part.number or 0 for part in call.parts]
            if text := self._setting_call(call, first):
                yield self._line(positions[0], text)
            elif first.verb == "at":
                yield self._line(positions[0], "", missing="a scheduled change of a single link")
            else:
                yield from map(self._single_line, positions)

    def _setting_call(self, call: LinkCall, first: Call) -> str:
        """Returns the call of ``set_loss`` or ``set_latency`` that records the same inputs, or "" if there is none."""
        ends, values = call.ends, call.values
        if ends == () and call.setting == "latency":  # Without ends, ``set_latency`` is recorded as a single fault.
            ends = direction_of(call.parts[0])[:1] if len(call.parts) == 2 else None
        if ends is None or values is None:
            return ""
        method, names = f"set_{call.setting}", tuple(map(str, ends))
        arguments = [repr(values[0] if call.setting == "loss" else values or None)]
        arguments += [f"between={names!r}"] if len(names) == 2 else map(repr, names)
        if isinstance(schedule := first.details, Schedule):
            method, arguments = "at", [repr(schedule.delay), repr(method), *arguments]
        return f"{self._variable}.{method}({', '.join(arguments)})"

    def _peers_before(self, position: int) -> list[str]:
        return [*first_peers(self._run), *added_peer_names(self._run.inputs[:position])]

    def _follows_new_peer(self, position: int) -> bool:
        """Whether an "at" call was made by the ``add_peer`` before it."""
        link = self._run.call_at(position).action
        while position and self._run.call_at(position).verb == "at":
            position -= 1
        added = self._run.call_at(position).details
        return isinstance(added, AddPeer) and added.name in link.ends


def _is_default(name: str, value: Any) -> bool:
    return value is None or (name in CLIENT_DEFAULTS and value == CLIENT_DEFAULTS[name])


def _as_fault(call: Call, position: int, places: Places) -> Fault:
    """Returns a call for one link in the form that ``calls_in_order`` reads. Its number is the call's position."""
    link = SetLink(*call.action.arguments)
    args = link.destination, link.setting, link.value
    return Fault("link", link.source, args, call.due, call.due, open=False, number=position, places=places)
