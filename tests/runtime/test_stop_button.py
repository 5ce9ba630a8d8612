"""Tests interrupts (presses of the stop button) outside a kernel.

The first interrupt is deferred until the current event has finished, and a second one aborts the event.
``tests/cluster/test_together.py`` tests interrupts at random points, and ``notebook/test_stop_button.py`` uses a real
kernel.
"""

import asyncio
import gc
import signal
import threading
import weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, nullcontext

import pytest

from groupkit import Cluster, Counter, Node, Timeline, check, fork, replay, run_sync
from groupkit.internal.interruptible import interruptible
from groupkit.runtime.notebook.interrupts import catch_interrupts
from groupkit.sim.recorder import Recorder
from tests.helpers import INC
from tests.interrupts import Finger, press, with_own_loop, with_run_sync


async def awaiting(call):
    return await call()


def in_asyncio_run(call):
    with asyncio.Runner() as runner:
        runner.run(awaiting(call))


def in_own_loop(call):
    with closing(asyncio.new_event_loop()) as loop:
        loop.set_exception_handler(lambda *_: None)  # the interrupted task stays pending
        loop.run_until_complete(awaiting(call))


WAYS = {
    "run_sync": lambda call: run_sync(call()),
    "asyncio.run": in_asyncio_run,
    "own loop": in_own_loop,
}
each_way = pytest.mark.parametrize("wait", WAYS.values(), ids=WAYS)


class Pressing(Counter):
    """A counter whose next ``apply`` presses the stop button ``presses`` times."""

    presses = 0

    def apply(self, command, ctx):
        presses, Pressing.presses = Pressing.presses, 0
        for _ in range(presses):
            press()
        return super().apply(command, ctx)


def busy_cluster(presses):
    cluster = Cluster(3, machine=Pressing, seed=1)
    cluster.client(command=INC())
    cluster.at(5, lambda cluster: setattr(Pressing, "presses", presses))
    return cluster


def counters(cluster):
    return [peer.node.machine.value for peer in cluster]


@pytest.mark.further(main=1)
@each_way
def test_first_keyboard_interrupt_in_state_machine_apply_takes_effect_right_after_that_event(wait):
    cluster, handler = busy_cluster(1), signal.getsignal(signal.SIGINT)
    with pytest.raises(KeyboardInterrupt):
        wait(lambda: cluster.clock.advance(6))
    low, middle, high = sorted(counters(cluster))
    assert low == middle == high - 1, "the leader has applied the command, and no event has followed"
    assert signal.getsignal(signal.SIGINT) is handler
    run_sync(cluster.clock.sleep(3))
    assert min(counters(cluster)) > high + 10 and cluster.violations == []
    assert replay(cluster.timeline).timeline.digest() == cluster.timeline.digest()


@pytest.mark.further(main=1)
@each_way
def test_second_interrupt_in_state_machine_apply_ends_the_cluster_but_its_recording_can_be_forked(
    wait, caplog, tmp_path
):
    cluster = busy_cluster(2)
    with pytest.raises(KeyboardInterrupt) as interrupt:
        wait(lambda: cluster.clock.advance(600))
    (said,) = [*caplog.messages, *getattr(interrupt.value, "__notes__", ())]
    assert "in the midst of" in said and "this cluster cannot continue" in said
    for call in (lambda: cluster.clock.advance(1), lambda: cluster["a"].group.execute(INC()), cluster.client):
        with pytest.raises(
            RuntimeError, match=r"stopped at 5\.\d+ s: .* left unfinished, so this cluster cannot continue"
        ):
            call()
    assert "left unfinished" in cluster.view()["ended"] and cluster.violations == []

    cluster.timeline.save(tmp_path / "torn.jsonl.gz")
    whole = busy_cluster(0)
    for again in (fork(cluster.timeline), replay(Timeline.load(tmp_path / "torn.jsonl.gz"), machine=Pressing)):
        assert again.clock.now == pytest.approx(cluster.clock.now, abs=1e-5)
        run_sync(again.clock.advance(3))
        run_sync(whole.clock.advance(again.clock.now - whole.clock.now))
        assert not again.timeline.diff(whole.timeline)


def test_interrupting_a_hanging_request_handler_logs_its_name_and_ends_the_cluster(caplog):
    class Endless(Node):
        def on_client_request(self, request, value):
            while True:
                press()

    cluster = Cluster(1, node=Endless)
    with pytest.raises(KeyboardInterrupt):
        cluster["a"].request(1)
    assert "the stop button ended it in the midst of Endless.on_client_request" in caplog.messages[0]
    with pytest.raises(RuntimeError, match="cannot continue"):
        cluster.kill("a")
    with pytest.raises(ValueError, match="interrupted at its very start, so there is nothing to replay"):
        fork(cluster.timeline)


@pytest.mark.parametrize("presses", [2, 3])
def test_simulation_step_in_groupkits_own_code_is_aborted_only_by_the_third_keyboard_interrupt(presses, monkeypatch):
    """A double click must not abort the event. A third press does, because checking an invariant can take very long."""
    cluster = Cluster(3)
    clicks = eval(
        compile("lambda: [raise_signal(SIGINT) for _ in range(presses)]", Recorder.trim.__code__.co_filename, "eval"),
        {**vars(signal), "presses": presses},
    )
    cluster._world.at(1.0, clicks)
    with pytest.raises(KeyboardInterrupt):
        run_sync(cluster.clock.advance(2))
    assert bool(cluster.view()["ended"]) == (presses == 3)


def test_keyboard_interrupt_fails_a_hanging_peer_app_but_leaves_the_cluster_usable(caplog):
    cluster = Cluster(3, machine=Counter)

    @cluster.on_leader
    async def endless(group):
        while True:
            press()

    with pytest.raises(KeyboardInterrupt):
        run_sync(cluster.clock.advance(10))
    assert caplog.messages[0].endswith("it raised Stopped: the stop button ended it in the midst of endless")
    assert run_sync(cluster["a"].group.execute(INC())).result == 1


