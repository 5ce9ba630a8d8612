"""A key-value store on Viewstamped Replication (Liskov and Cowling 2012), changed so that the backups pull the log.

The peers take turns as the primary, one *view* each. A backup that gets no reply from the primary moves to the next
view, and offers its log to that view's primary. With offers from a majority, the primary adopts the most recent log.
It does not announce this: a primary sends a message only in reply to one. Reads go through the log like writes.

Clients are served only from the primary's log, so none of the three bugs is visible before a second failover.
"""

from __future__ import annotations

from typing import Any, Final

from groupkit import Node

POLL: Final = 0.15
SILENCE: Final = 1.0  # seconds after which a peer gives up on its view

Entry = tuple[Any, Any]  # the identity of a request, and its value
Offer = tuple[int, tuple[Entry, ...]]  # a peer's last normal view, and its log


class Viewstamped(Node):
    """The primary or a backup, depending on the view."""

    durable = ("view", "normal", "log", "applied", "data")
    shows = ("view", "normal")

    def __init__(self) -> None:
        self.view = 0
        self.normal = 0  # the last view in which this log was a prefix of the primary's
        self.log: list[Entry] = []
        self.applied = 0
        self.data: dict[str, Any] = {}
        self.forwarded: set[Any] = set()
        # Of the primary:
        self.offers: dict[str, Offer] = {}
        self.lengths: dict[str, int] = {}  # how many entries each backup is known to have
        self.waiting: dict[Any, Any] = {}  # the requests, by their identity

    def primary(self) -> str:
        """Returns the primary of this peer's view."""
        return self.peers[self.view % len(self.peers)]

    def on_start(self) -> None:
        """Starts the timers."""
        self.after(SILENCE, self.give_up)
        self.after(POLL, self.poll)

    def give_up(self) -> None:
        """Moves to the next view."""
        self.enter(self.view + 1)

    def enter(self, view: int) -> None:
        """Leaves the current view for good."""
        self.view, self.offers, self.lengths, self.waiting = view, {}, {}, {}
        self.after(SILENCE, self.give_up)

    def on_moved(self, sender: str, view: int) -> None:
        """Learns of a later view."""
        if view > self.view:
            self.enter(view)

    def apply(self, length: int) -> None:
        """Applies the log up to this length, and responds to the waiting clients."""
        while self.applied < min(length, len(self.log)):
            identity, value = self.log[self.applied]
            self.applied += 1
            if value[0] == "put":
                self.data[value[1]] = value[2]
            if identity in self.waiting:
                self.answer(self.waiting.pop(identity), self.data.get(value[1]) if value[0] == "get" else None)

    # -- a backup

    def poll(self) -> None:
        """Asks the primary for new entries or, in a new view, offers it the log."""
        if self.id != self.primary() and self.normal == self.view:
            self.send(self.primary(), "pull", view=self.view, length=len(self.log))
        elif self.id != self.primary():
            self.send(self.primary(), "offer", view=self.view, normal=self.normal, log=tuple(self.log))
        self.after(POLL, self.poll)

    def on_start_view(self, sender: str, view: int, log: tuple[Entry, ...]) -> None:
        """Replaces the log with that of the new primary."""
        if view == self.view and self.normal < view:
            self.take_log(log)
            self.normal = view
            self.after(SILENCE, self.give_up)
            self.poll()

    def take_log(self, log: tuple[Entry, ...]) -> None:
        """Stores the new primary's log."""
        self.log = list(log)

    def on_entries(self, sender: str, view: int, first: int, entries: tuple[Entry, ...], committed: int) -> None:
        """Appends the entries that are new. The next pull acknowledges them."""
        if view != self.view:
            return
        self.after(SILENCE, self.give_up)
        new = entries[len(self.log) - first :]
        self.log += new
        self.apply(committed)
        if new:
            self.poll()

    # -- the primary

    def is_current(self, sender: str, view: int) -> bool:
        """Whether a message belongs to the current view. Whichever peer is behind learns of the later view."""
        if view < self.view:
            self.send(sender, "moved", view=self.view)
        self.on_moved(sender, view)
        return view == self.view

    def on_offer(self, sender: str, view: int, normal: int, log: tuple[Entry, ...]) -> None:
        """Starts the view once a majority has offered its logs, and replies with the chosen log."""
        if not self.is_current(sender, view):
            return
        if self.normal < view:
            self.offers |= {self.id: (self.normal, tuple(self.log)), sender: (normal, log)}
            if 2 * len(self.offers) > len(self.peers):
                _, chosen = max(self.offers.values(), key=self.rank)
                self.log, self.normal, self.offers = list(chosen), view, {}
        if self.normal == view:
            self.after(SILENCE, self.give_up)
            self.send(sender, "start_view", view=view, log=tuple(self.log))

    def rank(self, offer: Offer) -> tuple[int, ...]:
        """Returns how recent an offered log is."""
        normal, log = offer
        return normal, len(log)

    def on_pull(self, sender: str, view: int, length: int) -> None:
        """Counts the backup's entries as acknowledged, and replies with those that it lacks."""
        if self.is_current(sender, view):
            self.after(SILENCE, self.give_up)
            self.acknowledge(sender, length)
            entries = tuple(self.log[length:])
            self.send(sender, "entries", view=view, first=length, entries=entries, committed=self.applied)

    def acknowledge(self, backup: str, length: int) -> None:
        """Applies the entries that a majority has."""
        self.lengths[backup] = max(length, self.lengths.get(backup, 0))
        lengths = sorted([len(self.log), *[self.lengths.get(peer, 0) for peer in self.others]])
        self.apply(lengths[(len(lengths) - 1) // 2])

    def on_client_request(self, request: Any, value: Any) -> None:
        """Logs a request at the primary. A peer handles it only once, because the network may repeat it."""
        identity = (request.client, request.key)
        if self.id != self.primary():
            if identity not in self.forwarded:
                self.forwarded.add(identity)
                self.forward(request, self.primary())
        elif self.normal == self.view and all(identity != logged for logged, _ in self.log):
            self.log.append((identity, value))
            self.waiting[identity] = request


class IgnoresNormalView(Viewstamped):
    """A new primary adopts the longest log, even if a later view has replaced its entries."""

    def rank(self, offer: Offer) -> tuple[int, ...]:
        """Compares only the lengths."""
        _, log = offer
        return (len(log),)


class TruncatesBeforeTransfer(Viewstamped):
    """A backup joins a view with only its committed entries, and pulls the rest later (the paper's state transfer)."""

    def take_log(self, log: tuple[Entry, ...]) -> None:
        """Keeps only the applied entries."""
        del self.log[self.applied :]


class OfferCountsAsAck(Viewstamped):
    """A new primary takes the length of an offered log for an acknowledgement, although the entries may differ."""

    def on_offer(self, sender: str, view: int, normal: int, log: tuple[Entry, ...]) -> None:
        """Also counts the offered entries."""
        super().on_offer(sender, view, normal, log)
        if self.normal == view == self.view:
            self.acknowledge(sender, len(log))
