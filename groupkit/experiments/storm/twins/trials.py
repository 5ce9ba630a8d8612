"""Draws the *trials* of a deep storm, which are lists of steps for a state machine (the *original*) and its *twin*.

Any subsequence of a trial's steps is also a valid trial, so shrinking is free to remove any steps.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from random import Random
from typing import Any, Final, Literal, NamedTuple

from groupkit.plain import stable_repr

# Users save exported cells that contain these verbs, so do not change their names or meanings.
Verb = Literal["apply", "query", "snapshot", "clock", "election", "restart", "miss", "read"]
MEANINGS: Final[dict[Verb, str]] = {
    "apply": "both machines apply this command",
    "query": "both answer this query",
    "snapshot": "their snapshots are compared",
    "clock": "time.time() and time.monotonic() from now on",
    "election": "a new term begins, with an entry that has no command",
    "restart": "the twin restarts from its own snapshot",
    "miss": "the twin misses this command, and catches up with restore()",
    "read": "only the twin answers this query",
}
DISTURBANCES: Final = ("restart", "miss", "read")

# A server may apply its log long after the others. With this skew, each field of the date and the time differs.
CLOCK_SKEW_SECONDS: Final = 34_585_873.7
DISTURBANCE_PROBABILITY: Final = 0.4  # The probability of a disturbance after each command.
LAG_LENGTHS: Final = (1, 1, 1, 2, 2, 3, 5, 8, 20)  # How many commands a twin may miss in a row.
COMMANDS_PER_TERM: Final = 30
COMMANDS_PER_SNAPSHOT: Final = 25  # How many commands pass between snapshot comparisons of undisturbed twins.


class Step(NamedTuple):
    """One step of a trial. ``MEANINGS`` explains the verbs and their values."""

    verb: Verb
    value: Any = None


class Turn(NamedTuple):
    """One client command, and the queries that follow it."""

    clock: tuple[float, float]  # The values of ``time.time()`` and ``time.monotonic()``.
    command: Any
    queries: tuple[Any, ...]


@dataclass(frozen=True)
class Trial:
    """A list of steps to perform on two new machines, and the conditions under which they run."""

    steps: tuple[Step, ...]
    clock_skew: float = 0.0  # How many seconds the twin's clock is ahead of the original's.
    hash_seeds: tuple[int, ...] = ()  # If there are two, each machine runs in a new process with one of them.

    @property
    def disturbance(self) -> Verb | None:
        """The verb of the first step that affects only the twin, or None.

        A drawn trial has at most one kind of disturbance, so that a failure has a clear cause.
        """
        return next((step.verb for step in self.steps if step.verb in DISTURBANCES), None)

    def up_to(self, place: int) -> Trial:
        """Returns a copy of the trial that ends with the step at index ``place``."""
        return replace(self, steps=self.steps[: place + 1])

    def queries_at(self, places: Iterable[int]) -> set[str]:
        """Returns the queries at the given step indexes as strings, because a query may not be hashable."""
        return {stable_repr(self.steps[place].value) for place in places}

    def without_queries(self, texts: Collection[str]) -> Trial:
        """Returns the trial without the "query" steps for ``texts``, which are strings from ``queries_at``."""
        if not texts:
            return self
        kept = [step for step in self.steps if step.verb != "query" or stable_repr(step.value) not in texts]
        return replace(self, steps=tuple(kept))


def draw_trials(turns: Sequence[Turn], random: Random) -> Iterator[Trial]:
    """Yields the trials that run in this process, starting with those whose failures have the simplest causes."""
    has_queries = any(turn.queries for turn in turns)

    # A query can hide a bug, for example by rebuilding an index that ``apply`` needs. Some trials therefore have none.
    writes = [turn._replace(queries=()) for turn in turns]
    yield Trial(tuple(_undisturbed(writes)), clock_skew=CLOCK_SKEW_SECONDS)
    yield Trial(tuple(_with_restarts(writes, random)))
    # Many machines return nothing from ``apply``, and queries may not cover the whole state, so compare snapshots too.
    lags_with_snapshots = Trial(tuple(_with_lags(writes, random, compare_snapshots=True)))

    if has_queries:
        yield Trial(tuple(_with_reads_at_twin(turns, random)))
        yield Trial(tuple(_with_restarts(turns, random)))
        yield Trial(tuple(_with_lags(turns, random, compare_snapshots=False)))

    yield lags_with_snapshots  # This comes last, because a wrong answer makes for a clearer report.


def hash_seed_trial(turns: Sequence[Turn], hash_seeds: tuple[int, int]) -> Trial:
    """Returns the trial for two new processes: all commands, and then each query once."""
    queries = {stable_repr(query): query for turn in turns for query in turn.queries}
    steps = [Step("apply", turn.command) for turn in turns]
    steps += [Step("query", query) for query in queries.values()]
    return Trial(tuple(steps), hash_seeds=hash_seeds)


def restart_after_each(commands: Sequence[Any], queries: Sequence[Any] = ()) -> Trial:
    """Returns a trial in which the twin restarts after each command.

    The trial compares the answers to ``queries`` or, if there are no queries, the snapshots.
    """
    steps = []
    for command in commands:
        steps.append(Step("apply", command))
        if not queries:
            steps.append(Step("snapshot"))
        steps.append(Step("restart"))
        steps += [Step("query", query) for query in queries]
    return Trial(tuple(steps))


def _undisturbed(turns: Sequence[Turn]) -> Iterator[Step]:
    for number, turn in enumerate(turns, 1):
        yield from _command_steps("apply", turn, number)
        if number % COMMANDS_PER_SNAPSHOT == 0 or number == len(turns):
            yield Step("snapshot")


def _with_restarts(turns: Sequence[Turn], random: Random) -> Iterator[Step]:
    for number, turn in enumerate(turns, 1):
        yield from _command_steps("apply", turn, number)
        if number == 1 or random.random() < DISTURBANCE_PROBABILITY:
            yield Step("restart")
        for query in turn.queries:
            yield Step("query", query)


def _with_lags(turns: Sequence[Turn], random: Random, *, compare_snapshots: bool) -> Iterator[Step]:
    lag = range(2, 3)  # The numbers of the commands that the twin will miss next, or missed most recently.
    asked_before: tuple[Any, ...] = ()

    for number, turn in enumerate(turns, 1):
        if number in lag:
            yield from _command_steps("miss", turn, number)
            if number == lag[-1]:
                # The twin may still have cached the earlier answers, so repeat those queries before its next command
                # clears the cache.
                for query in (*asked_before, *turn.queries):
                    yield Step("query", query)
            continue

        yield from _command_steps("apply", turn, number)
        if compare_snapshots and number == lag.stop:
            yield Step("snapshot")
        for query in turn.queries:
            yield Step("query", query)

        asked_before = turn.queries
        if number >= lag.stop and random.random() < DISTURBANCE_PROBABILITY:
            lag = range(number + 1, number + 1 + random.choice(LAG_LENGTHS))


def _with_reads_at_twin(turns: Sequence[Turn], random: Random) -> Iterator[Step]:
    """Yields steps in which some queries reach only the twin. In a real group, a query reaches only one server."""
    for number, turn in enumerate(turns, 1):
        yield from _command_steps("apply", turn, number)
        verb: Verb = "read" if random.random() < DISTURBANCE_PROBABILITY else "query"
        for query in turn.queries:
            yield Step(verb, query)


def _command_steps(verb: Verb, turn: Turn, number: int) -> Iterator[Step]:
    yield Step("clock", turn.clock)
    if number % COMMANDS_PER_TERM == 0:
        yield Step("election")
    yield Step(verb, turn.command)
