"""Encodes each state of the whole system as one integer, and computes its successors.

How it works
------------
A state has only a few parts, and each part takes relatively few distinct values. Each value is therefore given a number
when it first appears, and these numbers are packed into the bits of one ``int``. The parts are called *components*, and
each takes 24 bits:

- each peer's *local state*: its node and its timers, numbered by the model;
- each peer's *outbox*: the messages that it has sent and that are still in flight;
- ``Left``: how many more losses, crashes and timers the limits allow, and the requests that are still to come;
- ``Past``: the history of requests, the invariants' *memory* (the data that they keep between calls), and Raft's
  earlier leaders and commits (``raft_past.py``);
- the *step violation*: 0, unless the step to this state changed a log entry that its peer had committed. This check
  therefore adds no states for a correct protocol. ``checked_step`` clears the component before the next step.

In this example with two peers, ``a`` sent "ping" when it started, and ``b`` responds with "pong"::

    component    past   left   b: local   b: outbox    a: local   a: outbox    noise
    lowest bit    150    126        102          78          54          30        0
    before          0      0          1   0 (empty)           0    0 (ping)      ...
    after           0      0          2    1 (pong)           0   1 (empty)      ...

    after = before + (1 << 30)                  # "ping" leaves the outbox of a
                   + (1 << 102) + (1 << 78)     # b reacts: a new local state, and "pong" in its outbox

The first term depends only on the outbox of ``a``. The second term, called the *reaction*, depends only on the message
and on the two components of ``b``. Both terms are computed once and cached. From then on, this delivery costs two
lookups and two additions in any state with the same components, and no handler has to run.

The lowest 30 bits are *noise*, which the example omits. Each of a peer's components adds a hash of its number to these
bits, because a ``set`` of integers is slow if their lowest bits are alike.

A *draw* is a handler's call to ``self.random``. An event with draws has one reaction for each of their outcomes.

What must always hold
---------------------
- Equal states are encoded as equal integers. A peer's component must therefore be added and removed only through
  ``_encode``, which includes the noise.
- A number never changes its meaning. The tables only grow, and an interrupt may occur between any two lines.
- A reaction depends only on its event and on ``_key``.
- A state is meaningful only in its own ``Space``. ``adopt`` translates it into another space.
- ``options`` and ``expand`` produce the same events in the same order. ``expand`` is the optimised version, in which a
  search spends most of its time, so measure any change to it with ``python3 dev.py bench --only explore``.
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
from groupkit.experiments.explore.raft_past import RaftPast
from groupkit.internal.bases import GroupkitError
from groupkit.invariants import changed_entry, committed_entries

State = int  # an encoded state of the whole system
Queues = tuple[tuple[int, ...], ...]  # an outbox: the numbers of the messages in flight to each receiver


class Left(NamedTuple):
    """The events that the limits still allow. ``timers`` is None if any number of timers may expire."""

    requests: tuple[Action, ...]
    losses: int
    crashes: int
    timers: int | None
    duplicates: int = 0


class Past(NamedTuple):
    """The part of a state that depends on the path that led to it."""

    history: NumberedHistory = ()  # requests and responses; empty unless an invariant or the goal needs them
    memory: int = 0  # the number that identifies the invariants' memory
    raft: int = 0  # the number of the record of leaders and commits in ``Space.raft_past``


WIDTH: Final = 24  # bits per component
MASK: Final = (1 << WIDTH) - 1
PEER_MASK: Final = (1 << 2 * WIDTH) - 1  # the two components of one peer
NOISE: Final = 30  # bits below the components
SLEEP_BITS: Final = 20  # how many different deliveries to one peer can sleep; see ``expand``
Reactions = dict[int, tuple[int, ...]]  # for one event: ``_key`` -> the amount to add to the state, per outcome
Delivery = tuple[int, tuple[int, int, Reactions, Action, int]]  # (sleep bit, ``Option`` as a plain tuple for speed)


class HandlerFailed(GroupkitError):
    """A handler raised an exception during the event ``action``. The message describes that exception.

    ``place`` is the index in the ``Tree`` of the state in which the handler ran, or -1 if the peer was starting. Only
    ``expand`` knows these indexes, so ``place`` is 0 if the error comes from taking a single step.
    """

    def __init__(self, error: str, place: int, action: Action) -> None:
        super().__init__(error)
        self.place = place
        self.action = action


class Option(NamedTuple):
    """An event that can happen next, with the data needed to compute the resulting state.

    The resulting state is ``state + change + reaction``. A lost message has no reaction.
    """

    change: int  # adding this removes a message from its link, or uses up part of a limit
    shift: int  # the bit offset of the reacting peer's components
    reactions: Reactions
    action: Action
    elsewhere: int  # the sleep bits of the deliveries to all other peers


class EventPlan(NamedTuple):
    """The events that one value of ``Left`` allows.

    ``lose``, ``repeat`` and ``timer`` are the amounts to add to a state to use up one such event, or None if the event
    is not allowed. ``timer`` is 0 if there is no limit on timers.
    """

    lose: int | None
    repeat: int | None
    timer: int | None
    requests: list[Option]
    restarts: list[Option]


Plan = EventPlan  # the name used in pickles from version 0.4.0


class Side:
    """One peer's lookup tables: the bit offset of its components, and the events that each component's value allows."""

    __slots__ = ("adopted", "bits", "deliveries", "elsewhere", "outboxes", "peer", "shift", "timers")

    def __init__(self, peer: str, place: int, peers: int) -> None:
        self.peer = peer
        self.shift = NOISE + 2 * WIDTH * place  # the outbox's bit offset; the local state comes next
        self.outboxes = Numbers()
        self.deliveries: dict[int, tuple[Delivery, ...]] = {}  # keyed by outbox number
        # Keyed by local state number. In these options, ``change`` holds a *cost*: 1 if the timer counts towards the
        # limit, and 0 otherwise. The cost is multiplied by ``EventPlan.timer``.
        self.timers: dict[int, list[Option]] = {}
        self.bits = Numbers()  # the sleep bit of each delivery to this peer
        all_bits, own_bits = (1 << SLEEP_BITS * peers) - 1, ((1 << SLEEP_BITS) - 1) << SLEEP_BITS * place
        self.elsewhere = all_bits - own_bits
        self.adopted: dict[tuple[Side, int], int] = {}  # a cache for ``Space.adopt``


class Tree:
    """The states that a search has found, in order. A state's ``place`` is its index in the three parallel lists."""

    def __init__(self) -> None:
        self.states: list[State] = []
        self.parents = array("I")  # for each state, the index of the state from which it was first reached
        self.asleep: list[int] = []  # for each state, a bitmask of its sleeping deliveries; see ``Space.expand``
        self.seen: set[State] = set()

    def add(self, state: State, parent: int, asleep: int) -> None:
        """Adds a state that was not seen before."""
        self.parents.append(parent)
        self.asleep.append(asleep)
        self.states.append(state)
        self.seen.add(state)  # this comes last, so that an interrupt between two lines cannot lose a state

    def repair(self) -> None:
        """Removes the partial entries that an interrupted ``add`` may have left."""
        del self.parents[len(self.states) :], self.asleep[len(self.states) :]


