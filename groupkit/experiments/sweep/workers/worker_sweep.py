"""Sets up a worker for one sweep, and executes that sweep's chunks of runs in it."""

from __future__ import annotations

import importlib
from collections.abc import Callable, Iterator
from contextlib import nullcontext
from functools import partial
from typing import Any, Final

from groupkit.experiments.by_value import received_in_main
from groupkit.experiments.sweep.runs import Job, RunOutcome, run_jobs
from groupkit.experiments.sweep.workers.adoption import Adoption, restore_own_settings
from groupkit.experiments.sweep.workers.dask_random import separate_dasks_generator
from groupkit.experiments.sweep.workers.generators import (
    COPY_NAME,
    Generator,
    GeneratorWatch,
    Start,
    digest_of,
    global_generators,
)
from groupkit.experiments.sweep.workers.pickles import ATOMS, loads
from groupkit.experiments.sweep.workers.settings import Key
from groupkit.experiments.sweep.workers.shipment import Shipment
from groupkit.experiments.sweep.workers.versions import import_modules

# The starts of earlier sweeps count too, because two workers that have begun at the same state still repeat each other
# after one has drawn more numbers. Only the first untested start of each generator is kept. A later start is often the
# state after a run with ``random.seed(seed)``, and would cause needless repeats.
_earlier_starts: Final[set[Start]] = set()

Check = Callable[[Callable[[], RunOutcome]], RunOutcome]  # Executes a run, and returns its outcome.


class WorkerSweep:
    """A sweep in one worker. If the worker is a thread of the main process, it has that process's modules already."""

    def __init__(self, shipment: Shipment, *, is_other_process: bool) -> None:
        self._shipment = shipment
        self._is_other_process = is_other_process
        self._adoption: Adoption | None = None
        self._generators: list[Generator] = []
        self._checks: list[Check] = []
        self._copied_generators: list[Any] = []
        self._groups_without_module: dict[Key, Any] = {}
        self._starts: set[Start] = set()
        if not is_other_process:
            self._scenario = self._load(shipment.scenario)
            return

        separate_dasks_generator()
        restore_own_settings()
        self._adoption = Adoption(import_modules(shipment.versions), shipment.groups, self._load)
        self._scenario = self._load(shipment.scenario)
        self._adoption.prepare_for([self._scenario])
        self._generators = [
            *global_generators(),
            *(Generator(str(key), source) for key, source in self._adoption.generators),
            *(Generator(COPY_NAME, source) for source in self._copied_generators),
        ]
        self._checks = [GeneratorWatch(self._generators, self._starts, shipment.generator_states).checked_run]

    def run_chunk(self, pickled_jobs: bytes, report: Callable[[RunOutcome], None]) -> None:
        """Executes a chunk of runs, and reports their outcomes. Raises ``SweepRefused`` if they cannot be right."""
        jobs, copies = self._load_jobs(pickled_jobs)
        parameter_watch = GeneratorWatch(copies, self._starts, self._shipment.generator_states)
        self._run(jobs, report, [*self._checks, parameter_watch.checked_run])

    def generators_that_matter(self, pickled_job: bytes) -> set[str]:
        """Repeats a run, and returns the names of the generators on whose state it depends. Restores their states."""
        jobs, copies = self._load_jobs(pickled_job)
        generators = [*self._generators, *copies]
        states = [generator.state() for generator in generators]
        starts: set[Start] = set()
        try:
            for generator in generators:  # Otherwise, the run might end with the current state, and so seem to skip it.
                generator.scramble()
            watch = GeneratorWatch(generators, starts, {digest_of(generator.state()) for generator in generators})
            self._run(jobs, lambda _: None, [watch.checked_run])
        finally:
            for generator, state in zip(generators, states):
                generator.set_state(state)
        return {start.name for start in starts}

    def starts(self) -> set[Start]:
        """Returns the states that generators outside the scenario had before this and earlier sweeps changed them."""
        current = {start.name: start for start in self._starts if start.name != COPY_NAME}
        known_names = {start.name for start in _earlier_starts}
        for start in current.values():
            if start.untested_run is None or start.name not in known_names:
                _earlier_starts.add(start)
        # An earlier state matters if the generator's state matters to this sweep.
        earlier = [start for start in _earlier_starts if start.name in current]
        return self._starts | {current[start.name]._replace(digest=start.digest) for start in earlier}

    def _load_jobs(self, pickled_jobs: bytes) -> tuple[list[Job], list[Generator]]:
        """Returns the jobs of a chunk, and the generators among their parameters."""
        jobs, sources = loads(pickled_jobs, self._look_up)
        return jobs, [Generator(COPY_NAME, source) for source in sources]

    def _prepared(self, jobs: list[Job]) -> Iterator[Job]:
        """Yields each job once the settings that its parameters mention are ready. An earlier run may not fill them."""
        previous = None
        for job in jobs:
            _, parameters, _ = job
            if self._adoption is not None and parameters is not previous:
                self._adoption.prepare_for([value for value in parameters.values() if type(value) not in ATOMS])
            previous = parameters
            yield job

    def _run(self, jobs: list[Job], report: Callable[[RunOutcome], None], checks: list[Check]) -> None:
        if self._adoption is not None:  # This check is the innermost, so that it also covers a repeated run.
            checks = [self._adoption.checked_run, *checks]

        def checked_run(run: Callable[[], RunOutcome]) -> RunOutcome:
            for check in checks:
                run = partial(check, run)
            return run()

        with received_in_main() if self._is_other_process else nullcontext():
            run_jobs(self._scenario, self._prepared(jobs), self._shipment.parameters, report, around=checked_run)

    def _load(self, data: bytes) -> Any:
        value, generators = loads(data, self._look_up)
        self._copied_generators += generators
        return value

    def _look_up(self, key: Key) -> Any:
        """Returns a module's variable. The worker does not need a module from which the scenario has only got data."""
        if key not in self._groups_without_module:
            try:
                return getattr(importlib.import_module(key.owner), key.attribute)
            except ImportError:
                data = next((group.data for group in self._shipment.groups if key in group.digests), None)
                if data is None:
                    raise
                self._groups_without_module |= self._load(data)
        return self._groups_without_module[key]
