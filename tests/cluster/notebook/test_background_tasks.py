"""Tests, in a real kernel, that a failed background task that uses groupkit is reported once, below its own cell."""

import pytest

from tests.front_end import front_end

pytestmark = pytest.mark.slow

REPORT = "a background task failed"
SETUP = """
import asyncio, gc, ipywidgets, groupkit
from groupkit.cluster.notebook.background_tasks import GRACE
cluster = groupkit.Cluster(3, seed=7, pace=20)
group = cluster["b"].group
await cluster.when().converged()
go = asyncio.Event()

async def fail(error, wait=None):
    await (cluster.when().leader_elected() if wait is None else wait)
    await go.wait()
    raise error

async def in_group(*errors):
    async with asyncio.TaskGroup() as tasks:
        for error in errors:
            tasks.create_task(fail(error))
"""
PAST_GRACE = "await asyncio.sleep(2 * GRACE)"
LET_FAIL = f"go.set(); await asyncio.wait([task]); {PAST_GRACE}"
AWAIT = """
try:
    await task
except BaseException as error:
    print(type(error).__name__)
"""


@pytest.fixture(scope="module")
def kernel(tmp_path_factory):
    with front_end(tmp_path_factory.mktemp("kernel")) as front:
        yield front


@pytest.fixture
def front(kernel):
    kernel.run(SETUP, cellId="setup")
    return kernel


def test_task_that_fails_between_cells_is_reported_and_still_raises_when_awaited(front):
    watcher = front.start("""
label = ipywidgets.Label()
async def follow():
    async for status in group.when():
        label.value = status.leader
task = asyncio.create_task(follow())
""")
    kill = front.finish(front.start("cluster.kill(cluster.leader())"))
    front.wait_text(watcher, "TraitError")
    assert front.run(AWAIT) == "TraitError"
    assert front.text(watcher).count(REPORT) == 1 and "label.value = status.leader" in front.text(watcher)
    assert not front.text(kill) and not front.answers(watcher, "error")


@pytest.mark.parametrize(
    "awaitable",
    [
        "fail(KeyError())",
        "fail(KeyError(), cluster.clock.sleep(5))",  # the cell makes the future, and the task only awaits it
        "asyncio.gather(fail(KeyError()), fail(KeyError()))",
        "asyncio.wait_for(fail(KeyError()), 60)",
        "in_group(TimeoutError(), KeyError())",
    ],
)
def test_task_that_fails_during_another_cell_is_reported_once_below_its_own_cell(front, awaitable):
    cell = front.finish(front.start(f"task = asyncio.ensure_future({awaitable})"))
    assert front.run(LET_FAIL) + front.run(f"del task; gc.collect(); {PAST_GRACE}") == ""
    assert front.text(cell).count(REPORT) == 1 and "KeyError" in front.text(cell)
    assert "never retrieved" not in front.text(cell)


@pytest.mark.parametrize(
    "coroutine",
    [
        "fail(groupkit.Offline('down'))",
        "fail(TimeoutError())",
        "fail(asyncio.CancelledError())",
        "fail(groupkit.GroupTerminated('closed'))",
        "in_group(TimeoutError(), groupkit.Offline('down'))",
        "fail(KeyError(), asyncio.sleep(0))",  # this task does not use groupkit
    ],
)
def test_notebook_does_not_report_background_task_errors_that_are_routine_or_unrelated_to_groupkit(front, coroutine):
    cell = front.finish(front.start(f"task = asyncio.create_task({coroutine})"))
    assert front.run(LET_FAIL) == "" and front.run(AWAIT)
    assert front.text(cell) == ""


def test_task_failure_is_not_reported_if_its_cell_handles_it_later(front):
    cell = front.finish(front.start(f"task = asyncio.create_task(fail(KeyError())); {LET_FAIL}{AWAIT}"))
    assert front.run(PAST_GRACE) == "" and front.text(cell) == "KeyError"


def test_failure_of_a_task_that_no_variable_refers_to_is_reported(front):
    text = front.run(f"go.set(); await asyncio.wait([asyncio.create_task(fail(KeyError()))]); {PAST_GRACE}")
    assert text.count("Traceback") == 1 and REPORT in text


def test_task_that_fails_before_awaiting_its_first_future_is_reported(front):
    text = front.run(f"""
async def typo():
    await group.when().leader_change()
task = asyncio.create_task(typo()); {LET_FAIL}""")
    assert text.count(REPORT) == 1 and "leader_change" in text


def test_query_error_in_a_task_is_reported_if_the_machine_raised_but_not_after_a_kill(front):
    quiet = front.run(f"""
async def read(query):
    while True:
        await group.query(query)
class Broken(groupkit.Counter):
    def query(self, query):
        return 1 / query
cluster = groupkit.Cluster(3, machine=Broken, seed=7, pace=20)
group = cluster["b"].group
await cluster.when().converged()
task = asyncio.create_task(read(1))
cluster.at(0.5, "kill", "b"); {LET_FAIL}""")
    assert quiet == "" and front.run(AWAIT) == "QueryError"

    shown = front.run(f"group = cluster['a'].group; task = asyncio.create_task(read(0)); {LET_FAIL}")
    assert shown.count(REPORT) == 1 and "ZeroDivisionError" in shown


def test_error_that_ends_several_tasks_is_reported_once(front):
    text = front.run(f"""
class Failing(groupkit.Node):
    def on_start(self):
        self.after(1, self.tick)
    def tick(self):
        1 / 0
nodes = groupkit.Cluster(1, node=Failing, pace=float("inf"))
async def sleep():
    await nodes.clock.sleep(100)
tasks = [asyncio.create_task(sleep()) for _ in range(5)]
await asyncio.wait(tasks); {PAST_GRACE}""")
    assert text.count(REPORT) == 1 and "NodeFailed" in text


def test_retrieved_task_failure_does_not_keep_its_cluster_alive(front):
    assert (
        front.run(f"""
import weakref
async def trial():
    global made
    own = groupkit.Cluster(3)
    made = weakref.ref(own)
    raise KeyError
async def read_failure():
    task = asyncio.create_task(trial())
    await asyncio.wait([task])
    task.exception()
await read_failure(); {PAST_GRACE}
gc.collect()
print(made())""")
        == "None"
    )
