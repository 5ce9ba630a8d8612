"""A sweep gives the same results on workers that have run other sweeps, and on workers that are daemonic.

The expected values come from the same sweep without an executor, or from the source code of the scenario.
"""

import importlib
import multiprocessing
import random
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from groupkit import StateMachine, storm, sweep
from tests.seeds import seeds

MODULE = "edited_scenario"


@pytest.fixture
def edit_module(tmp_path, monkeypatch):
    """A function that rewrites and reloads a module, so that its scenario returns the given value."""
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(sys, "dont_write_bytecode", True)  # two edits within a second could look like the same file

    def edit(value):
        source = f"async def scenario(seed):\n    return {{'value': {value}}}\n"
        (tmp_path / f"{MODULE}.py").write_text(source, encoding="utf-8")
        importlib.invalidate_caches()
        return importlib.reload(importlib.import_module(MODULE))

    yield edit
    sys.modules.pop(MODULE, None)


@pytest.fixture(scope="module")
def dask_client():
    distributed = pytest.importorskip("distributed")
    with (
        distributed.LocalCluster(
            n_workers=1, threads_per_worker=2, host="127.0.0.1", dashboard_address="127.0.0.1:0", silence_logs=50
        ) as machines,
        distributed.Client(machines) as client,
    ):
        yield client


@pytest.mark.parametrize("seed", seeds(2))
def test_reused_worker_runs_the_reloaded_version_of_a_scenario(edit_module, seed):
    values = random.Random(seed).sample(range(1000), 3)
    with ThreadPoolExecutor(1) as pool:
        results = [sweep(edit_module(value).scenario, {}, 1, pool, progress=False)["value"][0] for value in values]
    assert results == values


def test_state_that_a_scenario_leaves_in_a_worker_does_not_reach_the_next_sweep():
    calls = []

    async def scenario(seed):
        calls.append(seed)  # the worker appends to its own copy of the list
        return {"calls": len(calls)}

    with ThreadPoolExecutor(1) as pool:
        assert [sweep(scenario, {}, 1, pool, progress=False)["calls"][0] for _ in range(2)] == [1, 1]


@pytest.mark.slow
def test_dask_worker_runs_the_module_that_was_uploaded_last(dask_client, edit_module):
    for value in (1, 22):
        module = edit_module(value)
        dask_client.upload_file(module.__file__)
        assert sweep(module.scenario, {}, 1, dask_client.get_executor(), progress=False)["value"][0] == value


@pytest.mark.slow
def test_deep_storm_on_a_dask_worker_finds_a_result_that_depends_on_the_hash_seed(dask_client):
    class AnyMember(StateMachine):
        def __init__(self):
            self.members = set()

        def apply(self, command, ctx):
            self.members.add(command)
            return next(iter(self.members))

        def query(self, query):
            return len(self.members)

    async def scenario(seed, repeat):
        names = ["aa", "bb", "cc", "dd", "ee", "ff"]
        result = storm(seed, machine=AnyMember, commands=lambda r: r.choice(names), deep=True, shrink=False, seconds=5)
        return {"passed": bool(result), "daemon": multiprocessing.current_process().daemon}

    # The two runs start their processes from different threads of the worker.
    runs = sweep(scenario, {"repeat": [1, 2]}, 1, dask_client.get_executor(), progress=False)
    assert runs["passed"].tolist() == [False, False]
    assert runs["daemon"].any(), "the worker is daemonic, and remains so"
