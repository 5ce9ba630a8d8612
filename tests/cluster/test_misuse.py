"""Tests the messages for common mistakes, such as forgetting ``await``, using the wrong object or copying a cluster."""

from __future__ import annotations

import asyncio
import copy
import pickle
import signal
import threading
from collections.abc import Awaitable
from typing import Any

import pytest

import groupkit
from groupkit import Cluster, Counter, Rules, Timeline, run_sync
from groupkit.runtime.event_loop import background_thread
from groupkit.runtime.event_loop.background_thread import BackgroundThread
from tests.fake_time import WallLoop, in_wall_time
from tests.helpers import INC, led, pass_turns, virtual


async def _cell(awaited: Awaitable[Any]) -> Any:
    return await awaited


@virtual
async def test_repr_of_a_wait_shows_its_condition_and_state() -> None:
    cluster, leader = await led()
    group = cluster[leader].group
    index = group.execute(INC())
    assert repr(index) == f"<Wait for execute() on {leader}: pending; await it, no create_task is needed>"
    assert await index == 1 and index.result() == 1
    assert repr(index) == f"<Wait for execute() on {leader}: done; await it to get 1>"
    with pytest.raises(TypeError, match=r"not <Wait for leader_elected.*; await it to get '[a-e]'>"):
        cluster.kill(cluster.when().leader_elected())
    cluster.clock.pause()
    waiting = cluster.when().leader_changed()
    said = "leader_changed() of the cluster: pending, the clock is paused; await it, no create_task is needed"
    assert repr(waiting) == f"<Wait for {said}>"
    waiting.cancel()
    assert repr(waiting) == "<Wait for leader_changed() of the cluster: cancelled>"


@virtual
async def test_an_interrupt_or_timeout_names_the_awaited_condition() -> None:
    cluster, _ = await led()
    cluster.clock.pause()
    task = asyncio.create_task(_cell(cluster.when().leader_changed()))
    await pass_turns()
    task.cancel()
    with pytest.raises(asyncio.CancelledError) as caught:
        await task
    said = "leader_changed() of the cluster was still to come at 2."
    assert said in str(caught.value) and "where the clock is paused: clock.resume()" in str(caught.value)
    cluster.clock.resume()
    with pytest.raises(TimeoutError) as late:
        await asyncio.wait_for(cluster.when().leader_changed(), 0)
    assert said in str(late.value.__cause__) or said in str(late.value.__context__)
    named = cluster.when().leader_changed()
    named.cancel("mine")
    with pytest.raises(asyncio.CancelledError, match="mine"):
        await named


def test_waiting_on_a_paused_clock_logs_one_hint_per_pause(caplog: pytest.LogCaptureFixture) -> None:
    async def main(loop: WallLoop) -> None:
        cluster = Cluster(3, machine=Counter, pace=1.0)
        leader = await cluster.when().leader_elected()
        for reported in (1, 2):
            cluster.clock.pause()
            waiting = asyncio.create_task(_cell(cluster[leader].group.execute(INC())))
            await asyncio.sleep(1)
            assert len(caplog.messages) == reported - 1, "a menu that holds time for a moment is no reason"
            await asyncio.sleep(60)
            assert len(caplog.messages) == reported
            cluster.clock.resume()
            await waiting
        hint = f"still waiting for execute() on {leader}, and the clock is paused: call clock.resume()"
        assert caplog.messages[0].startswith(hint)

    in_wall_time(main)


@virtual
async def test_awaiting_a_non_awaitable_object_suggests_what_to_await() -> None:
    cluster, _ = await led()
    group = cluster["b"].group
    for asked, offers in (
        (group.when().committed(), "advanced(...), changed(...), reaches(...), reverted(...)"),
        (cluster.when(), "changed(...), converged(...), holds(...), leader_changed(...), leader_elected(...)"),
        (group.when(), "changed(...), committed(...), is_follower(...)"),
    ):
        with pytest.raises(TypeError) as caught:
            await asked  # type: ignore[misc]
        assert "cannot be awaited itself: await one of " + offers in str(caught.value)


