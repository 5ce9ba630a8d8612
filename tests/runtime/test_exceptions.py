"""Tests that an exception in a simulated event stops the simulation, and is raised by the pending waits."""

from __future__ import annotations

import asyncio
import gc
import math
import traceback
import weakref
from typing import Any

import pytest

from groupkit import Cluster, Counter, GroupKey, GroupTerminated, MemoryLog, Network, run, run_sync
from tests.fake_time import WallLoop, in_wall_time
from tests.helpers import INC, led, virtual


def broken_function() -> None:
    raise KeyError("no such key")


def schedule_failing_event(cluster: Cluster, seconds: float, event: Any = broken_function) -> None:
    """Schedule an event that raises after this many virtual seconds, as a bug in groupkit itself would."""
    cluster._world.at(cluster.clock.now + seconds, event)


STOPPED = (
    r"the simulation stopped at \d+\.\d{3} s, when an event raised KeyError: 'no such key'\. Nothing more can happen "
    r"in it: close\(\) it, fix the cause, and build another one"
)


@pytest.mark.parametrize("pace", [math.inf, 5.0])
def test_exception_in_an_event_is_raised_by_every_wait_and_stops_the_simulation(
    pace: float, caplog: pytest.LogCaptureFixture
) -> None:
    async def main(loop: WallLoop) -> None:  # in_wall_time fails if the loop also receives the exception
        cluster, leader = await led(pace=pace)
        group = cluster[leader].group
        schedule_failing_event(cluster, 1.0)
        waits = [cluster.clock.advance(9), cluster.clock.sleep(9), group.when().leader_changed(timeout=60)]
        made_before = group.when().leader_changed()
        began = cluster.clock.now
        raised = await asyncio.gather(*waits, anext(aiter(group.when().committed())), return_exceptions=True)
        assert [type(error) for error in raised] == [KeyError] * 4
        with pytest.raises(KeyError, match="no such key") as caught:
            await made_before
        text = "".join(traceback.format_exception(caught.value))
        assert "in broken_function" in text and 'raise KeyError("no such key")' in text
        assert "This was raised inside a simulated event, and the simulation stopped at" in text
        assert text.count("close() it, fix the cause") == 1
        stood, events = cluster.clock.now, cluster._world.events
        assert stood == pytest.approx(began + 1.0)
        cluster.clock.resume()
        await asyncio.sleep(60)
        assert caplog.messages == []
        assert (cluster.clock.now, cluster._world.events) == (stood, events), "nothing runs any more"
        for call in (lambda: cluster.clock.sleep(1), lambda: group.execute(INC()), lambda: cluster.kill("a")):
            with pytest.raises(RuntimeError, match=STOPPED) as later:
                call()
            assert isinstance(later.value.__cause__, KeyError)
        assert "stopped by an exception" in repr(cluster) and "stopped at" in cluster._repr_html_()
        assert cluster.view()["ended"].startswith("the simulation stopped at")
        await cluster.close()
        with pytest.raises(GroupTerminated, match="the cluster was closed"):
            cluster.clock.sleep(1)

    in_wall_time(main)


def test_exception_in_an_event_while_nothing_waits_is_logged_once_and_raised_by_the_next_call(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async def main(loop: WallLoop) -> None:
        cluster, _ = await led(pace=1.0)
        schedule_failing_event(cluster, 1.0)
        await asyncio.sleep(5)
        assert len(caplog.records) == 1 and "while nobody was waiting" in caplog.text
        assert "in broken_function" in caplog.text
        with pytest.raises(KeyError, match="no such key"):
            await cluster.clock.sleep(1)
        with pytest.raises(RuntimeError, match=STOPPED):
            await cluster.clock.sleep(1)
        await cluster.close()

    in_wall_time(main)


def test_traceback_shows_a_failing_authorize_predicate() -> None:
    def only_friends(peer: str) -> bool:
        raise LookupError(f"{peer} is not in my list")

    async def main() -> None:
        network, key = Network(), GroupKey.from_secret("demo")
        network.peer("alice").groups().with_key(key).authorize(only_friends).join()
        bob = network.peer("bob").groups().with_key(key).join()
        with pytest.raises(LookupError, match="bob is not in my list") as caught:
            await bob.when().online()
        assert "in only_friends" in "".join(traceback.format_exception(caught.value))
        await network.close()

    run(main)


def test_run_sync_raises_the_exception_of_a_simulated_event() -> None:
    cluster = Cluster(3)
    run_sync(cluster.when().leader_elected())
    schedule_failing_event(cluster, 1.0)
    with pytest.raises(KeyError, match="no such key"):
        run_sync(cluster.clock.sleep(2))
    run_sync(cluster.close())


@pytest.mark.parametrize("kind", [StopIteration, asyncio.CancelledError, GeneratorExit])
def test_stop_iteration_or_cancellation_in_an_event_is_wrapped_in_runtime_error(kind: type[BaseException]) -> None:
    def event() -> None:
        raise kind

    @virtual
    async def main() -> None:
        cluster, _ = await led()
        schedule_failing_event(cluster, 1.0, event)
        with pytest.raises(RuntimeError, match=f"a simulated event raised {kind.__name__}") as caught:
            await cluster.clock.sleep(2)
        assert isinstance(caught.value.__cause__, kind)
        await cluster.close()

    main()


class Unclosable(MemoryLog):
    """A custom disk with a bug in ``close``."""

    def close(self) -> None:
        raise OSError("the disk is gone")


@virtual
async def test_close_frees_the_cluster_after_an_exception_in_an_event() -> None:
    gc.collect()
    gc.disable()
    try:
        cluster, leader = await led()
        schedule_failing_event(cluster, 1.0)
        waiting = cluster[leader].group.when().leader_changed()
        with pytest.raises(KeyError):
            await cluster.clock.sleep(2)
        refs = [weakref.ref(part) for part in (cluster, cluster._pump, cluster[leader].group._host, cluster.recorder)]
        await cluster.close()
        with pytest.raises(GroupTerminated):
            await waiting
        del cluster, waiting
        await asyncio.sleep(0)
        await asyncio.sleep(0)
        assert [ref() for ref in refs] == [None] * 4
    finally:
        gc.enable()


@virtual
async def test_cluster_close_closes_everything_else_if_one_disk_raises() -> None:
    closed = []

    class Closing(MemoryLog):
        def close(self) -> None:
            closed.append(self)

    cluster = Cluster(3, machine=Counter, storage=lambda name: Unclosable() if name == "b" else Closing())
    await cluster.when().leader_elected()
    waiting = cluster["c"].group.when().leader_changed()
    with pytest.raises(OSError, match="the disk is gone"):
        cluster.close()
    assert len(closed) == 2 and cluster._pump.closed
    with pytest.raises(GroupTerminated):
        await waiting
