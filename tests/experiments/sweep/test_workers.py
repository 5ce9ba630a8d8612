"""Tests of sweeps in worker processes and on Dask, including scenarios from notebooks and workers that die.

Results are compared with the same sweep without an executor, or computed directly from the seed.
"""

import asyncio
import functools
import json
import multiprocessing
import os
import shutil
import signal
import subprocess
import sys
import textwrap
import threading
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import pandas as pd
import pytest

import groupkit
from groupkit import SweepWarning, sweep
from groupkit.experiments.processes import own_processes
from tests.experiments.sweep.scenarios import deadly, deadly_once, downtime, drawn, leader_of_three

pytestmark = pytest.mark.slow
sends_interrupt = pytest.mark.skipif(sys.platform == "win32", reason="Windows cannot send SIGINT to another process")
quiet = functools.partial(sweep, progress=False)


def defined_in_a_cell(source: str, name: str):
    """Defines a function as a cell does: in ``__main__``, without a file that another process could import."""
    space = {"__name__": "__main__"}
    exec(textwrap.dedent(source), space)
    return space[name]


SQUARES = defined_in_a_cell(
    """
    base = 2
    def power(seed):
        return seed ** base
    async def squares(seed, plus):
        if seed == 5:
            raise ValueError("five")
        return {"square": power(seed) + plus}
    """,
    "squares",
)


@pytest.mark.parametrize("method", multiprocessing.get_all_start_methods())
@pytest.mark.filterwarnings("ignore:.*use of fork.*:DeprecationWarning")
def test_sweep_returns_the_same_dataframe_on_a_process_pool_with_any_start_method(method):
    here, ours = quiet(downtime, {"peers": [3, 5]}, 5), quiet(SQUARES, {"plus": [0, 1]}, 70)
    with ProcessPoolExecutor(2, multiprocessing.get_context(method)) as pool:
        pd.testing.assert_frame_equal(quiet(downtime, {"peers": [3, 5]}, 5, pool), here)
        pd.testing.assert_frame_equal(quiet(SQUARES, {"plus": [0, 1]}, 70, pool), ours)
    assert ours["error"].notna().sum() == 2


SCRIPT = """
import json, multiprocessing, os, signal, warnings
from groupkit import Cluster, sweep

warnings.simplefilter("ignore")

async def election(seed, interrupted):
    if interrupted and seed == 9:
        os.killpg(os.getpgid(0), signal.SIGINT)  # as Ctrl-C does
        while True:
            pass
    async with Cluster(3, record=False) as cluster:
        return {"leader": str(await cluster.when().leader_elected()), "worker": os.getpid()}

for interrupted in (False, True):
    frame = sweep(election, {"interrupted": [interrupted]}, 12, "processes", progress=False)
    print(json.dumps([frame["leader"].tolist(), frame.attrs["interrupted"], os.getpid() in set(frame["worker"])]))
    print(json.dumps([process.is_alive() for process in multiprocessing.active_children()]))
"""


@sends_interrupt
def test_sweep_on_processes_works_in_a_script_and_leaves_no_worker_after_an_interrupt(tmp_path):
    """The script defines its own scenario, and has no ``if __name__ == "__main__"`` guard."""
    (tmp_path / "script.py").write_text(SCRIPT, encoding="utf-8")
    done = subprocess.run(
        [sys.executable, tmp_path / "script.py"], capture_output=True, text=True, timeout=120, start_new_session=True
    )
    assert (done.returncode, done.stderr) == (0, "")
    whole, left, part, left_after = [json.loads(line) for line in done.stdout.splitlines()]
    assert whole[0] == quiet(leader_of_three, {}, 12)["leader"].tolist() and whole[1:] == [False, False]
    assert set(part[0]) <= set(whole[0]) and 0 < len(part[0]) < 12 and part[1:] == [True, False]
    assert left == left_after == []


@sends_interrupt
def test_sweep_worker_survives_an_interrupt_while_it_starts():
    before = set(multiprocessing.active_children())
    with own_processes(1) as pool:
        answer = pool.submit(abs, -7)
        (worker,) = set(multiprocessing.active_children()) - before
        os.kill(worker.pid, signal.SIGINT)
        assert answer.result(60) == 7


def test_sweep_on_processes_runs_a_scenario_defined_in_a_notebook_cell():
    async def cell():
        return quiet(SQUARES, {"plus": [0, 1]}, 70, "processes")

    pd.testing.assert_frame_equal(asyncio.run(cell()), quiet(SQUARES, {"plus": [0, 1]}, 70))
    assert not multiprocessing.active_children()


def test_sweep_replaces_its_own_process_pool_if_a_run_kills_a_worker():
    with pytest.warns(SweepWarning, match="pool lost a worker, so the remaining runs were moved to a new pool$"):
        frame = quiet(deadly, {}, 9, "processes")
    assert frame["error"].notna().tolist() == [seed == 7 for seed in range(9)]
    assert not multiprocessing.active_children()


