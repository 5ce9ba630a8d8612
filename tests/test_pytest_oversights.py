"""Tests that pytest fails a test for each oversight, and passes the correct tests that resemble one.

One inner pytest run executes the bodies in ``WRONG`` and ``RIGHT``, each of which was written to have that outcome.
"""

import os
import subprocess
import sys
from random import Random
from xml.etree import ElementTree

import pytest

pytestmark = pytest.mark.further

HEADER = """
import asyncio, copy, pytest
from groupkit import *

class Idle(Node):
    pass

class Counts(Node):
    n = 0
    def on_start(self):
        self.after(1, self.tick)
    def tick(self):
        self.n += 1
        self.after(1, self.tick)

class Broken(StateMachine):
    def apply(self, command, ctx):
        return 1 / command

class BrokenRestore(Counter):
    def restore(self, data):
        if data:
            raise KeyError("total")

async def with_broken_restore():
    cluster = Cluster(1, machine=BrokenRestore, config=ConsensusConfig(snapshot_every=1))
    await cluster["a"].group.execute(Counter.Increment(1))
    await cluster.clock.advance(1)
    cluster.kill("a")
    cluster.restart("a")
    return cluster

def even(nodes):
    return nodes[0].n % 2 == 0

def small(nodes):
    return nodes[0].n < 4

def stormed(holds):
    return storm(0, node=Idle, peers=1, invariants=[lambda nodes: holds], seconds=1, shrink=False)

async def fails():
    raise KeyError("in a task")

async def writer(cluster):
    while True:
        await cluster["a"].group.execute(Counter.Increment(1))

async def sleeper(cluster):
    while True:
        await cluster.clock.sleep(0.3)

async def watcher(cluster):
    await cluster["a"].group.when().committed().reaches(10**6)

async def late_writer(cluster):
    try:
        await sleeper(cluster)
    finally:
        await writer(cluster)

async def grouped(cluster):
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(writer(cluster))
        tasks.create_task(sleeper(cluster))

async def careless_app(group):
    task = asyncio.create_task(fails())
    await asyncio.sleep(100)

async def violated():
    cluster = Cluster(1, node=Counts, invariants=[even])
    await cluster.clock.advance(3.5)
    return cluster
"""
IN_CLUSTER = "async with Cluster(3, machine=Counter) as cluster:\n    "
WORKERS = ["writer", "sleeper", "watcher", "late_writer", "grouped"]

# The body of each test, and a part of the message with which it must fail.
WRONG = {
    "Cluster(3).clock.advance(10)": "advance(10) had not finished",
    "c = Cluster(1, node=Idle); c.when().holds(lambda nodes: False, timeout=1); await c.clock.advance(2)": "timed out",
    "asyncio.create_task(fails()); await Cluster(1).clock.advance(1)": "pytest.raises(...)",
    "task = asyncio.create_task(fails()); await Cluster(1).clock.advance(1); task.cancel()": ", in fails",
    "c = Cluster(1, machine=Broken); c['a'].group.feed(0); await c.clock.advance(9)": "pytest.raises(ApplyFailed)",
    IN_CLUSTER + "cluster.on_each_peer(careless_app); await cluster.clock.advance(1)": "KeyError",
    IN_CLUSTER + "asyncio.create_task(sleeper(cluster)); await cluster.clock.sleep(1); cluster.clock.advance(7)": (
        "advance(7) had not finished"
    ),
    IN_CLUSTER + "asyncio.create_task(writer(cluster)); await cluster.clock.sleep(5); await cluster['a'].group.leave()"
    "\n    await cluster.clock.sleep(1)": "has left the group",
    "await with_broken_restore()": "if restore() is meant to fail, await a command on a while it is down, inside",
    "assert not stormed(False)\nstormed(False)": "assert not storm(...) if it is meant to fail",
    "hunt(node=Idle, invariants=[lambda nodes: len(nodes) > 3], shrink=False)": "write assert hunt(...)",
    "assert [stormed(False) for _ in range(2)]": "write assert storm(...)",
    "for holds in False, True:\n    result = stormed(holds)\nassert result": "write assert storm(...)",
    "assert not (await violated()).timeline.between(0, 0.5).violations": "even violated",
    "c = await violated(); assert c.violations; await c.clock.advance(2)": "even violated at 5",
    "await violated(); assert (await violated()).timeline.violations": "even violated",
    "c = explore(Counts, peers=1, timers=9, invariants=[even, small]).cluster\n"
    "c.clock.resume(); await c.clock.advance(5)": "small violated",
    "with subtests.test():\n    pytest.skip()\nawait violated()": "even violated",
    "await violated()\nwith subtests.test():\n    pytest.skip()": "even violated",
}
RIGHT = [
    "assert not hunt(node=Idle, invariants=[lambda nodes: len(nodes) > 3], shrink=False)",
    *(f"{IN_CLUSTER}asyncio.create_task({name}(cluster)); await cluster.clock.sleep(5)" for name in WORKERS),
    *(
        f"{IN_CLUSTER}asyncio.gather({name}(cluster)); await cluster.clock.sleep(5)\nawait Cluster(1).clock.advance(1)"
        for name in WORKERS
    ),
    "c = Cluster(1); task = asyncio.create_task(sleeper(c)); await c.clock.sleep(1); assert task.cancel()",
    "task = asyncio.create_task(fails()); await asyncio.sleep(0); assert not task.cancel()\n"
    "with pytest.raises(KeyError):\n    await task",
    "c = Cluster(1, machine=Broken)\nwith pytest.raises(ApplyFailed):\n    await c['a'].group.execute(0)",
    "c = await with_broken_restore()\nwith pytest.raises(ApplyFailed):\n"
    "    await c['a'].group.execute(Counter.Increment(1))",
    "assert not all([explore(Counts, peers=1, timers=9, invariants=[one]) for one in (even, small)])",
    "assert (await violated()).timeline.between(0, 2).violations",
    "assert (await violated()).timeline.last(1).violations",
    "assert (await violated()).timeline.until(2).violations",
    "assert copy.deepcopy((await violated()).timeline).violations",
    "(await violated()).timeline.save(tmp_path / 'r.jsonl'); assert Timeline.load(tmp_path / 'r.jsonl').violations",
    "c = explore(Counts, peers=1, timers=9, invariants=[even]).cluster; c.clock.resume(); await c.clock.advance(5)",
]


