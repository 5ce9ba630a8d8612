"""A set that only grows. A peer answers at once, and sends its set to all others once a second."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from groupkit import Node


class Gossip(Node):
    """One server. It adds each request to its set."""

    durable = ("items",)

    def __init__(self) -> None:
        self.items: frozenset[Any] = frozenset()

    def on_start(self) -> None:
        """Starts the timer."""
        self.after(1.0, self.tick)

    def tick(self) -> None:
        """Gossips, and starts the timer again."""
        self.gossip()
        self.after(1.0, self.tick)

    def gossip(self) -> None:
        """Sends the whole set."""
        self.broadcast("state", items=self.items)

    def on_state(self, sender: str, items: frozenset[Any]) -> None:
        """Merges two sets."""
        self.items |= items

    def on_client_request(self, request: Any, item: Any) -> None:
        """Adds an item."""
        self.items |= {item}
        self.answer(request)


def converged(nodes: Sequence[Gossip]) -> bool:
    """Whether all peers have the same set."""
    return len({node.items for node in nodes}) == 1


class SendsOnce(Gossip):
    """It sends each state only once. If the last such message is lost, the peers differ for ever."""

    sent: frozenset[Any] | None = None

    def gossip(self) -> None:
        """Sends only a set that has changed."""
        if self.sent != self.items:
            self.sent = self.items
            super().gossip()
