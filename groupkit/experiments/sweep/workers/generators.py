"""Notices runs that would draw the same numbers from a random generator that was created outside the scenario.

Each worker has a copy of such a generator. That is harmless if every run seeds it again, or if each worker has created
its own without a seed. Otherwise, the workers all start from the same state, and repeat each other's numbers.

``GeneratorWatch`` reports the state that a generator had before the first run that changed it. If two processes have
the same state, the sweep is refused, provided that this state *matters*: the run would have been different with
another. Only repeating the run can show that. A run may have side effects, so it is repeated only if a state is shared:

- A worker knows the states of the main process. If it has started from one of them, it repeats the run immediately.
- Only the main process can see that two workers share a state. ``StartingStates`` has their runs repeated at the end.
"""

from __future__ import annotations

import pickle
import random
import secrets
import sys
from collections.abc import Callable, Container, Iterable
from functools import cache
from hashlib import sha1
from typing import Any, Final, NamedTuple

from groupkit.experiments.sweep.runs import RunOutcome
from groupkit.plain import full_repr

GLOBAL_GENERATORS: Final = ("random", "numpy.random")  # Each of these modules has the methods of its own generator.
COPY_NAME: Final = "a generator outside the scenario"  # For one that has arrived in a pickle, without its variable.


def is_generator(value: Any) -> bool:
    """Whether ``value`` is one of Python's or numpy's random generators, apart from those without a state."""
    kind = type(value)
    if issubclass(kind, random.Random):
        return not issubclass(kind, random.SystemRandom)
    numpy_random = sys.modules.get("numpy.random")
    if numpy_random is None:
        return False
    return issubclass(kind, (numpy_random.Generator, numpy_random.BitGenerator, numpy_random.RandomState))


class Generator(NamedTuple):
    """A random generator, and how an error message refers to it."""

    name: str
    source: Any  # An object for which ``is_generator`` is true, or one of the ``GLOBAL_GENERATORS``.

    def state(self) -> bytes:
        """Returns the generator's state, in a form that is equal in two processes if their states are."""
        if hasattr(self.source, "getstate"):
            return pickle.dumps(self.source.getstate())
        if hasattr(self.source, "get_state"):
            return pickle.dumps(self.source.get_state(legacy=False))
        return pickle.dumps(self._bit_generator().state)

    def set_state(self, state: bytes) -> None:
        """Puts the generator into a state that ``state`` has returned."""
        if hasattr(self.source, "setstate"):
            self.source.setstate(pickle.loads(state))
        elif hasattr(self.source, "set_state"):
            self.source.set_state(pickle.loads(state))
        else:
            self._bit_generator().state = pickle.loads(state)

    def scramble(self) -> None:
        """Puts the generator into an unpredictable state."""
        if hasattr(self.source, "seed"):
            self.source.seed(secrets.randbits(32))
        else:
            bit_generator = self._bit_generator()
            bit_generator.state = type(bit_generator)().state

    def _bit_generator(self) -> Any:
        return getattr(self.source, "bit_generator", self.source)


def global_generators() -> list[Generator]:
    """Returns the generators behind the functions of ``random`` and ``numpy.random``."""
    loaded = [module for module in GLOBAL_GENERATORS if module in sys.modules]
    return [Generator(f"the global generator of {module}", sys.modules[module]) for module in loaded]


def digest_of(state: bytes) -> bytes:
    """Returns a short form of a generator's state, for sending it to another process."""
    return sha1(state).digest()


class Start(NamedTuple):
    """The state that a generator had before a worker's runs changed it."""

    digest: bytes
    name: str
    untested_run: int | None = None  # The number of the run that changed it, or None if the state is known to matter.


