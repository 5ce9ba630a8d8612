"""The states of the whole system, and which states follow each of them."""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import product
from typing import Any, Final, NamedTuple

from groupkit.experiments.explore.models.model import Action, History, Limits, Link, Model, Numbers, Outcome

State = int  # see ``Space``
Queues = tuple[tuple[int, ...], ...]  # the messages of one sender, by the place of the receiver


class Left(NamedTuple):
    """What may still happen. ``timers`` is None for any number."""

    requests: tuple[Action, ...]
    losses: int
    crashes: int
    timers: int | None
    duplicates: int = 0


class Past(NamedTuple):
    """What was before: the history of requests, if an invariant asks for it, and what invariants remember."""

    history: History = ()
    memory: int = 0


WIDTH: Final = 24  # bits of a component
MASK: Final = (1 << WIDTH) - 1
BOTH: Final = (1 << 2 * WIDTH) - 1  # the components of one peer
NOISE: Final = 30  # bits below the components
BITS: Final = 20  # deliveries to one peer that can sleep, see ``expand``
Reactions = dict[int, tuple[int, ...]]  # components of a peer -> what one event adds to the state, for each draw
Delivery = tuple[int, tuple[int, int, Reactions, Action, int]]  # its bit, and its ``Option`` as a faster, plain tuple


class HandlerFailed(Exception):
    """A handler raised an exception, in words. ``place``: that of the state in which it ran."""

    def __init__(self, error: str, place: int, action: Action) -> None:
        super().__init__(error)
        self.place = place
        self.action = action


class Option(NamedTuple):
    """Something that can happen next. ``change`` is added to the state: it takes a message off its link, or uses up a
    limit. So is the reaction of the peer whose components begin at ``shift``, unless the message is lost.
    ``elsewhere``: the bits of the deliveries to other peers.

    In ``Side.timers``, ``change`` is 0 or 1, and is multiplied by ``Plan.timer``."""

    change: int
    shift: int
    reactions: Reactions
    action: Action
    elsewhere: int


class Plan(NamedTuple):
    """What the limits that are left allow. ``lose``, ``repeat`` and ``timer`` are added to the state for one more; None
    forbids it."""

    lose: int | None
    repeat: int | None
    timer: int | None
    requests: list[Option]
    restarts: list[Option]


class Side:
    """The components of one peer: its own state, and its *outbox*, the messages that it has sent and that have not
    arrived. ``deliveries`` goes by the number of the outbox, ``timers`` by that of the own state."""

    __slots__ = ("adopted", "bits", "deliveries", "elsewhere", "outboxes", "peer", "shift", "timers")

    def __init__(self, peer: str, place: int, peers: int) -> None:
        self.peer = peer
        self.shift = NOISE + 2 * WIDTH * place  # of the outbox; the own state follows
        self.outboxes = Numbers()
        self.deliveries: dict[int, tuple[Delivery, ...]] = {}
        self.timers: dict[int, list[Option]] = {}
        self.bits = Numbers()  # of the deliveries to this peer
        self.elsewhere = (1 << BITS * peers) - 1 - ((1 << BITS) - 1 << BITS * place)
        self.adopted: dict[tuple[Side, int], int] = {}  # components of another space -> what they are here


class Tree:
    """States in the order in which they were found, each with the place of the one before it, and with the deliveries
    that sleep in it."""

    def __init__(self) -> None:
        self.states: list[State] = []
        self.parents = array("I")
        self.asleep: list[int] = []
        self.seen: set[State] = set()

    def add(self, state: State, parent: int, asleep: int) -> None:
        """One more."""
        self.parents.append(parent)
        self.asleep.append(asleep)
        self.states.append(state)
        self.seen.add(state)  # last, so that an interrupt between two lines loses no state

    def repair(self) -> None:
        """Remove what an interrupt in ``add`` has left behind."""
        del self.parents[len(self.states) :], self.asleep[len(self.states) :]


