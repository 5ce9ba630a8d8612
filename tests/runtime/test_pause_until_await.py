"""Tests ``clock.pause(until="await")`` and the ``autopause`` argument in scripts."""

import asyncio
import gc

import pytest

from groupkit import Cluster, Counter, Network, run
from groupkit.cluster.network import run_of
from groupkit.runtime.clock import switch_count
from tests.fake_time import in_wall_time
from tests.helpers import virtual

ADD = Counter.Increment(1)


async def paused_cluster():
    cluster = Cluster(3, machine=Counter)
    leader = await cluster.when().leader_elected()
    cluster.clock.pause(until="await")
    return cluster, cluster[leader].group


@pytest.mark.parametrize(
    "call",
    [
        lambda cluster, group: group.execute(ADD),
        lambda cluster, group: group.feed(ADD),
        lambda cluster, group: group.when().leader_elected(),
        lambda cluster, group: cluster.clock.settle(),
        lambda cluster, group: asyncio.gather(cluster.clock.sleep(1)),
        lambda cluster, group: asyncio.create_task(asyncio.wait([group.execute(ADD)])),
    ],
)
@virtual
async def test_await_of_the_script_ends_the_pause(call):
    cluster, group = await paused_cluster()
    assert cluster.clock.paused
    await call(cluster, group)
    assert not cluster.clock.paused


@virtual
async def test_advance_step_faults_reads_tasks_and_other_clusters_leave_the_clock_paused():
    cluster, group = await paused_cluster()

    async def write():
        while True:
            await group.feed(ADD)
            await cluster.clock.sleep(0.1)

    task = asyncio.create_task(write())
    await cluster.clock.advance(1)
    await cluster.clock.step()
    await group.query(Counter.Value(), "weak")
    cluster.set_loss(0.1)
    now = cluster.clock.now
    await Cluster(3).clock.sleep(5)
    assert cluster.clock.paused and cluster.clock.now == now
    task.cancel()
    cluster.clock.resume()
    with cluster.clock.hold():
        pass
    assert not cluster.clock.paused


@pytest.mark.parametrize("is_first", [False, True])
@pytest.mark.parametrize("stop", ["pause", "hold"])
@virtual
async def test_await_never_ends_a_plain_pause_or_a_hold(stop, is_first):
    cluster, group = await paused_cluster()
    getattr(cluster.clock, stop)()
    if is_first:
        cluster.clock.pause(until="await")
    await group.feed(ADD)
    assert cluster.clock.paused


@virtual
async def test_releasing_a_hold_does_not_end_the_pause():
    cluster, _ = await paused_cluster()
    cluster.clock.hold().release()
    assert cluster.clock.paused


@pytest.mark.further
def test_autopause_does_not_stop_the_clock_of_a_script():
    async def main(loop):
        async with Cluster(3, pace=1, autopause=True) as cluster:
            await asyncio.sleep(50)
            loop.block(2)
            await cluster.clock.sleep(1)
            assert cluster.clock.autopause and cluster.clock.now > 50
            assert any(kind == "stall" for _, kind, *_ in cluster.recorder.rows)

    in_wall_time(main)


@virtual
async def test_invalid_arguments_are_refused():
    clock = Network().clock
    with pytest.raises(ValueError, match='until must be "await" or None, not 5'):
        clock.pause(until=5)
    for call in (
        lambda: Cluster(3, autopause="no"),
        lambda: Network(autopause="no"),
        lambda: setattr(clock, "autopause", "no"),
    ):
        with pytest.raises(TypeError, match="autopause is True or False, not 'no'"):
            call()
    assert not clock.paused and not clock.autopause


@pytest.mark.further
@pytest.mark.parametrize("autopause", [False, True])
@virtual
async def test_finalizer_can_close_a_cluster_whose_weak_references_are_already_cleared(autopause):
    closed = []

    class Owner:
        def __init__(self):
            self.cluster, self.cycle = Cluster(3, autopause=autopause), self

        def __del__(self):
            self.cluster.close()
            closed.append(run_of(self.cluster).pump.closed)

    Owner()
    await asyncio.sleep(0)
    gc.collect()
    assert closed == [True]


@pytest.mark.parametrize("stop", ["pause", "hold"])
@virtual
async def test_await_ends_the_pause_if_an_earlier_plain_pause_or_hold_was_resumed(stop):
    clock = Cluster(1).clock
    getattr(clock, stop)()
    clock.resume()
    clock.pause(until="await")
    await clock.sleep(1)
    assert not clock.paused


@virtual
async def test_clock_cannot_be_switched_from_another_thread():
    clock = Cluster(1).clock
    for call in (clock.pause, clock.resume, clock.settle, lambda: setattr(clock, "autopause", True)):
        with pytest.raises(RuntimeError, match=r"use network\.post"):
            await asyncio.to_thread(call)
    assert not clock.paused and not clock.autopause


def test_script_with_nothing_else_to_wait_for_raises_only_under_a_plain_pause():
    async def main():
        cluster, _ = await paused_cluster()
        await cluster.clock.settle()
        cluster.clock.pause()
        with pytest.raises(RuntimeError, match="the clock is paused"):
            await cluster.clock.settle()

    run(main, seed=1)  # The timeout of ``@virtual`` would count as something else to wait for.


@virtual
async def test_dashboard_can_tell_that_the_user_has_paused_or_resumed_even_without_effect():
    clock = Cluster(1).clock
    for count, call in enumerate([clock.resume, clock.pause, clock.pause], 1):
        call()
        assert switch_count(clock) == count
