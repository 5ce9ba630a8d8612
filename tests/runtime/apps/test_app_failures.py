"""Tests that an app's failure fails the run, however the app creates its tasks and whatever other code catches.

Most tests plant one exception. For generated programs, ``app_programs.py`` computes the expected verdict on plain
asyncio.
"""

import asyncio
import gc
import logging
import subprocess
import sys
from collections import Counter
from contextlib import nullcontext, suppress
from dataclasses import dataclass
from functools import partial
from unittest.mock import Mock

import pytest

from groupkit import AppFailed, Cluster, SafetyViolated, run
from groupkit.runtime.diagnostics.overlooked_by_tests import oversights
from groupkit.timeline.unread_violations import UnreadViolations
from tests.front_end import front_end
from tests.helpers import virtual
from tests.runtime.apps.app_programs import judge
from tests.runtime.apps.failing_apps import fails, waits_and_cancels, with_app
from tests.seeds import seeds


async def directly(work):
    await work


async def forgotten(work):
    return asyncio.create_task(work)


async def discarded(work):
    tasks = {task := asyncio.create_task(work)}
    task.add_done_callback(tasks.discard)


async def never_read(work):
    await asyncio.wait([asyncio.create_task(work)])


async def gathered(work):
    await asyncio.gather(work)


async def limited(work):
    await asyncio.wait_for(work, 1000)


async def grouped(work):
    async with asyncio.TaskGroup() as group:
        group.create_task(work)


async def read_after_wait(work):
    (task,), _ = await asyncio.wait([asyncio.create_task(work)])
    task.result()


async def awaited_with_callback(work):
    task = asyncio.create_task(work)
    task.add_done_callback(id)
    await task


RAISING = [directly, gathered, limited, grouped, read_after_wait, awaited_with_callback]


async def careless_client(cluster):
    for _ in range(10):
        with suppress(Exception):
            await cluster.clock.sleep(0.3)


@pytest.mark.further
@pytest.mark.parametrize("start", [*RAISING, forgotten, discarded, never_read])
@pytest.mark.parametrize("error", [AssertionError, KeyError])
@pytest.mark.parametrize("end", ["run", "close"])
def test_peer_app_exception_is_raised_even_if_a_client_catches_every_exception(start, error, end):
    async def main():
        cluster = Cluster(1)

        @cluster.on_each_peer
        async def app(group):
            await start(fails(cluster, error))

        await asyncio.gather(careless_client(cluster), careless_client(cluster))
        if end == "close":
            await cluster.close()

    with pytest.raises(AppFailed, match=r"on a at 1\.000 s"):
        run(main) if end == "run" else asyncio.run(main())


@pytest.mark.parametrize("where", ["gather", "finally"])
def test_failed_assert_in_an_unawaited_gather_or_a_finally_block_of_an_app_fails_the_run(where):
    async def main():
        cluster = Cluster(1)

        @cluster.on_each_peer
        async def app(group):
            workers = asyncio.gather(*[fails(cluster, AssertionError) for _ in range(2 * (where == "gather"))])
            try:
                await cluster.clock.sleep(100)
                await workers
            finally:
                assert where != "finally"

        await cluster.clock.sleep(5)

    with pytest.raises(AppFailed, match="AssertionError"):
        run(main)


@pytest.mark.parametrize("later", [0, 1])
@pytest.mark.parametrize("error", [AssertionError, KeyError])
def test_second_exception_in_a_failed_asyncio_gather_fails_the_peer_app_only_if_it_is_an_assert(later, error):
    async def second(cluster):
        await cluster.clock.sleep(later)
        await fails(cluster, error)

    async def main():
        cluster = Cluster(1)

        @cluster.on_each_peer
        async def app(group):
            with suppress(KeyError):
                await asyncio.gather(fails(cluster, KeyError), second(cluster))

        await cluster.clock.sleep(5)

    with pytest.raises(AppFailed) if error is AssertionError else nullcontext():
        run(main)


def test_peer_app_that_awaits_a_cancelled_task_fails_instead_of_ending_silently():
    async def main():
        cluster = Cluster(1)

        @cluster.on_each_peer
        async def app(group):
            helper = asyncio.create_task(fails(cluster, KeyError))
            await asyncio.sleep(0)
            helper.cancel()
            await helper

        await cluster.clock.sleep(5)

    with pytest.raises(AppFailed, match="was not cancelled itself"):
        run(main)