@virtual
async def test_errors_for_group_attributes_point_to_the_group() -> None:
    cluster, _ = await led()
    with pytest.raises(AttributeError, match=r"no attribute 'execute': it is peer\.group\.execute"):
        cluster["a"].execute(INC())
    with pytest.raises(AttributeError, match=r"no attribute 'execute': it is cluster\[peer\]\.group\.execute"):
        cluster.execute(INC())
    with pytest.raises(AttributeError, match=r"no attribute 'group': it is cluster\[peer\]\.group"):
        _ = cluster.group
    with pytest.raises(AttributeError, match=r"'Cluster' object has no attribute 'leeder'"):
        _ = cluster.leeder
    with pytest.raises(AttributeError, match=r"'Peer' object has no attribute 'leeder'"):
        _ = cluster["a"].leeder
    with pytest.raises(AttributeError, match=r"no attribute 'kill': it is cluster\.kill\(peer\)"):
        cluster["a"].kill()
    with pytest.raises(TypeError, match=r"but type, the class Counter.Increment: make one of it, Counter.Incr"):
        cluster["a"].group.execute(Counter.Increment)


@virtual
async def test_errors_for_clock_and_timeline_attributes_on_a_cluster_point_to_their_owner() -> None:
    cluster, _ = await led()
    for name in ("advance", "now", "pace"):
        with pytest.raises(AttributeError, match=rf"no attribute '{name}': it is cluster\.clock\.{name}$"):
            getattr(cluster, name)
    for name, verb in (("pause", "freeze"), ("resume", "thaw")):
        with pytest.raises(AttributeError, match=rf"it is cluster\.{verb}\(peer\) .* or cluster\.clock\.{name}\(\)"):
            getattr(cluster, name)
    with pytest.raises(AttributeError, match=r"no attribute 'elections': it is cluster\.timeline\.elections$"):
        cluster.elections()
    with pytest.raises(AttributeError, match=r"no attribute 'pace': it is cluster\.clock\.pace$"):
        cluster.pace = 0.1
    assert not hasattr(cluster, "pace")


@virtual
async def test_assigning_to_a_method_or_an_unknown_attribute_is_refused() -> None:
    cluster, leader = await led()
    for thing in (cluster, cluster[leader].group):
        kind = type(thing).__name__
        for name, text in (("leader", " attribute 'leader' is read-only"), ("leadr", " has no attribute 'leadr'")):
            with pytest.raises(AttributeError, match=f"^'{kind}' object{text}"):
                setattr(thing, name, "a")
    assert cluster.leader() == leader


@virtual
async def test_fault_injected_through_asyncio_to_thread_is_refused_with_a_hint_to_use_post() -> None:
    cluster, _ = await led()
    with pytest.raises(RuntimeError, match=r"kill was called from another thread: use network\.post\('kill', \.\.\.\)"):
        await asyncio.to_thread(cluster.kill, "a")


@virtual
async def test_no_repr_contains_a_memory_address() -> None:
    cluster, leader = await led()
    group = cluster[leader].group
    shown = [
        cluster, cluster[leader], group, group.when(), cluster.when(), group.when().log(), group.bonds(), cluster.clock,
        aiter(group.when().log()), cluster.drop(lambda message: False), cluster.link("a", "b"), cluster.recorder,
        cluster.timeline, cluster.timeline.diff(cluster.timeline), Counter(), Rules(), groupkit.check.CounterModel(),
        groupkit.check.RegisterModel(3), groupkit.check.KeyValueModel(), group.execute(INC()), cluster["a"].groups(),
    ]  # fmt: skip
    for one in shown:
        assert " at 0x" not in repr(one) and len(repr(one)) < 200, repr(one)


def test_repr_of_rules_shows_only_the_rules_that_differ_from_the_default() -> None:
    assert repr(Rules()) == "Rules()" and repr(Rules().without("pre_vote")) == "Rules(pre_vote=False)"


@virtual
async def test_repr_of_a_cluster_of_one_peer_uses_the_singular() -> None:
    assert repr(Cluster(1)).startswith("<Cluster of 1 peer, ")


def test_dir_of_groupkit_hides_internal_modules_and_imports() -> None:
    assert not {"raft", "Any", "import_module"} & set(dir(groupkit))


@virtual
async def test_timelines_can_be_copied_but_live_handles_cannot() -> None:
    cluster, leader = await led()
    group = cluster[leader].group
    for living in (cluster, cluster["a"], group, group.bonds(), group.when(), cluster.clock, cluster.link("a", "b")):
        for copying in (copy.copy, copy.deepcopy, pickle.dumps):
            with pytest.raises(TypeError, match=f"a {type(living).__name__} cannot be copied or pickled: it lives on"):
                copying(living)
    timeline, end = cluster.timeline, cluster.clock.now
    copies: list[Timeline] = [copy.deepcopy(timeline), pickle.loads(pickle.dumps(timeline))]
    assert [one.digest() for one in copies] == [timeline.digest()] * 2
    await cluster.clock.advance(3)
    assert [one.end for one in copies] == [end] * 2, "they do not grow"
    assert groupkit.replay(copies[1]).timeline.digest() == copies[0].digest()


