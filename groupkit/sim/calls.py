"""Decodes the calls that a run has recorded. This is the only module that knows the positions of their arguments.

A recorder stores each call from outside the simulation as an *input*: ``(events, time, verb, *arguments)``. Inputs are
plain tuples, because one is written for every command, and because files and pickles contain them. Optional arguments
at the end are left out. docs/contributing/file-format.md lists the verbs.

To read inputs, iterate over ``calls_in``, and match the ``details`` of each ``Call`` by the names of their fields::

    for call in calls_in(recorder.inputs, "client", "stop_client"):
        match call.details:
            case StartClient(number=number, peer=peer): ...
            case StopClient(number=number): ...

The actions of ``cluster/actions.py`` and of a storm's plan have the same verbs and arguments, so ``decoded`` reads them
too. Each record lists its fields in the order in which they are stored.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple

if TYPE_CHECKING:
    from groupkit.sim.recorder import Input

CALLED_AT: Final = 1  # The position of the time in an input, for a binary search.
_VERB: Final = 2
OFFLINE: Final = "offline"  # This verb wraps a request to a peer that was down: its arguments begin with the real verb.


class Submit(NamedTuple):
    """A write. ``method`` is "execute" or "feed" with one command, or else "execute_many" or "feed_many"."""

    peer: str
    method: str
    commands: Sequence[Any]
    timeout: float | None = None


class Query(NamedTuple):
    """A call of ``group.query``."""

    peer: str
    query: Any
    consistency: str = "strong"
    timeout: float | None = None


class NodeRequest(NamedTuple):
    """A call of ``peer.request``. Requests with the same ``client`` and ``key`` are attempts at the same operation."""

    peer: str
    value: Any
    key: Any = None
    timeout: float | None = None
    client: str | None = None


class Administer(NamedTuple):
    """A change of the voters or, if there is a ``target``, a transfer of the leadership to that peer."""

    peer: str
    add: Sequence[str]
    remove: Sequence[str]
    target: str | None
    timeout: float | None = None


class StartClient(NamedTuple):
    """A call of ``cluster.client``. The fields after ``number`` are named after its parameters."""

    number: int
    every: float | None
    peer: str | None
    command: Any
    timeout: float | None
    rate: float | None = None
    reads: float = 0.0
    query: Any = None
    commands: Sequence[Any] | None = None


class StopClient(NamedTuple):
    """A call of ``client.stop``."""

    number: int


class AddPeer(NamedTuple):
    """A call of ``cluster.add_peer``."""

    name: str
    place: str | None = None


class Leave(NamedTuple):
    """A call of ``group.leave``."""

    peer: str


class SetLink(NamedTuple):
    """A change of one ``setting``, such as "loss", of one direction of a link."""

    source: str
    destination: str
    setting: str
    value: Any


class Withdraw(NamedTuple):
    """The timeout of the request with this ``number`` at a peer of groupkit's Raft."""

    peer: str
    number: int
    outcome: str
    why: Any


class Wake(NamedTuple):
    """A marker that the caller has waited before its next call; see ``cluster/replays/call_order.py``."""

    later_timeouts: int


class Reseed(NamedTuple):
    """A fork's switch to other random numbers."""

    seed: int


class Action(NamedTuple):
    """A verb and its arguments. Those of a fault are the arguments of the method with that name."""

    verb: str
    arguments: tuple[Any, ...]

    @property
    def details(self) -> Details | None:
        """The arguments by name; see ``decoded``."""
        return decoded(self.verb, self.arguments)

    @property
    def target(self) -> Any:
        """What a fault acts on: a peer, a place, the number of a message or the name of a drop rule."""
        return self.arguments[0]

    @property
    def ends(self) -> tuple[Any, ...]:
        """The two peers or places of a fault that acts on the links between them."""
        return self.arguments[:2]

    def with_target(self, target: Any) -> Action:
        """Returns the same fault for another ``target``."""
        return Action(self.verb, (target, *self.arguments[1:]))


class Schedule(NamedTuple):
    """A call of ``at``, which causes a ``fault`` after ``delay`` seconds."""

    delay: float
    fault: Action

    def as_arguments(self) -> tuple[Any, ...]:
        """Returns the arguments of ``at``, as they are recorded."""
        return self.delay, self.fault.verb, *self.fault.arguments


