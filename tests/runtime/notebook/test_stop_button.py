"""Tests the stop button in a real kernel, for cells that await, call ``run_sync`` or use nest-asyncio.

After an interrupt, the tests check that the cluster still works and that a replay has the same digest, or that the
cluster refuses to continue.
"""

import os
from pathlib import Path

import pytest

from tests.front_end import front_end

pytestmark = pytest.mark.slow
PRESSES = int(os.environ.get("GROUPKIT_TEST_PRESSES", 1))
SETUP = """
import asyncio, itertools, math, nest_asyncio2
from groupkit import *
from groupkit import check, textbook

class Own(Counter):
    hangs = False
    def apply(self, command, ctx):
        if Own.hangs:
            print("busy", flush=True)
            while True: pass
        return super().apply(command, ctx)

def busy_cluster():
    cluster = Cluster(3, machine=Own, seed=1, pace=math.inf)
    cluster.client(every=0.05, command=Counter.Increment(1))

    @cluster.on_each_peer
    async def reader(group):
        while True:
            await cluster.clock.sleep(0.05)
            reads[group.peer_id()] = cluster.clock.now

    cluster.at(5, lambda cluster: print("busy", flush=True))
    return cluster

class Endless(check.CounterModel):
    def step(self, *arguments):
        print("busy", flush=True)
        while True: pass

async def in_task(function):
    function()

async def endless(seed=0):
    print("busy", flush=True)
    await Cluster(3).clock.advance(1e9)

reads, one_call = {}, [check.Operation(0, 0, 1, ("inc", 1), 1)]
"""
ASSERT_RUN_IS_INTACT = """
stopped_at, index = cluster.clock.now, cluster["a"].group.committed()
await asyncio.sleep(0)
assert cluster.clock.now == stopped_at, "the interrupt has ended the wait"
await cluster.clock.advance(2)
assert cluster["a"].group.committed() > index + 10 and cluster.violations == []
assert len(reads) == 3 and min(reads.values()) > stopped_at + 1.9
assert replay(cluster.timeline).timeline.digest() == cluster.timeline.digest()
"""
NESTED = "nest_asyncio2.apply()\n"


@pytest.fixture(scope="module", params=["1", "0"], ids=["adapted", "not adapted"])
def front(request, tmp_path_factory):
    with front_end(tmp_path_factory.mktemp("kernel"), GROUPKIT_ADAPT_KERNEL=request.param) as front:
        front.run(SETUP)
        yield front


def interrupt_when_busy(front, code):
    """Runs a cell, presses the button once when it prints "busy", and returns the name of its error."""
    request = front.start(code)
    front.wait_text(request, "busy")
    front.interrupt()
    return "".join(error["ename"] for error in front.answers(front.finish(request), "error"))


@pytest.mark.parametrize(
    ("cell", "error"),
    [
        ("await cluster.clock.advance(1e6)", "CancelledError"),
        ("run_sync(cluster.clock.advance(1e6))", "KeyboardInterrupt"),
        ("await asyncio.sleep(0)\nrun_sync(cluster.clock.advance(1e6))", "KeyboardInterrupt"),
        ("while True: run_sync(cluster['b'].group.execute(Counter.Increment(1)))", "KeyboardInterrupt"),
        (NESTED + "asyncio.get_event_loop().run_until_complete(cluster.clock.advance(1e6))", "KeyboardInterrupt"),
        (NESTED + "async def main(): await cluster.clock.sleep(1e6)\nasyncio.run(main())", "KeyboardInterrupt"),
        (NESTED + "await asyncio.sleep(0)\nasyncio.run(cluster.clock.sleep(1e6))", "KeyboardInterrupt"),
    ],
)
def test_one_kernel_interrupt_ends_the_wait_and_leaves_the_run_intact(front, cell, error):
    for _ in range(PRESSES):
        front.run("cluster = busy_cluster()")
        assert interrupt_when_busy(front, cell) == error
        front.run(ASSERT_RUN_IS_INTACT)


@pytest.mark.parametrize("cell", ["await cluster.clock.advance(9)", "run_sync(cluster.clock.advance(9))"])
def test_repeated_kernel_interrupt_ends_a_hanging_apply_and_the_run_can_be_forked(front, cell):
    front.run("cluster = busy_cluster()\nawait cluster.clock.advance(6)\nOwn.hangs = True")
    request = front.start(cell)
    front.wait_text(request, "busy")
    front.interrupt_until_idle(request)
    assert "the stop button ended it in the midst of Own.apply" in front.text(request)
    refused = front.finish(front.start("Own.hangs = False\nawait cluster.clock.advance(1)"))
    assert "this cluster cannot continue" in front.text(refused)
    front.run("again = fork(cluster.timeline)\nawait again.clock.advance(1)\nassert again.violations == []")


