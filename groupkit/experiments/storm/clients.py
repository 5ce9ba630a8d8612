"""``WaitingClients``: chooses the client of each request in a storm, so that no client has two open requests.

A correct protocol may remember only the latest key of each client, as in the Raft paper. A request therefore comes from
the first of "client", "client 2" and so on whose last request was answered or refused. The key is left to the cluster,
and the first client is not named, so a run without overlapping requests performs the actions as they were drawn.

A storm with ``retries=True`` has its own clients, in ``retries.py``.
"""

from __future__ import annotations

from heapq import heappop, heappush

from groupkit.experiments.storm.actions import StormAction
from groupkit.nodes.requests import Requests


class WaitingClients:
    """The clients of one run. ``requests`` holds the requests of its cluster."""

    def __init__(self, requests: Requests) -> None:
        self.done: list[StormAction] = []  # all that ``with_client`` has returned
        self._requests = requests
        self._changed = requests.follow()
        self._numbers: dict[str, int] = {}  # of the clients from "client 2" on, by name
        # A heap with the number and the name of each of those clients that is idle. It may also hold some that wait.
        # Lost requests leave their clients waiting for ever, so checking every client would take quadratic time.
        self._maybe_idle: list[tuple[int, str]] = []

    def with_client(self, action: StormAction) -> StormAction:
        """Returns the action to perform now. A request gets an idle client, even if an earlier run has chosen one."""
        if action.verb == "request":
            drawn = action[:4]  # its time, verb, peer and value
            if self._requests.is_waiting("client"):
                action = StormAction((*drawn, None, None, self._further_client()))  # without a key or a timeout
            elif len(action) > len(drawn):
                action = StormAction(drawn)
        self.done.append(action)
        return action

    def _further_client(self) -> str:
        """Returns the first idle client from "client 2" on, which may be a new one."""
        for operation in self._changed:
            if operation.client in self._numbers and not operation.is_open:
                heappush(self._maybe_idle, (self._numbers[operation.client], operation.client))
        self._changed.clear()

        while self._maybe_idle:
            _, name = self._maybe_idle[0]
            if not self._requests.is_waiting(name):
                return name
            heappop(self._maybe_idle)

        number = len(self._numbers) + 2
        name = f"client {number}"
        self._numbers[name] = number
        self._maybe_idle.append((number, name))  # It remains idle if its request goes to a dead peer.
        return name
