"""Sets up a worker for one sweep, and executes that sweep's chunks of runs in it."""

from __future__ import annotations

import importlib
from collections.abc import Callable
from contextlib import nullcontext
from functools import partial
from typing import Any, Final

from groupkit.experiments.by_value import received_in_main
from groupkit.experiments.sweep.runs import RunOutcome, run_jobs
from groupkit.experiments.sweep.workers.adoption import Adoption, restore_own_settings
from groupkit.experiments.sweep.workers.dask_random import separate_dasks_generator
from groupkit.experiments.sweep.workers.generators import COPY_NAME, Generator, GeneratorWatch, Start, global_generators
from groupkit.experiments.sweep.workers.pickles import loads
from groupkit.experiments.sweep.workers.settings import Key
from groupkit.experiments.sweep.workers.shipment import Shipment
from groupkit.experiments.sweep.workers.versions import import_modules

# The starts of earlier sweeps count too, because two workers that have begun at the same state still repeat each other
# after they have drawn different amounts of numbers.
_earlier_starts: Final[set[Start]] = set()


class WorkerSweep:
    """A sweep in one worker. If the worker is a thread of the main process, it has that process's modules already."""

    def __init__(self, shipment: Shipment, *, is_other_process: bool) -> None:
        self._shipment = shipment
        self._is_other_process = is_other_process
        self._checks: list[Callable[[Callable[[], RunOutcome]], RunOutcome]] = []
        self._copied_generators: list[Any] = []
        self._groups_without_module: dict[Key, Any] = {}
        self._starts: set[Start] = set()
        if not is_other_process:
            self._scenario = self._load(shipment.scenario)
            return

        separate_dasks_generator()
        restore_own_settings()
        adoption = Adoption(import_modules(shipment.versions), shipment.groups, self._load)
        self._scenario = self._load(shipment.scenario)
        generators = [
            *global_generators(),
            *(Generator(str(key), source) for key, source in adoption.generators),
            *(Generator(COPY_NAME, source) for source in self._copied_generators),
        ]
        self._checks = [adoption.checked_run, GeneratorWatch(generators, self._starts).checked_run]

    def run_chunk(self, pickled_jobs: bytes, report: Callable[[RunOutcome], None]) -> None:
        """Executes a chunk of runs, and reports their outcomes. Raises ``SweepRefused`` if they cannot be right."""
        jobs, sources = loads(pickled_jobs, self._look_up)
        parameter_watch = GeneratorWatch([Generator(COPY_NAME, source) for source in sources], self._starts)

        def checked_run(run: Callable[[], RunOutcome]) -> RunOutcome:
            for check in self._checks:
                run = partial(check, run)
            return parameter_watch.checked_run(run)

        with received_in_main() if self._is_other_process else nullcontext():
            run_jobs(self._scenario, jobs, self._shipment.parameters, report, around=checked_run)

    def starts(self) -> set[Start]:
        """Returns the states from which the runs have begun to draw from generators outside the scenario."""
        _earlier_starts.update(start for start in self._starts if start.name != COPY_NAME)
        names = {start.name for start in self._starts}
        return self._starts | {start for start in _earlier_starts if start.name in names}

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
