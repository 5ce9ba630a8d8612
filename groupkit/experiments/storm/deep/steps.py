"""Observes a run for a deep storm: reports which peer sent which kinds of message, or responded to a client."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, NamedTuple

from groupkit.cluster.network import nodes_of, run_of

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster


class Step(NamedTuple):
    """An event in which ``peer`` sent messages or responded to a client."""

    peer: str
    cause: str  # the kind of the incoming message, "timer", or "" for one of the storm's actions
    sent: list[tuple[str, str]]  # (receiver, kind) of each message
    answered: bool

    @property
    def is_broadcast(self) -> bool:
        """Whether the messages were sent to more than one peer."""
        return len({receiver for receiver, _ in self.sent}) > 1


class StepWatcher:
    """Calls ``on_step`` after each ``Step`` in a cluster of nodes, until it is stopped. It does not affect the run."""

    def __init__(self, cluster: Cluster, on_step: Callable[[Step], None]) -> None:
        self._world, self._nodes, self._recorder = run_of(cluster).world, nodes_of(cluster), cluster.recorder
        self._on_step = on_step
        self._last_number = 0  # the number of the newest message seen so far
        self._answers = 0
        self._arriving: dict[float | None, str] = {}  # maps arrival times to message kinds
        self._new_messages()  # skip the messages that ``on_start`` sent
        self._world.watchers[self] = None

    def stop(self) -> None:
        """Stops calling ``on_step``."""
        self._world.watchers.pop(self, None)

    def end(self, error: BaseException) -> None:
        """Called when the simulation ends."""

    def poll(self) -> None:
        """Called after each event, and after each action of the storm."""
        world, answers = self._world, self._nodes.answers()
        if world.serial == self._last_number and answers == self._answers:
            return
        cause = self._arriving.get(world.now, "timer") if world.busy else ""
        # A client that is itself a node receives its response as a message. Count that when it is sent, not on arrival.
        answered = answers > self._answers and cause != "answer"
        self._answers = answers
        messages = self._new_messages()
        if messages:
            peer, _, _ = messages[0]
            sent = [(receiver, kind) for _, receiver, kind in messages]
            self._on_step(Step(peer, cause, sent, answered or any(kind == "answer" for _, kind in sent)))
        elif answered:
            last_active = max(self._nodes.hosts.values(), key=lambda host: host.handled)
            self._on_step(Step(last_active.id, cause, [], True))

    def _new_messages(self) -> list[tuple[str, str, str]]:
        """Returns (sender, receiver, kind) for each message sent since the last call, excluding injected duplicates."""
        messages = []
        for number, _, arrival, sender, receiver, message in reversed(self._recorder.sent):
            if number <= self._last_number:
                break
            self._arriving[arrival] = message.kind
            fate, _ = self._recorder.fates.get(number, ("", 0.0))
            if fate != "duplicate":
                messages.append((sender, receiver, message.kind))
        self._last_number = self._world.serial
        return messages[::-1]
