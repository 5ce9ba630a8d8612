"""``ProtocolModel``, the interface between a search and a protocol, and the types for events, outcomes and limits.

How it works
------------
A model answers one question: how does a peer in a given *local state* (its node and its timers) react to a given event?
It knows nothing about the network or the order of events, which ``space.py`` handles. Local states, messages, timers
and requests are numbered (see ``Numbers``), and the search sees only their numbers::

    model.outcomes(1, Action("deliver", peer="b", number=0, sender="a"))    # message 0 reaches b in local state 1
    {Action(...): StepOutcome(state=2, sent=[("a", 1)])}                    # b is in state 2, and sends message 1 to a

If the peer makes *draws* (calls to ``self.random``), the result has one entry for each outcome. The other methods
convert numbers back into nodes and messages for invariants, into sentences for the result, and into events in a live
cluster. A parameter called ``way`` is a path through the states, as a list of actions.

What must always hold
---------------------
- An outcome depends only on the local state and the event. It is computed once, and used in all branches of a search.
- Local states with the same number behave in the same way, and so do messages.
- The value that a number stands for never changes. ``act`` works on a copy.
- ``repeat`` has the same effect in a live cluster as the outcome that ``act`` computed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Protocol

from groupkit.internal.bases import GroupkitError
from groupkit.plain import attributes, short_repr

if TYPE_CHECKING:
    from groupkit.check import Operation
    from groupkit.cluster.invariant_checks.invariants import UnderWay
    from groupkit.sim import links

Link = tuple[str, str]
PEER_EVENTS: Final = {"start": "starts", "restart": "crashes and restarts", "stop": "crashes and stays down"}
MESSAGE_FATES: Final = {"lose": ", which is lost", "repeat": ", which will arrive again"}
# The clients' history. Each request and each reply is a *call*, and has a number. Groups of requests alternate with
# groups of replies: in ((0, 1), (2,), (3,)), requests 0 and 1 came first, then reply 2, and then request 3. The order
# within a group does not affect linearizability, so each group is sorted, which makes more states equal. Users' own
# functions may depend on that order, so they get the *exact order* instead, in which each point in time has its own
# group, starting with group 1.
#
# A request that was refused and never answered has had no effect, so checks omit it. However, it may yet take effect if
# a node still holds a copy of it, such as a duplicate. To track this, group 0 also contains two kinds of markers, which
# are numbered like calls: "held", once for each copy that a node holds, and "refused". The time of a marker does not
# matter.
NumberedHistory = tuple[tuple[int, ...], ...]
# The values of ``turn`` in ``with_call``, which say how a history changes.
REQUEST: Final = 0  # add a request, to a group with an even index
REPLY: Final = 1  # add a reply, to a group with an odd index
HELD: Final = 2  # add a marker "held": a node has received a copy of a request
RELEASED: Final = 3  # remove one such marker: the node has refused or forwarded its copy
REFUSED: Final = 4  # add the marker "refused", unless the request has it already


def with_call(history: NumberedHistory, turn: int, call: int) -> NumberedHistory:
    """Returns ``history`` with one call or marker added or removed. ``turn`` is one of the five constants above."""
    if turn in (HELD, RELEASED, REFUSED):
        first = list(history[0])
        if turn == RELEASED and call in first:
            first.remove(call)
        elif turn == HELD or (turn == REFUSED and call not in first):
            first.append(call)
        return (tuple(sorted(first)), *history[1:])
    if len(history) % 2 == turn:  # the last group is of the other kind, or there is none, so begin a new group
        return (*history, (call,))
    return (*history[:-1], tuple(sorted((*history[-1], call))))


def with_event(history: NumberedHistory, calls: Iterable[tuple[int, int]], exact_order: bool) -> NumberedHistory:
    """Returns ``history`` with the ``calls`` of one event added, each of which is a pair (turn, number).

    With ``exact_order``, the calls of one event share a point in time, as they do in a live cluster. The exception is a
    request that follows a reply, which gets a later time.
    """
    last_turn = None
    for turn, call in calls:
        if not exact_order or turn not in (REQUEST, REPLY):
            history = with_call(history, turn, call)
        elif not any(call in group for group in history):  # only the first attempt and the first reply have a time
            if last_turn is None or (last_turn, turn) == (REPLY, REQUEST):
                history = (*(history or [()]), ())
            history, last_turn = (*history[:-1], (*history[-1], call)), turn
    return history


class CannotSearch(TypeError, GroupkitError):
    """The user's protocol does something that a search cannot follow, such as storing a generator."""


