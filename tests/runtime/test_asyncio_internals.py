"""Tests ``asyncio_internals``, which reads private attributes of asyncio.

Each query is tested with both a positive and a negative result, so that a test fails if a new version of Python removes
the attribute.
"""

import asyncio
import gc
import signal
import socket
import sys
import threading

import pytest

from groupkit.runtime import asyncio_internals


@pytest.fixture
def loop():
    with asyncio.Runner() as runner:
        yield runner.get_loop()


def run_one_iteration(loop):
    loop.run_until_complete(asyncio.sleep(0))


def test_asyncio_internals_reads_the_callbacks_children_and_exception_of_a_future(loop):
    future, error = loop.create_future(), ValueError()
    assert asyncio_internals.callbacks_of(future) == [] and asyncio_internals.exception_of(future) is None
    future.add_done_callback(id)
    assert [callback for callback, _ in asyncio_internals.callbacks_of(future)] == [id]
    gathered = asyncio.gather(future, return_exceptions=True)
    assert asyncio_internals.parts_of(gathered) == asyncio_internals.parts_of(future) == [future]
    future.set_exception(error)
    assert asyncio_internals.exception_of(future) is error
    loop.run_until_complete(gathered)


def test_asyncio_internals_finds_ready_tasks_and_the_parent_of_a_task(loop):
    async def main():
        async with asyncio.TaskGroup() as group:
            child = group.create_task(asyncio.sleep(0))
            assert id(child) in asyncio_internals.ready_tasks(loop, bytes)
            assert asyncio_internals.parent_of(child) is asyncio.current_task()
            assert asyncio_internals.parent_of(asyncio.current_task()) is None
        assert id(child) not in asyncio_internals.ready_tasks(loop, bytes)

    loop.run_until_complete(main())


def test_asyncio_internals_recognises_a_sleeping_task_and_its_timer(loop):
    assert asyncio_internals.planned_callbacks(loop) == [] and asyncio_internals.due_count(loop) == 0
    task = loop.create_task(asyncio.sleep(1000))
    assert asyncio_internals.awaited_by(task) is None and asyncio_internals.due_count(loop) == 1
    assert list(map(asyncio_internals.ends_sleep, asyncio_internals.planned_callbacks(loop))) == [False]
    run_one_iteration(loop)
    assert asyncio.isfuture(asyncio_internals.awaited_by(task))
    assert (
        sum(map(asyncio_internals.ends_sleep, asyncio_internals.planned_callbacks(loop))) == 1
    )  # on Windows the loop has one more
    assert asyncio_internals.awaited_functions(task.get_coro(), asyncio.tasks) == ["sleep"]


@pytest.mark.parametrize("allowed", [False, True])
def test_task_that_is_allowed_to_stay_pending_is_destroyed_without_an_asyncio_error_report(loop, allowed):
    reports = []
    loop.set_exception_handler(lambda _, context: reports.append(context["message"]))
    task = loop.create_task(asyncio.Event().wait())
    if allowed:
        asyncio_internals.may_stay_pending(task)
    run_one_iteration(loop)
    del task
    gc.collect()
    assert len(reports) == (0 if allowed else 1)


def test_future_cancelled_by_an_asyncio_timeout_is_distinguished_from_other_cancellations(loop):
    seen = []

    class Future(asyncio.Future):
        def cancel(self, msg=None):
            seen.append(asyncio_internals.called_by_timeout())
            return super().cancel(msg)

    async def main():
        Future().cancel()
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(Future(), 1e-9)
        with pytest.raises(TimeoutError):
            async with asyncio.timeout(0):
                await Future()

    loop.run_until_complete(main())
    assert seen == [False, True, True]


def test_only_standard_asyncio_event_loops_are_considered_inspectable(loop):
    other = asyncio.AbstractEventLoop()
    assert asyncio_internals.can_inspect(loop)
    assert not asyncio_internals.can_inspect(other) and asyncio_internals.due_count(other) is None


def test_is_connected_is_true_while_the_loop_reads_from_a_socket(loop):
    assert not asyncio_internals.is_connected(loop)
    one, other = socket.socketpair()
    with one, other:
        one.setblocking(False)
        reading = loop.create_task(loop.sock_recv(one, 1))
        run_one_iteration(loop)
        assert asyncio_internals.is_connected(loop)
        other.send(b"x")
        loop.run_until_complete(reading)


@pytest.mark.skipif(sys.platform == "win32", reason="loops on Windows have no signal handlers")
def test_event_loop_with_a_signal_handler_counts_as_wakeable_from_outside(loop):
    loop.add_signal_handler(signal.SIGUSR1, print)
    assert asyncio_internals.is_connected(loop)


@pytest.mark.parametrize("what", ["generator", "thread"])
def test_event_loop_needs_a_shutdown_after_an_async_generator_or_a_thread_was_used(loop, what):
    async def numbers():
        yield 1

    async def main():
        await (anext(generator) if what == "generator" else asyncio.to_thread(int))

    generator = numbers()
    assert not asyncio_internals.needs_shutdown(loop)
    loop.run_until_complete(main())
    assert asyncio_internals.needs_shutdown(loop)
    loop.run_until_complete(generator.aclose())


def test_inner_loop_runs_inside_a_running_loop_and_restores_it_afterwards(loop):
    async def main():
        task = asyncio.current_task()
        with asyncio_internals.no_running_loop(), asyncio.Runner(loop_factory=asyncio_internals.InnerLoop) as inner:
            assert asyncio_internals.running_loop() is None
            assert inner.run(asyncio.sleep(1e-9, "done")) == "done"
            assert asyncio_internals.can_inspect(inner.get_loop())
        assert asyncio_internals.running_loop() is loop and asyncio.current_task() is task

    loop.run_until_complete(main())


def test_raise_in_thread_raises_the_exception_in_the_given_thread():
    def work():
        asyncio_internals.raise_in_thread(threading.get_ident(), LookupError)
        for _ in range(1_000_000):
            pass

    with pytest.raises(LookupError):
        work()


@pytest.mark.parametrize("combine", [asyncio.gather, asyncio.shield])
def test_task_that_only_created_a_combined_asyncio_future_does_not_count_as_awaiting_it(combine, loop):
    async def main():
        inner = loop.create_future()
        outer = combine(inner)
        waiting = asyncio_internals.all_waiting_for(inner)
        assert outer in waiting and asyncio.current_task() not in waiting

    loop.run_until_complete(main())
