"""Stops a node whose handlers go on causing each other while no virtual time passes, since the run would hang.

Many handlers at one instant are no proof of a loop: a client may send thousands of requests at once. So handlers are
counted for each *chain*, which is an event and all that it causes at the same instant. A message or a timer belongs to
the chain of the handler that has made it. Once time has passed, all chains are forgotten.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import Final

from groupkit.sim.releases import Release

MOST_HANDLERS: Final = 10_000  # More handlers of one peer in one chain are taken for an endless loop.

HandlerCounts = dict[str, int]  # How many handlers each peer has run.


class LoopGuard:
    """Counts the handlers of all nodes of one cluster, since a loop may pass through several of them."""

    __slots__ = ("_at_instant", "_chain", "_chain_of", "_instant")

    def __init__(self) -> None:
        self._instant = -1.0  # The time of the last event. No run begins before 0.
        self._at_instant: HandlerCounts = {}  # In all chains together.
        self._chain: HandlerCounts = {}  # In the chain of the present event.
        self._chain_of: dict[Hashable, HandlerCounts] = {}  # For each message and timer that was made at this instant.

    def begin_event(self, now: float, cause: Hashable = None) -> None:
        """Continues the chain that has made the message or timer ``cause`` at this instant, or begins a new one."""
        if now != self._instant:
            self._instant = now
            self._at_instant = {}
            self._chain_of = {}
        self._chain = self._chain_of.get(cause) or {}

    def add_to_chain(self, effect: Hashable) -> None:
        """Notes that the present event has made the message or timer ``effect``."""
        self._chain_of[effect] = self._chain

    def count_handler(self, peer: str, release: Release) -> int:
        """Counts a handler of ``peer``, and returns its number at this instant. Raises ``RecursionError`` in a loop."""
        at_instant = self._at_instant[peer] = self._at_instant.get(peer, 0) + 1
        in_chain = self._chain[peer] = self._chain.get(peer, 0) + 1
        if at_instant <= MOST_HANDLERS:
            return at_instant

        if in_chain > MOST_HANDLERS or release < (0, 11):  # The runs of those releases knew no chains.
            raise RecursionError(
                f"{peer} has run {MOST_HANDLERS:,} handlers at the same instant. after(0, ...) and messages to "
                "itself take no time: wait a little with after(0.01, ...)"
            )
        return at_instant
