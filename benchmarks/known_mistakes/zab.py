"""A key-value store on Zab (Junqueira et al. 2011): discovery, synchronization, broadcast. Followers refuse.

Reads are broadcast like writes. A peer whose timer runs out tries to lead.
"""

from __future__ import annotations

from collections.abc import Sized
from typing import Any, Final

from groupkit import Node

TIMEOUT: Final = (2.0, 4.0)
HEARTBEAT: Final = 0.5

History = tuple[tuple[int, Any], ...]  # the epoch and the request of each proposal


class Zab(Node):
    """One server. Its ``phase`` is "following", "looking", "discovering" or "leading"."""

    durable = ("accepted_epoch", "current_epoch", "history")

    def __init__(self) -> None:
        self.accepted_epoch = self.current_epoch = 0
        self.history: list[tuple[int, Any]] = []
        self.phase = "following"
        self.replies: dict[str, Any] = {}
        self.delivered = 0
        self.data: dict[str, Any] = {}
        # Of a leader:
        self.initial = 0  # the length of its first history
        self.acked: dict[str, int] = {}  # the length of each follower's history
        self.waiting: dict[tuple[int, int], Any] = {}  # the requests, by epoch and place

    def on_start(self) -> None:
        """Starts the timer."""
        self.after(TIMEOUT, self.look)

    def is_quorum(self, peers: Sized) -> bool:
        """Whether these are a majority."""
        return 2 * len(peers) > len(self.peers)

    def look(self) -> None:
        """Asks all peers for their epochs."""
        self.phase, self.replies = "looking", {}
        self.send(self.peers, "hello")
        self.after(TIMEOUT, self.look)

    def on_hello(self, sender: str) -> None:
        """Sends the highest epoch that it has accepted."""
        self.send(sender, "cepoch", epoch=self.accepted_epoch)

    def on_cepoch(self, sender: str, epoch: int) -> None:
        """Proposes an epoch above those of a majority."""
        if self.phase != "looking":
            return
        self.replies[sender] = epoch
        if self.is_quorum(self.replies):
            self.accepted_epoch = max(self.accepted_epoch, *self.replies.values()) + 1
            self.phase, self.replies = "discovering", {self.id: (self.current_epoch, tuple(self.history))}
            self.broadcast("newepoch", epoch=self.accepted_epoch)

    def follow(self, epoch: int) -> None:
        """Accepts ``epoch``, and starts the timer again."""
        self.accepted_epoch, self.phase = epoch, "following"
        self.after(TIMEOUT, self.look)

    def on_newepoch(self, sender: str, epoch: int) -> None:
        """Sends its history to the peer that proposes a higher epoch."""
        if epoch > self.accepted_epoch:
            self.follow(epoch)
            self.send(sender, "ackepoch", epoch=epoch, current=self.current_epoch, history=tuple(self.history))

    def rank(self, current: int, history: History) -> tuple[int, int]:
        """Returns a value that is highest for the history that the new leader takes."""
        return current, len(history)

    def on_ackepoch(self, sender: str, epoch: int, current: int, history: History) -> None:
        """Leads with the best history of a majority."""
        if self.phase != "discovering" or epoch != self.accepted_epoch:
            return
        self.replies[sender] = (current, history)
        if self.is_quorum(self.replies):
            _, best = max(self.replies.values(), key=lambda reply: self.rank(*reply))
            self.phase, self.current_epoch, self.history, self.initial = "leading", epoch, list(best), len(best)
            self.acked, self.waiting = {}, {}
            self.cancel(self.look)
            self.heartbeat()

    def heartbeat(self) -> None:
        """Sends each follower the whole history first, and later what it lacks."""
        if self.phase != "leading":
            return
        epoch, history = self.current_epoch, tuple(self.history)
        for peer in self.others:
            if (first := self.acked.get(peer)) is None:
                self.send(peer, "newleader", epoch=epoch, history=history)
            else:
                self.send(peer, "propose", epoch=epoch, first=first, entries=history[first:], commit=self.delivered)
        self.after(HEARTBEAT, self.heartbeat)

    def on_newleader(self, sender: str, epoch: int, history: History) -> None:
        """Takes the leader's history."""
        if epoch >= self.accepted_epoch:
            self.follow(epoch)
            if self.current_epoch < epoch:
                self.current_epoch, self.history = epoch, list(history)
            self.send(sender, "ack", epoch=epoch, length=len(self.history))

    def on_propose(self, sender: str, epoch: int, first: int, entries: History, commit: int) -> None:
        """Appends the proposals that it lacks."""
        if epoch == self.accepted_epoch == self.current_epoch and first <= len(self.history):
            self.follow(epoch)
            self.history += entries[len(self.history) - first :]
            self.deliver(commit)
            self.send(sender, "ack", epoch=epoch, length=len(self.history))

    def on_ack(self, sender: str, epoch: int, length: int) -> None:
        """Commits what a majority has."""
        if self.phase == "leading" and epoch == self.current_epoch:
            self.acked[sender] = max(length, self.acked.get(sender, 0))
            lengths = sorted([len(self.history), *self.acked.values()], reverse=True)
            if self.is_quorum(lengths):
                self.deliver(lengths[len(self.peers) // 2])

    def deliver(self, count: int) -> None:
        """Applies the first ``count`` proposals, and answers their clients."""
        while self.delivered < min(count, len(self.history)):
            epoch, (verb, key, *value) = self.history[self.delivered]
            self.delivered += 1
            if verb == "put":
                (self.data[key],) = value
            if (epoch, self.delivered) in self.waiting:
                self.answer(self.waiting.pop((epoch, self.delivered)), self.data.get(key) if verb == "get" else None)

    def on_client_request(self, request: Any, value: Any) -> None:
        """Proposes a request, once a majority has the first history."""
        if self.phase != "leading" or not self.is_quorum([self.id, *self.acked]) or self.delivered < self.initial:
            self.refuse(request, "not the leader")
            return
        self.history.append((self.current_epoch, value))
        self.waiting[self.current_epoch, len(self.history)] = request
        self.heartbeat()


class LastZxidWins(Zab):
    """Discovery ignores the current epoch, as ZooKeeper did before 3.4 (Medeiros 2012). It is Zab's figure 8."""

    def rank(self, current: int, history: History) -> tuple[int, int]:
        """Takes the epoch of the last proposal."""
        return history[-1][0] if history else 0, len(history)
