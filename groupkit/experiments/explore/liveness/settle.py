"""Checks ``settled``: from each state of a search, the goal can be reached once the faults have ended.

This is the liveness check of ``explore``. The *goal* is the user's function ``settled``, such as "all peers have
decided". After the invariants, ``Search`` calls ``Settling.run`` and ``confirm``, and reports an ``Ending`` as a
counterexample. A state is an ``int`` that only its own ``Space`` can decode. A ``way`` is a list of events.

How it works
------------
A state from which no order of events leads to the goal is *stuck*. Each stuck state leads into a *trap*: states that
all lead to each other, and nowhere else. A deadlock is a trap of one state::

    A --> B --> goal          A and B are good,
    |                         C, D and E are stuck,
    +---> C --> D <--> E      and D and E are a trap.

1. ``Calm`` is the system after the faults: nothing is lost, no peer crashes, and timers have no limit. For a state of
   the search it follows events until it finds the goal or a good state. If it finds neither, all that it saw is stuck.
2. ``Settling.run`` does this for all states of the search, those with few steps first. From a stuck one it goes on into
   a trap, since that shows best what is wrong. It has one ``Calm`` for each set of peers that may stay down. Until the
   faults end, a peer that stays down looks like a slow one, so the search itself needs no such event.
3. The way to the goal may begin with a timer that never runs out in reality, because each heartbeat puts it off. So
   ``Settling.confirm`` checks such states with timers that take their time (``timed.py``).

What must always hold
---------------------
- A state counts as stuck only if all that can follow it was tried. If that is too much, the search gives up.
- All successors of a stuck state are in ``Calm.stuck``, too.
- Timers wait until no message is on its way. But that must not make a state stuck: in a trap whose messages never end,
  the timers get their turn (``_busy``).
- What is known to be good or stuck stays so. A search that goes on after it gave up does not try it again.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from itertools import combinations, count
from random import Random
from typing import Final, NamedTuple

from groupkit.experiments.explore.judge import Judge
from groupkit.experiments.explore.liveness.goal import Goal
from groupkit.experiments.explore.liveness.timed import (
    MIN_EVENTS_FROM_START,
    FailedLater,
    TimedRun,
    TooManyStates,
    Trap,
    steps_back,
)
from groupkit.experiments.explore.models.model import Action
from groupkit.experiments.explore.space import HandlerFailed, Left, Option, Past, Space, State

MAX_EVENTS_NAMED: Final = 6  # events of a trap that are named
MIN_STATES_TRIED: Final = 1_000  # states that are tried at least to reach the goal from one state
STATES_PER_POLL: Final = 256  # states between two checks of the deadline
TIMED_RUNS_FROM_START: Final = 4  # timed runs from the beginning
RUNS_TO_CONFIRM: Final = 8  # timed runs that must all miss the goal before the stepper says that a step lost it
Steps = dict[State, list[tuple[Action, State]]]  # what can happen in each state, and the state after it


class Ending(NamedTuple):
    """A violation, and the last steps to it: the actions in ``way`` lead there from a state of the search."""

    place: int  # the index of a state of the search; -1 if a peer fails at its start
    way: list[Action]
    why: str = ""
    waiting: Mapping[str, int] = {}  # each peer that waits for the goal, with the number of its local state
    failed: bool = False  # a handler raised an exception


class Calm:
    """The system after the faults, while the peers in ``down`` stay down. ``before`` is the judge of the search.

    All messages and requests arrive. Timers run out without a limit, but only while no message is on its way, or where
    messages would keep them waiting for ever. This class has a ``Space`` of its own: its methods take states that
    ``adopt`` has returned. They try at most ``most`` states, and call ``poll`` so that the caller can interrupt them.
    """

    def __init__(self, before: Judge, goal: Goal, down: Sequence[str] = ()) -> None:
        self._before = old = before.space
        self._goal = goal
        self._space = Space(
            old.model, old.ordered, "history" in goal.wanted, (*old.down, *down), exact_order=old.exact_order
        )
        self._judge = Judge(self._space, before.invariants)
        self._rests: dict[int, int] = {}  # a cache for ``adopt``: the bits for limits and history, there -> here
        self._good: set[State] = set()  # from which the goal can be reached
        self._busy: set[State] = set()  # in which timers do not wait for messages
        self._random = Random(0)
        self._by_timer: set[State] = set()  # good ones whose way to the goal begins with a timer
        self.unconfirmed: dict[State, int] = {}  # those of them that the search has found, with their indexes
        self.stops = [Action("stop", peer) for peer in down]  # the steps from the search to this system
        self.stuck: Steps = {}
        self.traps: dict[State, Sequence[State]] = {}  # for each state in a trap, all states of that trap
        self.cleared = 0  # all states of the search before this index are known to be good

    def adopt(self, state: State) -> State:
        """Returns what a state of the search becomes when the faults end."""
        before = self._before
        rest = self._rests.get(state & before.rest_mask)
        if rest is None:
            past = Past(before.past(state).history if "history" in self._goal.wanted else ())
            left = Left(before.left(state).requests, losses=0, crashes=0, timers=None)
            rest = self._rests[state & before.rest_mask] = self._space.rest(left, past)
        return self._space.adopt(before, state) + rest

    def is_stuck(self, state: State, most: int, poll: Callable[[], None]) -> bool:
        """Whether the goal cannot be reached. Raises ``FailedLater``, or ``TooManyStates`` after ``most`` states."""
        if state in self._good or self._judge.reached(state, self._goal):
            return False
        while state not in self._good and state not in self.stuck:
            try:
                steps = self._follow(state, most, poll, breadth_first=False)
            except TooManyStates:  # one order of messages may go on for ever, though another one ends soon
                # ``_follow`` returns steps only if it has missed the goal. The state then stays undecided.
                if self._follow(state, most, poll, breadth_first=True):
                    raise
                return False
            # Empty ``steps``: ``_follow`` has reached the goal and added ``state`` to ``_good``, which ends the loop.
            traps = [trap for trap in _traps(steps) if trap[0] not in self.stuck] if steps else []
            # Example: two peers exchange messages for ever, and only a timeout leads to the goal. That looks like a
            # trap only because ``_options`` holds timers back while a message is on its way.
            unfair = [member for trap in traps if self._starves_a_timer(trap) for member in trap]
            self._busy.update(unfair)  # the next round lets their timers run out
            if not unfair:
                self.traps.update({member: trap for trap in traps for member in trap})
                self.stuck.update({new: steps[new] for new in steps if new not in self.stuck})
        return state in self.stuck

    def note_good(self, state: State, index: int) -> None:
        """Notes a good state, at ``index`` of the search, for a timed run if its way to the goal begins with a timer.

        A state with a request still to come needs none: the search also has the state after that request.
        """
        if state in self._by_timer:
            if all(request.peer in self._space.down for request in self._space.left(state).requests):
                self.unconfirmed.setdefault(state, index)
            self._by_timer.remove(state)

    def timed_trap(self, state: State, most: int, poll: Callable[[], None], min_events: int = 0) -> Trap | None:
        """Does one ``TimedRun`` from ``state``. Returns the trap in which it ends, or None if it reaches the goal.

        Raises ``FailedLater`` or ``TooManyStates``.
        """

        def stuck(later: State) -> bool:
            with suppress(TooManyStates, FailedLater):  # the run goes on, and finds out itself
                return self.is_stuck(later, MIN_STATES_TRIED, poll)
            return False

        run = TimedRun(self._space, state, self._random, stuck)
        return run.trap(lambda later: self._judge.reached(later, self._goal), most, min_events, poll)

    def certain_trap(self, state: State, most: int, poll: Callable[[], None]) -> Trap | None:
        """Returns a trap if ``RUNS_TO_CONFIRM`` timed runs all end in an endless one; else None."""
        self._random.seed(0)  # so that earlier calls do not matter
        trap = None
        for _ in range(RUNS_TO_CONFIRM if any(self._space.model.seconds.values()) else 0):
            trap = self.timed_trap(state, most, poll)
            if trap is None or not trap.again:  # a deadlock is not certain: another order of events avoids it
                return None
        return trap

    def _options(self, state: State) -> list[Option]:
        """Returns the events of ``state``, without timers while a message is on its way, unless the state is busy."""
        options = self._space.options(state)
        if options and options[0].action.sender and state not in self._busy:  # messages come first in that list
            return [option for option in options if option.action.kind != "timer"]
        return options

    def _starves_a_timer(self, trap: Sequence[State]) -> bool:
        """Whether a timer could run out in every state of ``trap``, and has to wait for messages in all of them."""
        always = set.intersection(*[{option.action for option in self._space.options(state)} for state in trap])
        return bool(always - {option.action for state in trap for option in self._options(state)})

    def _follow(self, first: State, most: int, poll: Callable[[], None], breadth_first: bool) -> Steps:
        """Follows the events from ``first``. If they lead to the goal, notes the way as good and returns ``{}``.

        Otherwise it returns all steps that can follow. It goes depth first, but tries the states after a timer last.
        With ``breadth_first`` it goes breadth first, and no timer waits for messages.
        """
        space, good = self._space, self._good
        before: dict[State, tuple[State, Action] | None] = {first: None}
        steps: Steps = {}
        waiting = deque([first])
        while waiting:
            state = waiting.popleft()
            if state in good or self._judge.reached(state, self._goal):
                back = dict(steps_back(before, state))
                self._by_timer.update([earlier for earlier, action in back.items() if action.kind == "timer"])
                good.update([state, *back])
                return {}
            if len(before) > most:
                raise TooManyStates
            steps[state] = []
            if not len(steps) % STATES_PER_POLL:
                poll()
            if state in self.stuck:  # what follows it is known
                continue
            options = space.options(state) if breadth_first else self._options(state)
            for option in (drawn for event in options for drawn in space.draws(state, event)):
                try:
                    after = space.take(state, option)
                except HandlerFailed as error:
                    way = [error.action, *[action for _, action in steps_back(before, state)]]
                    raise FailedLater(str(error), way[::-1]) from None
                steps[state].append((option.action, after))
                if after not in before:
                    before[after] = state, option.action
                    if after in good:
                        waiting.appendleft(after)
                        break
                    if breadth_first or option.action.kind == "timer":
                        waiting.append(after)
                    else:
                        waiting.appendleft(after)
        return steps

    def explain(self, state: State, ending: Ending, trap: Trap | None = None) -> Ending:
        """Returns ``ending``, which leads to the stuck ``state``, with who waits there and what still happens."""
        goal, judge, model = self._goal, self._judge, self._space.model
        names = goal.waiting(judge.nodes(state), judge.extra_arguments(state, goal.wanted), list(model.peers))
        who = f"{names[0]} waits" if len(names) == 1 else f"{', '.join(names[:-1])} and {names[-1]} wait"
        why = f"{goal.name} can no longer be reached: {who}"
        if trap is None and state in self.traps:
            trap = Trap(state, again=[step for member in self.traps[state] for step, _ in self.stuck[member]])
        if trap is not None:
            again, put_off = _listed(map(model.sentence, trap.again)), _listed(map(model.sentence, trap.put_off))
            why += f", and only this happens again and again: {again}" if again else ", and nothing more can happen"
            why += f". This is put off each time: {put_off}" if put_off else ""
        return ending._replace(why=why, waiting={name: self._space.locals(state)[name] for name in names})


def _listed(sentences: Iterable[str]) -> str:
    """Joins the first few different sentences, and counts the others."""
    different = list(dict.fromkeys(sentences))
    return "; ".join(different[:MAX_EVENTS_NAMED]) + (
        f"; and {len(different) - MAX_EVENTS_NAMED} more" if len(different) > MAX_EVENTS_NAMED else ""
    )


def _reachable(first: State, edges: Mapping[State, Iterable[State]], seen: set[State]) -> list[State]:
    """Returns ``first`` and the states that it leads to without passing one that is ``seen``. Adds them to that."""
    reached = [first]
    seen.add(first)
    for state in reached:
        for after in edges[state]:
            if after not in seen:
                seen.add(after)
                reached.append(after)
    return reached


def _traps(steps: Steps) -> Iterator[list[State]]:
    """Yields the states of each trap in ``steps``.

    No step leaves a trap, so a search against the direction of the steps cannot enter one. If such searches are started
    until all states are seen, one of them starts inside each trap, and the last one does. Without the states that lead
    to that trap, the same is true of the last start that is left, and so on.
    """
    forward = {state: [after for _, after in successors] for state, successors in steps.items()}
    backward: dict[State, list[State]] = {state: [] for state in steps}
    for state, successors in forward.items():
        for after in successors:
            backward[after].append(state)
    seen: set[State] = set()
    starts = []
    for state in steps:
        if state not in seen:
            starts.append(state)
            _reachable(state, backward, seen)
    seen = set()
    for state in reversed(starts):
        if state not in seen:
            _reachable(state, backward, seen)
            yield _reachable(state, forward, set())


class Settling:
    """Looks for the shortest way into a trap, with up to ``down`` peers that stay down.

    With ``early``, the way ends at the first stuck state.
    """

    def __init__(self, judge: Judge, goal: Goal, down: int, early: bool) -> None:
        self._judge = judge
        self._goal = goal
        self._alive = [peer for peer in judge.space.model.peers if peer not in judge.space.down]
        self._down = min(down, len(self._alive) - 1)
        self._early = early
        self._calms: dict[Collection[str], Calm] = {}  # by the peers that stay down
        self.most = 0  # states that are tried to reach the goal from one state; the search sets it
        self.undecided: Ending | None = None  # the first state for which that was not enough

    def run(self, states: Sequence[State], levels: Sequence[range], poll: Callable[[], None]) -> Ending | None:
        """Returns the shortest way into a trap or to an exception in a handler, or None if it finds none.

        ``levels`` has the indexes of the ``states`` that take no step, one step, and so on. In each round, the search
        of each ``Calm`` goes one step further.
        """
        self.undecided = None
        searches: list[Iterator[Ending | None]] = []
        for steps in count():  # to stop a peer is a step, too: a search with n peers down joins in round n
            for down in combinations(self._alive, steps) if steps <= self._down else ():
                if down not in self._calms:
                    self._calms[down] = Calm(self._judge, self._goal, down)
                searches.append(self._search(self._calms[down], states, levels, poll))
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
        self, firsts: Sequence[State], poll: Callable[[], None], live: Callable[[Ending, Goal], bool]
    ) -> Ending | None:
        """Returns what goes wrong if timers take their time, or None. Call it after ``run`` has found nothing.

        ``firsts`` are the first states of the search. If the model does not have the seconds of its timers, ``live``
        says whether a live cluster reaches the goal.
        """
        for calm, state, index, min_events in self._doubtful(firsts):
            ending = Ending(index, calm.stops)
            try:
                # ``model.seconds`` maps local state -> timer -> (shortest, longest duration). It is empty if the model
                # does not know the durations. If only its values are empty, the protocol has set no timer.
                if not self._judge.space.model.seconds:
                    poll()
                    if not live(ending, self._goal):
                        raise TooManyStates  # one live run is no proof: the state counts as undecided, below
                elif self._early:
                    if trap := calm.certain_trap(state, self.most, poll):
                        return calm.explain(state, ending, trap)
                elif trap := calm.timed_trap(state, self.most, poll, min_events):
                    return calm.explain(trap.state, Ending(index, [*calm.stops, *trap.way]), trap)
            except FailedLater as error:
                return Ending(index, [*calm.stops, *error.way], str(error), failed=True)
            except TooManyStates:
                self.undecided = ending
                break
        return None

    def _doubtful(self, firsts: Sequence[State]) -> Iterator[tuple[Calm, State, int, int]]:
        """Yields the states that need a timed run, each with its index and with the least events of that run."""
        for calm in self._calms.values():
            for state, index in list(calm.unconfirmed.items()):
                yield calm, state, index, 0
                del calm.unconfirmed[state]
        # With ``timers=0``, a protocol that begins with a timer never starts, and the goal may be true for that reason
        # alone. So add some runs from the first states, which go on even though the goal is true.
        if not self._early and any(self._judge.space.model.seconds.values()):
            indexes = [index for index, state in enumerate(firsts) if state >= 0]  # -1 stands for a duplicate
            for index in Random(0).choices(indexes, k=TIMED_RUNS_FROM_START):
                yield self._calms[()], self._calms[()].adopt(firsts[index]), index, MIN_EVENTS_FROM_START

    def _search(
        self, calm: Calm, states: Sequence[State], levels: Sequence[range], poll: Callable[[], None]
    ) -> Iterator[Ending | None]:
        """Goes breadth first through the stuck states. Yields once for each number of steps: an ``Ending``, or None.

        ``endings`` has the stuck states that take this number of steps: those of the search, and those after earlier
        ones.
        """
        endings: dict[State, Ending] = {}
        seen: set[State] = set()
        waiting = deque(levels)
        while waiting or endings:
            for index in waiting.popleft() if waiting else ():
                if index < calm.cleared:
                    continue
                # After an undecided state the verdict cannot be "holds", so look only for a small trap.
                most = MIN_STATES_TRIED if self.undecided else self.most
                try:
                    # The search has -1 in place of a duplicate, which is checked at its first index.
                    state = calm.adopt(states[index]) if states[index] >= 0 else -1
                    if state >= 0 and calm.is_stuck(state, most, poll):
                        endings[state] = Ending(index, calm.stops)
                    elif index == calm.cleared:
                        calm.note_good(state, index)
                        calm.cleared += 1
                except FailedLater as error:
                    yield Ending(index, [*calm.stops, *error.way], str(error), failed=True)
                except TooManyStates:  # most of the later states would take as long
                    self.undecided = self.undecided or Ending(index, calm.stops)
                    waiting.clear()
                    break
                if not index % STATES_PER_POLL:
                    poll()
            ends = [state for state in endings if self._early or state in calm.traps]
            yield calm.explain(ends[0], endings[ends[0]]) if ends else None
            seen.update(endings)
            endings = {
                after: Ending(ending.place, [*ending.way, action])
                for state, ending in endings.items()
                for action, after in calm.stuck[state]
                if after not in seen
            }
