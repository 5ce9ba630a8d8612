"""A key-value store on chain replication (van Renesse and Schneider 2004). The first peer is the master.

The master drops a replica that is silent, and adds it at the tail when it is back. Each such change begins an *epoch*.
A suspicion can be wrong, so reads travel down the chain like writes. All peers forward requests to the head.
"""

from __future__ import annotations

from typing import Any, Final

from groupkit import Node

TICK: Final = 0.25
SILENCE: Final = 1.0  # seconds after which the master drops a replica

Entry = tuple[Any, Any]  # the identity of a request, and its value


class Chain(Node):
    """The master, or a replica."""

    durable = ("epoch", "chain", "complete", "log", "synced")

    def __init__(self) -> None:
        self.master, self.chain = self.peers[0], tuple(self.peers[1:])
        self.epoch = 1
        # Of the master:
        self.complete = set(self.chain)  # the members that have all acknowledged writes
        self.heard: dict[str, float] = {}
        # Of a replica:
        self.log: list[Entry] = []
        self.synced = 1  # the last epoch in which this log was a prefix of the head's
        self.passed = 0  # how many entries the successor is known to have
        self.applied = 0
        self.data: dict[str, Any] = {}
        self.waiting: dict[Any, Any] = {}  # the requests, by their identity
        self.forwarded: set[Any] = set()

    def on_start(self) -> None:
        """Starts the timer."""
        self.heard = dict.fromkeys(self.others, self.now)
        self.after(TICK, self.watch if self.id == self.master else self.tick)

    # -- the master

    def watch(self) -> None:
        """Changes the chain if its new head has all writes, and announces it."""
        alive = [peer for peer in self.others if self.now - self.heard[peer] < SILENCE]
        chain = (*[peer for peer in self.chain if peer in alive], *[peer for peer in alive if peer not in self.chain])
        if chain and chain != self.chain and chain[0] in self.complete:
            self.reconfigure(chain)
        self.broadcast("config", epoch=self.epoch, chain=self.chain)
        self.after(TICK, self.watch)

    def reconfigure(self, chain: tuple[str, ...]) -> None:
        """Begins an epoch."""
        self.epoch, self.chain = self.epoch + 1, chain
        self.complete &= set(chain)

    def on_ping(self, sender: str, synced: int) -> None:
        """Notes that a replica is alive, and whether it has caught up."""
        self.heard[sender] = self.now
        if synced == self.epoch and sender in self.chain:
            self.complete.add(sender)

    # -- a replica

    def tick(self) -> None:
        """Pings the master, and repeats what the successor lacks."""
        self.send(self.master, "ping", synced=self.synced)
        self.pass_on()
        self.after(TICK, self.tick)

    def on_config(self, sender: str, epoch: int, chain: tuple[str, ...]) -> None:
        """Enters a new epoch. In it, the head's log is the true one."""
        if epoch > self.epoch:
            self.epoch, self.chain, self.passed = epoch, chain, 0
            if chain[0] == self.id:
                self.synced = epoch
                self.pass_on()

    def pass_on(self) -> None:
        """Sends new entries down the chain. The tail acknowledges them."""
        if self.id not in self.chain or self.synced != self.epoch:
            return
        if self.id == self.chain[-1]:
            self.on_ack(self.id, self.epoch, len(self.log))
        else:
            successor = self.chain[self.chain.index(self.id) + 1]
            self.send(successor, "update", epoch=self.epoch, first=self.passed, entries=tuple(self.log[self.passed :]))

    def on_update(self, sender: str, epoch: int, first: int, entries: tuple[Entry, ...]) -> None:
        """Takes entries of this epoch. Its first update replaces the log."""
        if epoch == self.epoch:
            if self.synced < epoch and first == 0:
                self.log, self.synced = [], epoch
            self.extend(first, entries)

    def extend(self, first: int, entries: tuple[Entry, ...]) -> None:
        """Adds the entries that are new, unless they leave a gap."""
        if self.synced == self.epoch and first <= len(self.log):
            self.log += entries[len(self.log) - first :]
            self.pass_on()

    def on_ack(self, sender: str, epoch: int, length: int) -> None:
        """Applies the entries that the tail has, and passes the news up the chain."""
        if epoch == self.epoch:
            self.passed = max(self.passed, length)
            self.apply(length)
            if self.id in self.chain[1:]:
                self.send(self.chain[self.chain.index(self.id) - 1], "ack", epoch=epoch, length=length)

    def apply(self, length: int) -> None:
        """Applies so many entries, and answers their clients."""
        while self.applied < min(length, len(self.log)):
            identity, value = self.log[self.applied]
            self.applied += 1
            if value[0] == "put":
                self.data[value[1]] = value[2]
            if identity in self.waiting:
                self.answer(self.waiting.pop(identity), self.data.get(value[1]) if value[0] == "get" else None)

    def forward_once(self, request: Any, to: str) -> None:
        """Forwards a request unless it has done so before: two peers may each take the other for the head."""
        if (request.client, request.key) not in self.forwarded:
            self.forwarded.add((request.client, request.key))
            self.forward(request, to)

    def on_client_request(self, request: Any, value: Any) -> None:
        """Logs a request at the head, once: the network may repeat a forwarded one."""
        identity = (request.client, request.key)
        if self.id != self.chain[0]:
            self.forward_once(request, self.chain[0])
        elif all(identity != logged for logged, _ in self.log):
            self.log.append((identity, value))
            self.waiting[identity] = request
            self.pass_on()


class TailReads(Chain):
    """The tail answers reads alone, though the master may have dropped it. The paper assumes fail-stop servers."""

    def on_client_request(self, request: Any, value: Any) -> None:
        """Sends a "get" to the tail."""
        if value[0] == "put":
            super().on_client_request(request, value)
        elif self.id != self.chain[-1]:
            self.forward_once(request, self.chain[-1])
        elif self.synced == self.epoch:
            self.apply(len(self.log))
            self.answer(request, self.data.get(value[1]))


class PromotesUnsynced(Chain):
    """A new tail can become the head before it has the last writes (Jepsen 2013, Kafka's unclean election)."""

    def reconfigure(self, chain: tuple[str, ...]) -> None:
        """Counts all members as complete."""
        super().reconfigure(chain)
        self.complete = set(chain)


class NoFencing(Chain):
    """A replica takes updates from a head that was dropped (Jepsen 2015, Elasticsearch's two primaries)."""

    def on_update(self, sender: str, epoch: int, first: int, entries: tuple[Entry, ...]) -> None:
        """Also takes entries of earlier epochs."""
        if epoch < self.epoch:
            self.extend(first, entries)
        else:
            super().on_update(sender, epoch, first, entries)
