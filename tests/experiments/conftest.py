"""Fixtures that omit the expensive parts of a storm, for tests that are about something else.

Starting a process takes about a second, and shrinking can take several.
"""

import pickle
from concurrent.futures import Executor, Future

import pytest

from groupkit.experiments.storm import command, hash_seeds, shrink


@pytest.fixture
def no_hash_seed_search(monkeypatch):
    """Keeps the report and the script of a failure from trying other hash seeds, which starts three processes."""
    monkeypatch.setattr(hash_seeds, "_has_sets", lambda arguments: False)


@pytest.fixture
def brief_shrinking(monkeypatch):
    """Limits shrinking to the work of a few runs."""
    monkeypatch.setattr(shrink, "MIN_WORK", 0)
    monkeypatch.setattr(shrink, "ROUNDS_WORK", 0)
    monkeypatch.setattr(shrink, "WORK_IN_RUNS", 1)


class InThisProcess(Executor):
    """Runs each call immediately. As in a process pool, the call and its result must survive pickling."""

    def submit(self, function, *arguments):
        function, arguments = pickle.loads(pickle.dumps((function, arguments)))
        future = Future()
        future.set_result(pickle.loads(pickle.dumps(function(*arguments))))
        return future


@pytest.fixture
def no_worker_processes(monkeypatch, no_hash_seed_search):
    """Makes the command ``groupkit storm`` run its storms in the test's own process."""
    monkeypatch.setattr(command, "own_processes", lambda *arguments, **options: InThisProcess())
