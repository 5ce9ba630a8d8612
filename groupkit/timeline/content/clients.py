"""What the clients of a run do now, for their signs beside the ring: where each one writes, and since when it waits.

A client has the number of its ``cluster.client()``. All other calls, such as those of cells, share the number 0.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections.abc import Container, Iterable, Sequence
from operator import itemgetter
from typing import Any, Final, NamedTuple

from groupkit.sim.recorder import Input, Row
from groupkit.timeline.content.times import duration_text
from groupkit.timeline.schema import CALLED_AT, KIND
from groupkit.timeline.sentences import reason_code

CLIENT_KINDS: Final = frozenset({"caller", "command", "call", "query", "answer", "unanswered"})
VERB: Final = 2  # the position of the verb in an input


class ClientState:
    """One client at one time."""

    def __init__(self, peer: str) -> None:
        self.peer = peer  # of its newest call
        self.calls: dict[str, dict[int, float]] = {}  # peer -> number -> beginning, of its open calls, oldest first
        self.succeeded = -1.0  # when the newest of its successful calls began
        self.fails_since: float | None = None  # when the first failed call began, if no later one has succeeded

    @property
    def open(self) -> dict[str, float]:
        """For each peer at which it waits, since when."""
        return {peer: next(iter(calls.values())) for peer, calls in self.calls.items() if calls}

    def as_json(self) -> dict[str, Any]:
        """Returns it as ``js/ring/clients.js`` has it. What it does not have now is left out."""
        data: dict[str, Any] = {"peer": self.peer}
        if waits := self.open:
            data["open"] = {peer: round(since, 6) for peer, since in waits.items()}
        if self.fails_since is not None:
            data["fails"] = round(self.fails_since, 6)
        return data


class ClientSign(NamedTuple):
    """The sign of the clients at one peer. ``waited``: the longest wait there, with the calls that have failed."""

    peer: str
    name: str
    waited: float
    fails: bool
    clients: int = 1

    @property
    def text(self) -> str:
        """The sign in words, such as ``client at b: waits 1.2 s``. After a failure it has no time."""
        who = f"{self.name} at {self.peer}"
        if self.fails:
            return f"{who}: calls fail"
        if not self.waited:
            return who
        return f"{who}: {'wait' if self.clients > 1 else 'waits'} {duration_text(self.waited)}"


class Clients:
    """A reader for ``states``: the state of each client that has made a call, by its number."""

    def __init__(self, inputs: Sequence[Input]) -> None:
        self.inputs = inputs  # the recorded calls: only they show that one is a ``feed``, which ends with its index
        self._next_input = 0  # the position of the first one that no row has been matched with
        self._feeds: set[tuple[str, int]] = set()  # (peer, number) of the open ones
        self.states: dict[int, ClientState] = {}
        self._callers: dict[tuple[str, int], int] = {}  # (peer, number) of an open call -> its client

    def take(self, row: Row) -> None:
        """Applies the next row."""
        self.step(row)

    def step(self, row: Row) -> int | None:
        """Applies the next row. If a call begins or ends by it, returns the number of its client."""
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
                if reason_code(why) != "closed":  # the end of a run is no failure
                    return self._end(peer, number, succeeded=False)
        return None

    def _next_method(self, time: float, peer: str) -> str:
        """Returns the method, such as "execute", by which ``peer`` has received its next command at ``time``."""
        first = bisect_left(self.inputs, time, lo=self._next_input, key=itemgetter(CALLED_AT))
        for position in range(first, bisect_right(self.inputs, time, key=itemgetter(CALLED_AT))):
            match self.inputs[position]:
                case (_, _, "submit", name, method, *_) if name == peer:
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
        if state is None or number not in state.calls.get(peer, ()):  # such as an answer after the timeout
            return None
        began = state.calls[peer].pop(number)
        if succeeded:
            state.fails_since, state.succeeded = None, max(state.succeeded, began)
        elif began >= state.succeeded and state.fails_since is None:
            state.fails_since = began
        return client

    def signs(self, time: float, stopped: Container[int]) -> list[ClientSign]:
        """Returns a sign for each peer at which a client runs or a call waits. ``js/ring/clients.js`` does, too."""
        at_peers: dict[str, dict[int, float]] = {}  # peer -> client -> since when it waits there
        for number, state in self.states.items():
            runs = number != 0 and number not in stopped
            for peer, since in (state.open or ({state.peer: time} if runs else {})).items():
                at_peers.setdefault(peer, {})[number] = since
        signs = []
        for peer, clients in sorted(at_peers.items()):
            name = f"{len(clients)} clients" if len(clients) > 1 else "call" if 0 in clients else "client"
            failures = [
                began for number in clients if number and (began := self.states[number].fails_since) is not None
            ]
            waited = time - min([*clients.values(), *failures])
            signs.append(ClientSign(peer, name, waited, fails=bool(failures), clients=len(clients)))
        return signs


def client_stops(inputs: Iterable[Input]) -> list[list[Any]]:
    """Returns ``[client, time]`` for each client that these inputs stop."""
    stops = (call for call in inputs if call[VERB] == "stop_client")
    return [[client, round(time, 6)] for _, time, _, client in stops]
