"""``settled``: from each state that the search found, the goal can be reached once the faults have ended.

A state from which it cannot be reached is *stuck*. Each stuck state leads into a *trap*: states that all lead to each
other, and nowhere else. Until the faults end, a peer that stays down looks like a slow one, so the search itself need
not know of it."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from itertools import combinations, count
from typing import Final, NamedTuple

from groupkit.experiments.explore.goal import Goal
from groupkit.experiments.explore.judge import Judge
from groupkit.experiments.explore.model import Action
from groupkit.experiments.explore.space import HandlerFailed, Left, Option, Past, Space, State

SHOWN: Final = 6  # events of a trap that are named
FEW: Final = 1_000  # states that are tried at least to reach the goal from one state
OFTEN: Final = 256  # states between two looks at the clock
Steps = dict[State, list[tuple[Action, State]]]  # what can happen in each state, and the state after it


class Undecided(Exception):
    """Too many states follow a state, and the goal is true in none of those that were tried."""


class FailedLater(Exception):
    """A handler raised an exception, in words, at the end of ``way``."""

    def __init__(self, error: str, way: list[Action]) -> None:
        super().__init__(error)
        self.way = way


class Ending(NamedTuple):
    """What goes wrong after the state at ``place`` of a search, and ``way`` from there.

    ``waiting``: each peer that waits, with the number of its state. ``failed``: a handler raised an exception."""

    place: int
    way: list[Action]
    why: str = ""
    waiting: Mapping[str, int] = {}
    failed: bool = False


class Calm:
    """The states after the faults, while the peers in ``down`` stay down.

    All messages and requests arrive. Timers run out without a limit, but only while no message is on its way, or where
    messages would keep them waiting for ever."""

    def __init__(self, before: Judge, goal: Goal, down: Sequence[str] = ()) -> None:
        self._before = old = before.space
        self._goal = goal
        self._space = Space(old.model, old.ordered, "history" in goal.wanted, (*old.down, *down))
        self._judge = Judge(self._space, before.invariants)
        self._rests: dict[int, int] = {}
        self._good: set[State] = set()  # from which the goal can be reached
        self._busy: set[State] = set()  # in which timers do not wait for messages
        self.stops = [Action("stop", peer) for peer in down]
        self.stuck: Steps = {}
        self.traps: dict[State, Sequence[State]] = {}  # of each state that is in one
        self.cleared = 0  # so many first states of the search are good

    def of(self, state: State) -> State:
        """A state of the search, when the faults end."""
        before = self._before
        rest = self._rests.get(state & before.rest_mask)
        if rest is None:
            past = Past(before.past(state).history if "history" in self._goal.wanted else ())
            left = Left(before.left(state).requests, 0, 0, None)
            rest = self._rests[state & before.rest_mask] = self._space.rest(left, past)
        return self._space.adopt(before, state) + rest

    def is_stuck(self, state: State, most: int, between: Callable[[], None]) -> bool:
        """Whether the goal cannot be reached. Raises ``FailedLater``, or ``Undecided`` after ``most`` states."""
        if state in self._good or self._judge.reached(state, self._goal):
            return False
        while state not in self._good and state not in self.stuck:
            try:
                steps = self._follow(state, most, between, broad=False)
            except Undecided:  # one order of messages may go on for ever, though another one ends soon
                if self._follow(state, most, between, broad=True):
                    raise
                return False
            traps = [trap for trap in _traps(steps) if trap[0] not in self.stuck] if steps else []
            unfair = [one for trap in traps if self._starves_a_timer(trap) for one in trap]
            self._busy.update(unfair)
            if not unfair:
                self.traps.update({one: trap for trap in traps for one in trap})
                self.stuck.update({one: steps[one] for one in steps if one not in self.stuck})
        return state in self.stuck

    def _options(self, state: State) -> list[Option]:
        found = self._space.options(state)
        if found and found[0].action.sender and state not in self._busy:  # messages come first
            return [one for one in found if one.action.kind != "timer"]
        return found

    def _starves_a_timer(self, trap: Sequence[State]) -> bool:
        always = set.intersection(*[{one.action for one in self._space.options(state)} for state in trap])
        return bool(always - {one.action for state in trap for one in self._options(state)})

    def _follow(self, first: State, most: int, between: Callable[[], None], broad: bool) -> Steps:
        """All that can follow ``first``, or nothing if it leads to the goal. It goes on with the newest state unless a
        timer led there; if ``broad``, always with the oldest one, and no timer waits."""
        space, good = self._space, self._good
        before: dict[State, tuple[State, Action] | None] = {first: None}
        steps: Steps = {}
        waiting = deque([first])
        while waiting:
            state = waiting.popleft()
            if state in good or self._judge.reached(state, self._goal):
                good.update([state, *[earlier for earlier, _ in _way_back(before, state)]])
                return {}
            if len(before) > most:
                raise Undecided
            steps[state] = []
            if not len(steps) % OFTEN:
                between()
            options = () if state in self.stuck else space.options(state) if broad else self._options(state)
            for option in (one for event in options for one in space.draws(state, event)):
                try:
                    after = space.take(state, option)
                except HandlerFailed as error:
                    way = [error.action, *[action for _, action in _way_back(before, state)]]
                    raise FailedLater(str(error), way[::-1]) from None
                steps[state].append((option.action, after))
                if after not in before:
                    before[after] = state, option.action
                    if after in good:
                        waiting.appendleft(after)
                        break
                    (waiting.append if broad or option.action.kind == "timer" else waiting.appendleft)(after)
        return steps

    def explain(self, state: State, ending: Ending) -> Ending:
        """``ending``, which leads to the stuck ``state``, with who waits there, and what still happens."""
        goal, judge, model = self._goal, self._judge, self._space.model
        names = goal.waiting(judge.nodes(state), judge.more(state, goal.wanted), list(model.peers))
        who = f"{names[0]} waits" if len(names) == 1 else f"{', '.join(names[:-1])} and {names[-1]} wait"
        why = f"{goal.name} can no longer be reached: {who}"
        if state in self.traps:
            again = list(
                dict.fromkeys(model.sentence(step) for one in self.traps[state] for step, _ in self.stuck[one])
            )
            shown = "; ".join(again[:SHOWN]) + (f"; and {len(again) - SHOWN} more" if len(again) > SHOWN else "")
            why += f", and only this happens again and again: {shown}" if again else ", and nothing more can happen"
        return ending._replace(why=why, waiting={name: self._space.locals(state)[name] for name in names})


def _way_back(before: Mapping[State, tuple[State, Action] | None], state: State) -> Iterator[tuple[State, Action]]:
    while (step := before[state]) is not None:
        yield step
        state = step[0]


def _flood(first: State, edges: Mapping[State, Iterable[State]], seen: set[State]) -> list[State]:
    """The states that ``first`` leads to, itself included, without passing those that are ``seen``. Adds them there."""
    found = [first]
    seen.add(first)
    for state in found:
        for after in edges[state]:
            if after not in seen:
                seen.add(after)
                found.append(after)
    return found


def _traps(steps: Steps) -> Iterator[list[State]]:
    """Floods against the direction of the steps cannot enter a trap, so one begins in each, and the last one does."""
    forward = {state: [after for _, after in found] for state, found in steps.items()}
    back: dict[State, list[State]] = {state: [] for state in steps}
    for state, found in forward.items():
        for after in found:
            back[after].append(state)
    seen: set[State] = set()
    sources = [_flood(state, back, seen)[0] for state in steps if state not in seen]
    seen = set()
    for state in reversed(sources):
        if state not in seen:
            _flood(state, back, seen)
            yield _flood(state, forward, set())


class Settling:
    """Looks for the shortest way into a trap, with up to ``down`` peers that stay down; if ``early``, only to a state
    that is stuck. ``undecided``: the first state behind which ``most`` states were tried in vain."""

    def __init__(self, judge: Judge, goal: Goal, down: int, early: bool) -> None:
        self._judge = judge
        self._goal = goal
        self._alive = [peer for peer in judge.space.model.peers if peer not in judge.space.down]
        self._down = min(down, len(self._alive) - 1)
        self._early = early
        self._calms: dict[Collection[str], Calm] = {}
        self.most = 0
        self.undecided: Ending | None = None

    def run(self, states: Sequence[State], levels: Sequence[range], between: Callable[[], None]) -> Ending | None:
        """``levels``: the places of the ``states`` that take no step, one step, and so on. What an earlier call has
        found out is not tried again."""
        self.undecided = None
        searches: list[Iterator[Ending | None]] = []
        for steps in count():  # to stop a peer is a step, too
            for down in combinations(self._alive, steps) if steps <= self._down else ():
                if down not in self._calms:
                    self._calms[down] = Calm(self._judge, self._goal, down)
                searches.append(self._search(self._calms[down], states, levels, between))
            if not searches:
                break
            for search in list(searches):
                try:
                    if ending := next(search):
                        return ending
                except StopIteration:
                    searches.remove(search)
        return None

    def _search(
        self, calm: Calm, states: Sequence[State], levels: Sequence[range], between: Callable[[], None]
    ) -> Iterator[Ending | None]:
        """Breadth first through the stuck states. Yields what it finds with no step, with one step, and so on."""
        ways: dict[State, Ending] = {}
        seen: set[State] = set()
        waiting = deque(levels)
        while waiting or ways:
            for place in waiting.popleft() if waiting else ():
                if place < calm.cleared:
                    continue
                most = FEW if self.undecided else self.most  # it cannot hold any more, but a small trap says more
                try:
                    if states[place] >= 0 and calm.is_stuck(state := calm.of(states[place]), most, between):
                        ways[state] = Ending(place, calm.stops)
                    elif place == calm.cleared:
                        calm.cleared += 1
                except FailedLater as error:
                    yield Ending(place, [*calm.stops, *error.way], str(error), failed=True)
                except Undecided:  # most of the later states would take as long
                    self.undecided = self.undecided or Ending(place, calm.stops)
                    waiting.clear()
                    break
                if not place % OFTEN:
                    between()
            yield next((calm.explain(one, ways[one]) for one in ways if self._early or one in calm.traps), None)
            seen.update(ways)
            ways = {
                after: Ending(ending.place, [*ending.way, action])
                for state, ending in ways.items()
                for action, after in calm.stuck[state]
                if after not in seen
            }
