"""The states of the whole system, each as one whole number, and which states follow each of them.

How it works
------------
A state has few parts, and each part takes few different values. So each value gets a number when it first appears, and
the numbers stand side by side in the bits of one ``int``. These parts are the *components*, of 24 bits each:

- for each peer its *local state*: its node and its timers, numbered by the model;
- for each peer its *outbox*: the messages that it has sent and that have not arrived yet;
- ``Left``: how many more losses, crashes and timers the limits allow, and the requests still to come;
- ``Past``: the history of requests, and what the invariants remember;
- the *step's violation*: 0, unless the step to this state has changed an entry that its peer had committed. So that
  check adds no state to a right protocol. ``checked_step`` removes it before the next step.

An example with two peers: ``a`` has sent "ping" at its start, and ``b`` answers with "pong"::

    component    past   left   b: local   b: outbox    a: local   a: outbox    noise
    lowest bit    150    126        102          78          54          30        0
    before          0      0          1   0 (empty)           0    0 (ping)      ...
    after           0      0          2    1 (pong)           0   1 (empty)      ...

    after = before + (1 << 30)                  # "ping" leaves the outbox of a
                   + (1 << 102) + (1 << 78)     # b reacts: a new local state, and "pong" in its outbox

The first summand depends only on the outbox of ``a``. The second, the *reaction*, depends only on the message and on
the two components of ``b``. Both are computed once, and kept in tables. After that, this delivery takes two look-ups
and two additions in every state that has these components, and no handler runs.

The lowest 30 bits are *noise*, which the example leaves out. Each component of a peer adds a hash of its number there,
since a ``set`` is slow if its numbers end alike.

A handler may call ``self.random``; that is a *draw*. Its event then has one reaction for each result of its draws.

What must always hold
---------------------
- Equal states are equal numbers. So a peer's component is added and removed only with ``_encode``, which has its noise.
- A number keeps its meaning: the tables only grow, and an interrupt may come between any two lines.
- A reaction depends only on its event and on ``_key``.
- A state has a meaning only in its own ``Space``. ``adopt`` translates it for another one.
- ``options`` and ``expand`` have the same events in the same order. ``expand`` is the fast form, in which a search
  spends most of its time: measure a change with ``python3 dev.py bench --only explore``.
"""

from __future__ import annotations

from array import array
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import product
from typing import Any, Final, NamedTuple

from groupkit.experiments.explore.models.model import (
    Action,
    Limits,
    Link,
    NumberedHistory,
    Numbers,
    ProtocolModel,
    StepOutcome,
    with_event,
)
from groupkit.internal.bases import GroupkitError
from groupkit.invariants import changed_entry, committed_entries

State = int  # of the whole system
Queues = tuple[tuple[int, ...], ...]  # an outbox: for each receiver, the numbers of the messages on their way to it


class Left(NamedTuple):
    """The events that the limits still allow. ``timers`` is None for any number."""

    requests: tuple[Action, ...]
    losses: int
    crashes: int
    timers: int | None
    duplicates: int = 0


class Past(NamedTuple):
    """The part of a state that depends on the way to it."""

    history: NumberedHistory = ()  # of requests and replies; empty unless an invariant or the goal asks for it
    memory: int = 0  # the number of what the invariants remember


WIDTH: Final = 24  # bits of a component
MASK: Final = (1 << WIDTH) - 1
PEER_MASK: Final = (1 << 2 * WIDTH) - 1  # the two components of one peer
NOISE: Final = 30  # bits below the components
SLEEP_BITS: Final = 20  # deliveries to one peer that can sleep, see ``expand``
Reactions = dict[int, tuple[int, ...]]  # of one event: ``_key`` -> what it adds to the state, for each draw
Delivery = tuple[int, tuple[int, int, Reactions, Action, int]]  # its sleep bit; its ``Option`` as a faster, plain tuple


class HandlerFailed(GroupkitError):
    """A handler raised an exception in the event ``action``. The text names that exception.

    ``place`` is the place in the ``Tree`` of the state in which it ran, or -1 at the start. Only ``expand`` knows
    places; after a single step it is 0.
    """

    def __init__(self, error: str, place: int, action: Action) -> None:
        super().__init__(error)
        self.place = place
        self.action = action


