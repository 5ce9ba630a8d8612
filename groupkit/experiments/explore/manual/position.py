"""Computes the positions of ``Stepping``, in which the user chooses each event of a protocol by hand.

The names come from board games. A ``Position`` is an immutable record of a state, its violations, and the possible next
events. ``Stepping`` calls ``Board.first`` once and ``Board.after`` for each step, and keeps the positions for undo.

The work is done by parts of the model checker. A ``Space`` encodes each state as one ``int`` and computes its
successors, and a ``Judge`` checks the invariants in it. The *goal* is the user's ``settled`` function, which must
remain reachable.

A *draw* is a call to ``self.random``, whose result the user also chooses. If a peer makes a draw when it starts, that
start is a step of its own. While such a start is *open* (not chosen yet), no other event is offered and nothing is
checked.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial
from itertools import count, product
from typing import NamedTuple

from groupkit.cluster.invariant_checks.invariants import name_of
from groupkit.experiments.explore.judge import Judge
from groupkit.experiments.explore.liveness.goal import Goal
from groupkit.experiments.explore.liveness.settle import Calm, Ending
from groupkit.experiments.explore.liveness.timed import FailedLater, TooManyStates
from groupkit.experiments.explore.models.model import Action, Limits, ProtocolModel
from groupkit.experiments.explore.search import Subject, new_judge
from groupkit.experiments.explore.space import HandlerFailed, Left, State
from groupkit.invariants import PROPERTIES, RAFT_SAFETY


class Effect(NamedTuple):
    """A description of one effect of a step.

    ``kind`` is "state", "message", "lost", "timer", "answer", "refusal", "print" or "error".
    """

    kind: str
    text: str


class Position(NamedTuple):
    """One point in a manual run: the state after ``actions``."""

    judge: Judge  # holds the space to which ``state`` belongs; replaced when a peer is stopped
    state: State
    # For each invariant: (its violation or "", the number of the invariants' memory). See ``invariants.py``.
    verdicts: Sequence[tuple[str, int]]
    actions: tuple[Action, ...] = ()
    sentence: str = ""  # the description of the last action
    choices: Mapping[str, Action] = {}  # the possible next actions, keyed by their descriptions
    violation: str = ""  # the first violation on the path to this position
    error: str = ""  # the exception that ended the last step; if set, ``state`` is the state before that step

    def local_state(self, peer: str) -> int:
        """Returns the number of the local state of a peer that is alive."""
        return self.judge.space.locals(self.state)[peer]


class Board:
    """Creates the positions of a manual run.

    ``left`` specifies the requests, and how many losses, crashes and timers the run may have. Up to ``limits.down``
    peers may stay down.
    """

    def __init__(self, model: ProtocolModel, subject: Subject, limits: Limits, left: Left) -> None:
        self.model = model
        self.subject = subject
        self.limits = limits
        self.left = left
        self.checks = limits.checks(model)
        self.goal = None if limits.settled is None else Goal(limits.settled)
        self._calms: dict[Judge, Calm] = {}  # the cache of ``why_goal_unreachable``

    def titled(self, text: str) -> str:
        """If ``text`` begins with the name of a built-in Raft invariant, replaces that with its name in the paper."""
        name, space, rest = text.partition(" ")
        built_in = [name_of(check) for check in self.checks if check in RAFT_SAFETY]
        return PROPERTIES.get(name, name) + space + rest if name in built_in else text

    def warnings(self) -> Iterable[str]:
        """Returns sentences about what may hide a violation from a search."""
        return self.model.gaps([*self.limits.invariants, *filter(None, [self.limits.settled])])

    def first(self) -> Position:
        """Returns the initial position."""
        judge = new_judge(self.model, self.subject, self.limits, ())
        try:
            state = judge.space.started((), self.left)
        except HandlerFailed as error:
            raise ValueError(f"there is no first step, since {error}") from None
        return self._judged(Position(judge, state, [("", 0)] * len(self.checks)))

    def after(self, before: Position, action: Action) -> Position:
        """Returns the position after ``action``, which is one of the choices of ``before``."""
        judge, space, state = before.judge, before.judge.space, before.state
        sentence = next(text for text, choice in before.choices.items() if choice == action)
        moved = before._replace(actions=(*before.actions, action), sentence=sentence, choices={})
        try:
            if action.kind == "start":  # rebuild the initial state with all the starts chosen so far
                state = space.started(moved.actions, self.left)
            elif action.kind == "stop":
                space, state = space.stopped(state, action.peer)
                judge = Judge(space, judge.invariants)
            else:
                state = space.step(state, action)
        except HandlerFailed as error:
            return moved._replace(error=str(error), violation=before.violation or str(error))
        return self._judged(moved._replace(judge=judge, state=state))

    def open_starts(self, position: Position) -> list[Iterable[Action]]:
        """Returns the possible starts of each peer whose start involves draws and has not been chosen yet."""
        chosen = {action.peer for action in position.actions if action.kind == "start"}
        # ``begun`` has the possible "start" actions of each peer. A start's ``draws`` is empty if no draw matters.
        begun = self.model.begin()
        return [starts for peer, starts in begun.items() if peer not in chosen and next(iter(starts)).draws]

    def origins(self, position: Position) -> Iterator[tuple[list[Action], State]]:
        """Yields the states in which the search for a hint begins, each with the steps from ``position`` to it.

        That is the position's own state, or one state for each combination of open starts. Raises ``HandlerFailed``.
        """
        for starts in product(*self.open_starts(position)):
            all_starts = [*position.actions, *starts]
            yield list(starts), position.judge.space.started(all_starts, self.left) if starts else position.state

    def _judged(self, position: Position) -> Position:
        """Returns ``position`` with its verdicts and its choices filled in."""
        if open_starts := self.open_starts(position):
            return position._replace(choices=self._named(action for starts in open_starts for action in starts))
        judge, space = position.judge, position.judge.space
        reasons, state = judge.check_each(position.state)  # the returned state includes the invariants' new memory
        actions = [drawn.action for option in space.options(state) for drawn in space.draws(state, option)]
        # A "stop" takes a peer down permanently. ``space.stops`` counts the peers that earlier steps have stopped.
        if space.stops < self.limits.down:
            actions += [Action("stop", peer) for peer in space.locals(state)]
        # Rewrite "(called 2.0, returned 3.0)" in the texts as "(called in step 3, answered in step 5)".
        with_steps = partial(
            self.model.with_steps,
            way=position.actions,
            of_history=judge.invariants.of_history,
            exact_order=space.exact_order,
        )
        violation = position.violation or with_steps(next(filter(None, reasons.values()), ""))
        verdicts = [(with_steps(reasons[id(check)]), space.past(state).memory) for check in self.checks]
        return position._replace(state=state, verdicts=verdicts, choices=self._named(actions), violation=violation)

    def _named(self, actions: Iterable[Action]) -> dict[str, Action]:
        """Returns the actions keyed by their descriptions.

        Duplicate descriptions are numbered. They can occur because long values are truncated, or because the same
        request is made twice.
        """
        named: dict[str, Action] = {}
        for action in actions:
            text = self.model.sentence(action)
            if text in named:
                text = next(other for number in count(2) if (other := f"{text} ({number})") not in named)
            named[text] = action
        return named

    def why_goal_unreachable(self, position: Position, most: int) -> str | None:
        """Returns why the goal is unreachable, "" if it is reachable, or None if ``most`` states are too few to tell.

        It asks a ``Calm``, which is the system after all faults have ended. The goal is unreachable if no order of
        events reaches it (``is_stuck``), or if several runs with real timer durations all end in an endless cycle
        (``certain_trap``). The result is also None if there is no goal, after an exception, and while a start is open.
        """
        if self.goal is None or position.error or self.open_starts(position):
            return None
        if position.judge not in self._calms:
            self._calms[position.judge] = Calm(position.judge, self.goal)
        calm = self._calms[position.judge]
        state = calm.adopt(position.state)
        try:
            trap = None
            if not calm.is_stuck(state, most, poll=lambda: None):
                trap = calm.certain_trap(state, most, poll=lambda: None)
                if trap is None:
                    return ""
            return "; but ".join([calm.explain(state, Ending(place=0, way=[]), trap).why, *self.model.samples()])
        except FailedLater as error:
            return f"on the way to {self.goal.name}, {error}"
        except TooManyStates:
            return None
