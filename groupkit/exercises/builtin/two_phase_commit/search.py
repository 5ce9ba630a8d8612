"""Searches the ways in which a transaction can unfold, for one that leads to a wrong decision.

``explore`` tracks which messages are in flight, so each lost or copied message multiplies its states, and it gives up
on many solutions before it has combined a few faults. This search tracks only which messages *have been sent*. Each of
them may arrive at any time, any number of times, or never, which covers all losses, copies, delays and partitions.

Sending a message therefore only adds possibilities, which keeps the search small in two ways:

- A state is skipped if an earlier one has the same nodes, has sent at least its messages, and has used no others.
- If a message makes its receiver send something new without changing the receiver, it is delivered immediately.

Three kinds of event are called *faults* here: a crash, a timeout, and a copy of a message that changes its receiver
again. All states with n faults are searched before those with n + 1. The steps to a wrong decision thus contain few
faults, and a search that reaches its limit has still tried the small combinations, even if a node counts its messages.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Sequence
from functools import cache, reduce
from itertools import chain
from operator import itemgetter
from typing import Any, Final, NamedTuple

from groupkit.experiments.explore.models.model import Action, ProtocolModel, StepOutcome

MAX_FAULTS: Final = 6
# These limits count work instead of seconds, so that a mark does not depend on the speed of the computer.
MAX_STATES: Final = 10_000
MAX_HANDLER_CALLS: Final = 3_000


class _Move(NamedTuple):
    """An event at one peer, and its outcome."""

    step: Action
    peer_index: int
    node: int  # the model's number for the peer's next local state
    sent: int  # the bits of the messages that the peer sends
    changes_decision: bool
    used: int  # the bit of the delivered message, if that message changes the peer; otherwise 0


class _Moves(NamedTuple):
    """The events that are possible at one peer, or at all of them."""

    replies: list[_Move]  # the deliveries that leave the peer unchanged, so that it can only send something
    changes: list[_Move]  # the other deliveries, and the request
    faults: list[_Move]  # the timers and the crash


class _State(NamedTuple):
    """A state of the whole system, and the move that has led to it."""

    nodes: tuple[int, ...]  # the model's number for the local state of each peer
    sent: int  # the bits of all messages that have been sent
    used: int = 0  # the bits of the messages that have changed their receivers
    is_requested: bool = False  # whether the client's request has arrived
    parent: _State | None = None
    move: _Move | None = None

    def after(self, move: _Move) -> _State:
        """Returns the state after this move."""
        step, index, node, sent, _, used = move
        nodes = (*self.nodes[:index], node, *self.nodes[index + 1 :])
        is_requested = self.is_requested or step.kind == "request"
        return _State(nodes, self.sent | sent, self.used | used, is_requested, self, move)

    def steps(self) -> list[Action]:
        """Returns the events that lead to this state."""
        steps, state = [], self
        while state.parent and state.move:
            steps.append(state.move.step)
            state = state.parent
        return steps[::-1]


class TransactionSearch:
    """A search of the transactions in which the client sends ``request``.

    ``is_wrong`` receives all nodes before and after a step that changes a decision, and judges that step.
    """

    def __init__(
        self, model: ProtocolModel, request: Action, is_wrong: Callable[[Sequence[Any], Sequence[Any]], bool]
    ) -> None:
        self.faults_tried = -1  # every state with at most this many faults has been searched
        self._model = model
        self._request = request
        self._is_wrong = is_wrong
        self._bits: dict[Action, int] = {}  # a bit for each different message, keyed by the event that delivers it
        self._inboxes = dict.fromkeys(model.peers, 0)  # the bits of all messages to each peer
        self._seen: dict[tuple[tuple[int, ...], bool], list[_State]] = defaultdict(list)
        self._visited = 0
        self._moves_of_peer = cache(self._find_moves)

        self._starts = model.starts([])
        outcomes = {start.peer: model.outcome(-1, start) for start in self._starts}
        sent = sum(self._bits_of(peer, outcome) for peer, outcome in outcomes.items())
        self._first = _State(tuple([outcome.state for outcome in outcomes.values()]), sent)

    def run(self) -> list[Action]:
        """Returns the steps to a wrong decision, in a form that a live cluster can replay, or an empty list."""
        with_next_fault = [self._first]
        for faults in range(MAX_FAULTS + 1):
            queue, with_next_fault = with_next_fault, []
            for state in queue:  # The queue grows during this loop.
                if self._has_wrong_decision(state):
                    drawn_starts = [start for start in self._starts if start.draws]
                    return self._with_copies([*drawn_starts, *self._shortened(state.steps())])
                if not self._visit(state):
                    continue
                if self._visited > MAX_STATES or len(self._model.known) > MAX_HANDLER_CALLS:
                    return []
                moves = self._moves(state)
                if new_replies := [move for move in moves.replies if move.sent & ~state.sent]:
                    queue.append(reduce(_State.after, new_replies, state))
                    continue
                queue += [state.after(move) for move in moves.changes if not move.used & state.used]
                if faults < MAX_FAULTS:
                    copies = [move for move in moves.changes if move.used & state.used]
                    with_next_fault += map(state.after, [*copies, *moves.faults])
            self.faults_tried = faults
        return []

    def _has_wrong_decision(self, state: _State) -> bool:
        if not (state.parent and state.move and state.move.changes_decision):
            return False
        view = self._model.view
        return self._is_wrong([*map(view, state.parent.nodes)], [*map(view, state.nodes)])

    def _visit(self, state: _State) -> bool:
        """Marks a state as searched. Returns False if an earlier state already allows everything that it allows."""
        earlier = self._seen[state.nodes, state.is_requested]
        for other in earlier:
            if not state.sent & ~other.sent and not other.used & ~state.used:
                return False
        earlier.append(state)
        self._visited += 1
        return True

    def _moves(self, state: _State) -> _Moves:
        """Returns the events that are possible in a state."""
        moves = _Moves([], [], [])
        for peer, node in zip(self._model.peers, state.nodes, strict=True):
            if peer == self._request.peer and not state.is_requested:
                moves.changes.extend(self._react(node, [self._request]))
            replies, changes, faults = self._moves_of_peer(peer, node, state.sent & self._inboxes[peer])
            moves.replies.extend(replies)
            moves.changes.extend(changes)
            moves.faults.extend(faults)
        return moves

    def _find_moves(self, peer: str, node: int, inbox: int) -> _Moves:
        """Returns the events that are possible at one peer. ``inbox`` holds the bits of the messages to it."""
        deliveries = self._react(node, [delivery for delivery, bit in self._bits.items() if bit & inbox])
        timers = [timer for timer, _ in self._model.timers(node)]
        return _Moves(
            replies=[move for move in deliveries if move.node == node],
            changes=[move for move in deliveries if move.node != node],
            faults=self._react(node, [*timers, Action("restart", peer)]),
        )

    def _react(self, node: int, events: Iterable[Action]) -> list[_Move]:
        """Returns a move for each outcome of each event. An event has several if its handler draws random numbers."""
        model, moves = self._model, []
        for event in events:
            for step, outcome in model.outcomes(node, event).items():
                changes_decision = model.view(outcome.state).decision != model.view(node).decision
                sent = self._bits_of(event.peer, outcome)
                used = self._bits.get(event, 0) if outcome.state != node else 0
                moves.append(_Move(step, model.peers.index(event.peer), outcome.state, sent, changes_decision, used))
        return moves

    def _bits_of(self, sender: str, outcome: StepOutcome) -> int:
        """Returns the bits of the messages that an event has sent, and assigns a bit to each new message."""
        bits = 0
        for delivery in _deliveries(sender, outcome):
            bit = self._bits.setdefault(delivery, 1 << len(self._bits))
            self._inboxes[delivery.peer] |= bit
            bits |= bit
        return bits

    def _shortened(self, steps: list[Action]) -> list[Action]:
        """Removes each step without which the others still lead to a wrong decision."""
        for index in reversed(range(len(steps))):
            fewer = [*steps[:index], *steps[index + 1 :]]
            if self._ends_wrongly(fewer):
                steps = fewer
        return steps

    def _ends_wrongly(self, steps: Sequence[Action]) -> bool:
        """Whether all of these steps are possible, and the last one makes a wrong decision."""
        state = self._first
        for step in steps:
            move = next((move for move in chain(*self._moves(state)) if move.step == step), None)
            if move is None:
                return False
            state = state.after(move)
        return self._has_wrong_decision(state)

    def _with_copies(self, steps: list[Action]) -> list[Action]:
        """Marks a delivery as "repeat" if its message must stay in flight for a later step."""
        marked = list(steps)
        in_flight: Counter[Action] = Counter()
        latest_index: dict[Action, int] = {}
        for number, step, outcome in self._model.outcomes_along(steps):
            if step.kind == "deliver":
                if in_flight[step.event]:
                    in_flight[step.event] -= 1
                else:
                    index = latest_index[step.event]
                    marked[index] = steps[index]._replace(kind="repeat")
                latest_index[step.event] = number - 1
            in_flight.update(_deliveries(step.peer, outcome))
        return marked


def _deliveries(sender: str, outcome: StepOutcome) -> list[Action]:
    """Returns the events that deliver the messages of ``outcome``, sorted because a handler may iterate over a set."""
    by_receiver = sorted(outcome.sent, key=itemgetter(0))
    return [Action("deliver", receiver, message, sender) for receiver, message in by_receiver]
