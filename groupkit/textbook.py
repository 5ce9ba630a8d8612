"""Raft as a single class, written to be read alongside the paper. Numbers in parentheses refer to its sections.

    >>> from groupkit import Cluster, textbook
    >>> cluster = Cluster(5, node=textbook.Raft, seed=1)
    >>> await cluster.when().leader_elected()
    PeerId('a')

The paper is "In Search of an Understandable Consensus Algorithm (Extended Version)" by Diego Ongaro and John
Ousterhout. This class omits the no-op entry of a new leader (8), so older entries are committed only with the next
command (5.4.2). The built-in Raft (``raft/protocol.py``) has the no-op, plus snapshots, pre-vote, leases and reads."""

from __future__ import annotations

from typing import Any

from groupkit.nodes.node import Node

__all__ = ["Raft"]


class Raft(Node):
    """A Raft server. Its ``log`` is a list of ``(term, command)`` entries, and log indexes start at 1.

    After a leader change, a request may never be answered, so pass a timeout: ``request("x", timeout=1)``. In long
    runs, use tuples or frozen dataclasses as commands: dicts and lists in the log are compared after each handler."""

    durable = ("term", "vote", "log")  # written to disk before any message is sent (Figure 2)
    shows = ("vote",)
    heartbeat = 0.05  # seconds between the leader's heartbeats

    def __init__(self) -> None:
        self.term = 0
        self.vote: str | None = None  # whom this server voted for in this term
        self.log: list[tuple[int, Any]] = []
        self.role = "follower"
        self.leader: str | None = None
        self.committed = 0  # the entries up to this index are committed ...
        self.applied = 0  # ... and up to this index they are applied
        self.votes: set[str] = set()  # as a candidate: the servers that voted for it
        self.next: dict[str, int] = {}  # as the leader: the next index to send to each server
        self.match: dict[str, int] = {}  # as the leader: the highest index known to match on each server
        self.requests: dict[int, tuple[int, Any]] = {}  # as the leader: index -> (term, the client's request)

    def on_start(self) -> None:
        self.wait_for_leader()

    def wait_for_leader(self) -> None:
        """Restart the election timer, for example after hearing from the leader or granting a vote (5.2)."""
        self.after(self.election_timeout(), self.start_election)

    def term_at(self, index: int) -> int:
        return self.log[index - 1][0] if index else 0

    # ---------------------------------------------------------------- five rules

    def election_timeout(self) -> tuple[float, float]:
        """Return the range from which timeouts are drawn. Each must be several heartbeats long (5.2, 5.6)."""
        return 0.15, 0.30

    def grants_vote(self, candidate: str, term: int, last_index: int, last_term: int) -> bool:
        """Vote for at most one candidate per term, and only if its log is at least as up to date (5.2, 5.4.1)."""
        up_to_date = (last_term, last_index) >= (self.term_at(len(self.log)), len(self.log))
        return term == self.term and self.vote in (None, candidate) and up_to_date

    def fits(self, prev_index: int, prev_term: int) -> bool:
        """Whether this log contains the entry that immediately precedes the leader's new entries (5.3)."""
        return prev_index <= len(self.log) and self.term_at(prev_index) == prev_term

    def take(self, prev_index: int, entries: list[tuple[int, Any]]) -> None:
        """Append the leader's entries. Delete a conflicting entry, along with all that follow it (5.3)."""
        for index, entry in enumerate(entries, prev_index + 1):
            if index <= len(self.log) and self.term_at(index) != entry[0]:
                del self.log[index - 1 :]
            if index > len(self.log):
                self.log.append(entry)

    def can_commit(self, index: int) -> bool:
        """Whether a majority has stored the entry, and the entry is from this leader's own term (5.3, 5.4.2)."""
        stored = sum(self.match[server] >= index for server in self.peers)
        return 2 * stored > len(self.peers) and self.term_at(index) == self.term

    # ---------------------------------------------------------------- terms (5.1) and elections (5.2)

    def see_term(self, term: int) -> None:
        """If ``term`` is newer than the current term, adopt it and become a follower."""
        if term > self.term:
            self.term, self.vote, self.leader = term, None, None
            if self.role == "leader":
                self.wait_for_leader()
            self.role = "follower"

    def start_election(self) -> None:
        self.term += 1
        self.role, self.leader = "candidate", None
        self.vote, self.votes = self.id, {self.id}
        self.wait_for_leader()
        last = len(self.log)
        self.broadcast("request_vote", term=self.term, last_index=last, last_term=self.term_at(last))
        self.count_votes()

    def on_request_vote(self, sender: str, term: int, last_index: int, last_term: int) -> None:
        self.see_term(term)
        granted = bool(self.grants_vote(candidate=sender, term=term, last_index=last_index, last_term=last_term))
        if granted:
            self.vote = sender
            self.wait_for_leader()
        self.send(sender, "vote", term=self.term, granted=granted)

    def on_vote(self, sender: str, term: int, granted: bool) -> None:
        self.see_term(term)
        if granted and term == self.term and self.role == "candidate":
            self.votes.add(sender)
            self.count_votes()

    def count_votes(self) -> None:
        if 2 * len(self.votes) > len(self.peers):
            self.role, self.leader = "leader", self.id
            self.next = dict.fromkeys(self.peers, len(self.log) + 1)
            self.match = dict.fromkeys(self.peers, 0) | {self.id: len(self.log)}
            self.cancel(self.start_election)
            self.send_heartbeats()

    # ---------------------------------------------------------------- the log (5.3)

    def send_heartbeats(self) -> None:
        if self.role == "leader":
            for server in self.others:
                self.replicate(server)
            self.after(self.heartbeat, self.send_heartbeats)

    def replicate(self, server: str) -> None:
        """Send the entries that the server is missing. If there are none, the message is a heartbeat."""
        prev = self.next[server] - 1
        self.send(
            server, "append_entries", term=self.term, prev_index=prev, prev_term=self.term_at(prev),
            entries=self.log[prev:], committed=self.committed,
        )  # fmt: skip

    def on_append_entries(
        self, sender: str, term: int, prev_index: int, prev_term: int, entries: list[Any], committed: int
    ) -> None:
        self.see_term(term)
        if term < self.term:  # from a former leader
            self.send(sender, "appended", term=self.term, ok=False, index=prev_index)
            return
        self.role, self.leader = "follower", sender
        self.wait_for_leader()
        ok = bool(self.fits(prev_index=prev_index, prev_term=prev_term))
        if ok:
            self.take(prev_index=prev_index, entries=entries)
            self.commit(min(committed, prev_index + len(entries)))
        self.send(sender, "appended", term=self.term, ok=ok, index=prev_index + len(entries) if ok else prev_index)

    def on_appended(self, sender: str, term: int, ok: bool, index: int) -> None:
        self.see_term(term)
        if self.role != "leader" or term != self.term:
            return
        if ok:
            self.match[sender] = max(self.match[sender], index)
            self.next[sender] = self.match[sender] + 1
            self.find_committed()
        elif 0 < index == self.next[sender] - 1:  # the logs differ there, or its disk was wiped: go back one entry
            self.next[sender], self.match[sender] = index, min(self.match[sender], index - 1)
            self.replicate(sender)

    # ---------------------------------------------------------------- commit (5.3, 5.4) and clients (8)

    def find_committed(self) -> None:
        for index in range(len(self.log), self.committed, -1):
            if self.can_commit(index=index):
                self.commit(index)
                return

    def commit(self, index: int) -> None:
        self.committed = max(self.committed, index)
        while self.applied < self.committed:
            self.applied += 1
            term, command = self.log[self.applied - 1]
            result = self.apply(self.applied, command)
            if self.applied in self.requests:
                asked_in, request = self.requests.pop(self.applied)
                if asked_in == term:
                    self.answer(request, result)
                else:  # another leader's entry has replaced this request's entry
                    self.refuse(request, self.leader)

    def apply(self, index: int, command: Any) -> Any:
        """Override this to run a state machine. The return value is sent to the client as the answer."""
        return index

    def on_client_request(self, request: Any, command: Any) -> None:
        if self.role != "leader":
            self.refuse(request, self.leader)
            return
        self.log.append((self.term, command))
        self.match[self.id] = len(self.log)
        self.requests[len(self.log)] = self.term, request
        for server in self.others:
            self.replicate(server)
        self.find_committed()
