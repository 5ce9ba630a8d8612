"""Tracks which peer each client is sending requests to, and how long it has been waiting.

The ring of peers shows this as a *sign*: a client symbol with a label, drawn next to the peer.

Each ``cluster.client()`` is identified by its number. All other requests, such as those made directly from a notebook
cell, are attributed to client 0. A request is identified by ``(peer, request number)``.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Container, Iterable, Sequence
from operator import itemgetter
from typing import Any, Final, NamedTuple

from groupkit.sim.calls import CALLED_AT, Call, StopClient, Submit, calls_in
from groupkit.sim.recorder import Input, Row
from groupkit.timeline.content.times import duration_text
from groupkit.timeline.schema import KIND
from groupkit.timeline.sentences import reason_code

CLIENT_KINDS: Final = frozenset({"caller", "command", "call", "query", "answer", "unanswered"})


class ClientState:
    """The state of one client at a point in time."""

    def __init__(self, peer: str) -> None:
        self.peer = peer  # The peer that received its most recent request.
        self.calls: dict[str, dict[int, float]] = {}  # Pending requests, oldest first: peer -> number -> start time.
        self.succeeded = -1.0  # The latest start time of any successful request.
        self.fails_since: float | None = None  # The start time of the first failed request, until a request succeeds.

    @property
    def open(self) -> dict[str, float]:
        """Maps each peer at which this client has pending requests to the start time of the oldest one."""
        return {peer: next(iter(calls.values())) for peer, calls in self.calls.items() if calls}

    def as_json(self) -> dict[str, Any]:
        """Returns the state in the format of ``js/ring/clients.js``, omitting keys that do not currently apply."""
        data: dict[str, Any] = {"peer": self.peer}
        if waits := self.open:
            data["open"] = {peer: round(since, 6) for peer, since in waits.items()}
        if self.fails_since is not None:
            data["fails"] = round(self.fails_since, 6)
        return data


class ClientSign(NamedTuple):
    """The symbol and label that represent the clients at one peer.

    ``waited`` is the longest current wait of these clients, in seconds. It includes time spent on failed requests.
    """

    peer: str
    name: str
    waited: float
    fails: bool
    clients: int = 1

    @property
    def text(self) -> str:
        """The label, such as ``client at b: waits 1.2 s``. If requests are failing, it does not show a duration."""
        who = f"{self.name} at {self.peer}"
        if self.fails:
            return f"{who}: failing"
        if not self.waited:
            return who
        return f"{who}: {'wait' if self.clients > 1 else 'waits'} {duration_text(self.waited)}"


class Clients:
    """Reads recorded rows, and maintains ``states``: the state of each client that has made a request, by number."""

    def __init__(self, inputs: Sequence[Input]) -> None:
        # Only the inputs show whether a request came from ``feed``, which completes once its command has an index.
        self.inputs = inputs
        self._next_input = 0  # The index in ``inputs`` at which to resume matching inputs with rows.
        self._feeds: set[tuple[str, int]] = set()  # The pending requests that came from ``feed``.
        self.states: dict[int, ClientState] = {}
        self._callers: dict[tuple[str, int], int] = {}  # Maps each pending request to its client's number.

    def take(self, row: Row) -> int | None:
        """Applies the next row. If the row starts or ends a request, returns the number of the client that made it."""
        if row[KIND] not in CLIENT_KINDS:
            return None
        match row:
            case (_, "command", peer, number, "indexed", _):
                return self._end(peer, number, succeeded=True) if (peer, number) in self._feeds else None
            case (_, "caller", peer, number, client):
                self._callers[peer, number] = client
            case (time, "command" | "call", peer, number, "submitted", _):
                if (peer, number) not in self._callers and self._next_method(time, peer).startswith("feed"):
                    self._feeds.add((peer, number))
                return self._begin(time, peer, number)
            case (time, "query", peer, number, _, _):
                return self._begin(time, peer, number)
            case (_, "call", peer, number, "pending", (time, _, _, _)):
                return self._begin(time, peer, number)
            case (_, "command" | "call", peer, number, "committed" | "answered", _) | (_, "answer", peer, number, _):
                return self._end(peer, number, succeeded=True)
            case (_, "command" | "call", peer, number, _, why) | (_, "unanswered", peer, number, why):
                if reason_code(why) != "closed":  # A request that is cut short by the end of the run has not failed.
                    return self._end(peer, number, succeeded=False)
        return None

    def _next_method(self, time: float, peer: str) -> str:
        """Returns the method, such as "execute", that submitted the next command to ``peer`` at ``time``, or ""."""
        first = bisect_left(self.inputs, time, lo=self._next_input, key=itemgetter(CALLED_AT))
        for position in range(first, bisect_right(self.inputs, time, key=itemgetter(CALLED_AT))):
            call = Call.of(self.inputs[position])
            match call.details:
                case Submit(peer=name, method=method) if name == peer and call.verb == "submit":
                    self._next_input = position + 1
                    return str(method)
        return ""

    def _begin(self, time: float, peer: str, number: int) -> int:
        client = self._callers.setdefault((peer, number), 0)
        if client not in self.states:
            self.states[client] = ClientState(peer)
        state = self.states[client]
        state.peer = peer
        state.calls.setdefault(peer, {})[number] = time
        return client

    def _end(self, peer: str, number: int, succeeded: bool) -> int | None:
        self._feeds.discard((peer, number))
        client = self._callers.pop((peer, number), 0)
        state = self.states.get(client)
        if state is None or number not in state.calls.get(peer, ()):  # For example, a response after the timeout.
            return None
        began = state.calls[peer].pop(number)
        if succeeded:
            state.fails_since, state.succeeded = None, max(state.succeeded, began)
        elif began >= state.succeeded and state.fails_since is None:
            state.fails_since = began
        return client

    def signs(self, time: float, stopped: Container[int]) -> list[ClientSign]:
        """Returns a sign for each peer that has a running client or a pending request.

        ``stopped`` contains the numbers of the clients that have stopped. ``js/ring/clients.js`` has the same logic.
        """
        at_peers: dict[str, dict[int, float]] = {}  # peer -> client -> start of the client's wait at that peer
        for number, state in self.states.items():
            runs = number != 0 and number not in stopped
            for peer, since in (state.open or ({state.peer: time} if runs else {})).items():
                at_peers.setdefault(peer, {})[number] = since
        signs = []
        for peer, clients in sorted(at_peers.items()):
            name = f"{len(clients)} clients" if len(clients) > 1 else "request" if 0 in clients else "client"
            failures = [
                began for number in clients if number and (began := self.states[number].fails_since) is not None
            ]
            waited = time - min([*clients.values(), *failures])
            signs.append(ClientSign(peer, name, waited, fails=bool(failures), clients=len(clients)))
        return signs


def client_stops(inputs: Iterable[Input]) -> list[list[Any]]:
    """Returns ``[client, time]`` for each recorded input that stops a client."""
    calls = calls_in(inputs, "stop_client")
    return [[stop.number, round(call.time, 6)] for call in calls if isinstance(stop := call.details, StopClient)]