def test_strict_cluster_raises_a_safety_violation_even_if_a_client_catches_every_exception():
    async def main():
        cluster = Cluster(3, strict=True, invariants=[lambda nodes: len(nodes) == 3])
        cluster.at(1, "kill", "a")
        await asyncio.create_task(careless_client(cluster))

    with pytest.raises(SafetyViolated):
        run(main)


@pytest.mark.further(main=5)
@pytest.mark.parametrize("start", RAISING)
@pytest.mark.parametrize("error", [AssertionError, KeyError])
@virtual
async def test_task_exception_that_a_peer_app_catches_does_not_fail_the_simulation(start, error):
    cluster, handled = Cluster(1), []

    @cluster.on_each_peer
    async def app(group):
        try:
            await start(fails(cluster, error))
        except* error:
            handled.append(cluster.clock.now)

    await cluster.clock.sleep(2)
    assert handled == [1]


@pytest.mark.further(main=5)
@pytest.mark.parametrize("wait", RAISING)
@pytest.mark.parametrize("peers", [1, 3])
@virtual
async def test_peer_app_exception_that_the_main_task_has_caught_is_not_raised_again(wait, peers):
    async with Cluster(peers) as cluster:

        @cluster.on_each_peer
        async def app(group):
            await fails(cluster, KeyError)

        client = asyncio.create_task(careless_client(cluster))
        with pytest.raises(ExceptionGroup if wait is grouped else AppFailed):
            await wait(directly(cluster.clock.sleep(5)))
        client.cancel()


async def client(key, group):
    await group.when().changed()


def closure(key):
    async def client(group):
        return key

    return client


class Client:
    def __init__(self, key):
        self.key = key

    async def client(self, group):
        pass


@pytest.mark.parametrize("make", [lambda key: partial(client, key), closure, lambda key: Client(key).client])
@virtual
async def test_replacing_a_peer_app_with_a_different_function_of_the_same_default_name_is_refused(make):
    cluster = Cluster(1)
    for _ in range(2):  # as a cell that runs twice
        cluster.on_each_peer(make("x"))
        await cluster.clock.sleep(1)
    first = cluster.apps["client"]
    with pytest.raises(ValueError, match=r"""another app .* name="client 2".* cluster.apps\['client'\].stop\(\)"""):
        cluster.on_each_peer(make("y"))
    assert cluster.apps["client"] is first
    first.stop()
    cluster.on_each_peer(make("y"))
    cluster.on_each_peer(make("x"), name="x")
    cluster.on_leader(name="z")(make("z"))
    cluster.on_leader(name="z")(make("other"))
    assert list(cluster.apps) == ["client", "x", "z"]


def test_catching_the_app_failure_of_one_cluster_does_not_hide_that_of_another():
    async def failed_wait():
        cluster = Cluster(1)

        @cluster.on_each_peer
        async def app(group):
            raise AssertionError

        await asyncio.wait([wait := cluster.clock.sleep(1)])
        return wait

    async def main():
        await failed_wait()
        with pytest.raises(AppFailed):
            await (await failed_wait())

    with pytest.raises(AppFailed):
        run(main)


def test_reading_the_violations_of_one_cluster_leaves_those_of_another_unread():
    unread, of_first, of_second = UnreadViolations(), [Mock(property="x")], [Mock(property="y")]
    unread.begin()
    unread.added(of_first)
    unread.added(of_second)
    unread.read(of_second)
    assert unread.take() == of_first


@pytest.mark.slow
@pytest.mark.parametrize("killed", [False, True])
@pytest.mark.parametrize("seeds", [range(60), pytest.param(seeds(300, first=60), marks=pytest.mark.long)], ids=str)
def test_verdict_on_generated_app_programs_matches_a_run_on_plain_asyncio(seeds, killed, caplog):
    caplog.set_level(logging.CRITICAL, "groupkit")
    verdicts = {seed: judge(seed, killed) for seed in seeds}
    assert not {seed: verdict for seed, verdict in verdicts.items() if verdict not in ("right", "wrong")}
    assert min(Counter(verdicts.values())[kind] for kind in ("right", "wrong")) >= len(seeds) / 20


def kill(cluster):
    cluster.kill("a")


def take_oversights():
    """Returns the texts with which the plugin would fail the running test, and lets that test pass."""
    texts = list(oversights.report())
    oversights.reset(in_test=True)
    return texts


def test_unretrieved_exception_of_an_app_task_is_logged_at_the_end_and_fails_a_test(caplog):
    with_app(partial(waits_and_cancels, KeyError))
    (text,) = take_oversights()
    assert text.startswith("a task of app on a raised KeyError at 1.000 s")
    assert caplog.messages == [text]


