"""Tests of ``sweep``: the parameter grid, errors, interrupts, progress bars and the isolation of runs.

Expected rows follow from the small scenarios. Sweeps on an executor, or inside a running event loop, are compared with
the same sweep without either.
"""

import asyncio
import functools
import os
import signal
import subprocess
import sys
import threading
from concurrent.futures import Executor, Future, ThreadPoolExecutor
from itertools import pairwise

import numpy as np
import pandas as pd
import pytest

from groupkit import Cluster, SweepWarning, sweep
from groupkit.runtime.event_loop import background_thread
from groupkit.runtime.event_loop.background_thread import BackgroundThread
from tests.experiments.sweep.scenarios import downtime, drawn, sometimes

quiet = functools.partial(sweep, progress=False)


class Backwards(Executor):
    """Runs its tasks in reverse order, shortly after the first one is submitted."""

    def __init__(self):
        self.tasks = []

    def submit(self, fn, /, *args, **kwargs):
        future = Future()
        self.tasks.append((future, fn, args))
        if len(self.tasks) == 1:
            threading.Timer(0.05, self.work).start()
        return future

    def work(self):
        for future, fn, args in reversed(self.tasks):
            future.set_result(fn(*args))


def test_sweep_returns_one_row_per_run_in_grid_order():
    frame = quiet(downtime, {"peers": [3, 5], "timeout": [1.0, 2.0]}, 2)
    assert list(frame.columns) == ["peers", "timeout", "seed", "downtime", "new", "error"]
    assert frame[["peers", "timeout", "seed"]].to_numpy().tolist() == [
        [3, 1.0, 0], [3, 1.0, 1], [3, 2.0, 0], [3, 2.0, 1], [5, 1.0, 0], [5, 1.0, 1], [5, 2.0, 0], [5, 2.0, 1],
    ]  # fmt: skip
    assert frame["error"].isna().all()
    assert frame["peers"].dtype == "int64" and frame["downtime"].dtype == "float64"
    assert (frame["downtime"] > 0.3).all()
    assert frame.attrs["planned"] == 8 and frame.attrs["interrupted"] is False


def test_sweep_accepts_a_list_of_points_with_different_parameters():
    frame = quiet(drawn, [{"n": 2}, {}], range(10, 12))
    assert list(frame.columns) == ["n", "seed", "sum", "error"]
    assert frame["seed"].tolist() == [10, 11, 10, 11]
    assert frame["n"].isna().tolist() == [False, False, True, True]


def test_sweep_without_parameters_runs_once_per_seed():
    assert len(quiet(drawn, {}, 3)) == 3


def test_sweep_passes_numpy_integers_to_the_scenario_as_python_ints():
    async def kinds(seed, n):
        return {"kind": type(n).__name__, "seeds": type(seed).__name__}

    frame = quiet(kinds, {"n": np.arange(2)}, np.array([4, 5]))
    assert set(frame["kind"]) == set(frame["seeds"]) == {"int"}


def test_sweep_records_an_exception_in_the_error_column_and_continues():
    frame = quiet(sometimes, {}, 5)
    assert frame["error"].tolist()[3].startswith("ValueError: 3 is bad (line ")
    assert frame["error"].notna().sum() == 1
    assert frame["square"].dropna().tolist() == [0, 1, 4, 16]


def test_sweep_warns_if_every_run_ends_in_an_error():
    async def broken(seed):
        raise RuntimeError("no")

    with pytest.warns(SweepWarning, match="every run ended in an error; the first: RuntimeError: no"):
        frame = quiet(broken, {}, 3)
    assert len(frame) == 3


def test_clusters_in_a_sweep_use_the_seed_of_the_run_and_an_unlimited_pace():
    async def seen(seed):
        async with Cluster(3) as cluster:
            await cluster.clock.sleep(10)
            return {"of": cluster.seed, "pace": cluster.clock.pace}

    frame = quiet(seen, {}, [3, 8])
    assert frame["of"].tolist() == [3, 8] and set(frame["pace"]) == {float("inf")}


