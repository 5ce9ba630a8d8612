"""One moment of a run by hand: its state, what is broken in it, and what can happen next."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import count, product
from typing import Final, NamedTuple

from groupkit.cluster.invariants import fallen, name_of
from groupkit.experiments.explore.invariants import Invariants
from groupkit.experiments.explore.judge import Judge
from groupkit.experiments.explore.liveness.goal import Goal
from groupkit.experiments.explore.liveness.settle import Calm, Ending, FailedLater, Undecided
from groupkit.experiments.explore.models.model import Action, Limits, Model
from groupkit.experiments.explore.search import Subject, new_judge
from groupkit.experiments.explore.space import HandlerFailed, Left, Space, State

PROPERTIES: Final = {  # the invariants of groupkit's Raft, as figure 3 of the paper names them
    "one_leader_a_term": "Election Safety",
    "committed_entries_equal": "State Machine Safety",
    "leader_has_committed_entries": "Leader Completeness",
}


class Effect(NamedTuple):
    """One thing that a step did. ``kind``: state, message, lost, timer, answer, refusal, print or error."""

    kind: str
    text: str


class Position(NamedTuple):
    """The state after ``actions``; ``sentence`` has the last of them in words.

    ``verdicts``: for each invariant, why it does not hold, and what it remembers. ``violation``: the first one on the
    way here. ``error``: the exception that ended the last step; then ``state`` is the one before it."""

    judge: Judge
    state: State
    verdicts: Sequence[tuple[str, int]]
    actions: tuple[Action, ...] = ()
    sentence: str = ""
    choices: Mapping[str, Action] = {}
    violation: str = ""
    error: str = ""

    def own(self, peer: str) -> int:
        """The number of the own state of a peer that is alive."""
        return self.judge.space.locals(self.state)[peer]


class Board:
    """Makes the positions of a protocol, in which ``left`` may happen, and ``limits.down`` peers may stay down."""

    def __init__(self, model: Model, subject: Subject, limits: Limits, left: Left) -> None:
        self.model = model
        self.subject = subject
        self.limits = limits
        self.left = left
        self.checks = limits.invariants or model.invariants
        self.goal = None if limits.settled is None else Goal(limits.settled)
        self._each = [Invariants([check], model.shared) for check in self.checks]
        self._calms: dict[Judge, Calm] = {}

    def titled(self, text: str) -> str:
        """The name of an invariant, or a violation, with the name that Raft's property has in the paper."""
        name, space, rest = text.partition(" ")
        built_in = [name_of(check) for check in self.checks if check in self.model.invariants]
        return PROPERTIES.get(name, name) + space + rest if name in built_in else text

    def warnings(self) -> Iterable[str]:
        """What may hide a violation from a search, in sentences."""
        return self.model.warnings([*self.limits.invariants, *filter(None, [self.limits.settled])])

    def first(self) -> Position:
        """The position at the beginning."""
        judge = new_judge(self.model, self.subject, self.limits, ())
        try:
            state = judge.space.started((), self.left)
        except HandlerFailed as error:
            raise ValueError(f"there is no first step, since {error}") from None
        return self._judged(Position(judge, state, [("", 0)] * len(self.checks)))

    def after(self, before: Position, action: Action) -> Position:
        """The position after one of the choices."""
        judge, space, state = before.judge, before.judge.space, before.state
        sentence = next(text for text, one in before.choices.items() if one == action)
        moved = before._replace(actions=(*before.actions, action), sentence=sentence, choices={})
        try:
            if action.kind == "start":
                state = space.started(moved.actions, self.left)
            elif action.kind == "stop":
                fewer = Space(self.model, space.ordered, space.with_history, (*space.down, action.peer))
                judge = Judge(fewer, judge.invariants)
                state = fewer.adopt(space, state) + fewer.rest(space.left(state), space.past(state))
            else:
                state = space.step(state, action)
        except HandlerFailed as error:
            return moved._replace(error=str(error), violation=before.violation or str(error))
        return self._judged(moved._replace(judge=judge, state=state))

    def open_starts(self, position: Position) -> list[Iterable[Action]]:
        """The starts of each peer whose first draws are not chosen yet."""
        chosen = {action.peer for action in position.actions if action.kind == "start"}
        return [found for peer, found in self.model.begin().items() if peer not in chosen and next(iter(found)).draws]

    def origins(self, position: Position) -> Iterator[tuple[list[Action], State]]:
        """Where a search from this position begins. Raises ``HandlerFailed``."""
        for starts in product(*self.open_starts(position)):
            all_starts = [*position.actions, *starts]
            yield list(starts), position.judge.space.started(all_starts, self.left) if starts else position.state

    def _judged(self, position: Position) -> Position:
        """``position`` with its verdicts and its choices."""
        if starts := self.open_starts(position):
            return position._replace(choices=self._named(action for found in starts for action in found))
        judge, space = position.judge, position.judge.space
        why, state = judge.check(position.state)
        nodes, more = judge.nodes(state), judge.more(state, judge.invariants.wanted)
        verdicts = [
            (fallen(one.of_history[0], nodes, {"history": more["history"]}), 0)
            if one.of_history
            else one.broken(nodes, more, memory)
            for one, (_, memory) in zip(self._each, position.verdicts)
        ]
        actions = [one.action for option in space.options(state) for one in space.draws(state, option)]
        if len(space.down) < self.limits.down:
            actions += [Action("stop", peer) for peer in space.locals(state)]
        violation = position.violation or why
        return position._replace(state=state, verdicts=verdicts, choices=self._named(actions), violation=violation)

    def _named(self, actions: Iterable[Action]) -> dict[str, Action]:
        """By their sentences. Equal ones are numbered: long values are cut short, and a request may be made twice."""
        found: dict[str, Action] = {}
        for action in actions:
            text = self.model.sentence(action)
            if text in found:
                text = next(other for number in count(2) if (other := f"{text} ({number})") not in found)
            found[text] = action
        return found

    def stuck(self, position: Position, most: int) -> str | None:
        """Why the goal cannot be reached any more; an empty text if it can; None if ``most`` states do not show it."""
        if self.goal is None or position.error or self.open_starts(position):
            return None
        if position.judge not in self._calms:
            self._calms[position.judge] = Calm(position.judge, self.goal)
        calm = self._calms[position.judge]
        state = calm.of(position.state)
        try:
            trap = None
            if not (calm.is_stuck(state, most, lambda: None) or (trap := calm.lost(state, most, lambda: None))):
                return ""
            return "; but ".join([calm.explain(state, Ending(0, []), trap).why, *self.model.samples()])
        except FailedLater as error:
            return f"on the way to {self.goal.name}, {error}"
        except Undecided:
            return None
