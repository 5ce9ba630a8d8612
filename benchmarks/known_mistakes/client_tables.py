"""A key-value store on the textbook's Raft that applies each request once. Its bugs appear only if clients retry."""

from __future__ import annotations

from random import Random
from typing import Any

from groupkit import textbook


def appends(random: Random) -> tuple[Any, ...]:
    """Returns a "get", or an "append", whose effect differs if it is applied twice."""
    return ("append", "x", f"{random.randrange(10**6)},") if random.random() < 0.5 else ("get", "x")


class Sessions(textbook.Raft):
    """Keeps each client's latest key and result in a table that is rebuilt from the log (Ongaro 2014, 6.3)."""

    heartbeat = 0.3

    def __init__(self) -> None:
        super().__init__()
        self.text: str | None = None
        self.table: dict[str, tuple[int, Any]] = {}

    def election_timeout(self) -> tuple[float, float]:
        """Is long, so that a storm has few heartbeats."""
        return 0.9, 1.8

    def on_client_request(self, request: Any, command: Any) -> None:
        """Logs the request with its client and key."""
        super().on_client_request(request, (request.client, request.key, command))

    def is_new(self, client: str, key: int) -> bool:
        """Whether this request has not been applied yet."""
        return client not in self.table or key > self.table[client][0]

    def apply(self, index: int, command: Any) -> Any:
        """Executes a new request. Returns the result of the client's latest request."""
        client, key, value = command
        if self.is_new(client, key):
            self.table[client] = key, self.execute(value)
        _, result = self.table[client]
        return result

    def execute(self, value: Any) -> Any:
        """Reads or extends the text."""
        if value[0] == "get":
            return self.text
        self.text = (self.text or "") + value[2]
        return None


class NoTable(Sessions):
    """Each try is applied."""

    def is_new(self, client: str, key: int) -> bool:
        """Ignores the table."""
        return True


class ComparesEqual(Sessions):
    """A delayed retry is applied again if its client has sent a newer request since."""

    def is_new(self, client: str, key: int) -> bool:
        """Recognises only the latest key."""
        return client not in self.table or key != self.table[client][0]


class ChecksOnArrival(NoTable):
    """The leader looks at the table before it logs a request, so it misses a first try that is not committed yet."""

    def on_client_request(self, request: Any, command: Any) -> None:
        """Answers a known request from the table."""
        if Sessions.is_new(self, request.client, request.key):
            super().on_client_request(request, command)
        else:
            self.answer(request, self.table[request.client][1])


class LeaderRemembers(NoTable):
    """Only the leader that has logged a request knows it, so its successor logs a retry again."""

    def on_start(self) -> None:
        """Begins without any requests."""
        self.logged: set[Any] = set()
        super().on_start()

    def on_client_request(self, request: Any, command: Any) -> None:
        """Ignores a request that this server has logged."""
        if (request.client, request.key) not in self.logged:
            if self.role == "leader":
                self.logged.add((request.client, request.key))
            super().on_client_request(request, command)


BROKEN_TABLES = (NoTable, ComparesEqual, ChecksOnArrival, LeaderRemembers)
