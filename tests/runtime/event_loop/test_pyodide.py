"""Tests ``run`` and ``sweep`` without threads, as in Pyodide, where they nest an event loop inside the running one.

The tests imitate Pyodide by making ``Thread.start`` fail.
"""

from __future__ import annotations

import asyncio
import time
from functools import wraps

import pytest

from groupkit import Cluster, Counter, run, run_sync, storm, sweep
from groupkit.runtime.event_loop import pyodide


@pytest.fixture(autouse=True)
def no_threads(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(thread: object) -> None:
        raise RuntimeError("can't start new thread")

    monkeypatch.setattr(pyodide, "IN_BROWSER", True)
    monkeypatch.setattr("tqdm.auto.tqdm.monitor_interval", 0)  # ``progress_bar`` does this based on ``sys.platform``
    monkeypatch.setattr("threading.Thread.start", refuse)


async def election(seed: int = 7) -> dict[str, object]:
    cluster = Cluster(3, machine=Counter)
    cluster.kill(await cluster.when().leader_elected())
    return {"leader": await cluster.when().leader_changed(), "at": cluster.clock.now}


def in_a_cell(call: object) -> object:
    """Return the result of ``call()`` from within a task, and check that the outer event loop still works."""

    async def cell() -> object:
        loop, task = asyncio.get_running_loop(), asyncio.current_task()
        try:
            return call()  # type: ignore[operator]
        finally:
            assert (asyncio.get_running_loop(), asyncio.current_task()) == (loop, task)
            await asyncio.sleep(0)

    with asyncio.Runner() as runner:
        return runner.run(cell())


@pytest.mark.further
def test_run_and_storm_give_the_same_results_in_a_pyodide_cell() -> None:
    assert in_a_cell(lambda: run(election, seed=3)) == run(election, seed=3)
    assert in_a_cell(lambda: storm(1)) == storm(1)


def test_sweep_works_in_a_pyodide_cell() -> None:
    frame = in_a_cell(lambda: sweep(election, {}, 3, progress=False))
    assert frame["error"].isna().all() and len(frame) == 3  # type: ignore[index, arg-type]


def test_run_in_pyodide_can_sleep_in_real_time_without_running_the_outer_loop(monkeypatch: pytest.MonkeyPatch) -> None:
    @wraps(time.sleep)
    def sleep_of_pyodide(seconds: float) -> None:
        raise AssertionError("it would let the outer loop run")

    async def nap() -> str:
        time.sleep(0.001)
        return await asyncio.sleep(0.001, "rested")

    monkeypatch.setattr(time, "sleep", sleep_of_pyodide)
    assert in_a_cell(lambda: run(nap)) == "rested"
    assert time.sleep is sleep_of_pyodide


def test_run_in_pyodide_raises_if_it_would_wait_for_ever() -> None:
    """In a browser, the user could not interrupt such a run."""

    async def forgotten() -> None:
        await asyncio.Event().wait()

    async def paused() -> None:
        cluster = Cluster(3)
        cluster.clock.pause()
        await cluster.when().leader_elected()

    with pytest.raises(RuntimeError, match="this run cannot end: it awaits an external event"):
        in_a_cell(lambda: run(forgotten))
    with pytest.raises(RuntimeError, match="cannot end, since the clock is paused"):
        in_a_cell(lambda: run(paused))


def test_run_sync_in_pyodide_raises_and_suggests_await() -> None:
    with pytest.raises(RuntimeError, match="run_sync cannot wait inside a browser: use await instead"):
        in_a_cell(lambda: run_sync(Cluster(3).when().leader_elected()))
