"""Stops a node whose handlers keep triggering each other while no virtual time passes, which would hang the run.

A large number of handlers at one instant does not prove that there is a loop, because a client may send thousands of
requests simultaneously. Handlers are therefore counted per *chain*, which consists of an event and everything that it
causes at the same instant. A message or a timer belongs to the chain of the handler that created it. All chains are
discarded when time advances.
"""

from __future__ import annotations

from collections.abc import Hashable
from typing import Final

from groupkit.sim.releases import Release

MAX_HANDLERS: Final = 10_000  # If one peer runs more handlers than this in one chain, we assume an endless loop.

HandlerCounts = dict[str, int]  # How many handlers each peer has run.


class LoopGuard:
    """Counts the handlers of all nodes of one cluster, since a loop may pass through several of them."""

    __slots__ = ("_at_instant", "_chain", "_chain_of", "_instant")

    def __init__(self) -> None:
        self._instant = -1.0  # The time of the last event. No run begins before 0.
        self._at_instant: HandlerCounts = {}  # The counts for all chains together.
        self._chain: HandlerCounts = {}  # The counts for the chain of the current event.
        # The chain of each message and timer created at this instant.
        self._chain_of: dict[Hashable, HandlerCounts] = {}

    def begin_event(self, now: float, cause: Hashable = None) -> None:
        """Continues the chain of ``cause`` if that message or timer dates from this instant, or starts a new chain."""
        if now != self._instant:
            self._instant = now
            self._at_instant = {}
            self._chain_of = {}
        self._chain = self._chain_of.get(cause) or {}

    def add_to_chain(self, effect: Hashable) -> None:
        """Notes that the current event has created the message or timer ``effect``."""
        self._chain_of[effect] = self._chain

    def count_handler(self, peer: str, release: Release) -> int:
        """Counts a handler of ``peer``, and returns how many it has run at this instant.

        Raises ``RecursionError`` if the peer appears to be in an endless loop.
        """
        at_instant = self._at_instant[peer] = self._at_instant.get(peer, 0) + 1
        in_chain = self._chain[peer] = self._chain.get(peer, 0) + 1
        if at_instant <= MAX_HANDLERS:
            return at_instant

        if in_chain > MAX_HANDLERS or release < (0, 11):  # Earlier releases did not count per chain.
            raise RecursionError(
                f"{peer} has run {MAX_HANDLERS:,} handlers at the same instant. after(0, ...) and messages to "
                "itself take no time: wait a little with after(0.01, ...)"
            )
        return at_instant
