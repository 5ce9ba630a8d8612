"""Tracks the requests that clients send to nodes, and builds the history of these requests and their answers.

A client is either a node (``send_request``) or code outside the simulation (``peer.request``). A client may send the
same request several times, and we call each of these a *try*. Three classes are involved:

- A ``Request`` is the object that a node receives.
- An ``Attempt`` is one try from outside the simulation that is waiting for its reply.
- A ``RequestOperation`` combines all tries of a request into one *operation*, as the linearizability checker requires.

A try with a known key normally counts as a retry even if its value differs, because the value may include a retry
counter or a timestamp. However, the checker must not miss a new request whose client has reused a key. A different
value therefore starts a new operation in two cases:

- Both values have the form of a request to one of the checker's built-in models, such as ``("write", 5)``. These forms
  leave no space for a counter.
- The earlier request was answered, and its client has since started another one. Code outside the simulation may
  deliberately repeat an old request to test the server, so for such a client, the two values must differ in more than
  just their numbers.

Once a client has reused an answered key in this way, all of its answered keys are considered free again. The client may
have forgotten them in a crash, in which case its next ``("read",)`` with such a key is not a retry either.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from groupkit.plain import short_repr
from groupkit.plain.equality import same_value


class Request:
    """A client's request, as it is passed to ``on_client_request``.

    ``client`` is the name of the node that sent the request. For code outside the simulation, it is the ``client=``
    of ``peer.request``, or "client" by default. ``key`` distinguishes the requests of that client. Together, they
    identify an operation, so a client that retries a request uses the same key.

    If a request from outside has no key, it is assigned a new number as its key. If that client later passes the same
    number as an explicit key, this counts as a different operation, and " (own key)" is appended to its ``client``.
    """

    __slots__ = ("attempt", "client", "key", "open", "value")

    def __init__(self, client: str, key: Any, value: Any, attempt: int) -> None:
        self.client = client
        self.key = key
        self.value = value
        self.attempt = attempt  # the number of the attempt for a request from outside the simulation, or else 0
        self.open = True  # True until its receiver has refused or forwarded it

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
    """One try of a request from outside the simulation, which is waiting for its reply.

    ``done(outcome, value)`` is called at most once. The outcome is "answer", "refusal", "unknown" (``value`` is the
    reason), or "failed" (``value`` is the exception).
    """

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
    number: int = 0  # its index in ``Requests.begun``
    earlier: RequestOperation | None = None  # the previous operation with the same key
    results: tuple[Any, ...] = ()  # if the client is a node, the distinct answers that have been sent to it

    @property
    def counts(self) -> bool:
        """Whether the operation belongs in the history. It is left out only if it was refused and had no effect.

        Suppose that ``a`` refuses the first try, and ``b`` receives the second but never answers. Then ``held`` is 1,
        and the operation counts, because ``b`` may have applied it. If ``b`` also refuses it, it no longer counts.
        """
        return self.answered or bool(self.held) or not self.refused

    @property
    def is_open(self) -> bool:
        """Whether the operation is unanswered, and may still take effect."""
        return not self.answered and self.counts


Operation = RequestOperation  # the name in pickles of earlier versions


class Requests:
    """The requests of all clients of one cluster."""

    compares_values = True  # False for runs of 0.11.0 and earlier, where a known key always means a retry
    keeps_all_owners = True  # False for runs of 2.4 and earlier, where a generated key belongs only to its last client

    def __init__(self) -> None:
        self.begun: list[RequestOperation] = []  # all operations, in the order of their first tries
        # By (whether the client is outside the simulation, client): the keys of this client's answered operations are
        # free for reuse if the operation's ``number`` is below this value.
        self._keys_begin: dict[tuple[bool, str], int] = {}
        # each client's newest operation, keyed in the same way
        self._newest: dict[tuple[bool, str], RequestOperation] = {}
        # The newest operation for each (whether the client is outside the simulation, client, key).
        # The flag is needed because a node can also be named "client".
        self.operations: dict[tuple[bool, str, Any], RequestOperation] = {}
        self.attempts: dict[int, Attempt] = {}  # the attempts that are waiting for a reply, by number
        self.operation_of_attempt: dict[int, RequestOperation] = {}
        self.tried = 0  # the number of the last attempt
        # each generated key of an outside request, ascending, and the clients that have received it
        self._default_keys: dict[int, tuple[str, ...]] = {}
        self.answers = 0  # how many operations were answered
        self._last_call = self._last_answer = -1.0  # the history's latest start time and answer time
        self._change_sets: list[dict[RequestOperation, None]] = []  # one for each call of ``follow``

    def follow(self) -> dict[RequestOperation, None]:
        """Returns an ordered set that tracks changed operations. Initially, it contains all operations.

        The caller may clear the set. An operation is added to it whenever that operation starts or changes.
        """
        changed = dict.fromkeys(self.begun)
        self._change_sets.append(changed)
        return changed

    def _changed(self, operation: RequestOperation) -> None:
        for changed in self._change_sets:
            changed[operation] = None

    def identify(self, client: str, key: Any) -> tuple[str, Any]:
        """Returns the client name and key for the newest outside attempt. ``key`` is the user's key, or None.

        Nodes tell requests apart by this pair, so a request without a key must get a pair that no other request uses.
        """
        if key is not None:
            return f"{client} (own key)" if client in self._default_keys.get(key, ()) else client, key
        key = max(self.tried, next(reversed(self._default_keys), 0))
        while (True, client, key) in self.operations:
            key += 1
        owners = self._default_keys.get(key, ()) if self.keeps_all_owners else ()
        self._default_keys[key] = (*owners, client)
        return client, key

    def called(self, client: str, key: Any, value: Any, now: float, *, attempt: int = 0) -> None:
        """Notes one try of a request. The first try starts an operation. ``attempt`` is explained in ``Request``."""
        outside = attempt > 0
        operation = earlier = self.operations.get((outside, client, key))
        if operation is None or not self._is_retry(operation, client, value):
            # Start strictly after the last answer. With equal times, the two operations would appear to overlap.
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
        """Whether a try with this ``value`` and the key of ``operation`` is a retry of that operation.

        As a side effect, this notes when a client has started to reuse its keys.
        """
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

    def is_waiting(self, client: str) -> bool:
        """Whether the newest request of this ``client`` outside the simulation is open."""
        operation = self._newest.get((True, client))
        return operation is not None and operation.is_open

    def name_client(self, attempt: int, name: str) -> None:
        """Sets the client name that the history shows for an outside ``attempt``. Nodes do not see this name."""
        self.operation_of_attempt[attempt].client = name

    def received(self, request: Request) -> None:
        """Notes that a node has received ``request``."""
        operation = self._operation(request)
        if operation is not None:
            operation.held += 1
            self._changed(operation)

    def released(self, request: Request, *, refused: bool) -> None:
        """Notes that a node has refused or forwarded ``request``, which means that this copy had no effect."""
        operation = self._operation(request)
        if operation is not None and request.open:
            request.open = False
            operation.held -= 1
            operation.refused |= refused
            self._changed(operation)

    def _operation(self, request: Request) -> RequestOperation | None:
        """Returns the operation that ``request`` belongs to, even if its client has reused the key since."""
        if request.attempt:
            return self.operation_of_attempt.get(request.attempt)
        operation = self.operations.get((False, request.client, request.key))
        while (
            operation is not None and operation.earlier is not None and not equal_values(operation.value, request.value)
        ):
            operation = operation.earlier
        return operation

    def answer_sent(self, request: Request, result: Any) -> None:
        """Notes that a node is sending ``result`` to a client that is a node.

        The answer identifies its request only by key, so ``_awaiting`` may need the result to find the operation.
        """
        operation = self._operation(request)
        if operation is not None and not operation.answered and not _is_among(result, operation.results):
            operation.results += (result,)

    def _awaiting(self, client: str, key: Any, result: Any) -> RequestOperation | None:
        """Returns the operation that an answer to a node belongs to. If several share the key, ``result`` decides."""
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
        """Returns the operations of all clients, except those that were refused and had no effect."""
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
    """Whether both values are requests to the checker's built-in models, and cannot contain a retry counter."""
    match operation.value, value:
        case ["inc" | "dec", _], ["inc" | "dec", _] if not operation.answered:
            return False  # the number may be a retry counter
        case ["cas", key, old, int()], ["cas", *same, int()] if equal_values([key, old], same):
            return False  # this may be a register's "cas", followed by a retry counter
    return _is_ready_made(operation.value) and _is_ready_made(value)


