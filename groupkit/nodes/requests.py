"""Requests of clients to nodes: their attempts, their answers, and the history that they make.

A client is a node (``send_request``), or code outside the simulation (``peer.request``). Three classes describe what it
asks: a ``Request`` is what a node gets; an ``Attempt`` is one call from outside that waits for its reply; and a
``RequestOperation`` combines all tries with one key, as the linearizability checker needs them.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

from groupkit.plain import short_repr

SECOND_CLIENT: Final = "client (own key)"  # see ``Request``


class Request:
    """A client's request, as ``on_client_request`` gets it.

    ``client`` is the node that asks, or "client" for code outside the simulation. ``key`` says which of that client's
    requests it is. Together they identify an operation: a client that tries again uses the same key.

    Without a key, a request from outside gets a new number. If a later one gives that number as its own key, it is
    another operation, and its ``client`` is "client (own key)"."""

    __slots__ = ("attempt", "client", "key", "open", "value")

    def __init__(self, client: str, key: Any, value: Any, attempt: int) -> None:
        self.client = client
        self.key = key
        self.value = value
        self.attempt = attempt  # the number of the attempt, if code outside of the simulation asks; else 0
        self.open = True  # until its receiver has refused or forwarded it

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
    """One request from outside the simulation, until its reply.

    ``done(outcome, value)`` is called once. The outcome is "answer", "refusal", "offline", "unknown" (``value`` is the
    reason), or "failed" (``value`` is the exception)."""

    peer: str  # the peer that has the request now; this changes when it is forwarded
    done: Callable[[str, Any], None]


@dataclass(slots=True, eq=False)
class RequestOperation:
    """All tries of one request, as one operation of the history."""

    client: str
    value: Any
    call: float  # the time of the first try
    held: int = 0  # how many copies of the request nodes have received, and neither refused nor forwarded
    refused: bool = False  # whether any try was refused
    answered: bool = False
    ret: float | None = None  # the time at which the first answer reached the client
    output: Any = None  # that answer

    @property
    def counts(self) -> bool:
        """Whether the operation belongs to the history. It is left out only if it was refused and has had no effect.

        Say ``a`` refuses the first try, and ``b`` receives the second but never answers. Then ``held`` is 1, and the
        operation counts, since ``b`` may have applied it. If ``b`` refuses too, it no longer counts.
        """
        return self.answered or bool(self.held) or not self.refused


Operation = RequestOperation  # the name in pickles of earlier versions


class Requests:
    """The requests of all clients of one cluster."""

    def __init__(self) -> None:
        # By (whether the client is outside the simulation, client, key). A node may be called "client", too.
        self.operations: dict[tuple[bool, str, Any], RequestOperation] = {}
        self.attempts: dict[int, Attempt] = {}  # by number: those that wait for their reply
        self.operation_of_attempt: dict[int, RequestOperation] = {}
        self.tried = 0  # the number of the last attempt
        self._default_keys: dict[int, None] = {}  # of the requests from outside that gave no key, in rising order
        self.answers = 0  # how many operations were answered
        self._last_call = self._last_answer = -1.0  # their times in the history
        self._change_sets: list[dict[RequestOperation, None]] = []  # one for each call of ``follow``

    def follow(self) -> dict[RequestOperation, None]:
        """Returns an ordered set of all operations. The caller may clear it; each that changes is added again."""
        changed = dict.fromkeys(self.operations.values())
        self._change_sets.append(changed)
        return changed

    def _changed(self, operation: RequestOperation) -> None:
        for changed in self._change_sets:
            changed[operation] = None

    def identify(self, key: Any) -> tuple[str, Any]:
        """Returns the client and the key for the newest attempt from outside, which has given ``key`` or None.

        Nodes tell requests apart by these two, so a request without a key shares them with no other."""
        if key is not None:
            return SECOND_CLIENT if key in self._default_keys else "client", key
        key = max(self.tried, next(reversed(self._default_keys), 0))
        while (True, "client", key) in self.operations:
            key += 1
        self._default_keys[key] = None
        return "client", key

    def called(self, client: str, key: Any, value: Any, now: float, *, attempt: int = 0) -> None:
        """Notes that a client tries a request. The first try begins its operation. For ``attempt`` see ``Request``."""
        identity = (attempt > 0, client, key)
        if identity not in self.operations:
            # Equal times would mean that the request overlaps with one that was answered before it.
            self._last_call = max(now, self._last_answer + 1e-9)
            operation = self.operations[identity] = RequestOperation(
                "client" if attempt else client, value, self._last_call
            )
            self._changed(operation)
        if attempt:
            self.operation_of_attempt[attempt] = self.operations[identity]

    def name_client(self, attempt: int, name: str) -> None:
        """Gives the request of an ``attempt`` from outside another client in the history. Nodes still see "client"."""
        self.operation_of_attempt[attempt].client = name

    def received(self, request: Request) -> None:
        """Notes that a node has received ``request``."""
        operation = self._operation(request)
        if operation is not None:
            operation.held += 1
            self._changed(operation)

    def released(self, request: Request, *, refused: bool) -> None:
        """Notes that a node has refused or forwarded ``request``, so that this copy has had no effect."""
        operation = self._operation(request)
        if operation is not None and request.open:
            request.open = False
            operation.held -= 1
            operation.refused |= refused
            self._changed(operation)

    def _operation(self, request: Request) -> RequestOperation | None:
        return self.operations.get((request.attempt > 0, request.client, request.key))

    def answered(self, client: str, key: Any, value: Any, now: float, *, outside: bool) -> None:
        """Notes that an answer has reached its client. The first answer ends the operation."""
        operation = self.operations.get((outside, client, key))
        if operation is not None and not operation.answered:
            self._last_answer = max(now, self._last_call)
            operation.answered, operation.ret, operation.output = True, self._last_answer, value
            self.answers += 1
            self._changed(operation)

    def history(self) -> list[RequestOperation]:
        """Returns the operations of all clients, without those that were only refused."""
        return [operation for operation in self.operations.values() if operation.counts]

    def finish(self, number: int, outcome: str, value: Any) -> None:
        """Ends the attempt with this ``number``, and passes the outcome to its client. Later outcomes are ignored."""
        attempt = self.attempts.pop(number, None)
        if attempt is not None:
            attempt.done(outcome, value)

    def held_by(self, peer: str) -> list[int]:
        """Returns the numbers of the attempts that ``peer`` has to answer."""
        return [number for number, attempt in self.attempts.items() if attempt.peer == peer]


def check_key(key: object) -> None:
    """Raises ``TypeError`` if ``key`` cannot identify a request."""
    try:
        hash(key)
    except TypeError:
        raise TypeError(f"the key of a request is text, a number or a tuple of them, not {short_repr(key)}") from None


def check_request(request: object, verb: str) -> None:
    """Raises ``TypeError`` if a node has called ``self.<verb>`` with something that is no request."""
    if not isinstance(request, Request):
        raise TypeError(
            f"self.{verb}(request, ...) takes the request that on_client_request was given, not {short_repr(request)}"
        )
