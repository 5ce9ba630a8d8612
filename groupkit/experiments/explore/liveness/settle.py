"""``settled``: from each state that the search found, the goal can be reached once the faults have ended.

A state from which it cannot be reached is *stuck*. Each stuck state leads into a *trap*: states that all lead to each
other, and nowhere else. Until the faults end, a peer that stays down looks like a slow one, so the search itself need
not know of it.

Where the way to the goal begins with a timer, a run in which timers take their time must reach the goal, too."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import combinations, count
from random import Random
from typing import Final, NamedTuple

from groupkit.experiments.explore.judge import Judge
from groupkit.experiments.explore.liveness.goal import Goal
from groupkit.experiments.explore.liveness.timed import AHEAD, TimedRun, Trap, way_back
from groupkit.experiments.explore.liveness.timed import FailedLater as FailedLater
from groupkit.experiments.explore.liveness.timed import Undecided as Undecided
from groupkit.experiments.explore.models.model import Action
from groupkit.experiments.explore.space import HandlerFailed, Left, Option, Past, Space, State

SHOWN: Final = 6  # events of a trap that are named
FEW: Final = 1_000  # states that are tried at least to reach the goal from one state
OFTEN: Final = 256  # states between two looks at the clock
RUNS: Final = 4  # timed runs from the beginning
TRIES: Final = 8  # timed runs that must all miss the goal before a step by hand counts as the one that lost it
Steps = dict[State, list[tuple[Action, State]]]  # what can happen in each state, and the state after it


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
        self._random = Random(0)
        self._by_timer: set[State] = set()  # good ones whose way to the goal begins with a timer
        self.unconfirmed: dict[State, int] = {}  # those of them that the search has found, with their places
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

    def note(self, state: State, place: int) -> None:
        """The search has this good state at ``place``. It also has those after each request, and they are enough."""
        if state in self._by_timer:
            if all(request.peer in self._space.down for request in self._space.left(state).requests):
                self.unconfirmed.setdefault(state, place)
            self._by_timer.remove(state)

    def timed(self, state: State, most: int, between: Callable[[], None], ahead: int = 0) -> Trap | None:
        """The trap in which a ``TimedRun`` ends. Raises ``FailedLater`` or ``Undecided``."""

        def stuck(one: State) -> bool:
            with suppress(Undecided, FailedLater):  # the run goes on, and finds out itself
                return self.is_stuck(one, FEW, between)
            return False

        run = TimedRun(self._space, state, self._random, stuck)
        return run.trap(lambda one: self._judge.reached(one, self._goal), most, ahead, between)

    def lost(self, state: State, most: int, between: Callable[[], None]) -> Trap | None:
        """The same if several runs all end in one. It does not depend on earlier calls."""
        self._random.seed(0)
        trap = None
        for _ in range(TRIES if any(self._space.model.seconds.values()) else 0):
            if (trap := self.timed(state, most, between)) is None or not trap.again:  # another order does not end there
                return None
        return trap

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
                back = dict(way_back(before, state))
                self._by_timer.update([earlier for earlier, action in back.items() if action.kind == "timer"])
                good.update([state, *back])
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
                    way = [error.action, *[action for _, action in way_back(before, state)]]
                    raise FailedLater(str(error), way[::-1]) from None
                steps[state].append((option.action, after))
                if after not in before:
                    before[after] = state, option.action
                    if after in good:
                        waiting.appendleft(after)
                        break
                    (waiting.append if broad or option.action.kind == "timer" else waiting.appendleft)(after)
        return steps

    def explain(self, state: State, ending: Ending, trap: Trap | None = None) -> Ending:
        """``ending``, which leads to the stuck ``state``, with who waits there, and what still happens."""
        goal, judge, model = self._goal, self._judge, self._space.model
        names = goal.waiting(judge.nodes(state), judge.more(state, goal.wanted), list(model.peers))
        who = f"{names[0]} waits" if len(names) == 1 else f"{', '.join(names[:-1])} and {names[-1]} wait"
        why = f"{goal.name} can no longer be reached: {who}"
        if trap is None and state in self.traps:
            trap = Trap(state, again=[step for one in self.traps[state] for step, _ in self.stuck[one]])
        if trap is not None:
            again, put_off = _listed(map(model.sentence, trap.again)), _listed(map(model.sentence, trap.put_off))
            why += f", and only this happens again and again: {again}" if again else ", and nothing more can happen"
            why += f". This is put off each time: {put_off}" if put_off else ""
        return ending._replace(why=why, waiting={name: self._space.locals(state)[name] for name in names})


def _listed(sentences: Iterable[str]) -> str:
    found = list(dict.fromkeys(sentences))
    return "; ".join(found[:SHOWN]) + (f"; and {len(found) - SHOWN} more" if len(found) > SHOWN else "")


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

    def confirm(
        self, firsts: Sequence[State], between: Callable[[], None], live: Callable[[Ending, Goal], bool]
    ) -> Ending | None:
        """After ``run`` has found nothing: what goes wrong if timers take their time. ``live`` asks a live cluster
        whether it reaches the goal, for a model that does not know the seconds of its timers."""
        for calm, state, place, ahead in self._doubtful(firsts):
            ending = Ending(place, calm.stops)
            try:
                if not self._judge.space.model.seconds:
                    between()
                    if not live(ending, self._goal):
                        raise Undecided
                elif self._early:
                    if trap := calm.lost(state, self.most, between):
                        return calm.explain(state, ending, trap)
                elif trap := calm.timed(state, self.most, between, ahead):
                    return calm.explain(trap.state, Ending(place, [*calm.stops, *trap.way]), trap)
            except FailedLater as error:
                return Ending(place, [*calm.stops, *error.way], str(error), failed=True)
            except Undecided:
                self.undecided = ending
                break
        return None

    def _doubtful(self, firsts: Sequence[State]) -> Iterator[tuple[Calm, State, int, int]]:
        """The states that need a timed run, each with its place, and with the events that the run takes at least."""
        for calm in self._calms.values():
            for state, place in list(calm.unconfirmed.items()):
                yield calm, state, place, 0
                del calm.unconfirmed[state]
        # The goal may be true only because the timers that start the protocol lie behind the limit.
        if not self._early and any(self._judge.space.model.seconds.values()):
            places = [place for place, state in enumerate(firsts) if state >= 0]
            for place in Random(0).choices(places, k=RUNS):
                yield self._calms[()], self._calms[()].of(firsts[place]), place, AHEAD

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
                    state = calm.of(states[place]) if states[place] >= 0 else -1
                    if state >= 0 and calm.is_stuck(state, most, between):
                        ways[state] = Ending(place, calm.stops)
                    elif place == calm.cleared:
                        calm.note(state, place)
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