def test_pickled_fault_storm_keeps_its_result_but_not_its_cluster() -> None:
    storm = groupkit.storm(5, seconds=3)
    far = pickle.loads(pickle.dumps(storm))
    assert far == storm and far.cluster is None and storm.cluster is not None
    assert repr(storm).startswith("<storm 5: 5 peers") and repr(storm).endswith("the group held>")


@virtual
async def test_cluster_close_takes_effect_without_being_awaited() -> None:
    cluster, _ = await led()
    closing = cluster.close()
    assert (
        repr(cluster).endswith("s: the cluster was closed>")
        and repr(cluster["a"]) == "<Peer a, the cluster was closed>"
    )
    assert not cluster["a"].alive and "the cluster was closed" in cluster["a"].group._repr_html_()
    assert await closing is None and await cluster.close() is None


@virtual
async def test_calls_from_another_thread_are_refused_with_a_hint() -> None:
    cluster, leader = await led()

    def said(call: object) -> str:
        errors: list[str] = []

        def work() -> None:
            try:
                call()  # type: ignore[operator]
            except RuntimeError as error:
                errors.append(str(error))

        thread = threading.Thread(target=work)
        thread.start()
        thread.join()
        return "".join(errors)

    assert "use network.post(function, ...), which may be" in said(lambda: cluster[leader].group.execute(INC()))
    clock = cluster.clock
    for call in (clock.pause, clock.resume, clock.step, cluster.close, lambda: setattr(clock, "pace", 2)):
        assert "was called from another thread: use network.post(function" in said(call)
    assert not clock.paused and cluster.leader() == leader

    async def inside() -> None:
        await cluster.when().leader_elected()

    with pytest.raises(
        RuntimeError, match=r"groupkit.run and sweep use their own thread and event loop, so create the"
    ):
        groupkit.run(inside)


@virtual
async def test_groupkit_run_refuses_an_awaitable_and_run_sync_refuses_an_uncalled_method_with_a_hint() -> None:
    cluster, _ = await led()
    with pytest.raises(TypeError, match=r"not <Wait for .*: in a cell, await it directly"):
        groupkit.run(cluster.when().leader_elected())  # type: ignore[arg-type]
    with pytest.raises(TypeError, match=r"run_sync takes an awaitable, not .*: add parentheses to call it"):
        run_sync(cluster.when().leader_elected)  # type: ignore[arg-type]


@pytest.mark.parametrize("awaits", [True, False])
def test_keyboard_interrupt_stops_the_background_thread_of_run_inside_an_event_loop(
    monkeypatch: pytest.MonkeyPatch, awaits: bool
) -> None:
    begun, ended, real = threading.Event(), threading.Event(), BackgroundThread.over
    interrupts = [KeyboardInterrupt()]

    # This is a separate function because Python 3.14 skips a `finally` around such a loop at an interrupt.
    async def spin(cluster: Cluster) -> None:
        while True:
            if awaits:
                await cluster.when().leader_changed()

    async def endless() -> None:
        cluster = Cluster(3)
        try:
            begun.set()  # from here on, any line may be interrupted
            await spin(cluster)
        finally:
            ended.set()

    def over(self: BackgroundThread, within: float | None = None) -> bool:
        if begun.wait(60) and interrupts:
            raise interrupts.pop()  # simulates the notebook's stop button
        return real(self, within)

    monkeypatch.setattr(BackgroundThread, "over", over)
    monkeypatch.setattr(background_thread, "STOP_WITHIN", 60.0 if awaits else 0.05)

    async def cell() -> None:
        with pytest.raises(KeyboardInterrupt):
            groupkit.run(endless)

    asyncio.run(cell())
    assert ended.wait(60), "its thread does not go on behind the notebook's back"


def test_interrupted_run_sync_abandons_its_wait() -> None:
    """Otherwise, at infinite pace, the clock would keep running although nothing awaits it."""
    cluster, pressed = Cluster(3, machine=Counter), []

    def press(message: object) -> bool:
        if not pressed:
            pressed.append(signal.raise_signal(signal.SIGINT))
        return False

    rule = cluster.drop(press)
    with pytest.raises(KeyboardInterrupt):
        run_sync(cluster["a"].group.execute(INC()))
    rule.remove()
    assert run_sync(asyncio.sleep(0, "the loop lives")) == "the loop lives"
    assert not cluster._pump.waiters.awaited