class Space:
    """The states of the whole system and the events that are possible in each, while the peers in ``down`` stay down.

    - ``ordered``: whether links deliver messages in order.
    - ``with_history``: whether the history of requests is part of a state.
    - ``checks_steps``: whether the step violation is part of a state (see the module docstring).
    - ``exact_order``: whether the history keeps the exact order of its events (see ``with_event``).
    - ``raft_past``: the records of earlier leaders and commits, or None if no invariant needs them.

    ``state & nodes_mask`` is equal for states whose nodes are equal. ``past_mask`` selects ``Past``, ``rest_mask``
    selects both ``Left`` and ``Past``, and ``step_mask`` selects the step violation.
    """

    # Defaults for older pickles, which lack these attributes.
    checks_steps = exact_order = False
    raft_past: RaftPast | None = None

    def __init__(
        self,
        model: ProtocolModel,
        ordered: bool,
        with_history: bool,
        down: Sequence[str] = (),
        checks_steps: bool = False,
        exact_order: bool = False,
        raft_past: RaftPast | None = None,
    ) -> None:
        self.model = model
        self.ordered = ordered
        self.down = tuple(dict.fromkeys([*model.down, *down]))
        self.with_history = with_history
        self.checks_steps = checks_steps
        self.exact_order = exact_order
        self.raft_past = raft_past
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
        self._plans: list[EventPlan | None] = []  # indexed by the number of a ``Left``; None until first needed
        self._reactions: dict[Action, Reactions] = {}
        self._free_timers = False  # whether any timer is exempt from the limit

    @property
    def stops(self) -> int:
        """The number of peers that "stop" steps have taken down, excluding those that were down from the start."""
        return len(self.down) - len(self.model.down)

    def with_down(self, down: Sequence[str]) -> Space:
        """Returns a new space with the same settings, in which the peers in ``down`` stay down."""
        return Space(
            self.model, self.ordered, self.with_history, down, self.checks_steps, self.exact_order, self.raft_past
        )

    # Initial states.

    def beginnings(self, left: Left) -> Iterator[tuple[list[Action], State]]:
        """Yields each initial state, preceded by the "start" actions that involved draws. Raises ``HandlerFailed``."""
        for starts in product(*self.model.begin().values()):
            yield [start for start in starts if start.draws], self.started(starts, left)

    def started(self, starts: Sequence[Action], left: Left) -> State:
        """Returns the initial state after the "start" actions in ``starts``. Other peers use their first outcome."""
        state, calls, past = 0, list[tuple[int, int]](), Past()
        for side, start in zip(self._sides, self.model.starts(starts)):
            outcome = self.model.outcome(-1, start)
            if outcome.error:
                raise HandlerFailed(outcome.error, -1, start)
            calls += outcome.calls
            if side.peer not in self.down:
                past = self._with_raft_facts(past, outcome.state)
            state += self._encode_peer(side, outcome.state, self._with_sent(((),) * len(self._sides), outcome))
        return state + self.rest(left, self._with_calls(past, calls))  # all peers start at the same moment

    def along(self, steps: Sequence[Action]) -> Iterator[tuple[Space, State, str]]:
        """Yields the initial state, and the state after each of ``steps``.

        Each item is ``(space, state, why)``. ``space`` is the temporary space to which the state belongs, and ``why``
        is the step violation, or "" if there is none.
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
        """Returns a new space in which ``peer`` also stays down, and ``state`` translated into that space."""
        space = self.with_down((*self.down, peer))
        return space, space.adopt(self, state) + space.rest(self.left(state), self.past(state))

    def rest(self, left: Left, past: Past) -> int:
        """Returns the encoding of ``left`` and ``past``: the part of a state besides its nodes and messages."""
        return self._encode_left(left) + self._encode_past(past)

    def adopt(self, other: Space, state: State) -> int:
        """Translates the nodes and messages of a state from another space. Add ``rest(...)`` to get a complete state.

        The local states of peers that are down in this space are dropped, and so are the messages to those peers.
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
        """Yields each possible event with its resulting state. Raises ``HandlerFailed``."""
        for option in self.options(state):
            for drawn in self.draws(state, option):
                yield drawn.action, self.take(state, drawn)

    def options(self, state: State) -> list[Option]:
        """Returns the events that are possible in ``state``, without running any handler.

        Messages come first, followed by requests, timers and restarts.
        """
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
        """Returns a variant of ``option`` for each distinct outcome of the draws that the peer makes in this event."""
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
        if action.draws:  # the cache holds the reactions to all draws, but does not say which is which
            return state + option.change + self._react(key, action, 0)[0]
        return state + option.change + (option.reactions.get(key) or self._react(key, action, 0))[0]

    def step(self, state: State, action: Action) -> State:
        """Returns the state after ``action``, which must be possible in ``state``. Raises ``HandlerFailed``."""
        option = next(option for option in self.options(state) if option.action == action.event)
        return self.take(state, option._replace(action=action))

    def checked_step(self, state: State) -> tuple[str, State]:
        """Returns the step violation in ``state`` ("" if there is none), and ``state`` with that component cleared."""
        shift = self._past_shift + WIDTH
        number = state >> shift
        return (self._step_violations.values[number], state - (number << shift)) if number else ("", state)

    def _key(self, state: State, option: Option) -> int:
        """Returns the bits of ``state`` on which a reaction depends.

        Starting at the lowest bit, these are the peer's outbox, its local state and, if a step can change it,
        ``Past``. Each takes ``WIDTH`` bits.
        """
        key = state >> option.shift & PEER_MASK
        return key | state >> self._past_shift << 2 * WIDTH if self.with_history or self.raft_past else key

    def expand(self, states: Iterable[State], first: int, tree: Tree, any_order: bool) -> None:
        """Adds the unseen successors of ``states`` to ``tree``. Raises ``HandlerFailed``.

        ``first`` is the tree index of the first of ``states``. Entries of -1 are skipped: the search uses -1 to mark a
        state that it has already seen with the same memory of the invariants.

        ``any_order`` means that two events at different peers lead to the same state in either order. This enables an
        optimisation known as *sleep sets*. Suppose that a delivery to ``a`` is tried first, and an event at ``b``
        second. In the state after the event at ``b``, the delivery *sleeps*: it is not tried, because the opposite
        order reaches the same state first. It sleeps until an event happens at ``a``. This skips most events without
        missing any state.
        """
        # For speed, this loop uses local variables and inlines its calls: ``key`` is the result of ``_key``, and
        # ``after`` is the result of ``take``.
        left_shift, plans, past_key = self._left_shift, self._plans, 0
        with_past = self.with_history or self.raft_past is not None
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
            if with_past:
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
                            parents.append(place)  # ``add``, inlined because nearly all states are found here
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

    # Components, which are numbered on first use.

    def _encode_peer(self, side: Side, local: int, queues: Queues) -> int:
        """Returns the encoding of a peer's two components. For a new local state, also caches its timers."""
        if local not in side.timers:
            due = () if side.peer in self.down else self.model.timers(local)
            self._free_timers |= any(not cost for _, cost in due)
            side.timers[local] = [self._option(cost, action) for action, cost in due]
        return self._encode(side.outboxes.number_of(queues, queues), side.shift) + self._encode(
            local, side.shift + WIDTH
        )

    def _encode(self, number: int, shift: int) -> int:
        """Returns the encoding of one of a peer's components, including its noise.

        The noise is scaled so that its sum over all components fits into ``NOISE`` bits.
        """
        return (number << shift) + hash((number, shift, number)) % ((1 << NOISE - 1) // len(self._sides))

    def _find_deliveries(self, side: Side, outbox: int) -> tuple[Delivery, ...]:
        """Returns the messages in an outbox that can arrive next, and caches them in ``side.deliveries``."""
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
        """Returns the sleep bit for a delivery to the peer with the index ``receiver``.

        If that peer has no bits left, the result is 0, and the delivery never sleeps.
        """
        bits = self._sides[receiver].bits
        used = len(bits.values)
        free_bit = 1 << SLEEP_BITS * receiver + used if used < SLEEP_BITS else 0
        key = delivery.sender if self.ordered else delivery  # on an ordered link, only one message can arrive next
        bit: int = bits.values[bits.number_of(key, free_bit)]
        return bit

    def _react(self, key: int, action: Action, place: int) -> tuple[int, ...]:
        """Computes and caches a peer's reactions to ``action``, one per outcome. Raises ``HandlerFailed``.

        If ``action`` specifies its draws, only the matching reaction is returned, and it is not cached.
        """
        side, local = self._sides[self._places[action.peer]], key >> WIDTH & MASK
        queues = side.outboxes.values[key & MASK]
        before, changes = self._encode_peer(side, local, queues), []
        for drawn, outcome in self.model.outcomes(local, action).items():
            if action.draws in ((), drawn.draws):
                if outcome.error:
                    raise HandlerFailed(outcome.error, place, drawn)
                change = self._encode_peer(side, outcome.state, self._with_sent(queues, outcome)) - before
                if self.raft_past or (self.with_history and outcome.calls):
                    past = self._past.values[key >> 2 * WIDTH]
                    later = self._with_raft_facts(self._with_calls(past, outcome.calls), outcome.state)
                    if later is not past:
                        change += self._encode_past(later) - self._encode_past(past)
                if self.checks_steps and action.kind != "restart":  # a crash may lose what is not on the disk
                    change += self._encode_step(local, outcome.state)
                changes.append(change)
        if not action.draws:
            self._reactions[action.handled][key] = tuple(changes)
        return tuple(changes)

    def _encode_step(self, before: int, after: int) -> int:
        """Returns the encoded step violation for a step between two local states, or 0 if there is no violation."""
        changed = changed_entry(committed_entries(self.model.view(before)), self.model.view(after))
        if changed is None:
            return 0
        return self._step_violations.number_of(changed.why, changed.why) << self._past_shift + WIDTH

    def _with_sent(self, queues: Queues, outcome: StepOutcome) -> Queues:
        """Returns the outbox with the messages of ``outcome`` added. The queues of unordered links are kept sorted."""
        if not outcome.sent:
            return queues
        outbox = list(queues)
        for receiver, message in outcome.sent:
            if receiver not in self.down:
                place = self._places[receiver]
                outbox[place] = (*outbox[place], message) if self.ordered else tuple(sorted((*outbox[place], message)))
        return tuple(outbox)

    def _with_calls(self, past: Past, calls: Sequence[tuple[int, int]]) -> Past:
        """Returns ``past`` with one event's requests and responses added, if the history is tracked."""
        return past._replace(history=with_event(past.history, calls, self.exact_order)) if self.with_history else past

    def _with_raft_facts(self, past: Past, local: int) -> Past:
        """Returns ``past`` with the leadership and the commits of a local state added, if those are tracked."""
        record = self.raft_past.extended(past.raft, local) if self.raft_past else past.raft
        return past if record == past.raft else past._replace(raft=record)

    def _encode_past(self, past: Past) -> int:
        return self._past.number_of(past, past) << self._past_shift

    # What the limits still allow.

    def _encode_left(self, left: Left) -> int:
        number = self._left.number_of(left, left)
        while number >= len(self._plans):
            self._plans.append(None)
        return number << self._left_shift

    def _make_plan(self, number: int) -> EventPlan:
        """Computes and caches the events that the ``Left`` with this number allows."""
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

    # Access to the parts of a state.

    def locals(self, state: State) -> dict[str, int]:
        """Returns the number of the local state of each peer that is alive."""
        return {side.peer: state >> side.shift + WIDTH & MASK for side in self._sides if side.peer not in self.down}

    def messages(self, state: State) -> list[tuple[Link, int]]:
        """Returns the link and the number of each message in flight."""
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
        """Returns the part of ``state`` that depends on the path to it."""
        return self._past.values[state >> self._past_shift & MASK]  # type: ignore[no-any-return]

    def without_raft_past(self, states: Sequence[State]) -> list[State]:
        """Returns ``states`` with an empty record of earlier leaders and commits."""
        mask = self.past_mask
        pasts = {state & mask for state in states}
        changes = {bits: self._encode_past(self.past(bits)._replace(raft=0)) - bits for bits in pasts}
        return [state + changes[state & mask] for state in states]

    def remembering(self, state: State, memory: int) -> State:
        """Returns ``state`` with the invariants' memory replaced by ``memory``."""
        past = self.past(state)
        return state + self._encode_past(past._replace(memory=memory)) - self._encode_past(past)


def allowed(model: ProtocolModel, limits: Limits) -> Left:
    """Returns the events that ``limits`` allow at the beginning. This registers each request with the model."""
    asked = limits.requests.items() if isinstance(limits.requests, Mapping) else limits.requests
    asked = [*asked, *limits.voters.items()]
    for peer, _ in asked:
        if peer not in model.peers:
            raise ValueError(f"a request is addressed to {peer!r}, but the peers are {', '.join(model.peers)}")
    requests = tuple(model.request(peer, value) for peer, value in asked)
    return Left(requests, limits.losses, limits.crashes, limits.timers, limits.duplicates)
