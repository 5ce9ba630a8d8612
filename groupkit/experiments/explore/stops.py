"""Checks the invariants while peers stay down, for ``explore(down=...)``.

To the other peers, a peer that stays down is indistinguishable from a slow one, so ``Search`` needs no event for this.
Invariants do notice the difference, because they receive only the nodes that are alive. ``Stops`` therefore takes each
state of the search, stops peers in it, and checks it again.

This is sufficient for most invariants, because stopping a peer and then taking further steps leads to the same state as
taking those steps first. However, an invariant with memory (one that keeps data between calls) can tell the two orders
apart. The steps after a stop are explored only if there is such an invariant.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from groupkit.experiments.explore.judge import Judge
from groupkit.experiments.explore.liveness.settle import Ending
from groupkit.experiments.explore.models.model import Action
from groupkit.experiments.explore.space import HandlerFailed, State


class _Reached(NamedTuple):
    """A state that has passed its check. ``way`` is the path to it from the main search's state at index ``place``."""

    judge: Judge
    state: State
    place: int
    way: list[Action]


class Stops:
    """A breadth-first search through states in which up to ``down`` more peers are down than in ``judge``'s space."""

    def __init__(self, judge: Judge, down: int) -> None:
        self._judge = judge
        self._most_down = min(len(judge.space.down) + down, len(judge.space.model.peers) - 1)
        self._judges: dict[frozenset[str], Judge] = {}  # keyed by the peers that are down
        self._next = 0  # the index of the next state of the main search in which to stop peers
        self._waiting: deque[_Reached] = deque()  # states after a stop whose successors have not been checked
        self._done: set[tuple[Judge, int]] = set()  # states whose successors have been checked, as ``state & _mask``
        sees_more = judge.invariants.remember or "messages" in judge.invariants.wanted
        self._mask = -1 if sees_more else judge.mask  # -1 selects all bits

    def run(
        self, states: Sequence[State], steps_to: Callable[[int], int], most_steps: float, poll: Callable[[], None]
    ) -> Ending | None:
        """Returns the nearest violation within ``most_steps``, or None. After an interrupt, the next call resumes.

        ``states`` are the states that the main search has checked. ``steps_to(place)`` returns the number of steps to
        the state at that index.
        """

        def steps(reached: _Reached) -> int:
            return steps_to(reached.place) + len(reached.way)

        while self._waiting or self._next < len(states):
            candidates = [self._waiting[0]] if self._waiting else []
            if self._next < len(states):
                candidates.append(_Reached(self._judge, states[self._next], self._next, []))
            nearest = min(candidates, key=steps)
            if steps(nearest) >= most_steps:
                break
            key = nearest.judge, nearest.state & self._mask
            if nearest.state >= 0 and key not in self._done:  # the main search marks duplicates with -1
                if ending := self._check_successors(nearest):
                    return ending
                self._done.add(key)
                poll()
            if nearest.way:
                self._waiting.popleft()
            else:
                self._next += 1
        return None

    def _check_successors(self, reached: _Reached) -> Ending | None:
        """Checks the states one step after ``reached``, and adds them to the queue. Returns the first violation."""
        self._judge.invariants.after_stop = True
        try:
            for action, judge, state in self._successors(reached):
                why, state = judge.check(state)
                if why:
                    return Ending(reached.place, [*reached.way, action], why)
                if judge.invariants.remember or len(judge.space.down) < self._most_down:
                    self._waiting.append(_Reached(judge, state, reached.place, [*reached.way, action]))
        except HandlerFailed as error:
            return Ending(reached.place, [*reached.way, error.action], str(error), failed=True)
        finally:
            self._judge.invariants.after_stop = False
        return None

    def _successors(self, reached: _Reached) -> Iterator[tuple[Action, Judge, State]]:
        """Yields each step that has to be tried, with the judge and the state after it. Raises ``HandlerFailed``."""
        space, invariants, state = reached.judge.space, reached.judge.invariants, reached.state
        for peer in space.locals(state) if len(space.down) < self._most_down else ():
            down = frozenset([*space.down, peer])
            if down not in self._judges:
                self._judges[down] = Judge(space.with_down(sorted(down)), invariants)
            judge = self._judges[down]
            rest = judge.space.rest(space.left(state), space.past(state))
            yield Action("stop", peer), judge, judge.space.adopt(space, state) + rest
        if reached.way and invariants.remember:
            for action, after in space.next(state):
                yield action, reached.judge, after
