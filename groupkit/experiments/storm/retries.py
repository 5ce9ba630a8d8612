"""The clients of a storm with ``retries=True``. The notes in the docstring of ``storm`` describe what they send.

A correct protocol may remember only the latest key of each client. So in every run, including those of shrinking, keys
rise, a client has at most one unanswered request, and an unanswered request is never resent after a newer one.

After a run, each try is an action of its plan: ``(time, "request", peer, value, key, None, client)``, where None is the
timeout. If such a plan is run again, it gets no further retries, but its clients are chosen again.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Any

from groupkit.check import Linearizable
from groupkit.cluster.protocols.nodes import NodeProtocol
from groupkit.experiments.storm.actions import StormAction
from groupkit.sim.calls import NodeRequest, decoded


class Retries:
    """The clients of one run. The model of a ``Linearizable`` among the ``invariants`` tells reads from writes."""

    def __init__(self, nodes: NodeProtocol, invariants: Iterable[object]) -> None:
        self.done: list[StormAction] = []  # all that ``actions_for`` has yielded
        self._nodes = nodes
        self._model: Any = next((check.model for check in invariants if isinstance(check, Linearizable)), None)
        self._newest_key = 0
        self._clients: dict[int, str] = {}  # by key
        self._latest_keys: dict[str, int] = {}  # by client
        self._writes: dict[int, Any] = {}  # the values, by key

    def actions_for(self, action: StormAction) -> Iterator[StormAction]:
        """Yields the actions that replace ``action``. Perform each one, at that action's time, before the next."""
        for one in self._tries(action) if action.verb == "request" else [action]:
            self.done.append(one)
            yield one

    def first_try(self, request: StormAction, key: int | None = None) -> StormAction:
        """Returns ``request`` with the next key, or with ``key``, and with a client that is not waiting."""
        idle = [latest for latest in self._latest_keys.values() if self._is_answered(latest)]
        client = self._clients[max(idle)] if idle else f"client {len(self._latest_keys) + 1}"
        key = self._newest_key = self._latest_keys[client] = key or self._newest_key + 1
        self._clients[key] = client
        return self._try(request, request.sent_values[0], key)

    def _tries(self, request: StormAction) -> Iterator[StormAction]:
        match decoded(request.verb, request.arguments):
            case NodeRequest(value=value, key=None):
                yield from self._with_retries(request, value)
            case NodeRequest(key=key) if key > self._newest_key:
                yield self.first_try(request, key)
            # Shrinking may have removed the first try of a delayed retry, or prevented its response.
            case NodeRequest(value=value, key=key) if key == self._newest_key or self._is_answered(key):
                yield self._try(request, value, key)

    def _with_retries(self, request: StormAction, value: Any) -> Iterator[StormAction]:
        previous = self._newest_key
        if previous in self._writes and not self._is_answered(previous):
            yield self._try(request, self._writes[previous], previous)

        delayed = next(filter(self._is_answered, reversed(self._writes)), None)
        yield self.first_try(request)
        if not self._is_read(value):
            self._writes[self._newest_key] = value
            if self._newest_key % 2:
                yield self._try(request, value, self._newest_key)
        if delayed is not None:  # If this came first, it could bring the peer up to date, and hide a stale read.
            yield self._try(request, self._writes[delayed], delayed)

    def _try(self, request: StormAction, value: Any, key: int) -> StormAction:
        return StormAction((request.time, "request", request.peer, value, key, None, self._clients[key]))

    def _is_answered(self, key: int) -> bool:
        return key in self._clients and self._nodes.is_answered(self._clients[key], key)

    def _is_read(self, value: Any) -> bool:
        with suppress(Exception):  # There may be no model or no ``is_read``, and that method may need the output.
            return bool(self._model.is_read(value, None))
        return False


def as_drawn(actions: Iterable[StormAction]) -> Iterator[StormAction]:
    """Yields the actions of a finished run as they were drawn, which is without retries, keys and clients."""
    newest_key = 0
    for action in actions:
        match action:
            case (time, "request", peer, value, key, *_):
                if key is None:
                    yield StormAction((time, "request", peer, value))
                elif key > newest_key:
                    newest_key = key
                    yield StormAction((time, "request", peer, value))
            case _:
                yield action