def test_sweep_returns_the_same_dataframe_in_a_running_loop_and_on_any_executor():
    over = {"peers": [3, 4]}
    here = quiet(downtime, over, 4)

    async def cell():
        return quiet(downtime, over, 4)

    pd.testing.assert_frame_equal(asyncio.run(cell()), here)
    with ThreadPoolExecutor(2) as threads:
        pd.testing.assert_frame_equal(quiet(downtime, over, 4, threads), here)
    pd.testing.assert_frame_equal(quiet(downtime, over, 4, Backwards()), here)


NESTED = """
import asyncio, groupkit
from tests.experiments.sweep.scenarios import drawn
async def cell():
    groupkit.run_sync(asyncio.sleep(0))
    return groupkit.sweep(drawn, {}, 2, progress=False)
print(len(asyncio.run(cell())))
"""


@pytest.mark.slow
def test_sweep_works_in_a_loop_patched_by_nest_asyncio():
    """This runs in a subprocess, because the patches of nest-asyncio cannot be undone."""
    command = [sys.executable, "-c", NESTED]
    assert subprocess.run(command, capture_output=True, text=True, timeout=600, check=True).stdout.strip() == "2"


def test_interrupted_sweep_returns_the_finished_runs():
    async def interrupted(seed):
        if seed == 3:
            raise KeyboardInterrupt
        return {"n": seed}

    with pytest.warns(SweepWarning, match="the DataFrame contains the 3 of 10 runs that had finished"):
        frame = quiet(interrupted, {}, 10)
    assert frame["n"].tolist() == [0, 1, 2]
    assert frame.attrs["interrupted"] is True


def interrupt_once(monkeypatch, begun):
    """Simulates a notebook's stop button the first time that the sweep polls its thread after ``begun`` is set."""
    real, raised = BackgroundThread.over, []

    def over(self, within=None):
        if not raised and begun.wait(60):
            raised.append(True)
            raise KeyboardInterrupt
        return real(self, within)

    monkeypatch.setattr(BackgroundThread, "over", over)


def test_interrupt_in_a_running_loop_cancels_the_current_run_of_a_sweep(monkeypatch):
    begun = threading.Event()

    async def endless(seed):
        if seed == 2:
            begun.set()
            await asyncio.Event().wait()
        return {"n": seed}

    interrupt_once(monkeypatch, begun)

    async def cell():
        with pytest.warns(SweepWarning, match="2 of 5"):
            return quiet(endless, {}, 5)

    assert asyncio.run(cell())["n"].tolist() == [0, 1]


def test_interrupt_stops_a_scenario_that_never_awaits(monkeypatch):
    begun, ended = threading.Event(), threading.Event()

    async def busy(seed):
        try:
            begun.set()  # from here on, any line can be interrupted
            while True:
                pass
        finally:
            ended.set()

    interrupt_once(monkeypatch, begun)
    monkeypatch.setattr(background_thread, "STOP_WITHIN", 0.05)

    async def cell():
        with pytest.warns(SweepWarning, match="0 of 3"):
            return quiet(busy, {}, 3)

    assert asyncio.run(cell()).empty
    assert ended.wait(60), "its thread does not go on behind the notebook's back"


def test_sweep_progress_bar_counts_all_runs_even_if_one_fails(capsys):
    sweep(sometimes, {}, 5)
    assert "5/5" in capsys.readouterr().err


def test_progress_bar_of_a_long_sweep_suggests_processes(capsys, monkeypatch):
    monkeypatch.setattr("groupkit.experiments.sweep.cores", lambda: 8)
    monkeypatch.setenv("COLUMNS", "200")  # tqdm cuts its line to the width of the terminal
    sweep(sometimes, {}, 5)
    assert "processes" not in capsys.readouterr().err
    monkeypatch.setattr("groupkit.experiments.sweep.SECONDS_BEFORE_HINT", 0.0)
    sweep(sometimes, {}, 5)
    assert "errors=1, executor='processes' uses 8 cores" in capsys.readouterr().err


