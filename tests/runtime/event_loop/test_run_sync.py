"""Tests that ``run_sync`` returns at the virtual time at which its wait ends, just as ``await`` does."""

from __future__ import annotations

import asyncio
import subprocess
import sys

import pytest

import groupkit
from groupkit import Cluster, Counter

NESTED = """
import asyncio
from groupkit import Cluster, Counter, run, run_sync

async def main(nested):
    cluster, times = Cluster(3, machine=Counter, seed=5), []
    await cluster.when().converged()
    group = cluster["a"].group
    async def cell():
        await group.query(Counter.Value())
        times.append(cluster.clock.now)
        await group.execute(Counter.Increment(1))
        times.append(cluster.clock.now)
    def callback():
        run_sync(group.query(Counter.Value()))
        times.append(cluster.clock.now)
        run_sync(group.execute(Counter.Increment(1)))
        times.append(cluster.clock.now)
    if nested:
        asyncio.get_running_loop().call_soon(callback)
    else:
        task = asyncio.create_task(cell())
    await cluster.clock.sleep(1)
    return [*times, cluster.timeline.digest()]

awaited = run(lambda: main(False))
print([run(lambda: main(True)) == awaited for again in range(3)])
"""

DOUBLY_NESTED = """
import asyncio
from groupkit import Cluster, Counter, run, run_sync

async def main():
    cluster, said = Cluster(3, machine=Counter, seed=5), []
    loop, clock = asyncio.get_running_loop(), cluster.clock
    def outer():
        loop.call_soon(inner)
        run_sync(clock.sleep(1))
        said.append(("outer", clock.now))
    def inner():
        run_sync(clock.sleep(3))
        said.append(("inner", clock.now))
    loop.call_soon(outer)
    await clock.sleep(9)
    return said

print(run(main))
"""


def _python(code: str) -> str:
    """Run code in a separate process, because nesting patches asyncio permanently."""
    return subprocess.run([sys.executable, "-c", code], capture_output=True, text=True, check=True).stdout


@pytest.mark.further
def test_run_sync_in_a_callback_returns_at_the_same_virtual_time_as_await() -> None:
    """This also holds for the call that first enables nesting, and while another task waits for a later time."""
    assert _python(NESTED) == "[True, True, True]\n"


@pytest.mark.further
def test_outer_run_sync_returns_only_after_a_nested_run_sync_has_finished() -> None:
    assert _python(DOUBLY_NESTED) == "[('inner', 3.0), ('outer', 3.0)]\n"


def test_run_sync_without_a_running_loop_stops_virtual_time_when_its_wait_ends() -> None:
    cluster = Cluster(3, machine=Counter, seed=5)

    async def begin() -> asyncio.Task[None]:
        async def wait() -> None:
            await cluster.clock.sleep(9)

        return asyncio.create_task(wait())

    task = groupkit.run_sync(begin())
    for time in (1.0, 2.0):
        groupkit.run_sync(cluster.clock.sleep(1))
        assert cluster.clock.now == time and not task.done()
    groupkit.run_sync(task)
    assert cluster.clock.now == 9