def test_run_sync_cancels_its_coroutine_on_the_first_interrupt_and_aborts_it_on_the_second():
    cleaned = []

    async def main(presses):
        try:
            for _ in range(presses):
                press()
            await asyncio.Event().wait()
        except BaseException as error:
            cleaned.append(type(error))
            raise

    for presses in (1, 2):
        with pytest.raises(KeyboardInterrupt):
            run_sync(main(presses))
    assert cleaned == [asyncio.CancelledError, KeyboardInterrupt]


def test_custom_sigint_handler_is_called_between_events():
    cluster, seen = busy_cluster(1), []
    before = signal.signal(signal.SIGINT, lambda *_: seen.append(cluster._world.busy))
    try:
        run_sync(cluster.clock.advance(10))
        with interruptible():
            press()
    finally:
        signal.signal(signal.SIGINT, before)
    assert seen == [False, False] and cluster.clock.now == 10


@pytest.mark.parametrize("call", ["run_sync", "interruptible", "catch_interrupts"])
def test_sigint_handler_that_is_installed_during_a_call_is_kept_afterwards(call):
    def own(*_):
        pass

    async def install():
        with {"interruptible": interruptible, "catch_interrupts": catch_interrupts}.get(call, nullcontext)():
            signal.signal(signal.SIGINT, own)

    before = signal.getsignal(signal.SIGINT)
    try:
        run_sync(install())
        assert signal.getsignal(signal.SIGINT) is own
    finally:
        signal.signal(signal.SIGINT, before)


def test_event_on_another_thread_does_not_defer_an_interrupt_of_the_main_thread():
    inside, go_on = threading.Event(), threading.Event()

    async def main():
        cluster = Cluster(3)
        cluster.at(1, lambda cluster: inside.set() or go_on.wait(60))
        await cluster.clock.advance(2)

    thread = threading.Thread(target=in_asyncio_run, args=(main,))
    thread.start()
    try:
        assert inside.wait(60)
        with pytest.raises(KeyboardInterrupt):
            press()
    finally:
        go_on.set()
        thread.join()


class PressingModel(check.CounterModel):
    def step(self, *arguments):
        presses, Pressing.presses = Pressing.presses, 0
        if presses:
            press()
        return super().step(*arguments)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("wait", [WAYS["run_sync"], in_asyncio_run])
def test_first_interrupt_in_a_linearizability_check_of_an_invariant_does_not_end_the_cluster(wait):
    def invariant(nodes, history):
        check.linearizable(history, PressingModel)

    cluster = Cluster(3, machine=Counter, invariants=[invariant])
    cluster.client()
    cluster.at(3, lambda cluster: setattr(Pressing, "presses", 1))
    with pytest.raises(KeyboardInterrupt):
        wait(lambda: cluster.clock.advance(4))
    assert cluster.view()["ended"] == ""


@pytest.mark.parametrize(
    "call",
    [fork, replay, lambda timeline: check.linearizable([check.Operation(0, 0, 1, ("inc", 1), 1)], PressingModel)],
)
def test_fork_replay_and_linearizable_are_interrupted_immediately_inside_asyncio_run(call, caplog):
    cluster, reached = busy_cluster(0), []
    run_sync(cluster.clock.advance(3))

    async def main():
        Pressing.presses = 1
        reached.append(call(cluster.timeline))

    with pytest.raises(KeyboardInterrupt):
        in_asyncio_run(main)
    assert not reached and not caplog.messages


def test_cluster_with_an_aborted_event_is_garbage_collected():
    cluster = busy_cluster(2)
    with pytest.raises(KeyboardInterrupt):
        run_sync(cluster.clock.advance(600))
    pump = weakref.ref(cluster._pump)
    del cluster
    run_sync(asyncio.sleep(0))
    gc.collect()
    assert pump() is None


@pytest.mark.parametrize("way", [with_run_sync, pytest.param(with_own_loop, marks=pytest.mark.further)])
def test_interrupt_at_any_point_of_execute_and_its_wait_leaves_the_run_intact(way):
    cluster = Cluster(1, machine=Counter)

    def write():
        return cluster["a"].group.execute(INC())

    def steps(finger):
        yield cluster.when().leader_elected
        for place in range(1, 440, 1 if way is with_own_loop else 7):
            finger.left = [place]
            yield write

    finger = Finger()
    assert way(steps(finger), finger) == finger.pressed > 30
    run_sync(cluster.clock.advance(1))
    assert set(cluster.timeline.commands()["outcome"]) == {"committed"}
    assert replay(cluster.timeline).timeline.digest() == cluster.timeline.digest()


def test_interrupts_have_no_effect_on_a_cluster_if_sigint_is_ignored():
    before = signal.signal(signal.SIGINT, signal.SIG_IGN)  # as the workers of a pool do
    try:
        cluster = Cluster(3, machine=Pressing)
        Pressing.presses = 2
        run_sync(cluster["a"].group.execute(INC()))
        assert Pressing.presses == 0 and run_sync(cluster["a"].group.query(Counter.Value())) == 1
    finally:
        signal.signal(signal.SIGINT, before)


def test_cluster_keeps_working_if_its_event_loop_moves_to_another_thread():
    async def made():
        return Cluster(3, pace=float("inf"))

    async def elected():
        return await cluster.when().leader_elected()

    with closing(asyncio.new_event_loop()) as loop, ThreadPoolExecutor(1) as pool:
        cluster = loop.run_until_complete(made())
        assert pool.submit(loop.run_until_complete, elected()).result() == cluster.leader()