def generated_lists(random):
    """Yields tests that run several storms from each of two lines, and whether they check every line that fails."""
    for _ in range(8):
        lists = [[random.random() < 0.4 for _ in range(3)] for _ in range(2)]
        checked = [random.random() < 0.6 for _ in lists]
        lines = [f"results_{number} = [stormed(one) for one in {holds}]" for number, holds in enumerate(lists)]
        lines += [f"assert all(results_{number}) is {all(lists[number])}" for number in (0, 1) if checked[number]]
        yield "\n".join(lines), all(is_checked or all(holds) for holds, is_checked in zip(lists, checked, strict=True))


for body, is_right in generated_lists(Random(1)):
    if is_right:
        RIGHT.append(body)
    else:
        WRONG[body] = "write assert storm(...)"


def failures_in(folder, source, header=HEADER):
    """Runs pytest on ``source``, and returns the text of each test's failures and errors by the name of the test."""
    (folder / "test_own.py").write_text(header + source, encoding="utf-8")
    command = [sys.executable, "-m", "pytest", "-p", "groupkit.pytest_plugin", "--junitxml", "report.xml"]
    environment = {**os.environ, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    subprocess.run(command, cwd=folder, env=environment, capture_output=True)
    failures = {}
    for case in ElementTree.parse(folder / "report.xml").iter("testcase"):
        texts = [part.text for part in case if part.tag in ("failure", "error")]
        failures[case.get("name")] = failures.get(case.get("name"), "") + "".join(texts)
    return failures


@pytest.fixture(scope="module")
def failure_of(tmp_path_factory):
    bodies, source = [*WRONG, *RIGHT], ""
    for number, body in enumerate(bodies):
        indented = body.replace("\n", "\n    ")
        source += f"@pytest.mark.seeds(1)\nasync def test_{number}(subtests, tmp_path):\n    {indented}\n"
    failures = failures_in(tmp_path_factory.mktemp("oversights"), source)
    return {body: failures[f"test_{number}"] for number, body in enumerate(bodies)}


def test_each_oversight_fails_the_test_with_advice(failure_of):
    assert {body: failure_of[body] for body, text in WRONG.items() if text not in failure_of[body]} == {}


def test_correct_tests_pass(failure_of):
    assert {body: failure_of[body] for body in RIGHT if failure_of[body]} == {}


UNMARKED = """
async def with_careless_app():
    async with Cluster(3) as cluster:
        cluster.on_each_peer(careless_app)
        await cluster.clock.advance(1)

def test_restore():
    run(with_broken_restore)

def test_app():
    run(with_careless_app)

async def test_async():
    pass

@pytest.fixture
async def cluster():
    return Cluster(3)

async def test_async_fixture(cluster):
    pass

def test_other_failure():
    assert False
"""


def test_unmarked_test_fails_for_a_crash_and_gets_advice_if_it_is_async(tmp_path):
    failures = failures_in(tmp_path, UNMARKED)
    assert "raised KeyError('total') in restore()" in failures["test_restore"]
    assert "a task of careless_app on a raised KeyError" in failures["test_app"]
    for name in ("test_async", "test_async_fixture"):
        assert f"mark {name} with @pytest.mark.seeds(1)" in failures[name]
    assert "mark.seeds" not in failures["test_other_failure"]


@pytest.mark.parametrize("imports", ["import asyncio", "import groupkit", "lazy from groupkit import Cluster"])
def test_advice_for_an_async_test_mentions_the_mark_only_if_its_module_uses_groupkit(imports, tmp_path):
    failure = failures_in(tmp_path, "\nasync def test_async():\n    pass\n", header=imports)["test_async"]
    assert "not natively supported" in failure
    assert ("@pytest.mark.seeds" in failure) is ("groupkit" in imports)


RUNS_TWICE = """
from _pytest.runner import runtestprotocol

def pytest_runtest_protocol(item, nextitem):
    runtestprotocol(item, nextitem=item.parent, log=False)
    runtestprotocol(item, nextitem=nextitem)
    return True
"""
REPEATED = """
ATTEMPTS = []

def test_always():
    run(violated)

def test_first_attempt_only():
    ATTEMPTS.append(1)
    if len(ATTEMPTS) == 1:
        run(violated)
        assert False

def test_raises():
    run(violated)
    raise KeyError("own")
"""


def test_each_attempt_of_a_repeated_test_is_checked_on_its_own(tmp_path):
    (tmp_path / "conftest.py").write_text(RUNS_TWICE, encoding="utf-8")  # as pytest-rerunfailures does
    failures = failures_in(tmp_path, REPEATED)
    assert "even violated" in failures["test_always"]
    assert failures["test_first_attempt_only"] == ""
    assert "KeyError" in failures["test_raises"] and "did not notice" not in failures["test_raises"]