def _is_ready_made(value: Any) -> bool:
    """Whether ``value`` has the form of a request to one of the checker's built-in models."""
    match value:
        case ["read" | "value" | "reset"] | ["write" | "get" | "delete" | "inc" | "dec", _]:
            return True
        case ["cas" | "put", _, _] | ["append", _, str()] | ["cas", _, _, _]:
            return True
    return False


def _is_among(value: Any, values: tuple[Any, ...]) -> bool:
    return any(equal_values(value, other) for other in values)


def equal_values(value: Any, other: Any) -> bool:
    """Whether two requests or results are equal. ``==`` alone fails for NaN, and does not return a bool for arrays."""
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


def checked_client(client: object) -> str:
    """Returns the ``client=`` of a request as a plain string, or raises an error if it is not a name."""
    if not isinstance(client, str):
        raise TypeError(f"client must be a name such as 'ann', not {short_repr(client)}")
    if not client:
        raise ValueError("client must be a name such as 'ann', not ''")
    return str.__str__(client)


def check_request(request: object, verb: str) -> None:
    """Raises ``TypeError`` if a node has called ``self.<verb>`` with something other than a ``Request``."""
    if not isinstance(request, Request):
        raise TypeError(
            f"self.{verb}(request, ...) takes the request that on_client_request was given, not {short_repr(request)}"
        )
