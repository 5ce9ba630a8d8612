"""What a deep storm sees of a run: for each event, which peer has sent which kinds of messages, or has answered."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, NamedTuple

from groupkit.cluster.network import nodes_of, run_of

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster


class Step(NamedTuple):
    """An event in which ``peer`` has sent messages or answered a client."""

    peer: str
    cause: str  # the kind of the message that has arrived, or "timer"; "" for an action of the storm
    sent: list[tuple[str, str]]  # (receiver, kind) of each message
    answered: bool

    @property
    def is_broadcast(self) -> bool:
        """Whether messages went to several peers."""
        return len({receiver for receiver, _ in self.sent}) > 1


class StepWatcher:
    """Calls ``on_step`` after each step of a cluster of nodes, until ``stop``. It does not change the run."""

    def __init__(self, cluster: Cluster, on_step: Callable[[Step], None]) -> None:
        self._world, self._nodes, self._recorder = run_of(cluster).world, nodes_of(cluster), cluster.recorder
        self._on_step = on_step
        self._last_number = 0  # of the newest message that was seen
        self._answers = 0
        self._arriving: dict[float | None, str] = {}  # the kinds of the messages, by their time of arrival
        self._new_messages()  # those of ``on_start``
        self._world.watchers[self] = None

    def stop(self) -> None:
        """Ends the calls of ``on_step``."""
        self._world.watchers.pop(self, None)

    def end(self, error: BaseException) -> None:
        """Called when the simulation ends."""

    def poll(self) -> None:
        """Called after each event, and after each action of the storm."""
        world, answers = self._world, self._nodes.answers()
        if world.serial == self._last_number and answers == self._answers:
            return
        cause = self._arriving.get(world.now, "timer") if world.busy else ""
        # A client that is a node gets its answer as a message. That counts when it is sent, and not when it arrives.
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
        """Returns (sender, receiver, kind) of the messages since the last call, without the copies that faults made."""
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