type PeerRequest = Submit | Query | NodeRequest | Administer
type Details = PeerRequest | StartClient | StopClient | AddPeer | Leave | SetLink | Withdraw | Wake | Reseed | Schedule

_RECORDS: Final[Mapping[str, Any]] = {
    "submit": Submit,
    "query": Query,
    "request": NodeRequest,
    "administer": Administer,
    "client": StartClient,
    "stop_client": StopClient,
    "add_peer": AddPeer,
    "leave": Leave,
    "link": SetLink,
    "withdraw": Withdraw,
    "wake": Wake,
    "reseed": Reseed,
    "at": lambda delay, verb, *arguments: Schedule(delay, Action(verb, arguments)),
    OFFLINE: lambda verb, *arguments: decoded(verb, arguments),
}


def decoded(verb: str, arguments: Sequence[Any]) -> Details | None:
    """Returns the arguments of a call by name. For a request to a peer that was down, it returns the request.

    The result is None if the verb has no record, like most faults, or if a damaged file has other arguments for it.
    """
    record = _RECORDS.get(verb)
    try:
        return None if record is None else record(*arguments)
    except TypeError:
        return None


def replaced(verb: str, arguments: Sequence[Any], **fields: Any) -> tuple[Any, ...]:
    """Returns the arguments of a call with other values for some of the ``fields`` that they include."""
    if verb == OFFLINE:
        return arguments[0], *replaced(arguments[0], arguments[1:], **fields)
    return tuple(fields.get(name, value) for name, value in zip(_RECORDS[verb]._fields, arguments))


def unwrapped(verb: str, arguments: tuple[Any, ...]) -> Action:
    """Returns a call as its caller made it, whether or not the peer was down."""
    return Action(arguments[0], arguments[1:]) if verb == OFFLINE else Action(verb, arguments)


class Call(NamedTuple):
    """A recorded call, which was made at ``time`` after ``events`` events had run."""

    events: int
    time: float
    verb: str
    arguments: tuple[Any, ...]

    @classmethod
    def of(cls, recorded: Input) -> Call:
        """Returns the call that an input stands for."""
        events, time, verb = recorded[: _VERB + 1]
        return cls(events, time, verb, recorded[_VERB + 1 :])

    def as_input(self) -> Input:
        """Returns the call as a recorder stores it."""
        return self.events, self.time, self.verb, *self.arguments

    @property
    def details(self) -> Details | None:
        """The arguments by name; see ``decoded``."""
        return decoded(self.verb, self.arguments)

    @property
    def action(self) -> Action:
        """The verb and arguments that take effect. For an ``at`` call, these are those of the scheduled fault."""
        if self.verb == "at" and isinstance(schedule := self.details, Schedule):
            return schedule.fault
        return Action(self.verb, self.arguments)

    @property
    def due(self) -> float:
        """The virtual time at which the call takes effect."""
        if self.verb == "at" and isinstance(schedule := self.details, Schedule):
            return float(self.time + schedule.delay)
        return self.time


def calls_in(inputs: Iterable[Input], *verbs: str) -> Iterator[Call]:
    """Yields the calls that were recorded with one of the ``verbs``, or all calls if no verb is passed."""
    return (Call.of(recorded) for recorded in inputs if not verbs or recorded[_VERB] in verbs)


def offline_queries(inputs: Iterable[Input]) -> Iterator[tuple[float, Query]]:
    """Yields each query to a peer that was down, with its time. Such a query has no rows."""
    return ((call.time, query) for call in calls_in(inputs, OFFLINE) if isinstance(query := call.details, Query))


def node_requests(inputs: Iterable[Input]) -> Iterator[tuple[float, NodeRequest]]:
    """Yields each request to a user's node, with its time, even if the peer was down."""
    calls = calls_in(inputs, "request", OFFLINE)
    return ((call.time, request) for call in calls if isinstance(request := call.details, NodeRequest))


def added_peer_names(inputs: Iterable[Input]) -> list[str]:
    """Returns the names of the peers that ``add_peer`` has added, in that order."""
    return [added.name for call in calls_in(inputs, "add_peer") if isinstance(added := call.details, AddPeer)]
