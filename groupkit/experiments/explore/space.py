"""The states of the whole system, and which states follow each of them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

from groupkit.experiments.explore.model import Action, History, Limits, Link, Model, Numbers, Outcome

State = int  # see ``Space``


class Left(NamedTuple):
    """What may still happen."""

    requests: tuple[Action, ...]
    losses: int
    crashes: int
    timers: int
    duplicates: int = 0


class Past(NamedTuple):
    """What was before: the history of requests, if an invariant asks for it, and what invariants remember."""

    history: History = ()
    memory: int = 0


WIDTH: Final = 24  # bits of a component. Its numbers fill few of them, so sums of components rarely have equal hashes
MASK: Final = (1 << WIDTH) - 1
Reactions = dict[int, int]  # component of a peer -> what is added to the state when it handles one event


class HandlerFailed(Exception):
    """A handler raised an exception, in words. ``place``: that of the state in which it ran."""

    def __init__(self, error: str, place: int, action: Action) -> None:
        super().__init__(error)
        self.place = place
        self.action = action


class Option(NamedTuple):
    """Something that can happen next. ``change`` is added to the state: it takes a message off its link, or uses up a
    limit. So is the reaction of the peer whose component begins at ``shift``, unless the message is lost.

    In ``Side.timers``, ``change`` is 0 or 1, and is multiplied by ``Plan.timer``."""

    change: int
    shift: int
    reactions: Reactions
    action: Action


class Plan(NamedTuple):
    """What the limits that are left allow. ``lose``, ``repeat`` and ``timer`` are added to the state for one more; 0
    forbids it."""

    lose: int
    repeat: int
    timer: int
    requests: list[tuple[int, list[Option]]]
    restarts: list[tuple[int, list[Option]]]


class Side:
    """The components of one peer: its own state, with the messages that it has sent and that have not arrived."""

    __slots__ = ("deliveries", "known", "local", "queues", "timers")

    def __init__(self) -> None:
        self.known: dict[tuple[int, tuple[tuple[int, ...], ...]], int] = {}
        self.local: list[int] = []
        self.queues: list[tuple[tuple[int, ...], ...]] = []
        self.deliveries: list[list[Option] | None] = []
        self.timers: list[list[Option]] = []


class Space:
    """The states of the whole system, and what can happen in each.

    A state is a whole number. It consists of a component for each peer, one for what is ``Left``, and one for what is
    ``Past``. So most events are two additions: the message leaves the component of its sender, and the receiver reacts
    to it."""

    def __init__(self, model: Model, ordered: bool, with_history: bool) -> None:
        self.model = model
        self._ordered = ordered
        self._with_history = with_history
        self._places = {peer: place for place, peer in enumerate(model.peers)}
        self._sides = [Side() for _ in model.peers]
        self.parts = [(WIDTH * place, side.local) for place, side in enumerate(self._sides)]
        self._top = WIDTH * len(self._sides)  # where ``Left`` begins
        self._left = Numbers()
        self._past_top = self._top + WIDTH
        self._past = Numbers()
        self._plans: list[Plan | None] = []
        self._reactions: dict[Action, Reactions] = {}
        self._outcomes: dict[tuple[int, Action], Outcome] = {}
        self._free_timers = False  # there are timers that count as none

    def first(self, limits: Limits, earlier: Sequence[Action]) -> State:
        """The state at the beginning, or after the steps of an earlier search."""
        count = len(earlier)
        left = Left(tuple(action for action in earlier if action.kind == "request"), count, count, count, count)
        state, past = 0, Past()
        for place, (peer, outcome) in enumerate(self.model.begin().items()):
            if outcome.error:
                raise HandlerFailed(outcome.error, 0, Action("start", peer))
            past = self._with_calls(past, outcome)
            nothing: tuple[tuple[int, ...], ...] = ((),) * len(self._sides)
            state += self._component(place, outcome.state, self._sent(nothing, outcome)) << WIDTH * place
        state += (self._number(left) << self._top) + (self._past.of(past, past) << self._past_top)
        for action in earlier:
            state = next(after for event, after in self.next(state) if event == action)
        asked = limits.requests.items() if isinstance(limits.requests, Mapping) else limits.requests
        asked = [*asked, *limits.voters.items()]
        for peer, _ in asked:
            if peer not in self.model.peers:
                raise ValueError(f"requests names {peer!r}, and the peers are {', '.join(self.model.peers)}")
        requests = tuple(self.model.request(peer, value) for peer, value in asked)
        left = Left(requests, limits.losses, limits.crashes, limits.timers, limits.duplicates)
        return state + (self._number(left) - (state >> self._top & MASK) << self._top)

    def next(self, state: State) -> Iterator[tuple[Action, State]]:
        """Each event that can happen, and the state after it. Raises ``HandlerFailed``."""
        for option in self.options(state):
            yield option.action, self.take(state, option)

    def options(self, state: State) -> list[Option]:
        """What can happen in ``state``, in the order in which ``expand`` tries it."""
        number = state >> self._top & MASK
        lose, repeat, timer, requests, restarts = self._plans[number] or self._plan(number)
        found, due = [], []
        for place, side in enumerate(self._sides):
            shift = WIDTH * place
            number = state >> shift & MASK
            due.append((timer, side.timers[number]))
            for removed, to, reactions, action in side.deliveries[number] or self._find_deliveries(shift, number):
                found.append(Option(removed, to, reactions, action))
                if repeat:
                    found.append(Option(repeat, to, reactions, action._replace(kind="repeat")))
                if lose:
                    found.append(Option(lose + removed, to, reactions, action._replace(kind="lose")))
        for times, events in [*requests, *due, *restarts]:
            for cost, to, reactions, action in events:
                if times or not cost:
                    found.append(Option(cost * times, to, reactions, action))
        return found

    def take(self, state: State, option: Option) -> State:
        """The state after that."""
        after = state + option.change
        if option.action.kind != "lose":
            key = state >> option.shift & MASK
            if self._with_history:
                key |= state >> self._past_top << WIDTH
            reaction = option.reactions.get(key)
            after += self._react(option.reactions, key, option.action, 0) if reaction is None else reaction
        return after

    def expand(self, states: Iterable[State], first: int, seen: set[State], found: list[State], parents: Any) -> None:
        """Find the states that follow ``states`` and are not ``seen``. ``first`` is the place of the first one.

        Adds each to ``seen`` and ``found``, and the place of the one before it to ``parents``. Raises
        ``HandlerFailed``."""
        top, plans, past, extra = self._top, self._plans, self._past_top, 0
        sides = [(WIDTH * place, side.deliveries, side.timers) for place, side in enumerate(self._sides)]

        def add(after: State) -> None:
            parents.append(place)
            found.append(after)
            seen.add(after)  # last, so that an interrupt between two lines loses no state

        for place, state in enumerate(states, first):
            if state < 0:
                continue
            number = state >> top & MASK
            lose, repeat, timer, requests, restarts = plans[number] or self._plan(number)
            if self._with_history:  # reactions depend on it
                extra = state >> past << WIDTH
            for shift, known, _ in sides:
                number = state >> shift & MASK
                deliveries = known[number]
                if deliveries is None:
                    deliveries = self._find_deliveries(shift, number)
                for removed, to, reactions, action in deliveries:
                    key = state >> to & MASK | extra
                    reaction = reactions.get(key)
                    if reaction is None:
                        reaction = self._react(reactions, key, action, place)
                    after = state + removed + reaction
                    if after not in seen:
                        add(after)
                    if repeat and (after := state + repeat + reaction) not in seen:
                        add(after)
                    if lose and (after := state + lose + removed) not in seen:
                        add(after)
            events = requests
            if timer or restarts or self._free_timers:
                due = [(timer, timers[state >> shift & MASK]) for shift, _, timers in sides]
                events = [*requests, *due, *restarts]
            for times, group in events:
                for cost, to, reactions, action in group:
                    if cost and not times:
                        continue
                    key = state >> to & MASK | extra
                    reaction = reactions.get(key)
                    if reaction is None:
                        reaction = self._react(reactions, key, action, place)
                    after = state + cost * times + reaction
                    if after not in seen:
                        add(after)

    # Components, which are found when they are needed.

    def _component(self, place: int, local: int, queues: tuple[tuple[int, ...], ...]) -> int:
        side = self._sides[place]
        number = side.known.get((local, queues))
        if number is None:
            number = len(side.known)
            timers = [self._option(cost, action) for action, cost in self.model.timers(local)]
            self._free_timers |= any(not timer.change for timer in timers)
            side.local[number:] = [local]  # an interrupt may have left something there
            side.queues[number:] = [queues]
            side.deliveries[number:] = [None]
            side.timers[number:] = [timers]
            side.known[local, queues] = number
        return number

    def _find_deliveries(self, shift: int, number: int) -> list[Option]:
        """The messages of this component that can arrive next."""
        place = shift // WIDTH
        side, sender = self._sides[place], self.model.peers[place]
        local, queues = side.local[number], side.queues[number]
        found = []
        for to, queue in enumerate(queues):
            for message in queue[:1] if self._ordered else dict.fromkeys(queue):
                at = queue.index(message)
                rest = (*queues[:to], (*queue[:at], *queue[at + 1 :]), *queues[to + 1 :])
                removed = self._component(place, local, rest) - number << shift
                action = Action("deliver", self.model.peers[to], message, sender)
                found.append(self._option(removed, action))
        side.deliveries[number] = found
        return found

    def _react(self, reactions: Reactions, key: int, action: Action, place: int) -> int:
        """What the peer of ``action`` does, as a number that is added to the state."""
        peer, number = self._places[action.peer], key & MASK
        side = self._sides[peer]
        action = action._replace(kind="deliver") if action.kind == "repeat" else action
        outcome = self._outcome(side.local[number], action)
        if outcome.error:
            raise HandlerFailed(outcome.error, place, action)
        after = self._component(peer, outcome.state, self._sent(side.queues[number], outcome))
        change = after - number << WIDTH * peer
        if self._with_history and outcome.calls:
            past = self._with_calls(self._past.values[key >> WIDTH], outcome)
            change += self._past.of(past, past) - (key >> WIDTH) << self._past_top
        reactions[key] = change
        return change

    def _outcome(self, local: int, action: Action) -> Outcome:
        outcome = self._outcomes.get((local, action))
        if outcome is None:
            outcome = self._outcomes[local, action] = self.model.act(local, action)
        return outcome

    def _sent(self, queues: tuple[tuple[int, ...], ...], outcome: Outcome) -> tuple[tuple[int, ...], ...]:
        """``queues`` with what the peer has sent."""
        if not outcome.sent:
            return queues
        found = list(queues)
        for receiver, message in outcome.sent:
            place = self._places[receiver]
            found[place] = (*found[place], message) if self._ordered else tuple(sorted((*found[place], message)))
        return tuple(found)

    def _with_calls(self, past: Past, outcome: Outcome) -> Past:
        """``past`` with the requests and replies of an event."""
        for turn, call in outcome.calls if self._with_history else ():
            past = past._replace(history=_with_call(past.history, turn, call))
        return past

    # What is left.

    def _number(self, left: Left) -> int:
        number = self._left.of(left, left)
        self._plans.extend([None] * (number + 1 - len(self._plans)))
        return number

    def _plan(self, number: int) -> Plan:
        left: Left = self._left.values[number]

        def cost(**fewer: Any) -> int:
            return self._number(left._replace(**fewer)) - number << self._top

        requests = [
            self._option(cost(requests=tuple(other for other in left.requests if other is not request)), request)
            for request in left.requests
        ]
        crash = cost(crashes=left.crashes - 1) if left.crashes else 0
        plan = self._plans[number] = Plan(
            cost(losses=left.losses - 1) if left.losses else 0,
            cost(duplicates=left.duplicates - 1) if left.duplicates else 0,
            cost(timers=left.timers - 1) if left.timers else 0,
            [(1, requests)],
            [(1, [self._option(crash, Action("restart", peer)) for peer in self.model.peers])] if crash else [],
        )
        return plan

    def _option(self, change: int, action: Action) -> Option:
        return Option(change, WIDTH * self._places[action.peer], self._reactions.setdefault(action, {}), action)

    # What a state consists of.

    def locals(self, state: State) -> tuple[int, ...]:
        """The numbers of the peers' own states."""
        return tuple([local[state >> shift & MASK] for shift, local in self.parts])

    def messages(self, state: State) -> list[tuple[Link, int]]:
        """The messages on their way, with their links."""
        peers = self.model.peers
        return [
            ((peers[place], peers[to]), message)
            for place, side in enumerate(self._sides)
            for to, queue in enumerate(side.queues[state >> WIDTH * place & MASK])
            for message in queue
        ]

    def past(self, state: State) -> Past:
        """What was before."""
        return self._past.values[state >> self._past_top]  # type: ignore[no-any-return]

    def remembering(self, state: State, memory: int) -> State:
        """``state``, but the invariants remember this."""
        past = self.past(state)._replace(memory=memory)
        return state + (self._past.of(past, past) - (state >> self._past_top) << self._past_top)


def _with_call(history: History, turn: int, call: int) -> History:
    """``history`` with one more request (``turn`` 0) or reply (1). The order within a group does not matter."""
    if len(history) % 2 == turn:
        return (*history, (call,))
    return (*history[:-1], tuple(sorted((*history[-1], call))))
