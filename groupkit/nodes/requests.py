"""Requests of clients to nodes: their attempts, their answers, and the history that they make."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from groupkit.plain import short_repr


class Request:
    """What a client asks. ``client``: the node that asks, or "client" for code outside; ``key``: which request of it.

    Together they identify an operation: a client that tries again uses the same key."""

    __slots__ = ("attempt", "client", "key", "open", "value")

    def __init__(self, client: str, key: Any, value: Any, attempt: int) -> None:
        self.client = client
        self.key = key
        self.value = value
        self.attempt = attempt  # the number of the attempt, if code outside of the simulation asks; else 0
        self.open = True  # neither refused nor forwarded

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Request) and (self.client, self.key) == (other.client, other.key)

    def __hash__(self) -> int:
        return hash((self.client, self.key))

    def __deepcopy__(self, memo: Any) -> Request:
        return self

    def __repr__(self) -> str:
        return f"<request {self.key} of {self.client}>"


@dataclass(slots=True, eq=False)
class Attempt:
    """One request from outside, until its reply. ``done(outcome, value)`` is called once: "answer", "refusal",
    "offline", "unknown" (``value``: why), or "failed" (``value``: the exception)."""

    peer: str  # who has it now
    done: Callable[[str, Any], None]


@dataclass(slots=True, eq=False)
class Operation:
    """All attempts of one request. ``held``: how many copies of it nodes have received and not refused."""

    client: str
    value: Any
    call: float
    held: int = 0
    refused: bool = False
    answered: bool = False
    ret: float | None = None
    output: Any = None

    @property
    def counts(self) -> bool:
        """Whether it belongs to the history: it does not if it was only refused."""
        return self.answered or bool(self.held) or not self.refused


class Requests:
    """The requests of all clients of one cluster."""

    def __init__(self) -> None:
        self.operations: dict[tuple[bool, str, Any], Operation] = {}
        self.attempts: dict[int, Attempt] = {}  # from outside, under way
        self.tried = 0  # how many there were
        self.answers = 0  # that reached their clients
        self._last_call = self._last_answer = -1.0  # their times in the history
        self._followers: list[dict[Operation, None]] = []

    def follow(self) -> dict[Operation, None]:
        """A dict with all operations as keys. The caller may clear it; each operation that changes is added again."""
        self._followers.append(dict.fromkeys(self.operations.values()))
        return self._followers[-1]

    def _changed(self, operation: Operation) -> None:
        for changed in self._followers:
            changed[operation] = None

    def called(self, outside: bool, client: str, key: Any, value: Any, now: float) -> None:
        """A client tries a request, perhaps again."""
        name = (outside, client, key)
        if name not in self.operations:
            # equal times would mean that the request overlaps with one that was answered before it
            self._last_call = max(now, self._last_answer + 1e-9)
            self.operations[name] = Operation(client, value, self._last_call)
            self._changed(self.operations[name])

    def received(self, request: Request) -> None:
        """A node has received the request."""
        operation = self._operation(request)
        if operation is not None:
            operation.held += 1
            self._changed(operation)

    def passed(self, request: Request, refused: bool) -> None:
        """A node has refused the request, or forwarded it: so it has done nothing for it."""
        operation = self._operation(request)
        if operation is not None and request.open:
            request.open = False
            operation.held -= 1
            operation.refused |= refused
            self._changed(operation)

    def _operation(self, request: Request) -> Operation | None:
        return self.operations.get((request.attempt > 0, request.client, request.key))

    def answered(self, outside: bool, client: str, key: Any, value: Any, now: float) -> None:
        """The answer to a request has reached its client."""
        operation = self.operations.get((outside, client, key))
        if operation is not None and not operation.answered:
            self._last_answer = max(now, self._last_call)
            operation.answered, operation.ret, operation.output = True, self._last_answer, value
            self.answers += 1
            self._changed(operation)

    def history(self) -> list[Operation]:
        """What clients have asked for, without what was only refused."""
        return [one for one in self.operations.values() if one.counts]

    def finish(self, number: int, outcome: str, value: Any) -> None:
        """The end of an attempt from outside. What comes after it is too late."""
        attempt = self.attempts.pop(number, None)
        if attempt is not None:
            attempt.done(outcome, value)

    def held_by(self, peer: str) -> list[int]:
        """The attempts from outside that this peer has to answer."""
        return [number for number, attempt in self.attempts.items() if attempt.peer == peer]


def check_key(key: object) -> None:
    """``TypeError`` if ``key`` cannot identify a request."""
    try:
        hash(key)
    except TypeError:
        raise TypeError(f"the key of a request is text, a number or a tuple of them, not {short_repr(key)}") from None


def check_request(request: object, verb: str) -> None:
    if not isinstance(request, Request):
        raise TypeError(
            f"self.{verb}(request, ...) takes the request that on_client_request was given, not {short_repr(request)}"
        )