@pytest.mark.parametrize(
    ("call", "error"),
    [
        ("check.linearizable(one_call, Endless)", "KeyboardInterrupt"),
        ("fork(cluster.timeline)", "KeyboardInterrupt"),
        ("replay(cluster.timeline)", "KeyboardInterrupt"),
        ("run(endless)", "KeyboardInterrupt"),
        ("storm(1, machine=Own, commands=lambda random: Counter.Increment(1))", "KeyboardInterrupt"),
        ("assert sweep(endless, [{}], seeds=3).attrs['interrupted']", ""),
        # In another task, KeyboardInterrupt would end the kernel.
        ("await asyncio.create_task(in_task(lambda: fork(cluster.timeline)))", "CancelledError"),
        ("await asyncio.create_task(in_task(lambda: run(endless)))", "CancelledError"),
    ],
)
def test_one_kernel_interrupt_ends_a_blocking_computation_in_a_cell_with_await(front, call, error):
    front.run("Own.hangs = False\ncluster = busy_cluster()\nawait cluster.clock.advance(3)\nOwn.hangs = True")
    assert interrupt_when_busy(front, f"await asyncio.sleep(0)\n{call}") == error
    front.run("Own.hangs = False\nawait cluster.clock.advance(1)")


PRESSED = """
import signal

def press():
    signal.raise_signal(signal.SIGINT)

class Pressing(check.CounterModel):
    presses = 1
    def step(self, *arguments):
        presses, type(self).presses = self.presses, 0
        for _ in range(presses): press()
        return super().step(*arguments)

class Twice(Pressing):
    presses = 2

async def pressing(seed=0):
    press()
    await asyncio.sleep(0.3)
    return {}

def once(nodes, first):
    if first: press()
    first.clear()
    return True

async def later(function):
    await go.wait()
    return function()

go = asyncio.Event()
"""
COMPUTATIONS = [
    "check.linearizable(one_call, Pressing)",
    "run(pressing) == {}",
    "run_sync(pressing()) == {}",
    "not sweep(pressing, {}, 1, progress=False).attrs['interrupted']",
    "explore(textbook.Raft, 2, timers=1, invariants=[lambda nodes, first=[1]: once(nodes, first)])",
    "storm(1, node=textbook.Raft, seconds=2, invariants=[lambda nodes, first=[1]: once(nodes, first)])",
]


def error_of(front, code):
    return "".join(error["ename"] for error in front.answers(front.finish(front.start(code)), "error"))


@pytest.mark.parametrize("wait", ["await asyncio.sleep(50)", "run_sync(asyncio.sleep(50))"])
@pytest.mark.parametrize("call", COMPUTATIONS)
def test_kernel_interrupt_ends_the_cell_but_not_a_task_of_an_earlier_cell(front, call, wait):
    front.run(f"{PRESSED}task = asyncio.create_task(later(lambda: {call}))")
    assert error_of(front, f"go.set()\n{wait}") in ("CancelledError", "KeyboardInterrupt")
    front.run("assert await task")


def test_kernel_interrupt_spares_a_task_of_the_same_cell_that_the_cell_does_not_await(front):
    start = f"{PRESSED}task = asyncio.create_task(later(lambda: {COMPUTATIONS[0]}))"
    assert error_of(front, f"{start}\ngo.set()\nawait asyncio.sleep(50)") == "CancelledError"
    front.run("assert await task")


def test_second_kernel_interrupt_cancels_a_computation_in_a_background_task(front):
    front.run(f"{PRESSED}task = asyncio.create_task(later(lambda: check.linearizable(one_call, Twice)))")
    assert error_of(front, "go.set()\nawait asyncio.sleep(50)") == "CancelledError"
    front.run("assert task.cancelled()")


@pytest.mark.parametrize(
    "wait",
    [
        "await task",
        "await asyncio.gather(task, asyncio.sleep(50))",
        "await asyncio.wait_for(task, 50)",
        "await asyncio.wait([task])",
        "async with asyncio.TaskGroup() as tasks: tasks.create_task(asyncio.wait_for(task, 50))",
    ],
)
def test_kernel_interrupt_cancels_the_task_that_the_cell_awaits(front, wait):
    front.run(f"{PRESSED}task = asyncio.create_task(later(lambda: {COMPUTATIONS[0]}))")
    assert error_of(front, f"asyncio.get_running_loop().call_later(0.05, go.set)\n{wait}") == "CancelledError"
    front.run("assert task.cancelled()")


@pytest.mark.parametrize("switch", ["0", "1"])
def test_kernel_survives_an_interrupt_during_gather_before_any_cluster_exists(tmp_path, switch):
    with front_end(tmp_path, GROUPKIT_ADAPT_KERNEL=switch) as front:
        front.run(SETUP + PRESSED)
        for call in [*COMPUTATIONS[:3], "rerun(row, scenario=pressing)"]:
            front.run("import pandas\nrow = pandas.Series({'seed': 0})")
            assert error_of(front, f"await asyncio.gather(in_task(lambda: {call}))") == "CancelledError", call
        front.run("assert one_call")


def test_interrupt_at_any_point_leaves_the_run_intact_under_nest_asyncio(front):
    front.run(f"import sys\nsys.path.append({str(Path(__file__).parents[3])!r})\nfrom tests.interrupts import Finger")
    front.run(
        f"""{NESTED}
cluster, plain = busy_cluster(), busy_cluster()
for place in range(1, {PRESSES} * 900, 3):
    wait = cluster.clock.advance(0.25)
    try:
        with Finger(place).over_the_button():
            asyncio.get_event_loop().run_until_complete(wait)
    except KeyboardInterrupt:
        wait.cancel()
run_sync(cluster.clock.advance(1))
assert min(reads.values()) > cluster.clock.now - 0.1
run_sync(plain.clock.advance(cluster.clock.now))
assert plain.timeline.digest() == cluster.timeline.digest()
"""
    )
