"""A key-value store on Raft, with an empty entry at the start of a term, and a read index. Followers refuse."""

from __future__ import annotations

from typing import Any, Final

from groupkit import Node

ELECTION_TIMEOUT: Final = (0.15, 0.3)
HEARTBEAT: Final = 0.05
BATCH: Final = 4  # the most entries in one message

Entry = tuple[int, Any]  # the term, and a "put" or None


class Raft(Node):
    """One server. A leader numbers its broadcasts: a read is answered when a majority has confirmed a later one."""

    durable = ("term", "vote", "log")

    def __init__(self) -> None:
        self.term = 0
        self.vote: str | None = None
        self.log: list[Entry] = []
        self.role = "follower"
        self.leader: str | None = None
        self.votes: set[str] = set()
        self.committed = 0
        self.data: dict[str, Any] = {}
        # Of a leader:
        self.sent: dict[str, int] = {}  # how many entries each follower is thought to have
        self.match: dict[str, int] = {}  # how many it is known to have
        self.broadcasts = 0
        self.confirmed: dict[str, int] = {}  # the last broadcast that each follower has answered
        self.writes: dict[tuple[int, int], Any] = {}  # the requests, by index and term
        self.reads: list[tuple[int, Any, str]] = []  # the broadcast that it waits for, the request, the key

    def on_start(self) -> None:
        """Starts the election timer."""
        self.after(ELECTION_TIMEOUT, self.campaign)

    def receive(self, sender: str, kind: str, /, **fields: Any) -> None:
        """Follows a higher term, and passes on only the messages of the present one."""
        term = fields.pop("term")
        if term > self.term:
            if self.role == "leader":
                self.after(ELECTION_TIMEOUT, self.campaign)
            self.term, self.vote, self.role, self.leader = term, None, "follower", None
        if term == self.term:
            super().receive(sender, kind, **fields)
        elif kind == "append":
            self.send(sender, "stale", term=self.term)

    def on_stale(self, sender: str) -> None:
        """Does nothing: this message only brings its term."""

    def term_at(self, index: int) -> int:
        """Returns the term of an entry, or 0 if there is none."""
        return self.log[index - 1][0] if 0 < index <= len(self.log) else 0

    # -- elections

    def campaign(self) -> None:
        """Stands for the next term."""
        self.term += 1
        self.role, self.leader = "candidate", None
        self.vote, self.votes = self.id, {self.id}
        self.broadcast("ask", term=self.term, last_term=self.term_at(len(self.log)), length=len(self.log))
        self.after(ELECTION_TIMEOUT, self.campaign)

    def is_up_to_date(self, last_term: int, length: int) -> bool:
        """Whether a candidate's log is at least as new as this one."""
        return (last_term, length) >= (self.term_at(len(self.log)), len(self.log))

    def on_ask(self, sender: str, last_term: int, length: int) -> None:
        """Votes once in a term."""
        if self.vote in (None, sender) and self.is_up_to_date(last_term, length):
            self.vote = sender
            self.send(sender, "vote", term=self.term)
            self.after(ELECTION_TIMEOUT, self.campaign)

    def on_vote(self, sender: str) -> None:
        """Leads with the votes of a majority."""
        self.votes.add(sender)
        if self.role == "candidate" and 2 * len(self.votes) > len(self.peers):
            self.role, self.leader, self.reads = "leader", self.id, []
            self.sent = dict.fromkeys(self.others, len(self.log))
            self.match = dict.fromkeys(self.others, 0)
            self.confirmed = dict.fromkeys(self.others, 0)
            self.log.append((self.term, None))
            self.cancel(self.campaign)
            self.heartbeat()

    # -- the log

    def heartbeat(self) -> None:
        """Sends each follower the next entries that it lacks."""
        if self.role == "leader":
            self.broadcasts += 1
            for peer in self.others:
                self.replicate(peer)
            self.after(HEARTBEAT, self.heartbeat)

    def replicate(self, peer: str) -> None:
        """Sends one batch."""
        prev = self.sent[peer]
        self.send(
            peer, "append", term=self.term, prev=prev, prev_term=self.term_at(prev),
            entries=tuple(self.log[prev : prev + BATCH]), committed=self.committed, number=self.broadcasts,
        )  # fmt: skip

    def on_append(
        self, sender: str, prev: int, prev_term: int, entries: tuple[Entry, ...], committed: int, number: int
    ) -> None:
        """Takes the entries if the log fits, or else says where to try next."""
        self.role, self.leader = "follower", sender
        self.after(ELECTION_TIMEOUT, self.campaign)
        if prev > len(self.log) or self.term_at(prev) != prev_term:
            self.send(sender, "appended", term=self.term, ok=False, index=min(prev - 1, len(self.log)), number=number)
            return
        self.store(prev, entries)
        self.commit(min(committed, prev + len(entries)))
        self.send(sender, "appended", term=self.term, ok=True, index=prev + len(entries), number=number)

    def store(self, prev: int, entries: tuple[Entry, ...]) -> None:
        """Adds entries. The log is cut only at one that conflicts."""
        for index, (term, command) in enumerate(entries, prev + 1):
            if self.term_at(index) != term:
                self.log[index - 1 :] = [(term, command)]

    def on_appended(self, sender: str, ok: bool, index: int, number: int) -> None:
        """Sends further entries, commits, and answers the reads that are confirmed."""
        if self.role != "leader":
            return
        self.confirmed[sender] = max(self.confirmed[sender], number)
        is_news = index > self.match[sender] if ok else index < self.sent[sender]
        if ok:
            self.match[sender] = max(self.match[sender], index)
        if is_news:
            self.sent[sender] = index
            if index < len(self.log):
                self.replicate(sender)
        elif ok:
            self.sent[sender] = max(self.sent[sender], index)
        stored = self.of_majority(self.match, len(self.log))
        if self.may_commit(stored):
            self.commit(stored)
        confirmed = self.of_majority(self.confirmed, self.broadcasts)
        while self.reads and self.reads[0][0] <= confirmed and self.may_read():
            _, request, key = self.reads.pop(0)
            self.answer(request, self.data.get(key))

    def of_majority(self, others: dict[str, Any], own: Any) -> Any:
        """Returns the highest value that a majority has reached."""
        return sorted([own, *others.values()], reverse=True)[len(self.peers) // 2]

    def may_commit(self, index: int) -> bool:
        """Whether copies on a majority commit this entry."""
        return self.term_at(index) == self.term

    def may_read(self) -> bool:
        """Whether this leader has applied all that earlier leaders have committed."""
        return self.term_at(self.committed) == self.term

    def commit(self, index: int) -> None:
        """Applies the entries up to ``index``, and answers their clients."""
        while self.committed < min(index, len(self.log)):
            term, command = self.log[self.committed]
            self.committed += 1
            if command is not None:
                _, key, value = command
                self.data[key] = value
            if (self.committed, term) in self.writes:
                self.answer(self.writes.pop((self.committed, term)))

    def on_client_request(self, request: Any, value: Any) -> None:
        """Logs a "put". A "get" waits for the next broadcast."""
        if self.role != "leader":
            self.refuse(request, self.leader)
            return
        if value[0] == "put":
            self.log.append((self.term, value))
            self.writes[len(self.log), self.term] = request
        else:
            self.reads.append((self.broadcasts + 1, request, value[1]))
        self.heartbeat()


class Figure8(Raft):
    """A leader commits entries of earlier terms by counting their copies (Ongaro and Ousterhout 2014, figure 8)."""

    def may_commit(self, index: int) -> bool:
        """Ignores the term."""
        return True


class LongestLogWins(Raft):
    """A voter compares only the lengths of the logs (against Ongaro and Ousterhout 2014, 5.4.1)."""

    def is_up_to_date(self, last_term: int, length: int) -> bool:
        """Ignores the term."""
        return length >= len(self.log)


class ReadsBeforeFirstCommit(Raft):
    """A new leader serves reads before it has committed an entry of its term (against Ongaro 2014, 6.4)."""

    def may_read(self) -> bool:
        """Does not wait."""
        return True


class AlwaysTruncates(Raft):
    """A follower cuts its log after each message, so a late one removes entries (the Students' Guide to Raft)."""

    def store(self, prev: int, entries: tuple[Entry, ...]) -> None:
        """Looks for no conflict."""
        self.log[prev:] = entries


class LeaseIgnoresDrift(Raft):
    """A leader reads alone for an election timeout after a confirmed broadcast, whatever the clocks (Ongaro 2014)."""

    def on_start(self) -> None:
        """Begins without a lease."""
        self.sent_at: dict[int, float] = {}
        super().on_start()

    def heartbeat(self) -> None:
        """Notes the time of each broadcast."""
        super().heartbeat()
        self.sent_at[self.broadcasts] = self.now

    def on_client_request(self, request: Any, value: Any) -> None:
        """Answers a "get" at once while the lease lasts."""
        if self.role == "leader" and value[0] == "get" and self.may_read():
            confirmed = self.of_majority(self.confirmed, self.broadcasts)
            if self.now < self.sent_at[confirmed] + min(ELECTION_TIMEOUT):
                self.answer(request, self.data.get(value[1]))
                return
        super().on_client_request(request, value)