def spawned() -> ProcessPoolExecutor:
    return ProcessPoolExecutor(2, multiprocessing.get_context("spawn"))


def test_sweep_loses_no_row_if_a_worker_is_killed_once(tmp_path):
    with spawned() as pool, pytest.warns(SweepWarning, match="the process pool lost a worker"):
        frame = quiet(deadly_once, {"marker": [str(tmp_path / "killed")]}, 20, pool)
    assert frame["square"].tolist() == [seed * seed for seed in range(20)]
    assert frame["error"].isna().all()


def test_run_that_always_kills_its_worker_becomes_a_single_error_row():
    with spawned() as pool, pytest.warns(SweepWarning, match="the process pool lost a worker"):
        frame = quiet(deadly, {}, 12, pool)
    assert frame["error"].notna().sum() == 1
    assert frame.loc[7, "error"] == "its worker process died in this run, and again when it ran alone"
    assert frame["square"].drop(index=7).tolist() == [seed * seed for seed in range(12) if seed != 7]


def test_unpicklable_scenario_is_rejected_and_an_unpicklable_result_becomes_an_error_row():
    lock = threading.Lock()

    async def holds(seed):
        with lock:
            return {}

    with spawned() as pool:
        with pytest.raises(TypeError, match="holds cannot be sent to another process"):
            quiet(holds, {}, 2, pool)
        frame = quiet(defined_in_a_cell(RETURNS, "returns"), {}, 2, pool)
    assert frame["error"].tolist()[1].startswith("TypeError: its result cannot be sent back")


def test_result_that_fails_to_unpickle_is_an_error_row_and_an_unpicklable_parameter_is_rejected():
    with spawned() as pool:
        frame = quiet(defined_in_a_cell(UNOPENED, "unopened"), {}, 130, pool)
        with pytest.raises(TypeError, match=r"the parameter plus=<unlocked _thread.lock .*> cannot be sent to another"):
            quiet(SQUARES, {"plus": [threading.Lock()]}, 1, pool)
    assert frame["error"].notna().sum() == 1
    assert frame.loc[1, "error"].startswith("its result cannot be opened here (ValueError: invalid literal")


UNOPENED = """
class Odd:
    def __reduce__(self):
        return int, ("odd",)
async def unopened(seed):
    return {"odd": Odd() if seed == 1 else seed}
"""


def failing_initializer():
    raise RuntimeError("no tools here")


def test_sweep_raises_if_the_initializer_of_the_process_pool_fails(capfd):
    pool = ProcessPoolExecutor(1, multiprocessing.get_context("spawn"), initializer=failing_initializer)
    with pool, pytest.raises(RuntimeError, match=r"processes of this pool failed to start.* pool's initializer"):
        quiet(drawn, {}, 3, pool)
    assert "no tools here" in capfd.readouterr().err


RETURNS = """
async def returns(seed):
    import threading
    return {"lock": threading.Lock() if seed else 0}
"""


def test_sweep_on_dask_gives_the_same_rows_and_survives_a_killed_worker(tmp_path):
    distributed = pytest.importorskip("distributed")
    with (
        distributed.LocalCluster(
            n_workers=2, threads_per_worker=1, processes=True, dashboard_address="127.0.0.1:0", silence_logs=50
        ) as cluster,
        distributed.Client(cluster) as client,
    ):
        executor = client.get_executor()
        pd.testing.assert_frame_equal(
            quiet(SQUARES, {"plus": [0, 1]}, 70, executor), quiet(SQUARES, {"plus": [0, 1]}, 70)
        )
        frame = quiet(deadly_once, {"marker": [str(tmp_path / "killed")]}, 40, executor)
    assert (tmp_path / "killed").exists()
    assert frame["square"].tolist() == [seed * seed for seed in range(40)]
    assert frame["error"].isna().all()


def test_sweep_rejects_workers_whose_groupkit_source_differs(tmp_path):
    """The workers' copy has the same version number, and differs only in a comment."""
    shutil.copytree(Path(groupkit.__file__).parent, tmp_path / "groupkit", ignore=shutil.ignore_patterns("__pycache__"))
    with (tmp_path / "groupkit/sim/links.py").open("a", encoding="utf-8") as file:
        file.write("# changed\n")
    start = f"import sys; sys.path.insert(0, {str(tmp_path)!r})"
    with (
        ProcessPoolExecutor(1, multiprocessing.get_context("spawn"), exec, (start,)) as pool,
        pytest.raises(RuntimeError, match=r"a worker on .* has groupkit .*, but this process has .*Install the same"),
    ):
        quiet(SQUARES, {"plus": [0]}, 3, pool)
