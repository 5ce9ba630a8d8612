"""A key-value store on Raft whose leader answers reads alone while it has a lease. Followers refuse.

A peer gives no vote for ``GUARD`` seconds after it has heard a leader, or has started. The lease is less than a quarter
of that, so it is safe while every clock runs at between half and twice the true rate.
"""

from __future__ import annotations

from typing import Any, Final

from groupkit import Node

ELECTION_TIMEOUT: Final = (1.0, 2.0)
HEARTBEAT: Final = 0.1
GUARD: Final = 1.0
LEASE: Final = 0.24

Entry = tuple[int, Any]  # the term, and a "put" or None


class Leases(Node):
    """One server. Its log begins with an empty entry of term 0."""

    durable = ("term", "vote", "log")

    def __init__(self) -> None:
        self.term = 0
        self.vote: str | None = None
        self.log: list[Entry] = [(0, None)]
        self.role = "follower"
        self.leader: str | None = None
        self.votes: set[str] = set()
        self.applied = 0
        self.data: dict[str, Any] = {}
        self.no_vote_until = 0.0
        # Of a leader:
        self.next: dict[str, int] = {}
        self.match: dict[str, int] = {}
        self.granted: dict[str, float] = {}  # since when each follower's promise runs
        self.writes: dict[tuple[int, int], Any] = {}  # the requests, by index and term

    def on_start(self) -> None:
        """Waits, since it may have promised that before a crash."""
        self.promise()

    def promise(self) -> None:
        """Promises to elect no other leader for a while."""
        self.no_vote_until = self.now + GUARD
        self.after(ELECTION_TIMEOUT, self.campaign)

    def see(self, term: int) -> None:
        """Becomes a follower if ``term`` is new."""
        if term > self.term:
            if self.role == "leader":
                self.after(ELECTION_TIMEOUT, self.campaign)
            self.term, self.vote, self.role, self.leader = term, None, "follower", None

    def position(self) -> tuple[int, int]:
        """Returns the last term and the length of the log."""
        return self.log[-1][0], len(self.log)

    def campaign(self) -> None:
        """Asks for votes in a new term."""
        self.term, self.vote, self.role, self.leader = self.term + 1, self.id, "candidate", None
        self.votes = {self.id}
        self.broadcast("ask", term=self.term, last=self.position())
        self.after(ELECTION_TIMEOUT, self.campaign)

    def on_ask(self, sender: str, term: int, last: tuple[int, int]) -> None:
        """Votes, unless a promise still runs."""
        if self.now < self.no_vote_until:
            return
        self.see(term)
        if term == self.term and self.vote in (None, sender) and last >= self.position():
            self.vote = sender
            self.send(sender, "vote", term=term)
            self.after(ELECTION_TIMEOUT, self.campaign)

    def on_vote(self, sender: str, term: int) -> None:
        """Becomes the leader with a majority."""
        if self.role != "candidate" or term != self.term:
            return
        self.votes.add(sender)
        if 2 * len(self.votes) > len(self.peers):
            self.role, self.leader, self.granted = "leader", self.id, {}
            self.next, self.match = dict.fromkeys(self.others, len(self.log)), dict.fromkeys(self.others, 0)
            self.log.append((self.term, None))
            self.cancel(self.campaign)
            self.heartbeat()

    def heartbeat(self) -> None:
        """Sends each follower what it lacks, and the time."""
        if self.role != "leader":
            return
        for peer in self.others:
            first = min(self.next[peer], len(self.log))
            part = (first, self.log[first - 1][0], tuple(self.log[first:]))
            self.send(peer, "append", term=self.term, part=part, commit=self.applied, sent=self.now)
        self.after(HEARTBEAT, self.heartbeat)

    def on_append(self, sender: str, term: int, part: tuple[int, int, Any], commit: int, sent: float) -> None:
        """Renews the promise. ``part`` is the first index, the term before it, and the entries."""
        self.see(term)
        if term < self.term:
            self.send(sender, "stale", term=self.term)
            return
        self.role, self.leader = "follower", sender
        self.promise()
        first, before, entries = part
        fits = first <= len(self.log) and self.log[first - 1][0] == before
        last = first + len(entries) - 1 if fits else self.applied
        if fits:
            for index, entry in enumerate(entries, first):
                if index == len(self.log) or self.log[index][0] != entry[0]:
                    self.log[index:] = [entry]
            self.apply(min(commit, last))
        self.send(sender, "appended", term=term, fits=fits, last=last, sent=sent)

    def on_stale(self, sender: str, term: int) -> None:
        """Learns of a later term."""
        self.see(term)

    def on_appended(self, sender: str, term: int, fits: bool, last: int, sent: float) -> None:
        """Renews the lease from the time at which the heartbeat was ``sent``, and commits."""
        if self.role != "leader" or term != self.term:
            return
        self.granted[sender] = max(sent, self.granted.get(sender, sent))
        self.match[sender] = max(self.match[sender], last if fits else 0)
        self.next[sender] = max(self.match[sender], last) + 1
        stored = sorted([len(self.log) - 1, *self.match.values()], reverse=True)[len(self.peers) // 2]
        if stored < len(self.log) and self.log[stored][0] == self.term:
            self.apply(stored)

    def apply(self, index: int) -> None:
        """Applies the entries up to ``index``, and answers their clients."""
        while self.applied < min(index, len(self.log) - 1):
            self.applied += 1
            term, command = self.log[self.applied]
            if command is not None:
                _, key, value = command
                self.data[key] = value
            if (self.applied, term) in self.writes:
                self.answer(self.writes.pop((self.applied, term)))

    def may_read(self) -> bool:
        """Whether a majority's promises still run, and an entry of this term is committed."""
        promises = 1 + sum(self.now < since + LEASE for since in self.granted.values())
        is_current = self.applied < len(self.log) and self.log[self.applied][0] == self.term
        return is_current and 2 * promises > len(self.peers)

    def on_client_request(self, request: Any, value: Any) -> None:
        """Logs a "put", and answers a "get" at once."""
        if self.role != "leader":
            self.refuse(request, self.leader)
        elif value[0] == "put":
            self.log.append((self.term, value))
            self.writes[len(self.log) - 1, self.term] = request
            self.heartbeat()
        elif self.may_read():
            self.answer(request, self.data.get(value[1]))
        else:
            self.refuse(request, "no lease")


class LeaseFromReply(Leases):
    """The lease runs from the arrival of a reply, so a late one renews it (against Ongaro 2014, 6.4.1)."""

    def on_appended(self, sender: str, term: int, fits: bool, last: int, sent: float) -> None:
        """Takes the present time."""
        super().on_appended(sender, term, fits, last, self.now)


class VotesAfterRestart(Leases):
    """A restarted follower has forgotten its promise, and votes while the lease runs (against PaxosLease, 2012)."""

    def on_start(self) -> None:
        """Does not wait."""
        self.after(ELECTION_TIMEOUT, self.campaign)


class CountsOldAcks(Leases):
    """A leader counts a late reply from one of its earlier terms ("term confusion" in the Students' Guide to Raft)."""

    def on_appended(self, sender: str, term: int, fits: bool, last: int, sent: float) -> None:
        """Ignores the term."""
        super().on_appended(sender, self.term, fits, last, sent)
