"""``ProtocolModel``: the interface between a search and a protocol. Also events, their outcomes, and limits.

How it works
------------
A model answers one question: what does this peer do in this local state when this event happens? It has no links and no
order of events; those are in ``space.py``. Local states, messages, timers and requests get numbers (``Numbers``), and
the search sees only these::

    model.outcomes(1, Action("deliver", peer="b", number=0, sender="a"))    # message 0 reaches b in local state 1
    {Action(...): StepOutcome(state=2, sent=[("a", 1)])}                    # b is in state 2, and sends message 1 to a

If the peer draws random numbers, the result has one entry for each outcome. The other methods turn numbers back into
nodes and messages for invariants, into sentences for the result, and into events of a live cluster.

What must always hold
---------------------
- An outcome depends only on the local state and the event. It is computed once, and used in all branches of a search.
- Local states with the same number behave in the same way, and so do messages.
- The value that a number stands for never changes. ``act`` works on a copy.
- ``repeat`` does in a live cluster what ``act`` has computed.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Protocol

from groupkit.plain import attributes, short_repr

if TYPE_CHECKING:
    from groupkit.check import Operation
    from groupkit.cluster.invariants import UnderWay
    from groupkit.sim import links

Link = tuple[str, str]
# The history of the clients. Each request and each reply is a *call*, and has a number. Groups of requests and groups
# of replies alternate: in ((0, 1), (2,), (3,)), the requests 0 and 1 came first, then the reply 2, then the request 3.
# The order within a group does not matter to linearizability, so a group is sorted, and more states are equal.
# Users' own functions may depend on that order. They get the *exact order*: a group for each moment, from group 1 on.
#
# A request that was refused and never answered has had no effect, so checks leave it out. But if a node still holds a
# copy of it, such as a duplicate, it may yet take effect. So group 0 also has two kinds of markers, numbered like
# calls: "held", once for each copy that a node holds, and "refused". Their time does not matter.
NumberedHistory = tuple[tuple[int, ...], ...]
# The values of ``turn`` in ``with_call``, which say how a history changes.
REQUEST: Final = 0  # add a request, to a group with an even index
REPLY: Final = 1  # add a reply, to a group with an odd index
HELD: Final = 2  # add a marker "held": a node has received a copy of a request
RELEASED: Final = 3  # remove one such marker: the node has refused or forwarded its copy
REFUSED: Final = 4  # add the marker "refused", unless the request has it already


def with_call(history: NumberedHistory, turn: int, call: int) -> NumberedHistory:
    """Returns ``history`` with one more call. ``turn`` is one of the five above."""
    if turn in (HELD, RELEASED, REFUSED):
        first = list(history[0])
        if turn == RELEASED and call in first:
            first.remove(call)
        elif turn == HELD or (turn == REFUSED and call not in first):
            first.append(call)
        return (tuple(sorted(first)), *history[1:])
    if len(history) % 2 == turn:  # the last group is of the other turn, or there is none: begin a new group
        return (*history, (call,))
    return (*history[:-1], tuple(sorted((*history[-1], call))))


def with_event(history: NumberedHistory, calls: Iterable[tuple[int, int]], exact_order: bool) -> NumberedHistory:
    """Returns ``history`` with the ``calls`` of one event, each as (turn, number).

    With ``exact_order`` they share one moment, as in a live cluster. Only a request after a reply comes later.
    """
    last_turn = None
    for turn, call in calls:
        if not exact_order or turn not in (REQUEST, REPLY):
            history = with_call(history, turn, call)
        elif not any(call in group for group in history):  # only the first try and the first answer have a time
            if last_turn is None or (last_turn, turn) == (REPLY, REQUEST):
                history = (*(history or [()]), ())
            history, last_turn = (*history[:-1], (*history[-1], call)), turn
    return history


class Action(NamedTuple):
    """One event at one peer, and so one step of a search.

    ``kind`` is "deliver", "repeat" (the message arrives, and will arrive again), "lose", "request", "timer", "start",
    "restart", or "stop" (the peer stays down).
    """

    kind: str
    peer: str
    number: int = 0  # of the message, the request or the timer
    sender: str = ""  # of a message; "" for all other events
    # For each random draw of the peer, the index of its result among those that are tried; () if no draw matters.
    draws: tuple[int, ...] = ()
    drawn: str = ""  # the same results in words

    @property
    def event(self) -> Action:
        """This action without its draws."""
        return Action(self.kind, self.peer, self.number, self.sender) if self.draws else self

    @property
    def handled(self) -> Action:
        """This event as its peer sees it: a message that will arrive again is a usual delivery."""
        return self.event._replace(kind="deliver") if self.kind == "repeat" else self.event


class StepOutcome(NamedTuple):
    """The effects of one event on its peer: its new local state, and what it has sent."""

    state: int  # the number of the new local state; -1 after an error
    sent: Sequence[tuple[str, int]] = ()  # the receiver and the number of each message
    calls: Sequence[tuple[int, int]] = ()  # (turn, number) of each change of the history, see ``with_call``
    error: str = ""  # the exception that stopped the peer, in words
    timers: Mapping[Action, tuple[float, float]] = {}  # that it has set, with their least and most seconds
    notes: Sequence[tuple[Any, ...]] = ()  # what else it did, each as (kind, *details), for a ``Stepping`` to show


Outcome = StepOutcome  # the name in pickles of 0.4.0


class Wanted(tuple[str, ...]):
    """The voters that a client asks for."""

    __slots__ = ()


class NoInvariants(list[Any]):
    """The argument ``invariants=[]`` for a user's protocol. Unlike the default, it turns the protocol's own off."""

    __slots__ = ()


class Limits(NamedTuple):
    """The arguments of ``explore`` that say what is checked, and how much may happen."""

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
        """Returns the invariants that are checked: the given ones, or else those of the protocol."""
        return self.invariants or (() if isinstance(self.invariants, NoInvariants) else model.invariants)


class ProtocolModel(Protocol):
    """A protocol, as a search sees it: what one peer does in one event.

    ``state`` is always the number of a local state. Models inherit from this class. Methods with a body are defaults.
    """

    name: str
    invariants: Sequence[Callable[..., Any]]  # that are checked if none are given
    hint: str  # what to do if nothing can happen
    shared: Mapping[int, Any]  # objects that several nodes can reach, by their ids
    peers: Sequence[str]  # their names, sorted
    down: Sequence[str] = ()  # the peers that are down from the start
    states: Numbers  # the local states of all peers; each has ``node`` for ``view``, and ``due`` for ``timers``
    known: dict[tuple[int, Action], Mapping[Action, StepOutcome]]  # the results of ``act``
    seconds: Mapping[int, Mapping[Action, tuple[float, float]]] = {}  # of the timers of each state; empty if not known

    # What a peer does.

    def begin(self) -> Mapping[str, Mapping[Action, StepOutcome]]:
        """Returns what each peer does at its start, for each result of its draws."""

    def act(self, state: int, action: Action) -> Mapping[Action, StepOutcome]:
        """Computes what ``action.peer`` does in ``state``, for each result of its draws."""

    def outcomes(self, state: int, action: Action) -> Mapping[Action, StepOutcome]:
        """Returns the result of ``act``, which is computed only once."""
        key = state, action.handled
        outcomes = self.known.get(key)
        if outcomes is None:
            outcomes = self.known[key] = self.act(*key)
        return outcomes

    def outcome(self, state: int, action: Action) -> StepOutcome:
        """Returns the outcome for the draws that ``action`` names. For a start, ``state`` is not used."""
        outcomes = self.begin()[action.peer] if action.kind == "start" else self.outcomes(state, action)
        return next(outcome for drawn, outcome in outcomes.items() if drawn.draws == action.draws)

    def starts(self, way: Sequence[Action]) -> list[Action]:
        """Returns the start of each peer: the one in ``way``, or else the first possible one."""
        chosen = {action.peer: action for action in way if action.kind == "start"}
        return [chosen.get(peer) or next(iter(possible)) for peer, possible in self.begin().items()]

    def outcomes_along(self, way: Sequence[Action]) -> Iterator[tuple[int, Action, StepOutcome]]:
        """Yields number, action and outcome of each step of the path ``way`` that a peer handles, until one raises.

        Steps count from 1. The starts of all peers come first; a start that is no step of ``way`` has the number 0.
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
        """Returns the timers that can run out in ``state``, each with its cost: 1 if it counts towards the limit."""
        return self.states.values[state].due  # type: ignore[no-any-return]

    def request(self, peer: str, value: Any) -> Action:
        """Gives a client's request to ``peer`` a new number, and returns its event."""

    def asked(self, request: Action) -> Any:
        """Returns the value that the client sends in ``request``."""

    # What invariants see.

    def view(self, state: int) -> Any:
        """Returns the node in ``state``. It must only be read."""
        return self.states.values[state].node

    def attributes(self, state: int) -> dict[str, str]:
        """Returns the attributes of the node in ``state``, as text."""
        items = attributes(self.view(state)).items()
        return {name: short_repr(value, 200) for name, value in items if name not in ("id", "_name", "_class")}

    def is_unchanged(self, state: int) -> bool:
        """Whether the node in ``state`` is still as it was when it got its number. An invariant may have changed it."""
        return True

    def under_way(self, link: Link, message: int) -> UnderWay:
        """Returns the message with this number."""

    def for_checks(self, link: Link, message: int) -> UnderWay:
        """Returns the message with this number, as invariants get it in ``messages``."""
        return self.under_way(link, message)

    def operations(self, history: NumberedHistory) -> list[Operation]:
        """Returns the requests and their replies, as invariants get them in ``history``."""

    # Sentences for the result.

    def unused(self) -> Iterable[str]:
        """Returns the names of the handlers that never ran."""
        return ()

    def running(self) -> str:
        """Returns words for the code that runs now, for the error if it never ends."""
        return "a step"

    def notes(self) -> Iterable[str]:
        """Returns sentences about what was not tried."""
        return ()

    def assumptions(self) -> Iterable[str]:
        """Returns sentences about what the search took for granted in this protocol."""

    def samples(self) -> Iterable[str]:
        """Returns a sentence for each draw of which not all results were tried."""
        return ()

    def warnings(self, checks: Sequence[Callable[..., Any]] = ()) -> Mapping[str, str]:
        """Returns those ``notes`` that may hide a violation of ``checks``, mapped to advice such as "Use timers"."""
        return {}

    def growing(self, checks: Sequence[Callable[..., Any]] = ()) -> Iterable[str]:
        """Returns sentences about attributes and message fields with very many values, which multiply the states.

        ``checks`` are the invariants. They are given to find out which of these attributes they read.
        """
        return ()

    def sentence(self, action: Action) -> str:
        """Returns ``action`` in words, as a result shows its steps."""
        if action.draws:
            return f"{self.sentence(action.event)}; {action.peer} draws {action.drawn}"
        verbs = {"start": "starts", "restart": "crashes and restarts", "stop": "crashes and stays down"}
        if action.kind in verbs:
            return f"{action.peer} {verbs[action.kind]}"
        described = self.describe(action)
        if action.sender:
            fate = {"lose": ", which is lost", "repeat": ", which will arrive again"}.get(action.kind, "")
            return f"{action.sender} -> {action.peer}: {described}{fate}"
        return f"a client asks {action.peer} for {described}" if action.kind == "request" else described

    def replies(self, way: Sequence[Action]) -> Mapping[int, str]:
        """Returns words for what peers reply to the ``requests`` along ``way``, by the number of the step."""
        return {}

    def with_steps(
        self, why: str, way: Sequence[Action], of_history: Sequence[Callable[..., Any]], exact_order: bool
    ) -> str:
        """Returns the text of a violation at the end of ``way``, with steps in place of the times of its calls.

        ``of_history`` has the checks of linearizability, of which one may have written that text. ``exact_order`` is
        that of the search, see ``with_event``.
        """
        return why

    def timer_name(self, action: Action) -> str:
        """Returns the name of the timer that runs out in ``action``."""

    def describe(self, action: Action) -> str:
        """Returns the message or the request of ``action`` in words; for a timer, the whole sentence."""

    # The same events in a live cluster.

    def live(self, invariants: Sequence[Callable[..., Any]], starts: Sequence[Action]) -> Any:
        """Returns a new cluster of this protocol, whose peers draw as in ``starts``."""

    def find(self, message: links.InFlight) -> int | None:
        """Returns this model's number for a message of a live cluster; None if it has none."""

    def repeat(self, cluster: Any, action: Action, message: int) -> None:
        """Lets ``action`` happen in a live cluster. ``message`` is the number that its message has there."""


class Numbers:
    """Gives equal keys the same number. ``values`` holds what belongs to each number."""

    __slots__ = ("_known", "values")

    def __init__(self) -> None:
        self.values: list[Any] = []
        self._known: dict[Any, int] = {}

    def number_of(self, key: Any, value: Any) -> int:
        """Returns the number of ``key``. A new key gets the next number, and ``value`` is kept for it."""
        number = self._known.get(key)
        if number is None:
            self.values.append(value)  # first, so that an interrupt between the two lines does no harm
            number = self._known[key] = len(self.values) - 1
        return number

    def renew_keys(self, key_of: Callable[[Any], Any]) -> None:
        """Computes the key of each value again. The values keep their numbers."""
        self._known = {key_of(value): number for number, value in enumerate(self.values)}

    def keys(self) -> Iterable[Any]:
        """Returns all keys, in the order of their numbers."""
        return self._known.keys()

    def find(self, key: Any) -> int | None:
        """Returns the number of ``key``, or None if it has none."""
        return self._known.get(key)
