"""Tests that virtual time advances only when no task is ready to run, unless a task keeps spinning.

``programs.py`` generates random asyncio programs, and calculates how long each must take.
"""

import asyncio
import math
import subprocess
from pathlib import Path

import pytest

from groupkit import Cluster, Counter, run
from groupkit.runtime import asyncio_internals
from tests.fake_time import in_wall_time
from tests.helpers import INC, led, virtual
from tests.runtime import programs


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("place", programs.PLACES)
def test_generated_asyncio_programs_take_their_calculated_virtual_time(place):
    assert run(programs.late, range(100), [place]) == []


@pytest.mark.slow
@pytest.mark.parametrize("pace", [50, 1])
def test_generated_asyncio_programs_end_on_time_at_a_finite_pace(pace):
    async def main(loop):
        assert await programs.late(range(100, 115), pace=pace) == []

    in_wall_time(main)


@pytest.mark.slow
def test_generated_asyncio_programs_end_on_time_if_the_ready_queue_cannot_be_inspected(monkeypatch):
    monkeypatch.setattr(asyncio_internals, "ready_queue", lambda loop: None)
    assert run(programs.late, range(15)) == []


@virtual
async def test_generated_asyncio_programs_end_on_time_in_concurrent_clusters():
    assert all(await asyncio.gather(*[programs.is_on_time(n, place) for n in range(5) for place in programs.PLACES]))


@pytest.mark.further
def test_generated_asyncio_programs_end_on_time_in_a_kernel_and_under_nest_asyncio():
    from nbclient import NotebookClient
    from nbformat import v4

    cells = [
        Path(programs.__file__).read_text(encoding="utf-8"),
        "await late(range(10)) + await late(range(3), pace=2000)",
        "from groupkit import run_sync\nrun_sync(late(range(10)))",
        "await late(range(10))",
    ]
    notebook = NotebookClient(v4.new_notebook(cells=list(map(v4.new_code_cell, cells))), timeout=120).execute()
    assert [cell.outputs[-1]["data"]["text/plain"] for cell in notebook.cells[1:]] == ["[]"] * 3


IN_PYODIDE = """
const [url, root] = process.argv.slice(1);
const python = await (await import(url)).loadPyodide();
python.mountNodeFS("/project", root);
await python.runPythonAsync(`
import sys
sys.path.insert(0, "/project")
from tests.runtime.programs import late
print(sys.platform, await late(range(5)) + await late([5], pace=2000))
`);
process.exit();
"""


@pytest.mark.registry
def test_generated_asyncio_programs_end_on_time_in_pyodide():
    import browser  # docs/site/browser.py

    if reason := browser.why_no_pyodide():
        pytest.skip(reason)
    arguments = [IN_PYODIDE, (browser.PYODIDE / "pyodide.mjs").as_uri(), Path(__file__).parents[2]]
    done = subprocess.run(["node", "--input-type=module", "-e", *arguments], capture_output=True, timeout=200)
    assert done.stdout.strip() == b"emscripten []", done.stderr[-2000:]


@virtual
async def test_background_tasks_commit_commands_during_clock_advance():
    cluster, leader = await led()

    async def client():
        for _ in range(50):
            await cluster[leader].group.execute(INC())

    async def both():
        await asyncio.gather(client(), client())

    task = asyncio.create_task(both())
    await cluster.clock.advance(10)
    assert task.done() and cluster[leader].group.committed() == 100


@virtual
async def test_task_woken_by_a_scheduled_function_runs_at_the_same_virtual_time():
    cluster, event = Cluster(3), asyncio.Event()
    cluster.at(2, lambda _: event.set())
    cluster.clock.advance(100)
    await event.wait()
    assert cluster.clock.now == 2


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("pace", [math.inf, 10_000])
@pytest.mark.parametrize("in_app", [False, True])
@pytest.mark.parametrize("how", ["sleep", "wait", "gather"])
@virtual
async def test_spinning_task_does_not_stop_virtual_time(how, in_app, pace):
    cluster = Cluster(1, machine=Counter, pace=pace)
    never = cluster.clock.sleep(1e6)

    async def spin(group=None):
        while True:
            if how == "wait":
                await asyncio.wait([never], timeout=0)
            else:
                await (asyncio.sleep(0) if how == "sleep" else asyncio.gather(asyncio.sleep(0)))

    _kept = cluster.on_each_peer(spin) if in_app else asyncio.create_task(spin())
    for _ in range(20):
        await asyncio.gather(programs.in_a_row([lambda: cluster.clock.sleep(1)]))
    assert cluster.clock.now == 20


def test_task_that_computes_between_frequent_yields_does_not_keep_slowing_the_virtual_clock():
    async def main(loop):
        async with Cluster(3, pace=1) as cluster:
            for _ in range(2000):
                loop.block(0.005)
                await asyncio.sleep(0)
            assert 7 < cluster.clock.now < 10

    in_wall_time(main)


@virtual
async def test_busy_cluster_does_not_starve_another_cluster_in_the_same_loop():
    busy, other = Cluster(1), Cluster(1)

    async def tick(cluster, count):
        for _ in range(count):
            await cluster.clock.sleep(1)

    task = asyncio.create_task(tick(busy, 10**6))
    await tick(other, 50)
    task.cancel()
    assert 40 < busy.clock.now < 60


async def spin(times=math.inf):
    while times > 0:
        times -= 1
        await asyncio.sleep(0)


@pytest.mark.further
@virtual
async def test_long_chain_of_yields_takes_no_virtual_time_after_a_busy_polling_task_has_ended():
    cluster = Cluster(1)
    task = asyncio.create_task(spin())
    await cluster.clock.sleep(1)
    task.cancel()
    for _ in range(20):
        await cluster.clock.sleep(1)
    cluster.clock.advance(100)
    await cluster.clock.sleep(1)
    began = cluster.clock.now
    await spin(1000)
    assert cluster.clock.now == began


@pytest.mark.further
@virtual
async def test_virtual_clock_waits_again_for_a_task_that_has_stopped_busy_polling():
    cluster = Cluster(1)

    async def spin_and_wait():
        while cluster.clock.now < 1:
            await asyncio.sleep(0)
        await cluster.clock.sleep(20)
        began = cluster.clock.now
        await spin(50)
        return cluster.clock.now - began

    task = asyncio.create_task(spin_and_wait())
    while not task.done():
        await cluster.clock.sleep(0.7)
    assert await task == 0
