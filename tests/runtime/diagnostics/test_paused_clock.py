"""Tests scripts that wait while virtual time is not advancing.

A wait raises an error if nothing can resume the clock. A script that sleeps on the wall clock at pace inf gets a hint
in the log.
"""

from __future__ import annotations

import asyncio
import math
import threading

import pytest

from groupkit import Cluster, Counter, replay, run, run_sync
from tests.fake_time import WallLoop, in_wall_time
from tests.helpers import INC, led

PAUSED = (
    r"cannot end, since the clock is paused: call clock\.resume\(\) before you await\. A command that was submitted "
    r"stays submitted"
)


def test_wait_on_the_paused_cluster_of_a_replay_raises_and_suggests_resume() -> None:
    async def main() -> None:
        cluster, leader = await led()
        await cluster[leader].group.execute(INC())
        again = replay(cluster.timeline)
        with pytest.raises(RuntimeError, match=r"execute\(\) on . " + PAUSED):
            await again[leader].group.execute(INC(), timeout=5)
        both = await asyncio.gather(again.clock.sleep(1), again.when().leader_changed(), return_exceptions=True)
        assert [type(error) for error in both] == [RuntimeError] * 2
        again.clock.resume()
        assert await again[leader].group.execute(INC()) == 3, "the command before is there"

    run(main)


def test_run_sync_raises_if_the_clock_is_paused() -> None:
    cluster = Cluster(3)
    run_sync(cluster.when().leader_elected())
    cluster.clock.pause()
    with pytest.raises(RuntimeError, match=PAUSED):
        run_sync(cluster.clock.sleep(1))
    run_sync(cluster.close())


@pytest.mark.parametrize("pace", [math.inf, 1.0])
def test_wait_on_a_paused_clock_continues_if_a_task_or_timer_will_resume_it(pace: float) -> None:
    async def main(loop: WallLoop) -> None:
        cluster, leader = await led(pace=pace)

        async def resume_later() -> None:
            await asyncio.sleep(30)
            cluster.clock.resume()

        cluster.clock.pause()
        later = asyncio.create_task(resume_later())
        assert await cluster[leader].group.execute(INC()) == 1
        await later
        cluster.clock.pause()
        loop.call_later(30, cluster.clock.resume)
        assert await cluster[leader].group.execute(INC()) == 2
        await cluster.close()

    in_wall_time(main)


def test_wait_on_a_paused_clock_continues_if_another_thread_resumes_it(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.undo()

    async def main() -> None:
        cluster, _ = await led()
        cluster.clock.pause()
        paused_at, resumed_at = cluster.clock.now, []

        def resume() -> None:
            resumed_at.append(cluster.clock.now)
            cluster.clock.resume()

        thread = threading.Timer(0.01, lambda: cluster.post(resume))
        thread.start()
        await cluster.clock.sleep(1)
        assert resumed_at == [paused_at] and cluster.clock.now == pytest.approx(paused_at + 1)
        thread.join()

    run(main)


def hints(caplog: pytest.LogCaptureFixture) -> list[str]:
    return [text for text in caplog.messages if "asyncio.sleep" in text]


@pytest.mark.parametrize("pause", [0, 0.01, 60])
def test_polling_with_asyncio_sleep_at_pace_inf_logs_one_hint(pause: float, caplog: pytest.LogCaptureFixture) -> None:
    async def main(loop: WallLoop) -> None:
        cluster = Cluster(3, machine=Counter)
        began = loop.time()
        while cluster.leader() is None and loop.time() < began + 10:
            await asyncio.sleep(pause)
            if not pause:
                loop.block(0.01)  # a loop without a delay keeps the CPU busy
        assert hints(caplog) == [
            "virtual time is stuck at 0.000 s: at pace inf, it advances only while your code awaits a cluster "
            "operation, and asyncio.sleep(...) does not count. Use await cluster.clock.sleep(seconds) instead"
        ]
        await cluster.close()

    in_wall_time(main)


def test_asyncio_sleep_hint_is_not_logged_if_virtual_time_advances_or_no_task_sleeps(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async def main(loop: WallLoop) -> None:
        finished, _ = await led()
        paced = Cluster(3, pace=1.0)
        await paced.clock.sleep(10)  # meanwhile, nothing waits for the first cluster
        await asyncio.sleep(1)
        await paced.close()
        for _ in range(20):
            await asyncio.sleep(0.9)
            await finished.clock.sleep(1)
        answer = loop.create_future()  # imitates the response of a server
        loop.call_later(10, answer.set_result, None)
        await answer
        assert hints(caplog) == []
        await finished.close()

    in_wall_time(main)


def test_create_task_on_a_command_raises_an_error_that_says_to_await_it_directly() -> None:
    async def main() -> None:
        cluster, leader = await led()
        with pytest.raises(ExceptionGroup) as caught:
            async with asyncio.TaskGroup() as tasks:
                tasks.create_task(cluster[leader].group.execute(INC()))  # type: ignore[arg-type]
        said = str(caught.value.exceptions[0])
        assert f"execute() on {leader}: pending; await it, no create_task is needed" in said

    run(main)
