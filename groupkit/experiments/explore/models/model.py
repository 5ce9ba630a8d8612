"""``Model``: what a search needs to know of a protocol. Also events, their outcomes, and limits."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from groupkit.plain import attributes, short_repr

if TYPE_CHECKING:
    from groupkit.check import Operation
    from groupkit.cluster.invariants import UnderWay
    from groupkit.sim import links

Link = tuple[str, str]
History = tuple[tuple[int, ...], ...]  # in turn the numbers of requests, of replies, of later requests, and so on


class Action(NamedTuple):
    """One event. ``kind``: "deliver", "repeat" (the message will arrive again), "lose", "request", "timer", "restart",
    "start", or "stop" (the peer stays down); ``what``: the number of the message, of the request or of the timer.

    Where it matters what the peer draws, ``draws`` has the results for a ``Script``, and ``drawn`` in words."""

    kind: str
    peer: str
    what: int = 0
    sender: str = ""
    draws: tuple[int, ...] = ()
    drawn: str = ""

    @property
    def event(self) -> Action:
        """The same without its draws."""
        return Action(*self[:4]) if self.draws else self

    @property
    def handled(self) -> Action:
        """The event as its peer sees it."""
        return self.event._replace(kind="deliver") if self.kind == "repeat" else self.event


class Outcome(NamedTuple):
    """What a peer did: the number of its new state, and (receiver, number of the message) for all that it sent.

    ``calls``: (0, its number) for each request that was made, (1, its number) for each reply that arrived. ``error``:
    the exception that stopped the peer, in words; then ``state`` is -1. ``timers``: those that it has set, with their
    least and most seconds. ``notes``: what else it did, each as (kind, *details), for a ``Stepping`` to show."""

    state: int
    sent: Sequence[tuple[str, int]] = ()
    calls: Sequence[tuple[int, int]] = ()
    error: str = ""
    timers: Mapping[Action, tuple[float, float]] = {}
    notes: Sequence[tuple[Any, ...]] = ()


class Wanted(tuple[str, ...]):
    """The voters that a client asks for."""

    __slots__ = ()


class Limits(NamedTuple):
    """What a search checks, and how much may happen in it."""

    invariants: Sequence[Callable[..., Any]] = []
    requests: Mapping[str, Any] | Sequence[tuple[str, Any]] = {}
    losses: int = 0
    crashes: int = 0
    timers: int = 0
    voters: Mapping[str, Wanted] = {}
    duplicates: int = 0
    settled: Callable[..., Any] | None = None
    down: int = 0


class Model(Protocol):
    """A protocol, as a search sees it. Also knows how to repeat an event in a live cluster.

    Models inherit from it. Methods with a body are defaults."""

    name: str
    invariants: Sequence[Callable[..., Any]]  # that are checked if none are given
    hint: str  # what to do if nothing can happen
    shared: Mapping[int, Any]  # objects that several nodes can reach, by their ids
    peers: Sequence[str]  # their names, sorted
    states: Numbers  # of single peers; each has ``node`` for ``view``, and ``due`` for ``timers``
    known: dict[tuple[int, Action], Mapping[Action, Outcome]]  # the results of ``act``
    seconds: Mapping[int, Mapping[Action, tuple[float, float]]] = {}  # of the timers of each state; empty if not known

    def begin(self) -> Mapping[str, Mapping[Action, Outcome]]:
        """What each peer does at its start, for each result of its draws."""

    def act(self, state: int, action: Action) -> Mapping[Action, Outcome]:
        """What ``action.peer`` does in ``state``, for each result of its draws."""

    def outcomes(self, state: int, action: Action) -> Mapping[Action, Outcome]:
        """The same, computed once."""
        key = state, action.handled
        found = self.known.get(key)
        if found is None:
            found = self.known[key] = self.act(*key)
        return found

    def outcome(self, state: int, action: Action) -> Outcome:
        """That of the draws which ``action`` names. A start needs no ``state``."""
        found = self.begin()[action.peer] if action.kind == "start" else self.outcomes(state, action)
        return next(outcome for one, outcome in found.items() if one.draws == action.draws)

    def starts(self, way: Sequence[Action]) -> list[Action]:
        """The start of each peer on this way."""
        chosen = {action.peer: action for action in way if action.kind == "start"}
        return [chosen.get(peer) or next(iter(found)) for peer, found in self.begin().items()]

    def timers(self, state: int) -> Sequence[tuple[Action, int]]:
        """The timers that can run out in ``state``, each with how many it counts as."""
        return self.states.values[state].due  # type: ignore[no-any-return]

    def request(self, peer: str, value: Any) -> Action:
        """A client's request."""

    def asked(self, request: Action) -> Any:
        """What the client asks for."""

    def view(self, state: int) -> Any:
        """The node in ``state``, for invariants."""
        return self.states.values[state].node

    def attributes(self, state: int) -> dict[str, str]:
        """The attributes of the node in ``state``, as text."""
        found = attributes(self.view(state)).items()
        return {name: short_repr(value, 200) for name, value in found if name not in ("id", "_name", "_class")}

    def is_unchanged(self, state: int) -> bool:
        """Whether no invariant has changed the node."""
        return True

    def under_way(self, link: Link, message: int) -> UnderWay:
        """The message, for invariants."""

    def operations(self, history: History) -> list[Operation]:
        """The requests so far, for invariants."""

    def unused(self) -> Iterable[str]:
        """The handlers that never ran."""
        return ()

    def running(self) -> str:
        """The handler that runs, or ran last."""
        return "a step"

    def notes(self) -> Iterable[str]:
        """What was not tried, in sentences."""
        return ()

    def assumptions(self) -> Iterable[str]:
        """What the search took for granted about this protocol, in sentences."""

    def samples(self) -> Iterable[str]:
        """The draws of which not all results were tried, in sentences."""
        return ()

    def warnings(self, checks: Sequence[Callable[..., Any]] = ()) -> Mapping[str, str]:
        """Those of the notes that may hide a violation of ``checks``, each with the way out."""
        return {}

    def growing(self) -> Iterable[str]:
        """What made most states new, in sentences."""
        return ()

    def sentence(self, action: Action) -> str:
        """``action`` in words."""
        if action.draws:
            return f"{self.sentence(action.event)}; {action.peer} draws {action.drawn}"
        of_life = {"start": "starts", "restart": "crashes and restarts", "stop": "crashes and stays down"}
        if action.kind in of_life:
            return f"{action.peer} {of_life[action.kind]}"
        what = self.describe(action)
        if action.sender:
            more = {"lose": ", which is lost", "repeat": ", which will arrive again"}.get(action.kind, "")
            return f"{action.sender} -> {action.peer}: {what}{more}"
        return f"a client asks {action.peer} for {what}" if action.kind == "request" else what

    def describe(self, action: Action) -> str:
        """The message or the request of ``action`` in words; for a timer, the whole sentence."""

    def live(self, invariants: Sequence[Callable[..., Any]], starts: Sequence[Action]) -> Any:
        """A new cluster of this protocol, whose peers draw as in ``starts``."""

    def find(self, message: links.InFlight) -> int | None:
        """The number of a message in a live cluster."""

    def repeat(self, cluster: Any, action: Action, message: int) -> None:
        """Let ``action`` happen in a live cluster. ``message``: its number there."""


class Numbers:
    """Gives equal keys the same number. ``values`` holds what belongs to each number."""

    __slots__ = ("_known", "values")

    def __init__(self) -> None:
        self.values: list[Any] = []
        self._known: dict[Any, int] = {}

    def of(self, key: Any, value: Any) -> int:
        """The number of ``key``. A new key gets the next number, and ``value``."""
        number = self._known.get(key)
        if number is None:
            self.values.append(value)  # first, so that an interrupt between the two lines does no harm
            number = self._known[key] = len(self.values) - 1
        return number

    def keys(self) -> Iterable[Any]:
        """All keys, in the order of their numbers."""
        return self._known.keys()

    def find(self, key: Any) -> int | None:
        """The number of ``key``, or None if it has none."""
        return self._known.get(key)
