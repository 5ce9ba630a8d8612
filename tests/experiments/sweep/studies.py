"""A user's module with a scenario, and the workers on which tests sweep over it."""

import importlib
import itertools
import multiprocessing
import os
import random
import sys
import warnings
from concurrent.futures import Executor, Future, ProcessPoolExecutor
from contextlib import contextmanager
from textwrap import indent
from unittest.mock import patch

import numpy

from groupkit import sweep
from groupkit.edits import user_files
from groupkit.experiments.sweep import executors
from groupkit.experiments.sweep.workers import adoption, worker_sweep

IMPORTS = (
    "import collections, dataclasses, enum, functools, numpy, pathlib, random, re, sqlite3, threading, time, types\n"
)
PLACES = ["module", "cell"]  # where the scenario is defined
_numbers = itertools.count()


class Study:
    """A new module that the scenario and the cell know as ``config``.

    The last line of ``body`` is the scenario's result. ``before`` precedes the scenario, wherever that is defined.
    """

    def __init__(self, folders, config, body, place="module", before=""):
        self.name = f"swept_config_{next(_numbers)}"
        *statements, result = body.splitlines()
        body = indent("\n".join([*statements, f"return {{'value': repr(({result}))}}"]), "    ")
        header = f"{IMPORTS}import {self.name} as config\n"
        before = before.replace("from config", f"from {self.name}")
        source = f"{header}{before}\nasync def scenario(seed, **point):\n{body}\n"
        for folder in folders:
            (folder / f"{self.name}.py").write_text(IMPORTS + config, encoding="utf-8")
            (folder / f"{self.name}_study.py").write_text(source, encoding="utf-8")
        importlib.invalidate_caches()
        self.variables = {"__name__": "__main__"}
        self.run(source if place == "cell" else f"{header}from {self.name}_study import scenario")

    def run(self, cell):
        exec(cell, self.variables)

    def values(self, executor, over="{}", seeds=3):
        with warnings.catch_warnings(action="ignore"):
            runs = sweep(self.variables["scenario"], eval(over, self.variables), seeds, executor, progress=False)
        assert runs["error"].dropna().tolist() == []
        return runs["value"].tolist()


class RunLog:
    """A file to which a scenario that contains ``statement`` appends its seed, each time that it is executed."""

    def __init__(self, folder):
        self._path = folder / "runs.txt"
        self.statement = f"with open({str(self._path)!r}, 'a', encoding='utf-8') as log: print(seed, file=log)"

    def take(self):
        """Returns the sorted seeds, and empties the file."""
        seeds = sorted(map(int, self._path.read_text(encoding="utf-8").split()))
        self._path.unlink()
        return seeds


def forget_studies():
    for name in [name for name in sys.modules if name.startswith("swept_config_")]:
        del sys.modules[name]
    importlib.invalidate_caches()
    random.seed()
    numpy.random.seed()


class SimulatedWorkers(Executor):
    """Workers inside this process, which take the chunks in turn. They start much faster than real processes.

    Each imports the studies from ``folder`` for itself, and has its own global random generators.
    """

    def __init__(self, folder, count):
        self._folder = folder
        self._workers = itertools.cycle([_SimulatedWorker(f"worker {number}") for number in range(count)])

    def submit(self, function, /, *arguments):
        future = Future()
        with patch.object(sys, "path", [str(self._folder), *sys.path]), next(self._workers).as_this_process():
            try:
                future.set_result(function(*arguments))
            except Exception as error:
                future.set_exception(error)
        return future


class _SimulatedWorker:
    def __init__(self, name):
        self._modules, self._imports = {}, {}
        self._states = random.Random().getstate(), numpy.random.RandomState().get_state()
        self._globals = [
            (executors, "_this_process", lambda: name),
            (executors, "_unpacked", executors.lru_cache(maxsize=1)(executors._unpacked.__wrapped__)),
            (adoption, "_undo", adoption.ExitStack()),
            (worker_sweep, "_earlier_starts", set()),
        ]

    @contextmanager
    def as_this_process(self):
        self._swap()
        try:
            yield
        finally:
            self._swap()

    def _swap(self):
        self._modules = _swap_studies(sys.modules, self._modules)
        self._imports = _swap_studies(user_files._imports, self._imports)
        (python_state, numpy_state), self._states = self._states, (random.getstate(), numpy.random.get_state())
        random.setstate(python_state)
        numpy.random.set_state(numpy_state)
        for index, (module, name, value) in enumerate(self._globals):
            self._globals[index] = module, name, getattr(module, name)
            setattr(module, name, value)


def _swap_studies(by_module, others):
    removed = {name: by_module.pop(name) for name in list(by_module) if name.startswith("swept_config_")}
    by_module.update(others)
    return removed


def _prepare_worker(folder, process):
    sys.path.insert(0, folder)
    sys.dont_write_bytecode = True
    executors.PROCESS = process  # This only saves hashing groupkit's files for each sweep.


@contextmanager
def real_workers(kind, folder, count):
    """Processes with another hash seed than this one, which import the studies from ``folder``."""
    with patch.dict(os.environ, PYTHONHASHSEED="4711"):
        if kind == "pool":
            context, arguments = multiprocessing.get_context("spawn"), (str(folder), executors.PROCESS)
            with ProcessPoolExecutor(count, context, _prepare_worker, arguments) as pool:
                yield pool
            return
        from distributed import Client, LocalCluster

        options = {"host": "127.0.0.1", "dashboard_address": "127.0.0.1:0", "silence_logs": 50}
        with LocalCluster(n_workers=count, threads_per_worker=2, **options) as machines, Client(machines) as client:
            client.run(_prepare_worker, str(folder), executors.PROCESS)
            yield client.get_executor()