class Option(NamedTuple):
    """An event that can happen next, with what is needed to compute the state after it.

    That state is ``state + change + reaction``. A lost message has no reaction.
    """

    change: int  # takes a message off its link, or uses up a limit
    shift: int  # where the components of the reacting peer begin
    reactions: Reactions
    action: Action
    elsewhere: int  # the sleep bits of the deliveries to all other peers


class EventPlan(NamedTuple):
    """The events that one value of ``Left`` allows.

    ``lose``, ``repeat`` and ``timer`` are added to the state to use up one such event; None forbids it. ``timer`` is 0
    if timers have no limit.
    """

    lose: int | None
    repeat: int | None
    timer: int | None
    requests: list[Option]
    restarts: list[Option]


Plan = EventPlan  # the name in pickles of 0.4.0


class Side:
    """The tables of one peer: where its components stand in a state, and which events follow from each of them."""

    __slots__ = ("adopted", "bits", "deliveries", "elsewhere", "outboxes", "peer", "shift", "timers")

    def __init__(self, peer: str, place: int, peers: int) -> None:
        self.peer = peer
        self.shift = NOISE + 2 * WIDTH * place  # of the outbox; the local state follows
        self.outboxes = Numbers()
        self.deliveries: dict[int, tuple[Delivery, ...]] = {}  # by the number of the outbox
        # By the number of the local state. Their ``change`` is a *cost*: 1 if the timer counts towards the limit,
        # else 0. It is multiplied by ``EventPlan.timer``.
        self.timers: dict[int, list[Option]] = {}
        self.bits = Numbers()  # the sleep bit of each delivery to this peer
        all_bits, own_bits = (1 << SLEEP_BITS * peers) - 1, ((1 << SLEEP_BITS) - 1) << SLEEP_BITS * place
        self.elsewhere = all_bits - own_bits
        self.adopted: dict[tuple[Side, int], int] = {}  # components in another space -> what they add to a state here


class Tree:
    """The states that a search has found, in that order. The *place* of a state is its index in the three lists."""

    def __init__(self) -> None:
        self.states: list[State] = []
        self.parents = array("I")  # the place of the state from which each was first reached
        self.asleep: list[int] = []  # the deliveries that sleep in each, as bits; see ``Space.expand``
        self.seen: set[State] = set()

    def add(self, state: State, parent: int, asleep: int) -> None:
        """Adds a state that was not seen before."""
        self.parents.append(parent)
        self.asleep.append(asleep)
        self.states.append(state)
        self.seen.add(state)  # last, so that an interrupt between two lines loses no state

    def repair(self) -> None:
        """Removes what an interrupt in ``add`` has left behind."""
        del self.parents[len(self.states) :], self.asleep[len(self.states) :]


