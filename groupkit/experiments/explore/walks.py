"""Random walks through the states, for what a search cannot finish: long ways, of which only some are tried."""

from __future__ import annotations

import time
from collections import deque
from collections.abc import Callable, Sequence
from random import Random
from typing import Final

from groupkit.experiments.explore.models.model import Action
from groupkit.experiments.explore.space import HandlerFailed, Option, Space, State

LONGEST: Final = 120  # steps of a walk
CHANGES: Final = 4  # how often the links change places in one walk: which one is fast, and which one slow
RATES: Final = (0.02, 0.1, 0.3)  # of events that are no deliveries
MOST: Final = 20_000  # states that are tried to find a shorter way
LOST: Final = 0.1  # of the messages, while some may be lost


class Walks:
    """Walks from each of ``firsts`` in turn. In each, some links are slow for a long time while others go on.

    ``check`` returns what is broken in a state, and the state with what the invariants remember.
    ``count``: how many there were, with so many ``steps`` altogether. ``why``, ``way``: the violation, if one was
    found from the state at the place ``origin``."""

    def __init__(self, space: Space, firsts: Sequence[State], check: Callable[[State], tuple[str, State]]) -> None:
        self._space = space
        self._firsts = firsts
        self._first, self.origin = firsts[0], 0
        self._check = check
        self._random = Random(0)
        self.count = self.steps = 0
        self.why = ""
        self.failed = False  # an exception in a handler is the violation
        self.way: list[Action] = []

    def run(self, most: int, until: float, between: Callable[[], None]) -> None:
        """Walk until something is broken, ``most`` steps were taken, or the clock shows ``until``.

        ``between`` is called after each walk."""
        while not self.why and self.steps < most and time.monotonic() < until:
            self.origin = self.count % len(self._firsts)
            self._first = self._firsts[self.origin]
            self._walk()
            self.count += 1
            between()
        if self.why:
            self._shorten()

    def _walk(self) -> None:
        random, space, state, way = self._random, self._space, self._first, list[Action]()
        changes = sorted(random.randrange(LONGEST) for _ in range(CHANGES))
        ranks: dict[tuple[str, str], float] = {}
        rate = random.choice(RATES)
        for step in range(LONGEST):
            if step in changes:
                ranks = {}
            options = self._choose(state, space.options(state), ranks, rate)
            if not options:
                return
            draws = space.draws(state, random.choice(options))
            option = random.choice(draws) if len(draws) > 1 else draws[0]
            self.steps += 1
            after = self._take(state, option, way)
            if after is None:
                return
            state = after
            way.append(option.action)

    def _choose(
        self, state: State, options: list[Option], ranks: dict[tuple[str, str], float], rate: float
    ) -> list[Option]:
        """What may come next: the messages of the fastest link, or the other events."""
        random = self._random
        messages = [option for option in options if option.action.sender]
        if not messages or random.random() < rate:
            others = [one for one in options if not one.action.sender and self._is_useful(state, one.action)]
            if others:
                return others
        kind = random.choice(["lose", "repeat"]) if random.random() < LOST else "deliver"
        messages = [one for one in messages if one.action.kind == kind] or messages
        for option in messages:
            ranks.setdefault((option.action.sender, option.action.peer), random.random())
        fastest = max((ranks[one.action.sender, one.action.peer] for one in messages), default=0)
        return [one for one in messages if ranks[one.action.sender, one.action.peer] == fastest]

    def _is_useful(self, state: State, action: Action) -> bool:
        """Clients mostly ask a leader, if there are leaders."""
        if action.kind != "request" or self._random.random() < LOST:
            return True
        model = self._space.model
        node = model.view(self._space.locals(state)[action.peer])
        return getattr(node, "role", "leader") == "leader"

    def _take(self, state: State, option: Option, way: Sequence[Action]) -> State | None:
        """The next state, or None if something is broken: then it keeps that violation. ``way`` led to ``state``."""
        failed = False
        try:
            why, state = self._check(self._space.take(state, option))
        except HandlerFailed as error:
            why, failed = str(error), True
        if not why:
            return state
        self.why, self.failed, self.way = why, failed, [*way, option.action]
        return None

    # A way to a violation becomes shorter.

    def _shorten(self) -> None:
        """Leave out events as long as something is broken at the end, then look for the shortest way with the rest."""
        while True:
            before = len(self.way)
            for place in reversed(range(len(self.way))):
                if place < len(self.way):
                    self._try([*self.way[:place], *self.way[place + 1 :]])
            if len(self.way) == before:
                break
        self._search_shorter()

    def _search_shorter(self) -> None:
        """Breadth first, with the events of the way alone."""
        events = {action.event for action in self.way}
        ways: dict[State, list[Action]] = {self._first: []}
        waiting = deque([self._first])
        while waiting and len(ways) < MOST:
            state = waiting.popleft()
            way = ways[state]
            for event in self._space.options(state) if len(way) + 1 < len(self.way) else ():
                for option in self._space.draws(state, event) if event.action in events else ():
                    after = self._take(state, option, way)
                    if after is None:
                        return
                    if after not in ways:
                        ways[after] = [*way, option.action]
                        waiting.append(after)

    def _try(self, way: Sequence[Action]) -> None:
        """Keep ``way`` if it is shorter, without the events that cannot happen in it."""
        state = self._first
        taken: list[Action] = []
        for action in way:
            options = self._space.options(state)
            same = [one for one in options if one.action == action.event] or [
                one for one in options if self._is_similar(one.action, action)
            ]
            if same and len(taken) + 1 < len(self.way):
                draws = self._space.draws(state, same[0])
                option = next((one for one in draws if one.action.draws == action.draws), draws[0])
                after = self._take(state, option, taken)
                if after is None:
                    return
                state = after
                taken.append(option.action)

    def _is_similar(self, one: Action, other: Action) -> bool:
        """Whether both are messages of one kind on the same link."""
        if not other.sender or one[:2] != other[:2] or one.sender != other.sender:
            return False
        link, model = (one.sender, one.peer), self._space.model
        return model.under_way(link, one.what).kind == model.under_way(link, other.what).kind