class Action(NamedTuple):
    """One event at one peer, which makes up one step of a search.

    ``kind`` is "deliver", "repeat" (the message arrives, and a duplicate stays in flight), "lose", "request", "timer",
    "start", "restart", or "stop" (the peer crashes and stays down).
    """

    kind: str
    peer: str
    number: int = 0  # identifies the message, the request or the timer
    sender: str = ""  # the sender of the message; "" for all other events
    # For each of the peer's random draws, the index of its result among those that are tried. Empty if the draws do not
    # affect the outcome.
    draws: tuple[int, ...] = ()
    drawn: str = ""  # the same results as text

    @property
    def event(self) -> Action:
        """This action without its draws."""
        return Action(self.kind, self.peer, self.number, self.sender) if self.draws else self

    @property
    def handled(self) -> Action:
        """This event as its peer sees it: without draws, and with "repeat" replaced by an ordinary delivery."""
        return self.event._replace(kind="deliver") if self.kind == "repeat" else self.event


class StepOutcome(NamedTuple):
    """The effects of one event on its peer: its new local state, and what it has sent."""

    state: int  # the number of the new local state; -1 after an error
    sent: Sequence[tuple[str, int]] = ()  # the receiver and the number of each message
    calls: Sequence[tuple[int, int]] = ()  # (turn, number) for each change to the history; see ``with_call``
    error: str = ""  # a description of the exception that stopped the peer
    timers: Mapping[Action, tuple[float, float]] = {}  # the timers that it set, with (shortest, longest) duration
    notes: Sequence[tuple[Any, ...]] = ()  # other effects, each as (kind, *details), for display


Outcome = StepOutcome  # the name used in pickles from version 0.4.0


class WrongResponse(NamedTuple):
    """The response that makes the history of a counterexample non-linearizable."""

    invariant: str  # the name of the check
    text: str  # what was returned, and what was expected
    expected: str  # the correct results, or "" if they are not known
    request_step: int
    response_step: int


ShowResult = Callable[[Any, str], str]  # takes a request and the text of its result, and returns the text to display


def unmasked(request: Any, result: str) -> str:
    """The ``ShowResult`` that hides nothing."""
    return result


class Wanted(tuple[str, ...]):
    """The set of voters that a client requests in a membership change."""

    __slots__ = ()


class NoInvariants(list[Any]):
    """Represents an explicit ``invariants=[]`` for a user's protocol, which turns off its default invariants."""

    __slots__ = ()


class Limits(NamedTuple):
    """The arguments of ``explore`` that specify what to check, and how many events of each kind may occur."""

    invariants: Sequence[Callable[..., Any]] = []
    requests: Mapping[str, Any] | Sequence[tuple[str, Any]] = {}
    losses: int = 0
    crashes: int = 0
    timers: int = 0
    voters: Mapping[str, Wanted] = {}
    duplicates: int = 0
    settled: Callable[..., Any] | None = None  # the goal: a condition that must stay reachable
    down: int = 0  # how many peers may crash and stay down

    def checks(self, model: ProtocolModel) -> Sequence[Callable[..., Any]]:
        """Returns the invariants to check: those that the user passed, or else the protocol's defaults."""
        return self.invariants or (() if isinstance(self.invariants, NoInvariants) else model.invariants)