def test_tasks_and_timers_left_by_one_run_of_a_sweep_do_not_reach_the_next():
    """Consecutive runs share an event loop only if the earlier run left nothing on it."""
    loops, late = [], []

    async def leaves(seed):
        loops.append(asyncio.get_running_loop())
        tasks = len(asyncio.all_tasks())
        if seed == 1:
            late.append(asyncio.create_task(asyncio.Event().wait()))
        if seed == 3:
            loops[-1].call_later(60, late.append, "a timer")
        return {"tasks": tasks}

    assert quiet(leaves, {}, 6)["tasks"].tolist() == [1] * 6
    shared = sys.platform != "win32"  # on Windows, a stopped loop always has a pending callback
    assert [one is other for one, other in pairwise(loops)] == [shared, False, shared, False, shared]
    assert len(late) == 1 and late[0].cancelled()


def test_sweep_formats_unusual_exceptions_as_a_single_line():
    class Mute(Exception):
        def __str__(self):
            raise RuntimeError("no")

    class Bare(BaseException):
        pass

    async def fails(seed):
        if seed == 1:
            raise ValueError("two\n  lines")
        if seed == 2:
            raise Mute
        if seed == 3:
            raise Bare("not even an Exception")
        if seed == 4:
            async with asyncio.TaskGroup() as group:
                group.create_task(fails(1))
        return {"n": seed}

    errors = quiet(fails, {}, 5)["error"].tolist()
    assert errors[1].startswith("ValueError: two lines (line ")
    assert errors[2].startswith("Mute: (its text cannot be shown)")
    assert errors[3].startswith("Bare: not even an Exception (line ")
    assert errors[4].startswith("ExceptionGroup: ValueError: two lines (line ")


def test_runs_of_a_sweep_do_not_share_mutable_parameters_or_results():
    kept = {}

    async def appends(seed, begun):
        begun.append(seed)
        kept["n"] = len(begun)
        kept["seen"] = seed
        return kept

    here = quiet(appends, {"begun": [[], [7]]}, 3)
    assert here["n"].tolist() == [1, 1, 1, 2, 2, 2] and here["seen"].tolist() == [0, 1, 2, 0, 1, 2]
    assert here["begun"].tolist() == [[], [], [], [7], [7], [7]]
    with ThreadPoolExecutor(1) as threads:
        pd.testing.assert_frame_equal(quiet(appends, {"begun": [[], [7]]}, 3, threads), here)


@pytest.mark.further
@pytest.mark.skipif(sys.platform == "win32", reason="kills by signal")
@pytest.mark.parametrize("workers", [0, 1])
def test_sigint_interrupts_a_sweep_inside_a_running_event_loop(workers):
    """In a cell with ``await``, or under ``groupkit.run``, the loop handles SIGINT but the sweep blocks the loop."""

    async def interrupted(seed):
        if seed == 2:
            os.kill(os.getpid(), signal.SIGINT)
            if not workers:
                await asyncio.Event().wait()
        return {"n": seed}

    async def cell():
        before = signal.getsignal(signal.SIGINT)
        if workers:
            with ThreadPoolExecutor(workers) as threads:
                frame = quiet(interrupted, {}, 100_000, threads)
        else:
            frame = quiet(interrupted, {}, 10)
        assert signal.getsignal(signal.SIGINT) is before
        return frame

    with pytest.warns(SweepWarning, match="interrupted: the DataFrame contains the"):
        frame = asyncio.run(cell())
    assert frame.attrs["interrupted"] is True
    assert frame["n"].tolist() == [0, 1] if not workers else len(frame) < 100_000


def test_cancelled_run_gives_the_same_row_inside_and_outside_a_running_loop():
    async def cancelled(seed):
        if seed == 1:
            task = asyncio.create_task(asyncio.Event().wait())
            task.cancel()
            await task
        return {"n": seed}

    async def cell():
        return quiet(cancelled, {}, 3)

    here = quiet(cancelled, {}, 3)
    assert here.loc[1, "error"].startswith("CancelledError (line ")
    pd.testing.assert_frame_equal(asyncio.run(cell()), here)