class GeneratorWatch:
    """Watches generators in a worker, each until a run has changed it, and then adds its earlier state to ``starts``.

    ``shared`` holds the digests of states that another process has too. Such a state is added only if it matters.
    """

    def __init__(self, generators: Iterable[Generator], starts: set[Start], shared: Container[bytes]) -> None:
        self._unchanged = [(generator, generator.state()) for generator in generators]
        self._starts = starts
        self._shared = shared

    def checked_run(self, run: Callable[[], RunOutcome]) -> RunOutcome:
        """Returns the outcome of ``run``, which is repeated if it is the first to change a shared state."""
        outcome = run()
        changed = [(generator, state) for generator, state in self._unchanged if generator.state() != state]
        self._unchanged = [watched for watched in self._unchanged if watched not in changed]
        if any(digest_of(state) in self._shared for _, state in changed):
            self._starts.update(_starts_that_matter(changed, run, outcome))
        else:
            self._starts.update(Start(digest_of(state), generator.name, outcome.number) for generator, state in changed)
        return outcome


def _starts_that_matter(
    changed: list[tuple[Generator, bytes]], run: Callable[[], RunOutcome], outcome: RunOutcome
) -> list[Start]:
    """Returns the earlier state of each changed generator on which the run depends. Leaves them as the run did.

    A run depends on these states if an effect differs when it starts from other states, but not when it starts from the
    same ones. The second condition rules out effects that vary anyway, such as a measured wall-clock time.
    """
    generators = [generator for generator, _ in changed]

    def effects_of(outcome: RunOutcome) -> list[Any]:
        return [*(generator.state() for generator in generators), full_repr(outcome)]

    first = effects_of(outcome)
    for generator in generators:
        generator.scramble()
    from_other_states = effects_of(run())
    if from_other_states == first:
        return []

    for generator, state in changed:
        generator.set_state(state)
    from_same_states = effects_of(run())
    *state_depends, outcome_depends = [
        other != original == same for original, other, same in zip(first, from_other_states, from_same_states)
    ]
    starts = [Start(digest_of(state), generator.name) for generator, state in changed]
    if any(state_depends):
        return [start for start, depends in zip(starts, state_depends) if depends]
    return starts if outcome_depends else []  # The run has drawn numbers before it seeded the generator.


class StartingStates:
    """Compares, in the main process, the states that the workers report with each other and with its ``generators``."""

    def __init__(self, generators: Iterable[Generator]) -> None:
        self._own_names: dict[bytes, str] = {}
        for generator in generators:
            self._own_names.setdefault(digest_of(generator.state()), generator.name)
        self._reports: dict[bytes, dict[str, Start]] = {}  # For each state, the workers that have started from it.

    def add(self, worker: str, starts: Iterable[Start]) -> None:
        """Raises ``RuntimeError`` if another process has one of these states too, and it is known to matter."""
        for start in sorted(starts, key=lambda start: start.digest):
            reports = self._reports.setdefault(start.digest, {})
            reports[worker] = start
            self._refuse_if_shared([report for report in reports.values() if report.untested_run is None])

    @property
    def has_suspects(self) -> bool:
        """Whether some state is shared, so that ``test_suspects`` would repeat a run."""
        return any(self._is_shared(list(reports.values())) for reports in self._reports.values())

    def test_suspects(self, repeat: Callable[[int], set[str]]) -> None:
        """Raises ``RuntimeError`` if a shared state matters.

        ``repeat`` repeats the run with the given number, and returns the names of the generators that it depends on.
        """
        repeat = cache(repeat)
        for reports in self._reports.values():
            suspects = list(reports.values())
            for start in reports.values():
                is_open = self._is_shared(suspects) and start.untested_run is not None
                if is_open and start.name not in repeat(start.untested_run):
                    suspects.remove(start)
            self._refuse_if_shared(suspects)

    def _is_shared(self, starts: list[Start]) -> bool:
        """Whether two processes have this state. ``starts`` are the reports of one state by different workers."""
        return len(starts) > 1 or any(start.digest in self._own_names for start in starts)

    def _refuse_if_shared(self, starts: list[Start]) -> None:
        if self._is_shared(starts):
            name = self._own_names.get(starts[0].digest, starts[0].name)
            raise RuntimeError(
                f"the runs draw random numbers from {name} without seeding it. Each worker has a copy of that "
                "generator, so different runs would get the same numbers. Create a generator inside the scenario "
                "instead, with random.Random(seed) or numpy.random.default_rng(seed)"
            )
