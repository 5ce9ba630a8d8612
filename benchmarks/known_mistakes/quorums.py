"""A key-value store without a leader or timers (Attiya, Bar-Noy and Dolev 1995, with several writers).

The peer that gets a request asks a majority for the newest value, and then stores a value on a majority: the new one
for a write, and the one that it has found for a read.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any, Final

from groupkit import Node

Stamped = tuple[tuple[int, str, int], Any]  # ((version, writer, number of its call), value)
MISSING: Final[Stamped] = ((0, "", 0), None)


@dataclass
class Call:
    """A request in progress."""

    request: Any
    found: dict[str, Stamped] = field(default_factory=dict)
    stored: set[str] = field(default_factory=set)
    result: Any = None


class Quorums(Node):
    """One replica, which also serves clients."""

    durable: tuple[str, ...] = ("data", "count")

    def __init__(self) -> None:
        self.data: dict[str, Stamped] = {}
        self.count = 0  # of the calls; it is durable, so a late answer fits no later call
        self.calls: dict[int, Call] = {}

    def on_client_request(self, request: Any, value: Any) -> None:
        """Asks all peers for their value."""
        self.count += 1
        self.calls[self.count] = Call(request)
        self.send(self.peers, "find", number=self.count, key=value[1])

    def on_find(self, sender: str, number: int, key: str) -> None:
        """Reports its value."""
        self.send(sender, "found", number=number, stamped=self.data.get(key, MISSING))

    def on_found(self, sender: str, number: int, stamped: Stamped) -> None:
        """Begins to store when a majority has answered."""
        call = self.calls.get(number)
        if call is None or 2 * len(call.found) > len(self.peers):
            return
        call.found[sender] = stamped
        if 2 * len(call.found) > len(self.peers):
            self.store(number, call, max(call.found.values(), key=lambda found: found[0]))

    def store(self, number: int, call: Call, newest: Stamped) -> None:
        """Sends the value of a "put" to all peers, or for a "get" the newest one."""
        (version, _, _), call.result = newest
        verb, key, *value = call.request.value
        stamped = ((version + 1, self.id, number), value[0]) if verb == "put" else newest
        self.send(self.peers, "keep", number=number, key=key, stamped=stamped)

    def on_keep(self, sender: str, number: int, key: str, stamped: Stamped) -> None:
        """Keeps the newer value."""
        if stamped[0] > self.data.get(key, MISSING)[0]:
            self.data[key] = stamped
        self.send(sender, "kept", number=number)

    def on_kept(self, sender: str, number: int) -> None:
        """Answers when a majority has the value."""
        call = self.calls.get(number)
        if call is not None:
            call.stored.add(sender)
            if 2 * len(call.stored) > len(self.peers):
                self.answer(self.calls.pop(number).request, call.result)


class NoWriteBack(Quorums):
    """A read does not store what it has found, so a later read can find an older value (Kleppmann 2017, chapter 9)."""

    def store(self, number: int, call: Call, newest: Stamped) -> None:
        """Answers a "get" at once."""
        if call.request.value[0] == "get":
            self.answer(self.calls.pop(number).request, newest[1])
        else:
            super().store(number, call, newest)


class LastArrivalWins(Quorums):
    """A replica keeps the value that arrives last, and not that with the highest version."""

    def on_keep(self, sender: str, number: int, key: str, stamped: Stamped) -> None:
        """Compares no versions."""
        self.data[key] = stamped
        self.send(sender, "kept", number=number)
