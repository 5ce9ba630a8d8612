"""``StormAction``: one entry in the plan of a storm, such as a fault or a client request.

A *storm* is a run with random faults that are generated from a seed. Its *plan* lists the actions with their times.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from groupkit.cluster.actions import EVERYBODY, LEADER, do
from groupkit.cluster.as_python import as_python
from groupkit.cluster.network import run_of
from groupkit.sim.calls import NodeRequest, Query, SetLink, Submit, decoded
from groupkit.sim.links import newest_in_flight
from groupkit.timeline.verbs import DESCRIPTIONS, undo

if TYPE_CHECKING:
    from groupkit.cluster.cluster import Cluster

CLIENT_VERBS: Final = ("submit", "query", "request")

Call = tuple[Any, ...]  # (verb, *arguments); ``cluster/actions.py`` lists the verbs
RawAction = tuple[Any, ...]  # (time, verb, *arguments) as a plain tuple; ``as_actions`` converts it to ``StormAction``


class NewestMessage(NamedTuple):
    """Refers to the newest message of a ``kind`` in flight from ``src`` to ``dst``, in actions like "delay_message".

    Actions cannot use the message's number, because that changes when shrinking removes an earlier action.
    """

    src: str
    dst: str
    kind: str


class EarlierMessage(NamedTuple):
    """Like ``NewestMessage``, but skips the ``newer`` newest messages of that kind that are in flight on the link."""

    src: str
    dst: str
    kind: str
    newer: int


class StormAction(tuple[Any, ...]):
    """A fault or client request in a storm: the tuple ``(time, verb, *arguments)``, such as ``(2.5, "kill", "a")``.

    You can find a storm's actions in ``result.plan.actions``. An action compares, prints and pickles like a plain
    tuple, so code that treats it as one keeps working.
    """

    __slots__ = ()

    @property
    def time(self) -> float:
        """The virtual time of the action, in seconds."""
        time: float = self[0]
        return time

    @property
    def verb(self) -> str:
        """The name of the action, such as "kill" or "submit"."""
        verb: str = self[1]
        return verb

    @property
    def arguments(self) -> tuple[Any, ...]:
        """The arguments of the verb."""
        return self[2:]

    @property
    def call(self) -> Call:
        """The action without its time: ``(verb, *arguments)``."""
        return self[1:]

    @property
    def peer(self) -> Any:
        """The peer that the action applies to. Meaningful only for verbs whose first argument is a peer."""
        return self.arguments[0]

    @property
    def is_client_call(self) -> bool:
        """Whether this is a client's command, query or request, rather than a fault or a membership change."""
        return self.verb in CLIENT_VERBS

    @property
    def sent_values(self) -> tuple[Any, ...]:
        """A tuple of the commands, the query or the request that a client sends. It is empty for other actions."""
        match decoded(self.verb, self.arguments):
            case Submit(commands=commands):
                return tuple(commands)
            case Query(query=value) | NodeRequest(value=value):
                return (value,)
        return ()

    def __reduce__(self) -> tuple[Any, ...]:
        return tuple, (tuple(self),)


def do_action(cluster: Cluster, action: StormAction) -> Any:
    """Performs the action immediately, ignoring its time, and returns the result of the call."""
    match action.call:
        case (verb, NewestMessage() | EarlierMessage() as message, *more):
            number = newest_in_flight(run_of(cluster).world, *message)
            return do(cluster, verb, number, *more) if number else None
    return do(cluster, *action.call)


def action_as_python(action: StormAction) -> str:
    """Returns the line of Python code that performs the action on a cluster named ``c``."""
    match action.call:
        case (verb, NewestMessage(src, dst, kind), *more):
            numbers = _numbers_as_python(src, dst, kind)
        case (verb, EarlierMessage(src, dst, kind, newer), *more):
            numbers = f"sorted({_numbers_as_python(src, dst, kind)})[:-{newer}]"
        case _:
            return as_python(*action.call, cluster="c")
    return f"if sent := {numbers}: c.{verb}({', '.join(['max(sent)', *map(repr, more)])})"


def _numbers_as_python(src: str, dst: str, kind: str) -> str:
    return f"[m.number for m in c.in_flight() if (m.src, m.dst, m.kind) == {(src, dst, kind)!r}]"


def as_actions(actions: Iterable[RawAction]) -> tuple[StormAction, ...]:
    """Converts plain tuples to ``StormAction`` objects, preserving their order."""
    return tuple(map(StormAction, actions))


def in_time_order(actions: Iterable[RawAction]) -> tuple[StormAction, ...]:
    """Returns the actions sorted by time.

    The sort is stable, because the run that a seed produces depends on the order of simultaneous actions.
    """
    return tuple(sorted(as_actions(actions), key=lambda action: action.time))


def named_peers(action: StormAction) -> set[str]:
    """Returns the peers that an action mentions. The set may also contain other strings, such as a link setting."""
    if action.is_client_call:
        return {action.peer}
    groups = [argument if isinstance(argument, tuple) else (argument,) for argument in action.arguments]
    return {name for group in groups for name in group if isinstance(name, str)}


def repairs_of(action: StormAction, usual_latency: tuple[float, float]) -> list[Call]:
    """Returns the calls that end the fault that ``action`` starts, or an empty list if it starts no lasting fault."""
    if isinstance(link := decoded(action.verb, action.arguments), SetLink):
        return [("link", *link._replace(value=usual_latency if link.setting == "latency" else 0.0))]
    match action.call:
        case (verb, peer, *_) if verb in DESCRIPTIONS:  # a fault verb
            # ``LEADER`` refers to whichever peer is the leader when the action runs. That may be a different peer by
            # the time of the repair, so the repair is applied to all peers.
            return undo(verb, EVERYBODY if peer is LEADER else peer)
    return []