class ProtocolModel(Protocol):
    """A protocol as the search sees it: how one peer reacts to one event.

    ``state`` is always the number of a local state. Models inherit from this class, and the methods that have a body
    are default implementations.
    """

    name: str
    invariants: Sequence[Callable[..., Any]]  # checked if the user passes none
    hint: str  # advice for the user if no event is possible
    running_since: float = 0.0  # the ``time.monotonic()`` at which the latest event or check of a state began
    shared: Mapping[int, Any]  # objects that several nodes can reach, keyed by id
    peers: Sequence[str]  # their names, sorted
    down: Sequence[str] = ()  # the peers that are down from the start
    states: Numbers  # the local states of all peers; each has ``node`` for ``view``, and ``due`` for ``timers``
    known: dict[tuple[int, Action], Mapping[Action, StepOutcome]]  # the cached results of ``act``
    # Maps local state -> timer -> (shortest, longest duration). Empty if the model does not know the durations.
    seconds: Mapping[int, Mapping[Action, tuple[float, float]]] = {}

    # What a peer does.

    def begin(self) -> Mapping[str, Mapping[Action, StepOutcome]]:
        """Returns the outcomes of each peer's start, one for each result of its draws."""

    def act(self, state: int, action: Action) -> Mapping[Action, StepOutcome]:
        """Computes how ``action.peer`` reacts in ``state``, with one outcome for each result of its draws."""

    def outcomes(self, state: int, action: Action) -> Mapping[Action, StepOutcome]:
        """Returns the result of ``act``, which is cached."""
        key = state, action.handled
        outcomes = self.known.get(key)
        if outcomes is None:
            outcomes = self.known[key] = self.act(*key)
        return outcomes

    def outcome(self, state: int, action: Action) -> StepOutcome:
        """Returns the outcome for the draws that ``action`` specifies. For a "start" action, ``state`` is ignored."""
        outcomes = self.begin()[action.peer] if action.kind == "start" else self.outcomes(state, action)
        return next(outcome for drawn, outcome in outcomes.items() if drawn.draws == action.draws)

    def starts(self, way: Sequence[Action]) -> list[Action]:
        """Returns each peer's "start" action: the one in ``way`` if there is one, or else the first possible one."""
        chosen = {action.peer: action for action in way if action.kind == "start"}
        return [chosen.get(peer) or next(iter(possible)) for peer, possible in self.begin().items()]

    def outcomes_along(self, way: Sequence[Action]) -> Iterator[tuple[int, Action, StepOutcome]]:
        """Yields (step number, action, outcome) for each step of ``way`` that a peer handles, until a handler raises.

        Steps are numbered from 1. The starts of all peers come first, and a start that is not in ``way`` is step 0.
        """
        states: dict[str, int] = {}
        steps = [(way.index(start) + 1 if start in way else 0, start) for start in self.starts(way)]
        steps += [(step, action) for step, action in enumerate(way, 1) if action.kind not in ("start", "lose", "stop")]
        for step, action in steps:
            outcome = self.outcome(states.get(action.peer, -1), action)
            if outcome.error:
                return
            states[action.peer] = outcome.state
            yield step, action, outcome

    def timers(self, state: int) -> Sequence[tuple[Action, int]]:
        """Returns the timers that can expire in ``state``, each with its cost: 1 if it counts towards the limit."""
        return self.states.values[state].due  # type: ignore[no-any-return]

    def request(self, peer: str, value: Any) -> Action:
        """Registers a client's request to ``peer`` under a new number, and returns its event."""

    def asked(self, request: Action) -> Any:
        """Returns the value that the client sends in ``request``."""

    # What invariants see.

    def view(self, state: int) -> Any:
        """Returns the node in ``state``. Callers must not modify it."""
        return self.states.values[state].node

    def attributes(self, state: int) -> dict[str, str]:
        """Returns the attributes of the node in ``state``, as text."""
        items = attributes(self.view(state)).items()
        return {name: short_repr(value, 200) for name, value in items if name not in ("id", "_name", "_class")}

    def is_unchanged(self, state: int) -> bool:
        """Whether the node in ``state`` is unchanged since it was numbered. An invariant might have modified it."""
        return True

    def under_way(self, link: Link, message: int) -> UnderWay:
        """Returns the message with this number."""

    def for_checks(self, link: Link, message: int) -> UnderWay:
        """Returns the message with this number, in the form that invariants receive in ``messages``."""
        return self.under_way(link, message)

    def operations(self, history: NumberedHistory) -> list[Operation]:
        """Returns the requests and their replies, in the form that invariants receive in ``history``."""

    # Sentences for the result.

    def unused(self) -> Iterable[str]:
        """Returns the names of the handlers that never ran."""
        return ()

    def running(self) -> str:
        """Describes the code that is currently running, for the error that is reported if it never returns."""
        return "a step"

    def notes(self) -> Iterable[str]:
        """Returns sentences about what was not tried."""
        return ()

    def assumptions(self) -> Iterable[str]:
        """Returns sentences that describe what the search assumed about this protocol."""

    def unchecked_properties(self) -> Sequence[str]:
        """Returns the names of the safety properties that a cluster checks for this protocol, but a search does not."""
        return ()

    def copied_arguments(self, limits: Limits) -> Iterable[str]:
        """Returns the changing attributes, such as "a.ledger", that start with an object that is also used outside."""
        return ()

    def samples(self) -> Iterable[str]:
        """Returns a sentence for each kind of draw for which only some of the results were tried."""
        return ()

    def gaps(self, checks: Sequence[Callable[..., Any]] = ()) -> Mapping[str, str]:
        """Returns those ``notes`` that may hide a violation of ``checks``, mapped to advice such as "Use timers"."""
        return {}

    def growing(self, checks: Sequence[Callable[..., Any]] = ()) -> Iterable[str]:
        """Returns sentences about attributes and message fields with so many values that they multiply the states.

        ``checks`` are the invariants, which are inspected to find out whether they read these attributes.
        """
        return ()

    def sentence(self, action: Action) -> str:
        """Returns the sentence that describes ``action`` in a result's steps."""
        if action.draws:
            return f"{self.sentence(action.event)}; {action.peer} draws {action.drawn}"
        if action.kind in PEER_EVENTS:
            return f"{action.peer} {PEER_EVENTS[action.kind]}"
        described = self.describe(action)
        if action.sender:
            return f"{action.sender} -> {action.peer}: {described}{MESSAGE_FATES.get(action.kind, '')}"
        return f"a client asks {action.peer} for {described}" if action.kind == "request" else described

    def replies(self, way: Sequence[Action], show: ShowResult = unmasked) -> Mapping[int, str]:
        """Describes the peers' replies to clients along ``way``, keyed by step number."""
        return {}

    def with_steps(
        self, why: str, way: Sequence[Action], of_history: Sequence[Callable[..., Any]], exact_order: bool
    ) -> str:
        """Rewrites ``why``, the violation at the end of ``way``, to refer to step numbers instead of request times.

        ``of_history`` holds the linearizability checks, one of which may have produced that text. ``exact_order`` is
        the search's setting (see ``with_event``).
        """
        return why

    def wrong_response(
        self, why: str, way: Sequence[Action], of_history: Sequence[Callable[..., Any]], exact_order: bool
    ) -> WrongResponse | None:
        """Returns the wrong response, if ``why`` comes from a linearizability check. See ``with_steps``."""
        return None

    def timer_name(self, action: Action) -> str:
        """Returns the name of the timer that expires in ``action``."""

    def describe(self, action: Action) -> str:
        """Describes the message or the request of ``action``. For a timer, returns the whole sentence."""

    # Replaying events in a live cluster.

    def live(self, invariants: Sequence[Callable[..., Any]], starts: Sequence[Action]) -> Any:
        """Returns a new cluster of this protocol, whose peers start with the draws that ``starts`` specifies."""

    def find(self, message: links.InFlight) -> int | None:
        """Returns this model's number for a message in a live cluster, or None if the message is unknown."""

    def repeat(self, cluster: Any, action: Action, message: int) -> None:
        """Performs ``action`` in a live cluster. ``message`` is that cluster's number for the action's message."""


class Numbers:
    """An intern table, which assigns the same number to equal keys. ``values[number]`` is the associated value."""

    __slots__ = ("_known", "values")

    def __init__(self) -> None:
        self.values: list[Any] = []
        self._known: dict[Any, int] = {}

    def number_of(self, key: Any, value: Any) -> int:
        """Returns the number of ``key``. A new key gets the next number, and ``value`` is stored under that number."""
        number = self._known.get(key)
        if number is None:
            self.values.append(value)  # append first, so that an interrupt between the two lines does no harm
            number = self._known[key] = len(self.values) - 1
        return number

    def renew_keys(self, key_of: Callable[[Any], Any]) -> None:
        """Recomputes the key of each value. The values keep their numbers."""
        self._known = {key_of(value): number for number, value in enumerate(self.values)}

    def keys(self) -> Iterable[Any]:
        """Returns all keys, in the order of their numbers."""
        return self._known.keys()

    def find(self, key: Any) -> int | None:
        """Returns the number of ``key``, or None if it has none."""
        return self._known.get(key)
