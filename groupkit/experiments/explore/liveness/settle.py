"""The liveness check of ``explore``: from each state, the goal must be reachable once the faults have ended.

The *goal* is the user's ``settled`` function, such as "all peers have decided". After checking the invariants,
``Search`` calls ``Settling.run`` and ``confirm``, and reports any ``Ending`` that they return as a counterexample. A
state is an ``int`` that only its own ``Space`` can decode. A ``way`` is a list of events.

How it works
------------
A state is *good* if some order of events leads from it to the goal, and *stuck* otherwise. Every stuck state leads into
a *trap*: a set of states that all lead to each other, and nowhere else. A deadlock is a trap with only one state::

    A --> B --> goal          A and B are good,
    |                         C, D and E are stuck,
    +---> C --> D <--> E      and D and E are a trap.

1. ``Calm`` is the system after the faults: no message is lost, no peer crashes, and any number of timers may expire.
   Starting from a state of the search, it follows events until it reaches the goal or a known good state. If it reaches
   neither, all the states that it visited are stuck.
2. ``Settling.run`` does this for all states of the search, in order of depth. From a stuck state, it continues into a
   trap, because that shows the problem most clearly. It uses one ``Calm`` for each set of peers that may stay down.
   Until the faults end, a peer that stays down is indistinguishable from a slow one, so the main search needs no event
   for this.
3. The path to the goal may begin with a timer that would never expire in reality, because each heartbeat resets it.
   ``Settling.confirm`` therefore checks such states again, with the timers' real durations (``timed.py``).

What must always hold
---------------------
- A state counts as stuck only if all states that can follow it were tried. If there are too many, the search gives up.
- All successors of a stuck state are also in ``Calm.stuck``.
- Timers wait until no message is in flight, but this rule must not make a state stuck. In a trap whose messages never
  end, timers are therefore allowed to expire (``_busy``).
- Once a state is known to be good or stuck, that does not change. A search that is resumed after giving up does not
  check the state again.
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
from groupkit.internal.wording import listed

MAX_EVENTS_NAMED: Final = 6  # how many of a trap's events are listed in the result
MIN_STATES_TRIED: Final = 1_000  # the minimum budget of states for reaching the goal from one state
STATES_PER_POLL: Final = 256  # states between two checks of the deadline
TIMED_RUNS_FROM_START: Final = 4  # how many timed runs start from initial states
RUNS_TO_CONFIRM: Final = 8  # how many timed runs ``certain_trap`` performs; all must end in a livelock
Steps = dict[State, list[tuple[Action, State]]]  # for each state, its possible events and their resulting states


class Ending(NamedTuple):
    """A violation and the final steps to it. The actions in ``way`` lead there from the search's state at ``place``."""

    place: int  # the index of a state of the search; -1 if a peer fails at its start
    way: list[Action]
    why: str = ""
    waiting: Mapping[str, int] = {}  # each peer that is waiting for the goal -> the number of its local state
    failed: bool = False  # whether a handler raised an exception


