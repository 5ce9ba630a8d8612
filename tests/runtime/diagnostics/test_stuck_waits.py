"""Tests the diagnosis of waits that cannot end in the group's current state.

In a script, such a wait raises an error. If the user can still intervene, groupkit logs a hint instead. The expected
reasons follow from the faults that each test injects.
"""

from __future__ import annotations

import asyncio
import logging
import re
import time
from typing import Any

import pytest

from groupkit import Cluster, Counter, Node, run
from groupkit.runtime.notebook import interrupts
from tests.fake_time import WallLoop, in_wall_time
from tests.helpers import INC, led, others

MAJORITY = "{} of 5 peers are down: no leader can be elected until {}"
CUT = "no peer reaches a majority, since links are cut: no leader can be elected until some of them are healed"
SETTLED = "leads, all running peers follow it, and no command is under way: only a command or a fault changes that"


def cut_all(cluster: Cluster) -> None:
    for peer in "abcde":
        cluster.isolate(peer)


# Each case has a fault for a cluster of five peers, the wait that follows it, and the expected reason.
CASES: dict[str, tuple[Any, Any, str]] = {
    "three down": (
        lambda c, leader, rest: [c.kill(peer) for peer in rest[:3]],
        lambda c, leader, rest: c.when().leader_changed(),
        MAJORITY.format(3, "one of them restarts"),
    ),
    "all down": (
        lambda c, leader, rest: [c.kill(peer) for peer in "abcde"],
        lambda c, leader, rest: c.when().leader_elected(),
        MAJORITY.format(5, "3 of them restart"),
    ),
    "down and frozen": (
        lambda c, leader, rest: [c.kill(leader), c.kill(rest[0]), c.freeze(rest[1])],
        lambda c, leader, rest: c[rest[2]].group.when().leader_changed(),
        "2 of 5 peers are down and 1 is frozen: no leader can be elected until one of them returns",
    ),
    "all cut off": (lambda c, leader, rest: cut_all(c), lambda c, leader, rest: c.when().leader_changed(), CUT),
    "a command on the side of the minority": (
        lambda c, leader, rest: c.partition({leader, rest[0]}, rest[1:]),
        lambda c, leader, rest: c[leader].group.execute(INC()),
        "{leader} is cut off from the majority: it can follow no leader until the links are healed",
    ),
    "a command that a majority cannot take": (
        lambda c, leader, rest: [c.freeze(peer) for peer in rest[:3]],
        lambda c, leader, rest: c[leader].group.execute(INC()),
        "3 of 5 peers are frozen: no command can be committed until one of them thaws",
    ),
    "a frozen peer": (
        lambda c, leader, rest: c.freeze(rest[0]),
        lambda c, leader, rest: c[rest[0]].group.execute(INC()),
        "{peer} is frozen: nothing happens on it until cluster.thaw('{peer}')",
    ),
    "a peer that is down": (
        lambda c, leader, rest: c.kill(rest[0]),
        lambda c, leader, rest: c[rest[0]].group.when().committed().reaches(9),
        "{peer} is down: nothing happens on it until cluster.restart('{peer}')",
    ),
    "a healthy group": (
        lambda c, leader, rest: None,
        lambda c, leader, rest: c.when().leader_changed(),
        "{leader} " + SETTLED,
    ),
    "nobody executes": (
        lambda c, leader, rest: None,
        lambda c, leader, rest: c[rest[0]].group.when().committed().advanced(),
        "{leader} " + SETTLED,
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_await_that_cannot_end_raises_an_error_with_the_cause_in_a_script(case: str) -> None:
    fault, awaited, why = CASES[case]

    async def main() -> None:
        cluster, leader = await led(5)
        rest = others(cluster, leader)
        fault(cluster, leader, rest)
        with pytest.raises(RuntimeError) as caught:
            await awaited(cluster, leader, rest)
        text = str(caught.value).partition(" cannot end, since nothing more can happen: ")[2]
        assert text == why.format(leader=leader, peer=rest[0])

    run(main)


def test_await_raises_no_deadlock_error_while_a_scheduled_fault_task_or_timeout_can_end_it() -> None:
    async def main() -> None:
        cluster, leader = await led(5)
        rest = others(cluster, leader)
        for peer in rest[:3]:
            cluster.kill(peer)
        cluster.at(300, "restart", rest[0])
        await cluster.when().leader_changed(timeout=400) if cluster.leader() is None else None
        assert await cluster.when().leader_elected()
        cluster.kill(rest[0])
        cluster.at(300, lambda cluster: cluster.restart(rest[0]))
        await cluster[rest[0]].group.when().online()
        cluster.kill(rest[0])
        assert await cluster[leader].group.when().offline() is None, "that needs no majority"
        cluster.random_faults(3)
        cluster.restart(rest[1])
        cluster.restart(rest[2])
        await cluster.when().leader_changed()
        cluster.end_random_faults()

        async def restart_later() -> None:
            await cluster.clock.sleep(300)
            for peer in "abcde":
                cluster.restart(peer)

        for peer in "abcde":
            cluster.kill(peer)
        await asyncio.gather(cluster.when().leader_elected(), restart_later())
        with pytest.raises(TimeoutError, match="within 500 virtual seconds"):
            await cluster.when().leader_changed(timeout=500)

    run(main)


def test_awaiting_custom_nodes_raises_a_deadlock_error_only_if_progress_is_impossible() -> None:
    class Ticking(Node):
        def on_start(self): self.after(1, self.on_start)  # fmt: skip

        def on_client_request(self, request, value): ...

    async def main() -> None:
        cluster = Cluster(3, node=Ticking)
        cluster.freeze("a")
        with pytest.raises(RuntimeError, match=r"request\(5\) to a cannot end.*: a is frozen: nothing happens on it"):
            await cluster["a"].request(5)
        cluster.kill("b")
        with pytest.raises(TimeoutError):  # the condition may come true as long as a node runs
            await cluster.when().holds(lambda nodes: nodes["c"].now > 1e9, timeout=1000)
        cluster.kill("c")
        with pytest.raises(RuntimeError, match="2 of 3 peers are down and 1 is frozen: nothing can happen until one"):
            await cluster.when().holds(lambda nodes: len(nodes) == 3)

    run(main)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("pace", [1.0, 0.1, 20.0])
def test_await_that_cannot_end_logs_one_hint_after_a_few_real_seconds_at_a_finite_clock_speed(
    pace: float, caplog: pytest.LogCaptureFixture
) -> None:
    async def main(loop: WallLoop) -> None:
        cluster, leader = await led(5)
        for peer in others(cluster, leader)[:2]:
            cluster.kill(peer)
        await cluster.when().leader_elected()
        cluster.clock.pace = pace
        cluster.kill(leader)
        began, elected = loop.time(), cluster.when().leader_elected()
        seen: list[float] = []

        async def read() -> None:
            while loop.time() < began + 30:
                await asyncio.sleep(0.1)
                if caplog.messages and not seen:
                    seen.append(loop.time() - began)
            cluster.restart(leader)

        await asyncio.gather(elected, read())
        assert caplog.messages == [
            f"still waiting for leader_elected() of the cluster: {MAJORITY.format(3, 'one of them restarts')}"
        ]
        assert 1.5 < seen[0] < 5
        await cluster.close()

    in_wall_time(main)


@pytest.mark.slow
def test_await_that_cannot_end_logs_a_hint_instead_of_raising_in_a_notebook_at_full_speed(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(interrupts, "in_notebook", lambda: True)
    monkeypatch.setattr("groupkit.runtime.diagnostics.stuck_waits.CHECK_EVERY", 0.01)

    async def main() -> None:
        cluster, leader = await led(3, pace=float("inf"))
        for peer in others(cluster, leader):
            cluster.kill(peer)
        began = time.monotonic()
        waits = asyncio.gather(cluster.when().leader_changed())
        while not caplog.messages and time.monotonic() < began + 20:
            await asyncio.sleep(0)
        assert not waits.done() and "2 of 3 peers are down" in caplog.text
        cluster.restart("a")
        cluster.restart("b")
        cluster.restart("c")
        waits.cancel()

    asyncio.run(main())


# -- real time in place of virtual time


def test_wait_cancelled_by_an_asyncio_timeout_logs_one_hint_about_real_seconds(
    caplog: pytest.LogCaptureFixture,
) -> None:
    async def with_wait_for(cluster: Cluster) -> None:
        await asyncio.wait_for(cluster.clock.sleep(1e9), 0.01)

    async def with_timeout(cluster: Cluster) -> None:
        async with asyncio.timeout(0.01):
            await asyncio.gather(cluster.clock.sleep(1e9), cluster.when().leader_changed())

    async def main(wait: Any) -> None:
        async with Cluster(3, machine=Counter) as cluster:
            for _ in range(2):
                with pytest.raises(TimeoutError):
                    await wait(cluster)

    for wait in (with_wait_for, with_timeout):
        caplog.clear()
        run(main, wait)
        assert [re.sub(r"[\d.]+ s", "… s", text) for text in caplog.messages] == [
            "sleep(1e+09) was cancelled at … s of virtual time: asyncio.wait_for(...) and asyncio.timeout(...) count "
            "seconds of real time. Most groupkit calls accept timeout=, which is in virtual seconds"
        ]


def test_deliberately_cancelled_future_logs_no_hint_about_timeouts(caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        async with Cluster(3) as cluster:
            task = asyncio.create_task(asyncio.wait([cluster.when().leader_elected()]))
            await cluster.clock.sleep(0.001)
            task.cancel()
            wait = cluster.when().leader_changed()
            wait.cancel()
            assert await asyncio.wait_for(cluster.when().leader_elected(), 60)

    with caplog.at_level(logging.WARNING):
        run(main)
    assert not caplog.messages


# -- Windows


class _Proactor:
    """Imitates the proactor that asyncio's event loop uses on Windows instead of a selector."""

    def __init__(self) -> None:
        self._cache: dict[int, Any] = {1: "the loop's own"}
        self._unregistered: list[Any] = []

    def select(self, timeout: float | None = None) -> list[Any]:
        assert timeout is not None, "the loop would sleep for ever"
        return []


class _WindowsLoop(asyncio.BaseEventLoop):
    """Imitates the Windows event loop, which has neither ``_signal_handlers`` nor a selector with ``get_map``."""

    def __init__(self) -> None:
        super().__init__()
        self._selector = self._proactor = _Proactor()
        self._self_reading_future = object()

    def _process_events(self, events: object) -> None: ...
    def _write_to_self(self) -> None: ...


@pytest.mark.further
def test_await_that_cannot_end_is_detected_on_the_windows_event_loop() -> None:
    async def main() -> None:
        cluster, _ = await led()
        cluster.clock.pause()
        with pytest.raises(RuntimeError, match="cannot end, since the clock is paused"):
            await cluster.clock.sleep(1)
        cluster.clock.resume()
        loop: Any = asyncio.get_running_loop()
        loop._selector._cache[2] = "a connection"
        with pytest.raises(TimeoutError):
            await cluster.when().leader_changed(timeout=1000)
        loop._selector._unregistered.append("a connection")
        with pytest.raises(RuntimeError, match="leads, all running peers follow it"):
            await cluster.when().leader_changed()

    with asyncio.Runner(loop_factory=_WindowsLoop) as runner:
        runner.run(main())
