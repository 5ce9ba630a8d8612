"""What is recorded of a node: role, term, leader, log, commit index, and the attributes that its class shows."""

from __future__ import annotations

from collections import defaultdict
from enum import Enum
from typing import TYPE_CHECKING, Any, Final

from groupkit.nodes.node import Node
from groupkit.plain import plain_copy, short_repr
from groupkit.plain.definitions import is_local

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost

PEER: Final = "peer"  # the role of a node that has none
KNOWN: Final = ("role", "term", "leader", "log", "committed")  # attributes that pictures know


class Recording:
    """Compares a node with what was recorded of it last. Changes go to the recorder and the listener of its host."""

    __slots__ = ("_attributes", "_host", "_log", "_seen", "_state", "_values", "committed", "shows")

    def __init__(self, host: NodeHost) -> None:
        self._host = host
        self._attributes: tuple[str, ...] = ()  # those of ``KNOWN`` that the node has, in the shape that pictures know
        self._seen: Any = None  # its role, term and leader, as they were
        self._state: tuple[Any, Any, Any] = (None, None, None)  # as they were recorded
        self.committed = 0
        self._log: list[Any] = []
        self._values: dict[str, Any] = {}
        self.shows: tuple[str, ...] = ()

    def view(self) -> dict[str, Any]:
        """The state as plain data, for live widgets."""
        role, term, leader = self._state
        log = self._log[-1][0] if self._log else 0, len(self._log)
        process = self._host.process
        return {
            "role": role, "term": term, "leader": leader, "committed": self.committed, "log": log, "base": 0,
            "online": process.alive, "frozen": process.frozen, "timer": None, "ballot": None, "progress": {},
        }  # fmt: skip

    def begin(self, node: Node) -> None:
        """The peer starts, or starts again, with this node."""
        self._attributes = tuple([name for name in KNOWN if hasattr(node, name) and name not in self.shows])
        if type(getattr(node, "committed", 0)) is not int:  # False == 0, so this would not count as a change
            self._show("committed")
        self._seen = None

    def crashed(self) -> None:
        """The peer is down."""
        self.committed = 0
        self._announce(("down", self._state[1], None))

    def record_changes(self) -> None:
        """Record what has changed of the attributes that pictures know, and of those that the class shows."""
        node = self._host.node
        seen = getattr(node, "role", None), getattr(node, "term", None), getattr(node, "leader", None)
        if seen != self._seen:
            self._record_state(seen)
        if "log" in self._attributes and node.log != self._log:
            self._record_log(node.log)
        if "committed" in self._attributes and node.committed != self.committed:
            self._record_committed(node.committed)
        if self.shows:
            self._record_shown()

    def _record_state(self, seen: tuple[Any, Any, Any]) -> None:
        self._seen = seen
        role, term, leader = seen
        role, leader = _as_text(role), _as_text(leader)
        if not isinstance(role, str | None):
            self._show("role")
            role = None
        if term is not None and (type(term) is not int or term < 0):
            self._show("term")
            term = None
        if not isinstance(leader, str | None):
            self._show("leader")
            leader = None
        if (role or PEER, term, leader) != self._state:
            self._announce((role or PEER, term, leader))

    def _show(self, name: str) -> None:
        """The attribute has a shape that pictures do not know: it is shown as those in ``shows`` are."""
        self._attributes = tuple([known for known in self._attributes if known != name])
        if name not in self.shows:
            self.shows = (*self.shows, name)

    def _announce(self, state: tuple[str, int | None, str | None]) -> None:
        self._state = state
        self._host.record("state", *state)
        if self._host.listener is not None:
            self._host.listener.state(state[0], state[1] or 0, state[2])

    def _record_committed(self, committed: Any) -> None:
        if type(committed) is not int or committed < 0:
            self._show("committed")
            return
        before, self.committed = self.committed, committed
        self._host.record("committed", committed)
        if self._host.listener is not None:
            self._host.listener.committed(before, committed)

    def _record_log(self, log: Any) -> None:
        """Record the entries from the first one that has changed. A log is a list of (term, command)."""
        before = self._log
        if type(log) is not list:
            self._show("log")
            return
        first = len(before)
        if log[:first] != before:
            first = next((n for n, (old, new) in enumerate(zip(before, log)) if old != new), min(first, len(log)))
        for entry in log[first:]:
            if type(entry) not in (tuple, list) or len(entry) != 2 or type(entry[0]) is not int or entry[0] < 0:
                self._show("log")
                return
        added = plain_copy(log[first:])
        before[first:] = added
        self._host.record(
            "log", first + 1, tuple([(*entry, None) for entry in added]), log[-1][0] if log else 0, len(log)
        )

    def _record_shown(self) -> None:
        node, values, changed = self._host.node, self._values, False
        for name in self.shows:
            value = getattr(node, name, None)
            try:
                differs = bool(values[name] != value)
            except Exception:  # it is new, or has no single answer, as an array
                differs = True
            if differs:
                shown = _shown(value)
                if name not in values or values[name] != shown:
                    values[name] = shown
                    changed = True
        if changed:
            self._host.record("values", tuple(values.items()))


def _as_text(value: Any) -> Any:
    """Of a member of a ``StrEnum`` its text."""
    return str.__str__(value) if isinstance(value, str) and isinstance(value, Enum) else value


def _shown(value: Any) -> Any:
    """A copy for the recorder; of what is no plain data its text."""
    try:
        return plain_copy(value)
    except TypeError:
        if isinstance(value, defaultdict) and is_local(value.default_factory):
            return {_shown(key): _shown(part) for key, part in value.items()}
        return short_repr(value)