class Calm:
    """The system after the faults have ended, while the peers in ``down`` stay down.

    All messages and requests arrive. Any number of timers may expire, but only while no message is in flight, or if
    messages would otherwise hold them back for ever.

    ``before`` is the judge of the main search. This class has its own ``Space``, so its methods take states that
    ``adopt`` has returned. They try at most ``most`` states, and call ``poll`` so that the caller can interrupt them.
    """

    def __init__(self, before: Judge, goal: Goal, down: Sequence[str] = ()) -> None:
        self._before = old = before.space
        self._goal = goal
        self._space = Space(
            old.model, old.ordered, "history" in goal.wanted, (*old.down, *down), exact_order=old.exact_order
        )
        self._judge = Judge(self._space, before.invariants)
        self._rests: dict[int, int] = {}  # a cache for ``adopt``: the bits for limits and history, old space -> new
        self._good: set[State] = set()  # states from which the goal can be reached
        self._busy: set[State] = set()  # states in which timers do not wait for messages
        self._random = Random(0)
        self._by_timer: set[State] = set()  # good states whose path to the goal begins with a timer
        self.unconfirmed: dict[State, int] = {}  # such states of the main search that need a timed run -> their index
        self.stops = [Action("stop", peer) for peer in down]  # the steps that lead from the main search to this system
        self.stuck: Steps = {}
        self.traps: dict[State, Sequence[State]] = {}  # for each state in a trap, all states of that trap
        self.cleared = 0  # all states of the search before this index are known to be good

    def adopt(self, state: State) -> State:
        """Translates a state of the main search into the corresponding state after the faults have ended."""
        before = self._before
        rest = self._rests.get(state & before.rest_mask)
        if rest is None:
            past = Past(before.past(state).history if "history" in self._goal.wanted else ())
            left = Left(before.left(state).requests, losses=0, crashes=0, timers=None)
            rest = self._rests[state & before.rest_mask] = self._space.rest(left, past)
        return self._space.adopt(before, state) + rest

    def is_stuck(self, state: State, most: int, poll: Callable[[], None]) -> bool:
        """Whether the goal is unreachable. Raises ``FailedLater``, or ``TooManyStates`` after ``most`` states."""
        if state in self._good or self._judge.reached(state, self._goal):
            return False
        while state not in self._good and state not in self.stuck:
            try:
                steps = self._follow(state, most, poll, breadth_first=False)
            except TooManyStates:  # one order of messages may continue for ever, even though another ends soon
                # ``_follow`` returns steps only if it has missed the goal. The state then stays undecided.
                if self._follow(state, most, poll, breadth_first=True):
                    raise
                return False
            # Empty ``steps``: ``_follow`` has reached the goal and added ``state`` to ``_good``, which ends the loop.
            traps = [trap for trap in _traps(steps) if trap[0] not in self.stuck] if steps else []
            # For example, two peers exchange messages for ever, and only a timeout leads to the goal. This looks like a
            # trap only because ``_options`` holds timers back while a message is in flight.
            unfair = [member for trap in traps if self._starves_a_timer(trap) for member in trap]
            self._busy.update(unfair)  # the next iteration lets timers expire in these states
            if not unfair:
                self.traps.update({member: trap for trap in traps for member in trap})
                self.stuck.update({new: steps[new] for new in steps if new not in self.stuck})
        return state in self.stuck

    def note_good(self, state: State, index: int) -> None:
        """Schedules a timed run for a good state if its path to the goal begins with a timer.

        ``index`` is the state's index in the main search. A state with a request still to come needs no timed run,
        because the search also contains the state after that request.
        """
        if state in self._by_timer:
            if all(request.peer in self._space.down for request in self._space.left(state).requests):
                self.unconfirmed.setdefault(state, index)
            self._by_timer.remove(state)

    def timed_trap(self, state: State, most: int, poll: Callable[[], None], min_events: int = 0) -> Trap | None:
        """Performs one ``TimedRun`` from ``state``. Returns the trap in which it ends, or None if it reaches the goal.

        Raises ``FailedLater`` or ``TooManyStates``.
        """

        def stuck(later: State) -> bool:
            with suppress(TooManyStates, FailedLater):  # if undecided, let the timed run continue and find out
                return self.is_stuck(later, MIN_STATES_TRIED, poll)
            return False

        run = TimedRun(self._space, state, self._random, stuck)
        return run.trap(lambda later: self._judge.reached(later, self._goal), most, min_events, poll)

    def certain_trap(self, state: State, most: int, poll: Callable[[], None]) -> Trap | None:
        """Returns a trap if ``RUNS_TO_CONFIRM`` timed runs all end in a livelock, and None otherwise."""
        self._random.seed(0)  # make the result independent of earlier calls
        trap = None
        for _ in range(RUNS_TO_CONFIRM if any(self._space.model.seconds.values()) else 0):
            trap = self.timed_trap(state, most, poll)
            if trap is None or not trap.again:  # a deadlock is not certain, because another order of events avoids it
                return None
        return trap

    def _options(self, state: State) -> list[Option]:
        """Returns the possible events. Timers wait for messages in flight, unless ``state`` is in ``_busy``."""
        options = self._space.options(state)
        if options and options[0].action.sender and state not in self._busy:  # messages come first in that list
            return [option for option in options if option.action.kind != "timer"]
        return options

    def _starves_a_timer(self, trap: Sequence[State]) -> bool:
        """Whether some timer could expire in every state of ``trap``, but is held back by messages in all of them."""
        always = set.intersection(*[{option.action for option in self._space.options(state)} for state in trap])
        return bool(always - {option.action for state in trap for option in self._options(state)})

    def _follow(self, first: State, most: int, poll: Callable[[], None], breadth_first: bool) -> Steps:
        """Searches for the goal from ``first``. If it is found, marks the path's states as good and returns ``{}``.

        Otherwise, returns all steps that can follow ``first``. The search is depth first, except that states after a
        timer are tried last. With ``breadth_first``, it is breadth first, and timers do not wait for messages.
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
            if state in self.stuck:  # its successors are already known to be stuck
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
        """Completes ``ending``, which leads to the stuck ``state``, with the waiting peers and repeating events."""
        goal, judge, model = self._goal, self._judge, self._space.model
        names = goal.waiting(judge.nodes(state), judge.extra_arguments(state, goal.wanted), list(model.peers))
        who = f"{names[0]} waits" if len(names) == 1 else f"{listed(names)} wait"
        why = f"{goal.name} can no longer be reached: {who}"
        if trap is None and state in self.traps:
            trap = Trap(state, again=[step for member in self.traps[state] for step, _ in self.stuck[member]])
        if trap is not None:
            again, put_off = _listed(map(model.sentence, trap.again)), _listed(map(model.sentence, trap.put_off))
            why += f", and only this happens again and again: {again}" if again else ", and nothing more can happen"
            why += f". This is put off each time: {put_off}" if put_off else ""
        return ending._replace(why=why, waiting={name: self._space.locals(state)[name] for name in names})


def _listed(sentences: Iterable[str]) -> str:
    """Joins the first few distinct sentences, and says how many more there are."""
    different = list(dict.fromkeys(sentences))
    return "; ".join(different[:MAX_EVENTS_NAMED]) + (
        f"; and {len(different) - MAX_EVENTS_NAMED} more" if len(different) > MAX_EVENTS_NAMED else ""
    )


def _reachable(first: State, edges: Mapping[State, Iterable[State]], seen: set[State]) -> list[State]:
    """Returns ``first`` and the states reachable from it without passing through ``seen``. Adds them to ``seen``."""
    reached = [first]
    seen.add(first)
    for state in reached:
        for after in edges[state]:
            if after not in seen:
                seen.add(after)
                reached.append(after)
    return reached


def _traps(steps: Steps) -> Iterator[list[State]]:
    """Yields the states of each trap in ``steps``. In graph terms, these are the bottom strongly connected components.

    No step leaves a trap, so a backward search that starts outside a trap cannot enter it. If backward searches are
    started until all states have been seen, one of them starts inside each trap, and the last one always starts inside
    a trap. After the states that lead to that trap have been removed, the same is true of the last remaining starting
    point, and so on.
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
    """Looks for the shortest path into a trap, with up to ``down`` peers staying down.

    With ``early``, the path ends at the first stuck state rather than in the trap.
    """

    def __init__(self, judge: Judge, goal: Goal, down: int, early: bool) -> None:
        self._judge = judge
        self._goal = goal
        self._alive = [peer for peer in judge.space.model.peers if peer not in judge.space.down]
        self._down = min(down, len(self._alive) - 1)
        self._early = early
        self._calms: dict[Collection[str], Calm] = {}  # keyed by the peers that stay down
        self.most = 0  # the budget of states for reaching the goal from one state; set by ``Search``
        self.undecided: Ending | None = None  # the first state for which that budget was not enough

    def run(self, states: Sequence[State], levels: Sequence[range], poll: Callable[[], None]) -> Ending | None:
        """Returns the shortest path into a trap or to an exception in a handler, or None if it finds neither.

        ``levels[n]`` holds the indexes of the ``states`` that are n steps from the start. In each round, the search of
        each ``Calm`` advances by one step.
        """
        self.undecided = None
        searches: list[Iterator[Ending | None]] = []
        for steps in count():  # stopping a peer is also a step, so a search with n peers down joins in round n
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
        """Returns a violation that appears when timers have their real durations, or None.

        Call this after ``run`` has found nothing. ``firsts`` are the initial states of the search. If the model does
        not know the durations of its timers, ``live`` is called instead, to find out whether a live cluster reaches the
        goal.
        """
        for calm, state, index, min_events in self._doubtful(firsts):
            ending = Ending(index, calm.stops)
            try:
                # ``model.seconds`` maps local state -> timer -> (shortest, longest duration). It is empty if the model
                # does not know the durations. If only its values are empty, the protocol has set no timer.
                if not self._judge.space.model.seconds:
                    poll()
                    if not live(ending, self._goal):
                        raise TooManyStates  # one live run proves nothing, so the state is marked as undecided below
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
        """Yields the states that need a timed run, as (calm, state, index, minimum number of events in the run)."""
        for calm in self._calms.values():
            for state, index in list(calm.unconfirmed.items()):
                yield calm, state, index, 0
                del calm.unconfirmed[state]
        # With ``timers=0``, a protocol that begins by waiting for a timer never gets going, and the goal may be true
        # for that reason alone. So add some runs from the initial states, which continue even while the goal is true.
        if not self._early and any(self._judge.space.model.seconds.values()):
            indexes = [index for index, state in enumerate(firsts) if state >= 0]  # -1 stands for a duplicate
            for index in Random(0).choices(indexes, k=TIMED_RUNS_FROM_START):
                yield self._calms[()], self._calms[()].adopt(firsts[index]), index, MIN_EVENTS_FROM_START

    def _search(
        self, calm: Calm, states: Sequence[State], levels: Sequence[range], poll: Callable[[], None]
    ) -> Iterator[Ending | None]:
        """Searches the stuck states breadth first, yielding an ``Ending`` or None for each depth.

        ``endings`` holds the stuck states at the current depth: those from the main search, and the successors of the
        stuck states at the previous depth.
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
                    # The main search marks a duplicate with -1. That state is checked at its first index.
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