class Space:
    """The states of the whole system, and what can happen in each, while the peers in ``down`` stay down.

    A state is a whole number. It consists of two components for each peer, one for what is ``Left``, and one for what
    is ``Past``. So most events are two additions: the message leaves the outbox of its sender, and the receiver reacts
    to it. The lowest bits are noise that follows from the rest, since a ``set`` is slow if its numbers end alike.

    ``state & nodes_mask`` is equal where the nodes are equal; ``past_mask`` does the same for what was before."""

    def __init__(self, model: Model, ordered: bool, with_history: bool, down: Sequence[str] = ()) -> None:
        self.model = model
        self.ordered = ordered
        self.down = down
        self.with_history = with_history
        self._places = {peer: place for place, peer in enumerate(model.peers)}
        self._sides = [Side(peer, place, len(model.peers)) for peer, place in self._places.items()]
        self._left_shift = NOISE + 2 * WIDTH * len(self._sides)
        self._past_shift = self._left_shift + WIDTH
        self.nodes_mask = sum(MASK << side.shift + WIDTH for side in self._sides)
        self.past_mask = MASK << self._past_shift
        self.rest_mask = BOTH << self._left_shift
        self._left = Numbers()
        self._past = Numbers()
        self._plans: list[Plan | None] = []
        self._reactions: dict[Action, Reactions] = {}
        self._free_timers = False  # there are timers that count as none

    # The first states.

    def beginnings(self, left: Left) -> Iterator[tuple[list[Action], State]]:
        """The states at the beginning, each with what the peers drew at their start. Raises ``HandlerFailed``."""
        for starts in product(*self.model.begin().values()):
            yield [start for start in starts if start.draws], self.started(starts, left)

    def started(self, starts: Sequence[Action], left: Left) -> State:
        """The state after these starts. The other peers draw the first of their results."""
        state, past = 0, Past()
        for side, start in zip(self._sides, self.model.starts(starts)):
            outcome = self.model.outcome(-1, start)
            if outcome.error:
                raise HandlerFailed(outcome.error, -1, start)
            past = self._with_calls(past, outcome)
            state += self._worth(side, outcome.state, self._sent(((),) * len(self._sides), outcome))
        return state + self.rest(left, past)

    def along(self, steps: Sequence[Action]) -> Iterator[tuple[Space, State]]:
        """The first state and the one after each of ``steps``, in spaces of their own."""
        space, count = Space(self.model, self.ordered, self.with_history), len(steps)
        requests = tuple(step.event for step in steps if step.kind == "request")
        state = space.started(steps, Left(requests, count, count, count, count))
        yield space, state
        for step in steps:
            if step.kind == "stop":
                fewer = Space(self.model, self.ordered, self.with_history, (*space.down, step.peer))
                space, state = fewer, fewer.adopt(space, state) + fewer.rest(space.left(state), space.past(state))
            elif step.kind == "start":
                continue
            else:
                state = space.step(state, step)
            yield space, state

    def rest(self, left: Left, past: Past) -> int:
        """What a state has besides its nodes and messages. ``rest_mask`` has its bits."""
        return self._left_worth(left) + self._past_worth(past)

    def adopt(self, other: Space, state: State) -> int:
        """The nodes and messages of a state of another space, without the messages to peers that are down here."""
        found = 0
        for side, theirs in zip(self._sides, other._sides):
            number = state >> side.shift & BOTH
            worth = side.adopted.get((theirs, number))
            if worth is None:
                outbox = theirs.outboxes.values[number & MASK]
                queues = [() if to in self.down else one for to, one in zip(self._places, outbox)]
                local = 0 if side.peer in self.down else number >> WIDTH
                worth = side.adopted[theirs, number] = self._worth(side, local, tuple(queues))
            found += worth
        return found

    # One step.

    def next(self, state: State) -> Iterator[tuple[Action, State]]:
        """Each event that can happen, and the state after it. Raises ``HandlerFailed``."""
        for option in self.options(state):
            for one in self.draws(state, option):
                yield one.action, self.take(state, one)

    def options(self, state: State) -> list[Option]:
        """What can happen in ``state``, in the order in which ``expand`` tries it. No handler runs yet."""
        number = state >> self._left_shift & MASK
        plan = self._plans[number] or self._plan(number)
        found = []
        for side in self._sides:
            number = state >> side.shift & MASK
            deliveries = side.deliveries.get(number)
            for _, plain in self._find_deliveries(side, number) if deliveries is None else deliveries:
                found.append(one := Option(*plain))
                if plan.repeat:
                    found.append(one._replace(change=plan.repeat, action=one.action._replace(kind="repeat")))
                if plan.lose:
                    found.append(one._replace(change=plan.lose + one.change, action=one.action._replace(kind="lose")))
        found += plan.requests
        for side in self._sides:
            for one in side.timers[state >> side.shift + WIDTH & MASK]:
                if not one.change or plan.timer is not None:
                    found.append(Option(one.change * (plan.timer or 0), *one[1:]))
        return found + plan.restarts

    def draws(self, state: State, option: Option) -> list[Option]:
        """``option`` with each result of what the peer draws in it."""
        action = option.action
        if action.kind == "lose" or len(option.reactions.get(self._key(state, option), ())) == 1:
            return [option]
        local = state >> option.shift + WIDTH & MASK
        return [option._replace(action=one._replace(kind=action.kind)) for one in self.model.outcomes(local, action)]

    def take(self, state: State, option: Option) -> State:
        """The state after one of the ``draws``. Raises ``HandlerFailed``."""
        action, key = option.action, self._key(state, option)
        if action.kind == "lose":
            return state + option.change
        if action.draws:
            return state + option.change + self._react(key, action, 0)[0]
        return state + option.change + (option.reactions.get(key) or self._react(key, action, 0))[0]

    def step(self, state: State, action: Action) -> State:
        """The state after an action that can happen. Raises ``HandlerFailed``."""
        option = next(option for option in self.options(state) if option.action == action.event)
        return self.take(state, option._replace(action=action))

    def _key(self, state: State, option: Option) -> int:
        """All that the reaction of a peer depends on."""
        key = state >> option.shift & BOTH
        return key | state >> self._past_shift << 2 * WIDTH if self.with_history else key

    def expand(self, states: Iterable[State], first: int, tree: Tree, any_order: bool) -> None:
        """Add the new states that follow ``states`` to ``tree``. ``first`` is the place of the first one. Raises
        ``HandlerFailed``.

        With ``any_order``, two events at different peers lead to the same state in either order. So a delivery that was
        tried before an event at another peer *sleeps* after it: the other order finds that state first. This skips most
        events, and no state."""
        left_shift, plans, with_history, extra = self._left_shift, self._plans, self.with_history, 0
        sides = [(side.shift, side.deliveries, side) for side in self._sides]
        seen, found, parents, sleeping = tree.seen, tree.states, tree.parents, tree.asleep
        add, react = tree.add, self._react
        for place, state in enumerate(states, first):
            if state < 0:
                continue
            number = state >> left_shift & MASK
            lose, repeat, timer, requests, restarts = plans[number] or self._plan(number)
            asleep = sleeping[place] if any_order else 0
            sleeping[place] = 0  # frees its memory
            if with_history:
                extra = state >> self._past_shift << 2 * WIDTH
            for shift, known, side in sides:
                deliveries = known.get(state >> shift & MASK)
                if deliveries is None:
                    deliveries = self._find_deliveries(side, state >> shift & MASK)
                for bit, option in deliveries:
                    if bit & asleep:
                        continue
                    removed, to, reactions, action, elsewhere = option
                    key = state >> to & BOTH | extra if extra else state >> to & BOTH
                    for reaction in reactions.get(key) or react(key, action, place):
                        if (after := state + removed + reaction) not in seen:
                            parents.append(place)  # ``add`` without its call: nearly all states are found here
                            sleeping.append(asleep & elsewhere)
                            found.append(after)
                            seen.add(after)
                        if repeat and (after := state + repeat + reaction) not in seen:
                            add(after, place, asleep & elsewhere)
                    if lose and (after := state + lose + removed) not in seen:
                        add(after, place, asleep & elsewhere)
                    asleep |= bit
            if not (requests or timer or restarts or self._free_timers):
                continue
            due = [(timer or 0, side.timers[state >> side.shift + WIDTH & MASK]) for side in self._sides]
            for times, group in (1, requests), *due, (1, restarts):
                for cost, to, reactions, action, elsewhere in group:
                    if times or not cost:
                        key = state >> to & BOTH | extra
                        for reaction in reactions.get(key) or react(key, action, place):
                            if (after := state + cost * times + reaction) not in seen:
                                add(after, place, asleep & elsewhere)

    # Components, which are found when they are needed.

    def _worth(self, side: Side, local: int, queues: Queues) -> int:
        """What the components of a peer add to a state."""
        if local not in side.timers:
            due = () if side.peer in self.down else self.model.timers(local)
            self._free_timers |= any(not cost for _, cost in due)
            side.timers[local] = [self._option(cost, action) for action, cost in due]
        return self._placed(side.outboxes.of(queues, queues), side.shift) + self._placed(local, side.shift + WIDTH)

    def _placed(self, number: int, shift: int) -> int:
        return (number << shift) + hash((number, shift, number)) % ((1 << NOISE - 1) // len(self._sides))

    def _find_deliveries(self, side: Side, number: int) -> tuple[Delivery, ...]:
        """The messages of this outbox that can arrive next."""
        queues, before = side.outboxes.values[number], self._placed(number, side.shift)
        found: list[Delivery] = []
        for to, queue in enumerate(queues):
            for message in queue[:1] if self.ordered else dict.fromkeys(queue):
                at, receiver = queue.index(message), self._sides[to]
                rest = (*queues[:to], (*queue[:at], *queue[at + 1 :]), *queues[to + 1 :])
                action = Action("deliver", receiver.peer, message, side.peer)
                option = self._option(self._placed(side.outboxes.of(rest, rest), side.shift) - before, action)
                bits, place = receiver.bits, len(receiver.bits.values)
                known = bits.of(side.peer if self.ordered else action, 1 << BITS * to + place if place < BITS else 0)
                found.append((bits.values[known], option[:]))
        return side.deliveries.setdefault(number, tuple(found))

    def _react(self, key: int, action: Action, place: int) -> tuple[int, ...]:
        """What the peer of ``action`` does, as numbers that are added to the state: one for each draw, unless
        ``action`` names its draws."""
        side, local = self._sides[self._places[action.peer]], key >> WIDTH & MASK
        queues = side.outboxes.values[key & MASK]
        before, changes = self._worth(side, local, queues), []
        for one, outcome in self.model.outcomes(local, action).items():
            if action.draws in ((), one.draws):
                if outcome.error:
                    raise HandlerFailed(outcome.error, place, one)
                change = self._worth(side, outcome.state, self._sent(queues, outcome)) - before
                if self.with_history and outcome.calls:
                    past = self._past.values[key >> 2 * WIDTH]
                    change += self._past_worth(self._with_calls(past, outcome)) - self._past_worth(past)
                changes.append(change)
        if not action.draws:
            self._reactions[action.handled][key] = tuple(changes)
        return tuple(changes)

    def _sent(self, queues: Queues, outcome: Outcome) -> Queues:
        """``queues`` with what the peer has sent."""
        if not outcome.sent:
            return queues
        found = list(queues)
        for receiver, message in outcome.sent:
            if receiver not in self.down:
                place = self._places[receiver]
                found[place] = (*found[place], message) if self.ordered else tuple(sorted((*found[place], message)))
        return tuple(found)

    def _with_calls(self, past: Past, outcome: Outcome) -> Past:
        """``past`` with the requests and replies of an event."""
        for turn, call in outcome.calls if self.with_history else ():
            past = past._replace(history=_with_call(past.history, turn, call))
        return past

    def _past_worth(self, past: Past) -> int:
        return self._past.of(past, past) << self._past_shift

    # What is left.

    def _left_worth(self, left: Left) -> int:
        number = self._left.of(left, left)
        while number >= len(self._plans):
            self._plans.append(None)
        return number << self._left_shift

    def _plan(self, number: int) -> Plan:
        left: Left = self._left.values[number]

        def cost(**fewer: Any) -> int:
            return self._left_worth(left._replace(**fewer)) - self._left_worth(left)

        def one_less(name: str) -> int | None:
            return cost(**{name: getattr(left, name) - 1}) if getattr(left, name) else None

        requests = [
            self._option(cost(requests=tuple(other for other in left.requests if other != request)), request)
            for request in left.requests
            if request.peer not in self.down
        ]
        crash = one_less("crashes")
        alive = [peer for peer in self.model.peers if peer not in self.down]
        restarts = [self._option(crash, Action("restart", peer)) for peer in alive] if crash else []
        timer = 0 if left.timers is None else one_less("timers")
        plan = self._plans[number] = Plan(one_less("losses"), one_less("duplicates"), timer, requests, restarts)
        return plan

    def _option(self, change: int, action: Action) -> Option:
        side = self._sides[self._places[action.peer]]
        return Option(change, side.shift, self._reactions.setdefault(action, {}), action, side.elsewhere)

    # What a state consists of.

    def locals(self, state: State) -> dict[str, int]:
        """The numbers of the own states of the peers that are alive."""
        return {side.peer: state >> side.shift + WIDTH & MASK for side in self._sides if side.peer not in self.down}

    def messages(self, state: State) -> list[tuple[Link, int]]:
        """The messages on their way, with their links."""
        return [
            ((side.peer, to), message)
            for side in self._sides
            for to, queue in zip(self._places, side.outboxes.values[state >> side.shift & MASK])
            for message in queue
        ]

    def left(self, state: State) -> Left:
        """What may still happen."""
        return self._left.values[state >> self._left_shift & MASK]  # type: ignore[no-any-return]

    def past(self, state: State) -> Past:
        """What was before."""
        return self._past.values[state >> self._past_shift & MASK]  # type: ignore[no-any-return]

    def remembering(self, state: State, memory: int) -> State:
        """``state``, but the invariants remember this."""
        past = self.past(state)
        return state + self._past_worth(past._replace(memory=memory)) - self._past_worth(past)


def allowed(model: Model, limits: Limits) -> Left:
    """What may happen within ``limits``. The requests get their numbers."""
    asked = limits.requests.items() if isinstance(limits.requests, Mapping) else limits.requests
    asked = [*asked, *limits.voters.items()]
    for peer, _ in asked:
        if peer not in model.peers:
            raise ValueError(f"requests names {peer!r}, and the peers are {', '.join(model.peers)}")
    requests = tuple(model.request(peer, value) for peer, value in asked)
    return Left(requests, limits.losses, limits.crashes, limits.timers, limits.duplicates)


def _with_call(history: History, turn: int, call: int) -> History:
    """``history`` with one more request (``turn`` 0) or reply (1). The order within a group does not matter."""
    if len(history) % 2 == turn:
        return (*history, (call,))
    return (*history[:-1], tuple(sorted((*history[-1], call))))
