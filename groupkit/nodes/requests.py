"""Requests of clients to nodes: their attempts, their answers, and the history that they make.

A client is a node (``send_request``), or code outside the simulation (``peer.request``). Three classes describe what it
asks: a ``Request`` is what a node gets; an ``Attempt`` is one call from outside that waits for its reply; and a
``RequestOperation`` combines all tries with one key, as the linearizability checker needs them.

A try with a known key is a retry, also with another value, which may count the tries or hold the time. But the checker
must not miss a new request whose client has used a key again. So another value makes a new operation in two cases:

- Both values are calls of the ready-made models, such as ``("write", 5)``. They have no place for a counter.
- The earlier request was answered, and its client has gone on to another one since. But code outside the simulation
  may repeat an old request on purpose, to test the server. So there more than numbers must differ.

After such a second use of an answered key, all answered keys of that client are free again. It may have forgotten them
in a crash, and then its next ``("read",)`` with such a key is no retry either.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Final

from groupkit.plain import short_repr
from groupkit.plain.sameness import same_value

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
    outside: bool = False  # whether the client is code outside the simulation
    number: int = 0  # its place in ``Requests.begun``
    earlier: RequestOperation | None = None  # the operation that had its key before
    results: tuple[Any, ...] = ()  # the different answers that nodes have sent to a client that is a node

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

    compares_values = True  # False in the runs of 0.11.0 and earlier: there a known key always means a retry

    def __init__(self) -> None:
        self.begun: list[RequestOperation] = []  # all operations, in the order of their first tries
        # By (whether the client is outside, client): the operations before this number have given up their keys.
        self._keys_begin: dict[tuple[bool, str], int] = {}
        self._newest: dict[tuple[bool, str], RequestOperation] = {}  # of each client, by the same pair
        # The newest operation, by (whether the client is outside the simulation, client, key).
        # A node may be called "client", too.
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
        changed = dict.fromkeys(self.begun)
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
        outside = attempt > 0
        operation = earlier = self.operations.get((outside, client, key))
        if operation is None or not self._is_retry(operation, client, value):
            # Equal times would mean that the request overlaps with one that was answered before it.
            call = self._last_call = max(now, self._last_answer + 1e-9)
            name = "client" if outside else client
            operation = RequestOperation(name, value, call, outside=outside, number=len(self.begun), earlier=earlier)
            self.operations[outside, client, key] = operation
            self.begun.append(operation)
            self._newest[outside, client] = operation
            self._changed(operation)
        if attempt:
            self.operation_of_attempt[attempt] = operation

    def _is_retry(self, operation: RequestOperation, client: str, value: Any) -> bool:
        """Whether ``value``, with the key of ``operation``, tries that again. Notes if the keys start over."""
        if not self.compares_values:
            return True
        if operation.answered and operation.number < self._keys_begin.get((operation.outside, client), 0):
            return False
        if equal_values(operation.value, value):
            return True
        has_gone_on = operation.ret is not None and self._newest[operation.outside, client].call > operation.ret
        may_be_late_retry = operation.outside and _without_numbers(operation.value) == _without_numbers(value)
        if not ((has_gone_on and not may_be_late_retry) or _are_ready_made(operation, value)):
            return True
        if operation.answered:
            self._keys_begin[operation.outside, client] = len(self.begun)
        return False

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
        """Returns the operation of which ``request`` is a try. A node may have used its key again since."""
        if request.attempt:
            return self.operation_of_attempt.get(request.attempt)
        operation = self.operations.get((False, request.client, request.key))
        while (
            operation is not None and operation.earlier is not None and not equal_values(operation.value, request.value)
        ):
            operation = operation.earlier
        return operation

    def answer_sent(self, request: Request, result: Any) -> None:
        """Notes that a node sends ``result`` to a client that is a node. That message names only the key."""
        operation = self._operation(request)
        if operation is not None and not operation.answered and not _is_among(result, operation.results):
            operation.results += (result,)

    def _awaiting(self, client: str, key: Any, result: Any) -> RequestOperation | None:
        """Returns the operation of a node that an answer belongs to. If several have the key, ``result`` decides."""
        operation = self.operations.get((False, client, key))
        if operation is not None and operation.earlier is not None:
            while operation is not None and (operation.answered or not _is_among(result, operation.results)):
                operation = operation.earlier
        return operation

    def answered(self, client: str, key: Any, value: Any, now: float, *, attempt: int = 0) -> None:
        """Notes that an answer has reached its client. The first answer ends the operation."""
        operation = self.operation_of_attempt.get(attempt) if attempt else self._awaiting(client, key, value)
        if operation is not None and not operation.answered:
            self._last_answer = max(now, self._last_call)
            operation.answered, operation.ret, operation.output = True, self._last_answer, value
            self.answers += 1
            self._changed(operation)

    def history(self) -> list[RequestOperation]:
        """Returns the operations of all clients, without those that were only refused."""
        return [operation for operation in self.begun if operation.counts]

    def finish(self, number: int, outcome: str, value: Any) -> None:
        """Ends the attempt with this ``number``, and passes the outcome to its client. Later outcomes are ignored."""
        attempt = self.attempts.pop(number, None)
        if attempt is not None:
            attempt.done(outcome, value)

    def held_by(self, peer: str) -> list[int]:
        """Returns the numbers of the attempts that ``peer`` has to answer."""
        return [number for number, attempt in self.attempts.items() if attempt.peer == peer]


def _without_numbers(value: Any) -> str:
    return re.sub(r"[\d.]+", "0", repr(value))


def _are_ready_made(operation: RequestOperation, value: Any) -> bool:
    """Whether ``value`` and that of ``operation`` are calls of the ready-made models, with no count of tries."""
    match operation.value, value:
        case ["inc" | "dec", _], ["inc" | "dec", _] if not operation.answered:
            return False  # the number may count the tries
        case ["cas", key, old, int()], ["cas", *same, int()] if equal_values([key, old], same):
            return False  # it may be the "cas" of a register, with such a number
    return _is_ready_made(operation.value) and _is_ready_made(value)


def _is_ready_made(value: Any) -> bool:
    """Whether ``value`` has the form of a call that a ready-made model of the checker takes."""
    match value:
        case ["read" | "value" | "reset"] | ["write" | "get" | "delete" | "inc" | "dec", _]:
            return True
        case ["cas" | "put", _, _] | ["append", _, str()] | ["cas", _, _, _]:
            return True
    return False


def _is_among(value: Any, values: tuple[Any, ...]) -> bool:
    return any(equal_values(value, other) for other in values)


def equal_values(value: Any, other: Any) -> bool:
    """Whether two requests or results are equal. ``==`` alone fails for NaN, and gives no bool for an array."""
    with suppress(Exception):
        if value == other:
            return True
    return same_value(value, other)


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