class Space:
    """The states of the whole system, and the events that can happen in each, while the peers in ``down`` stay down.

    ``ordered``: links keep the order of messages. ``with_history``: the history of requests is part of a state.
    ``checks_steps``: so is the violation of the step that led to it. ``exact_order``: see ``with_event``.

    ``state & nodes_mask`` is equal for states with equal nodes. ``past_mask`` selects ``Past``, ``rest_mask`` both
    ``Left`` and ``Past``, and ``step_mask`` the step's violation.
    """

    checks_steps = exact_order = False  # pickles of earlier versions lack them

    def __init__(
        self,
        model: ProtocolModel,
        ordered: bool,
        with_history: bool,
        down: Sequence[str] = (),
        checks_steps: bool = False,
        exact_order: bool = False,
    ) -> None:
        self.model = model
        self.ordered = ordered
        self.down = tuple(dict.fromkeys([*model.down, *down]))
        self.with_history = with_history
        self.checks_steps = checks_steps
        self.exact_order = exact_order
        self._places = {peer: place for place, peer in enumerate(model.peers)}
        self._sides = [Side(peer, place, len(model.peers)) for peer, place in self._places.items()]
        self._left_shift = NOISE + 2 * WIDTH * len(self._sides)
        self._past_shift = self._left_shift + WIDTH
        self.nodes_mask = sum(MASK << side.shift + WIDTH for side in self._sides)
        self.past_mask = MASK << self._past_shift
        self.rest_mask = PEER_MASK << self._left_shift
        self.step_mask = MASK << self._past_shift + WIDTH
        self._step_violations = Numbers()
        self._step_violations.number_of("", "")
        self._left = Numbers()
        self._past = Numbers()
        self._plans: list[EventPlan | None] = []  # by the number of ``Left``; None until it is needed
        self._reactions: dict[Action, Reactions] = {}
        self._free_timers = False  # some timer does not count towards the limit

    @property
    def stops(self) -> int:
        """The number of peers that steps have stopped. Others may be down from the start."""
        return len(self.down) - len(self.model.down)

    def with_down(self, down: Sequence[str]) -> Space:
        """Returns a new space with the same settings, in which the peers in ``down`` stay down."""
        return Space(self.model, self.ordered, self.with_history, down, self.checks_steps, self.exact_order)

    # The first states.

    def beginnings(self, left: Left) -> Iterator[tuple[list[Action], State]]:
        """Yields each first state, with the starts in which peers drew something. Raises ``HandlerFailed``."""
        for starts in product(*self.model.begin().values()):
            yield [start for start in starts if start.draws], self.started(starts, left)

    def started(self, starts: Sequence[Action], left: Left) -> State:
        """Returns the first state after the starts among ``starts``. Other peers draw the first of their results."""
        state, calls = 0, list[tuple[int, int]]()
        for side, start in zip(self._sides, self.model.starts(starts)):
            outcome = self.model.outcome(-1, start)
            if outcome.error:
                raise HandlerFailed(outcome.error, -1, start)
            calls += outcome.calls
            state += self._encode_peer(side, outcome.state, self._with_sent(((),) * len(self._sides), outcome))
        return state + self.rest(left, self._with_calls(Past(), calls))  # all peers start at the same moment

    def along(self, steps: Sequence[Action]) -> Iterator[tuple[Space, State, str]]:
        """Yields the first state, and the state after each of ``steps``.

        Each comes with a new space that it belongs to, and with the violation of its step, or "".
        """
        space, count = self.with_down(()), len(steps)
        requests = tuple(step.event for step in steps if step.kind == "request")
        state = space.started(steps, Left(requests, losses=count, crashes=count, timers=count, duplicates=count))
        yield space, state, ""
        for step in steps:
            if step.kind == "stop":
                space, state = space.stopped(state, step.peer)
            elif step.kind == "start":
                continue
            else:
                state = space.step(state, step)
            why, state = space.checked_step(state)
            yield space, state, why

    def stopped(self, state: State, peer: str) -> tuple[Space, State]:
        """Returns a new space in which ``peer`` stays down, too, and ``state`` as a state of that space."""
        space = self.with_down((*self.down, peer))
        return space, space.adopt(self, state) + space.rest(self.left(state), self.past(state))

    def rest(self, left: Left, past: Past) -> int:
        """Returns what ``left`` and ``past`` add to a state: all but its nodes and messages."""
        return self._encode_left(left) + self._encode_past(past)

    def adopt(self, other: Space, state: State) -> int:
        """Translates the nodes and messages of a state of another space. Add ``rest(...)`` to get a whole state.

        The local states of the peers that are down here are left out, and so are the messages to them.
        """
        adopted = 0
        for side, other_side in zip(self._sides, other._sides):
            number = state >> side.shift & PEER_MASK
            encoded = side.adopted.get((other_side, number))
            if encoded is None:
                outbox = other_side.outboxes.values[number & MASK]
                queues = [() if to in self.down else queue for to, queue in zip(self._places, outbox)]
                local = 0 if side.peer in self.down else number >> WIDTH
                encoded = side.adopted[other_side, number] = self._encode_peer(side, local, tuple(queues))
            adopted += encoded
        return adopted

    # One step.

    def next(self, state: State) -> Iterator[tuple[Action, State]]:
        """Yields each event that can happen, with the state after it. Raises ``HandlerFailed``."""
        for option in self.options(state):
            for drawn in self.draws(state, option):
                yield drawn.action, self.take(state, drawn)

    def options(self, state: State) -> list[Option]:
        """Returns the events that can happen in ``state``: messages, requests, timers, restarts. Runs no handler."""
        number = state >> self._left_shift & MASK
        plan = self._plans[number] or self._make_plan(number)
        options = []
        for side in self._sides:
            outbox = state >> side.shift & MASK
            deliveries = side.deliveries.get(outbox)
            if deliveries is None:
                deliveries = self._find_deliveries(side, outbox)
            for _, fields in deliveries:
                options.append(option := Option(*fields))
                if plan.repeat:  # the message stays in its outbox
                    options.append(option._replace(change=plan.repeat, action=option.action._replace(kind="repeat")))
                if plan.lose:
                    lost = option.action._replace(kind="lose")
                    options.append(option._replace(change=plan.lose + option.change, action=lost))
        options += plan.requests
        for side in self._sides:
            for cost, shift, reactions, action, elsewhere in side.timers[state >> side.shift + WIDTH & MASK]:
                if not cost or plan.timer is not None:
                    options.append(Option(cost * (plan.timer or 0), shift, reactions, action, elsewhere))
        return options + plan.restarts

    def draws(self, state: State, option: Option) -> list[Option]:
        """Returns ``option`` once for each result of what the peer draws in it."""
        action = option.action
        if action.kind == "lose" or len(option.reactions.get(self._key(state, option), ())) == 1:
            return [option]
        local = state >> option.shift + WIDTH & MASK
        outcomes = self.model.outcomes(local, action)
        return [option._replace(action=drawn._replace(kind=action.kind)) for drawn in outcomes]

    def take(self, state: State, option: Option) -> State:
        """Returns the state after an option that ``draws`` has returned. Raises ``HandlerFailed``."""
        action, key = option.action, self._key(state, option)
        if action.kind == "lose":
            return state + option.change
        if action.draws:  # the table has the reactions to all draws, and does not say which one is this draw's
            return state + option.change + self._react(key, action, 0)[0]
        return state + option.change + (option.reactions.get(key) or self._react(key, action, 0))[0]

    def step(self, state: State, action: Action) -> State:
        """Returns the state after ``action``, which must be possible in ``state``. Raises ``HandlerFailed``."""
        option = next(option for option in self.options(state) if option.action == action.event)
        return self.take(state, option._replace(action=action))

    def checked_step(self, state: State) -> tuple[str, State]:
        """Returns the violation of the step that led to ``state``, or ""; and ``state`` without it."""
        shift = self._past_shift + WIDTH
        number = state >> shift
        return (self._step_violations.values[number], state - (number << shift)) if number else ("", state)

    def _key(self, state: State, option: Option) -> int:
        """Returns the bits of ``state`` on which a reaction depends.

        From the lowest bit, with ``WIDTH`` bits each: the peer's outbox, its local state, and with a history ``Past``.
        """
        key = state >> option.shift & PEER_MASK
        return key | state >> self._past_shift << 2 * WIDTH if self.with_history else key

    def expand(self, states: Iterable[State], first: int, tree: Tree, any_order: bool) -> None:
        """Adds the new states that follow ``states`` to ``tree``. Raises ``HandlerFailed``.

        ``first`` is the place of the first of ``states`` in the tree. A state of -1 is skipped: the search
        puts that in place of a state that it has seen before with the same memory of the invariants.

        ``any_order`` says that two events at different peers lead to the same state in either order. Take a delivery to
        ``a``, and an event at ``b`` that is tried after it. In the state after that event, the delivery *sleeps*: it is
        not tried, since the other order finds the same state first. It sleeps until an event happens at ``a``. This is
        known as sleep sets. It skips most events, and no state.
        """
        # Local names and no calls, for speed. ``key`` is ``_key``, and ``after`` is what ``take`` returns.
        left_shift, plans, with_history, past_key = self._left_shift, self._plans, self.with_history, 0
        sides = [(side.shift, side.deliveries, side) for side in self._sides]
        seen, reached, parents, sleeping = tree.seen, tree.states, tree.parents, tree.asleep
        add, react = tree.add, self._react
        for place, state in enumerate(states, first):
            if state < 0:
                continue
            number = state >> left_shift & MASK
            lose, repeat, timer, requests, restarts = plans[number] or self._make_plan(number)
            asleep = sleeping[place] if any_order else 0
            sleeping[place] = 0  # frees its memory
            if with_history:
                past_key = state >> self._past_shift << 2 * WIDTH
            for shift, by_outbox, side in sides:
                deliveries = by_outbox.get(state >> shift & MASK)
                if deliveries is None:
                    deliveries = self._find_deliveries(side, state >> shift & MASK)
                for bit, option in deliveries:
                    if bit & asleep:
                        continue
                    removed, peer_shift, reactions, action, elsewhere = option
                    # Both branches give the same key. The second only saves the operation ``| 0``.
                    key = state >> peer_shift & PEER_MASK | past_key if past_key else state >> peer_shift & PEER_MASK
                    for reaction in reactions.get(key) or react(key, action, place):
                        if (after := state + removed + reaction) not in seen:
                            parents.append(place)  # ``add`` without its call: nearly all states are found here
                            sleeping.append(asleep & elsewhere)
                            reached.append(after)
                            seen.add(after)
                        if repeat and (after := state + repeat + reaction) not in seen:
                            add(after, place, asleep & elsewhere)
                    if lose and (after := state + lose + removed) not in seen:
                        add(after, place, asleep & elsewhere)
                    asleep |= bit
            if not (requests or timer or restarts or self._free_timers):
                continue
            # Requests, timers and restarts never sleep. Each uses up its limit by adding ``cost * factor``:
            # - For a request or a restart, ``cost`` is the whole change of ``Left``, and the factor is 1.
            # - For a timer, ``cost`` is 1 if it counts towards the limit, else 0, and the factor is the change of
            #   ``Left``. When the limit is used up, the factor is 0, and only the timers that do not count are tried.
            due = [(timer or 0, side.timers[state >> side.shift + WIDTH & MASK]) for side in self._sides]
            for factor, group in (1, requests), *due, (1, restarts):
                for cost, peer_shift, reactions, action, elsewhere in group:
                    if factor or not cost:
                        key = state >> peer_shift & PEER_MASK | past_key
                        for reaction in reactions.get(key) or react(key, action, place):
                            if (after := state + cost * factor + reaction) not in seen:
                                add(after, place, asleep & elsewhere)

    # Components, which are found when they are needed.

    def _encode_peer(self, side: Side, local: int, queues: Queues) -> int:
        """Returns what the two components of a peer add to a state. Also notes the timers of a new local state."""
        if local not in side.timers:
            due = () if side.peer in self.down else self.model.timers(local)
            self._free_timers |= any(not cost for _, cost in due)
            side.timers[local] = [self._option(cost, action) for action, cost in due]
        return self._encode(side.outboxes.number_of(queues, queues), side.shift) + self._encode(
            local, side.shift + WIDTH
        )

    def _encode(self, number: int, shift: int) -> int:
        """Returns what one component of a peer adds to a state. The noise of all of them fits into ``NOISE`` bits."""
        return (number << shift) + hash((number, shift, number)) % ((1 << NOISE - 1) // len(self._sides))

    def _find_deliveries(self, side: Side, outbox: int) -> tuple[Delivery, ...]:
        """Returns the messages of an outbox that can arrive next, and keeps them in ``side.deliveries``."""
        queues, before = side.outboxes.values[outbox], self._encode(outbox, side.shift)
        deliveries: list[Delivery] = []
        for to, queue in enumerate(queues):
            for message in queue[:1] if self.ordered else dict.fromkeys(queue):
                at = queue.index(message)
                rest = (*queues[:to], (*queue[:at], *queue[at + 1 :]), *queues[to + 1 :])
                action = Action("deliver", self._sides[to].peer, message, side.peer)
                option = self._option(self._encode(side.outboxes.number_of(rest, rest), side.shift) - before, action)
                deliveries.append((self._sleep_bit(action, to), option[:]))
        return side.deliveries.setdefault(outbox, tuple(deliveries))

    def _sleep_bit(self, delivery: Action, receiver: int) -> int:
        """Returns the bit of a delivery to the peer at this place. If its bits are used up: 0, so it never sleeps."""
        bits = self._sides[receiver].bits
        used = len(bits.values)
        free_bit = 1 << SLEEP_BITS * receiver + used if used < SLEEP_BITS else 0
        key = delivery.sender if self.ordered else delivery  # only one message of an ordered link can arrive next
        bit: int = bits.values[bits.number_of(key, free_bit)]
        return bit

    def _react(self, key: int, action: Action, place: int) -> tuple[int, ...]:
        """Computes the reactions of a peer to ``action``, one for each draw, and keeps them. Raises ``HandlerFailed``.

        If ``action`` names its draws, only that reaction is returned, and it is not kept.
        """
        side, local = self._sides[self._places[action.peer]], key >> WIDTH & MASK
        queues = side.outboxes.values[key & MASK]
        before, changes = self._encode_peer(side, local, queues), []
        for drawn, outcome in self.model.outcomes(local, action).items():
            if action.draws in ((), drawn.draws):
                if outcome.error:
                    raise HandlerFailed(outcome.error, place, drawn)
                change = self._encode_peer(side, outcome.state, self._with_sent(queues, outcome)) - before
                if self.with_history and outcome.calls:
                    past = self._past.values[key >> 2 * WIDTH]
                    change += self._encode_past(self._with_calls(past, outcome.calls)) - self._encode_past(past)
                if self.checks_steps and action.kind != "restart":  # a crash may lose what is not on the disk
                    change += self._encode_step(local, outcome.state)
                changes.append(change)
        if not action.draws:
            self._reactions[action.handled][key] = tuple(changes)
        return tuple(changes)

    def _encode_step(self, before: int, after: int) -> int:
        """Returns what the violation of a step between two local states adds to a state; 0 if it has none."""
        changed = changed_entry(committed_entries(self.model.view(before)), self.model.view(after))
        if changed is None:
            return 0
        return self._step_violations.number_of(changed.why, changed.why) << self._past_shift + WIDTH

    def _with_sent(self, queues: Queues, outcome: StepOutcome) -> Queues:
        """Returns an outbox with the messages of ``outcome`` added. Links without an order keep theirs sorted."""
        if not outcome.sent:
            return queues
        outbox = list(queues)
        for receiver, message in outcome.sent:
            if receiver not in self.down:
                place = self._places[receiver]
                outbox[place] = (*outbox[place], message) if self.ordered else tuple(sorted((*outbox[place], message)))
        return tuple(outbox)

    def _with_calls(self, past: Past, calls: Sequence[tuple[int, int]]) -> Past:
        """Returns ``past`` with the requests and replies of one event added, if the history is kept."""
        return past._replace(history=with_event(past.history, calls, self.exact_order)) if self.with_history else past

    def _encode_past(self, past: Past) -> int:
        return self._past.number_of(past, past) << self._past_shift

    # What the limits still allow.

    def _encode_left(self, left: Left) -> int:
        number = self._left.number_of(left, left)
        while number >= len(self._plans):
            self._plans.append(None)
        return number << self._left_shift

    def _make_plan(self, number: int) -> EventPlan:
        """Computes the events that the ``Left`` with this number allows, and keeps them."""
        left: Left = self._left.values[number]

        def cost(**fewer: Any) -> int:
            return self._encode_left(left._replace(**fewer)) - self._encode_left(left)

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
        plan = self._plans[number] = EventPlan(one_less("losses"), one_less("duplicates"), timer, requests, restarts)
        return plan

    def _option(self, change: int, action: Action) -> Option:
        side = self._sides[self._places[action.peer]]
        return Option(change, side.shift, self._reactions.setdefault(action, {}), action, side.elsewhere)

    # What a state consists of.

    def locals(self, state: State) -> dict[str, int]:
        """Returns the number of the local state of each peer that is alive."""
        return {side.peer: state >> side.shift + WIDTH & MASK for side in self._sides if side.peer not in self.down}

    def messages(self, state: State) -> list[tuple[Link, int]]:
        """Returns the link and the number of each message on its way."""
        return [
            ((side.peer, to), message)
            for side in self._sides
            for to, queue in zip(self._places, side.outboxes.values[state >> side.shift & MASK])
            for message in queue
        ]

    def left(self, state: State) -> Left:
        """Returns the events that the limits still allow in ``state``."""
        return self._left.values[state >> self._left_shift & MASK]  # type: ignore[no-any-return]

    def past(self, state: State) -> Past:
        """Returns the history in ``state``, and what the invariants remember in it."""
        return self._past.values[state >> self._past_shift & MASK]  # type: ignore[no-any-return]

    def remembering(self, state: State, memory: int) -> State:
        """Returns ``state`` with another ``memory`` of the invariants."""
        past = self.past(state)
        return state + self._encode_past(past._replace(memory=memory)) - self._encode_past(past)


def allowed(model: ProtocolModel, limits: Limits) -> Left:
    """Returns the events that ``limits`` allow at the beginning. The model gives each request its number."""
    asked = limits.requests.items() if isinstance(limits.requests, Mapping) else limits.requests
    asked = [*asked, *limits.voters.items()]
    for peer, _ in asked:
        if peer not in model.peers:
            raise ValueError(f"requests names {peer!r}, and the peers are {', '.join(model.peers)}")
    requests = tuple(model.request(peer, value) for peer, value in asked)
    return Left(requests, limits.losses, limits.crashes, limits.timers, limits.duplicates)