@pytest.mark.parametrize(
    "error, fails_test",
    [
        (TimeoutError(), False),
        (ExceptionGroup("", [TimeoutError()]), False),
        (ExceptionGroup("", [TimeoutError(), KeyError()]), True),
    ],
)
def test_unretrieved_failure_of_a_request_is_only_logged(error, fails_test, caplog):
    with_app(partial(waits_and_cancels, error))
    assert bool(take_oversights()) is fails_test
    assert "the app had not read it" in caplog.text and "may have been stopped too early" in caplog.text


@pytest.mark.parametrize("has_machine_raised", [True, False])
def test_unretrieved_failure_of_a_query_fails_a_test_only_if_the_machine_has_raised(has_machine_raised, monkeypatch):
    async def ask(cluster):
        monkeypatch.setattr(type(cluster["a"].node.machine), "query", lambda self, query: {}[query])
        if not has_machine_raised:
            cluster.kill(cluster.add_peer().id)
        await list(cluster)[-1].group.query("nonsense")

    async def body(cluster):
        return asyncio.create_task(ask(cluster))

    with_app(body)
    assert ["raised QueryError" in text for text in take_oversights()] == [True] * has_machine_raised


def test_crashed_task_fails_a_test_although_an_older_unretrieved_exception_is_a_timeout():
    async def body(cluster):
        return [await waits_and_cancels(error, cluster) for error in (TimeoutError, KeyError)]

    with_app(body)
    (text,) = take_oversights()
    assert "KeyError" in text


def test_exception_of_an_app_task_that_the_test_itself_retrieves_later_does_not_fail_it():
    tasks = []

    async def body(cluster):
        tasks.append(await waits_and_cancels(KeyError, cluster))

    with_app(body)
    assert isinstance(tasks[0].exception(), KeyError)
    assert take_oversights() == []


def test_unretrieved_task_exception_in_a_peer_app_is_ignored_if_the_peer_is_killed(caplog):
    with_app(partial(waits_and_cancels, KeyError), kill)
    assert take_oversights() == caplog.messages == []


def test_unretrieved_failed_assert_of_an_app_task_fails_the_run_even_if_its_peer_is_killed():
    for end in (kill, id):
        for error in (AssertionError, pytest.fail.Exception):
            with pytest.raises(AppFailed, match="has not read it"):
                with_app(partial(waits_and_cancels, error), end)


@pytest.mark.further
@pytest.mark.parametrize("failed_before", [False, True])
@pytest.mark.parametrize("sibling", [0.1, 3, 1000])
@pytest.mark.parametrize("use", ["drop", "keep", "wait", "shield"])
def test_gather_with_return_exceptions_in_a_peer_app_tolerates_errors_but_not_failed_asserts(
    use, sibling, failed_before
):
    async def body(error, cluster):
        task = asyncio.create_task(fails(cluster, error))
        if failed_before:
            await asyncio.wait([task])
        child = asyncio.shield(task) if use == "shield" else task
        gathered = asyncio.gather(child, asyncio.sleep(sibling), return_exceptions=True)
        if use == "wait":
            await asyncio.wait([gathered])
        return None if use == "drop" else gathered

    with_app(partial(body, KeyError))
    with pytest.raises(AppFailed, match="AssertionError"):
        with_app(partial(body, AssertionError))


def test_failed_assert_in_an_asyncio_gather_that_times_out_still_fails_the_peer_app():
    async def body(error, cluster):
        with suppress(TimeoutError):
            await asyncio.wait_for(asyncio.gather(fails(cluster, error), asyncio.sleep(9), return_exceptions=True), 2)

    with_app(partial(body, KeyError))
    with pytest.raises(AppFailed, match="AssertionError"):
        with_app(partial(body, AssertionError))


@pytest.mark.parametrize("awaits", [False, True])
def test_failed_assert_in_run_in_executor_fails_the_app_unless_it_is_retrieved(awaits):
    def work():
        raise AssertionError("in a thread")

    async def body(cluster):
        future = asyncio.get_running_loop().run_in_executor(None, work)
        with suppress(AssertionError):
            await (future if awaits else asyncio.wait([future]))

    with nullcontext() if awaits else pytest.raises(AppFailed, match="in a thread"):
        with_app(body)


def test_unawaited_task_that_times_out_fails_its_peer_app_immediately():
    async def waits():
        async with asyncio.timeout(1):
            await asyncio.sleep(2)

    async def body(cluster):
        await forgotten(waits())

    with pytest.raises(AppFailed, match=r"at 1\.000 s: it raised TimeoutError"):
        with_app(body)


@pytest.mark.parametrize("collects", [False, True])
def test_unretrieved_exception_in_a_reference_cycle_fails_a_test_with_or_without_garbage_collection(collects):
    async def body(cluster):
        cycle = [asyncio.create_task(fails(cluster, KeyError))]
        cycle.append(cycle)
        await asyncio.sleep(2)
        del cycle
        if collects:
            gc.collect()

    with_app(body)
    assert len(take_oversights()) == 1


async def exits():
    sys.exit(3)


@pytest.mark.parametrize("app_time", ["real", "virtual"])
@pytest.mark.parametrize("where", ["app", "task", "call_soon", "call_later", "done_callback"])
@virtual
async def test_sys_exit_in_an_app_or_its_tasks_and_callbacks_raises_app_failed(where, app_time):
    cluster = Cluster(1, app_time=app_time)

    @cluster.on_each_peer
    async def app(group):
        loop = asyncio.get_running_loop()
        match where:
            case "app":
                await exits()
            case "task":
                await asyncio.gather(exits(), return_exceptions=True)
            case "call_soon":
                loop.call_soon(sys.exit, 3)
            case "call_later":
                loop.call_later(0, sys.exit, 3)
            case "done_callback":
                cluster.clock.sleep(1).add_done_callback(lambda _: sys.exit(3))

    with pytest.raises(AppFailed, match="it raised SystemExit: 3"):
        for _ in range(5):  # at pace inf, a real-time timer fires late in virtual time
            await cluster.clock.sleep(1)


def test_create_task_in_an_app_rejects_a_future_as_asyncio_does():
    async def body(cluster):
        await asyncio.create_task(cluster["a"].group.execute(1))

    with pytest.raises(AppFailed, match="TypeError: a coroutine was expected, got <Wait for execute"):
        with_app(body)


NESTED = """
import nest_asyncio2
from tests.runtime.apps.app_programs import judge

nest_asyncio2.apply()
print(*sorted({judge(seed) for seed in range(60)}))
"""
NEVER_CLOSED = """
import asyncio, groupkit

cluster = groupkit.Cluster(1)

async def fails():
    assert False, "it is lost"

@cluster.on_each_peer
async def app(group):
    task = asyncio.create_task(fails())
    await cluster.clock.sleep(100)

groupkit.run_sync(cluster.clock.sleep(1))
"""


@pytest.mark.slow
def test_app_failures_are_detected_under_nest_asyncio_and_run_sync(pytestconfig):
    def python(code):
        return subprocess.run([sys.executable, "-c", code], cwd=pytestconfig.rootpath, capture_output=True, text=True)

    assert python(NESTED).stdout == "right wrong\n"
    assert "app has ended on a at 1.000 s: it raised AssertionError: it is lost" in python(NEVER_CLOSED).stderr


CELL = """
@cluster.on_each_peer
async def app(group):
    task = asyncio.create_task(work())
    await cluster.clock.sleep(100)
"""


@pytest.mark.slow
def test_notebook_reports_unretrieved_app_exceptions_sys_exit_and_replaced_apps(tmp_path):
    with front_end(tmp_path) as page:
        page.run("import asyncio, sys, functools, groupkit; cluster = groupkit.Cluster(1, pace=float('inf'))")
        page.run("async def work(): raise KeyError('lost')")
        cell = page.finish(page.start(CELL))
        page.run("await cluster.clock.advance(2)")
        page.wait_text(cell, "KeyError: 'lost'")
        shown = page.text(cell)
        assert "app on a has not yet retrieved this exception" in shown and "tasks.py" not in shown
        page.run("app.stop()\nasync def work(): sys.exit()")
        page.wait_text(page.finish(page.start(CELL)), "it raised SystemExit")
        page.run("async def client(key, group): pass")
        start = "_ = cluster.on_each_peer(functools.partial(client, key))"
        assert [page.run(f"key = {key}; {start}") for key in (1, 2)] == ["", ""]
        loop = f"try:\n    for key in (3, 4): {start}\nexcept ValueError as error: print(error)"
        assert "would replace another app" in page.run(loop)


@virtual
async def test_unretrieved_task_exception_fails_the_peer_app_even_if_it_is_a_frozen_dataclass():
    @dataclass(frozen=True)
    class Overdrawn(Exception):
        amount: int

    async def pay():
        raise Overdrawn(5)

    async def app(group):
        await discarded(pay())

    cluster = Cluster(1)
    cluster.on_each_peer(app)
    with pytest.raises(AppFailed, match="Overdrawn: 5"):
        await cluster.clock.sleep(1)
