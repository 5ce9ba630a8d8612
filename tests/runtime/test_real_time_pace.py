"""Tests how virtual time follows the wall clock: the pace, busy kernels, pausing and stepping.

The wall clock is faked by ``tests/fake_time.py``, so the expected times can be calculated from the pace.
"""

from __future__ import annotations

import asyncio
import math

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, Node
from groupkit.runtime.event_loop.planned_callbacks import CheckCallback
from tests.fake_time import WallLoop, in_wall_time
from tests.helpers import INC, others

SHORT = ConsensusConfig(
    heartbeat_interval=0.05, heartbeat_jitter=0.02, election_timeout=0.15, election_timeout_jitter=0.15
)


async def converged_cluster(
    count: int = 5, pace: float = 1.0, config: ConsensusConfig | None = SHORT, seed: int = 1
) -> Cluster:
    cluster = Cluster(count, machine=Counter, seed=seed, pace=pace, config=config)
    await cluster.when().leader_elected()
    await cluster.when().converged()
    return cluster


def election_count(cluster: Cluster) -> int:
    return sum(row[1] == "election" for row in cluster.recorder.rows)


def test_virtual_time_follows_the_wall_clock_at_pace_1_without_awaiting_the_cluster() -> None:
    async def main(loop: WallLoop) -> None:
        cluster = await converged_cluster()
        began, wall = cluster.clock.now, loop.time()
        await asyncio.sleep(3.0)
        assert cluster.clock.now - began == pytest.approx(loop.time() - wall, abs=0.02)
        await cluster.clock.sleep(2.0)
        assert cluster.clock.now - began == pytest.approx(5.0, abs=0.05)

    in_wall_time(main)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("pace", [0.1, 0.5, 2.0, 10.0])
def test_clock_sleep_takes_its_duration_divided_by_the_pace_in_real_time(pace: float) -> None:
    async def main(loop: WallLoop) -> None:
        cluster = await converged_cluster(3)
        cluster.clock.pace = pace
        assert cluster.clock.pace == pace
        began, wall = cluster.clock.now, loop.time()
        await cluster.clock.sleep(4.0)
        assert loop.time() - wall == pytest.approx(4.0 / pace, rel=0.05)
        assert cluster.clock.now - began == pytest.approx(4.0, abs=0.01)

    in_wall_time(main)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("blocked", [0.2, 0.5, 1.0])
def test_blocked_event_loop_is_recorded_as_a_simulation_stall_and_causes_no_election(blocked: float) -> None:
    async def main(loop: WallLoop) -> None:
        for seed in range(3):
            cluster = await converged_cluster(5, seed=seed)
            before = election_count(cluster)
            for _ in range(5):
                now = cluster.clock.now
                loop.block(blocked)
                await asyncio.sleep(0)
                await asyncio.sleep(0)
                assert cluster.clock.now - now <= 0.0201 + 1e-6, "at most 20 ms are made up"
                await cluster.clock.sleep(0.3)
            assert election_count(cluster) == before
            stalls = [row for row in cluster.recorder.rows if row[1] == "stall"]
            assert len(stalls) == 5 and all(row[3] == pytest.approx(blocked, abs=0.06) for row in stalls)
            await cluster.close()

    in_wall_time(main)


@pytest.mark.parametrize("blocked", [0.06, 0.15, 0.5])
def test_slow_state_machine_apply_is_recorded_as_a_simulation_stall_and_causes_no_election(blocked: float) -> None:
    async def main(loop: WallLoop) -> None:
        class Slow(Counter):
            def apply(self, command: object, ctx: object) -> None:
                loop.block(blocked)

        cluster = Cluster(3, machine=Slow, seed=1, pace=1.0, config=SHORT)
        await cluster.when().leader_elected()
        before, began, wall = election_count(cluster), cluster.clock.now, loop.time()
        await cluster["a"].group.execute(INC())
        await cluster.when().converged()
        await cluster.clock.sleep(1.0)
        stalls = [row[3] for row in cluster.recorder.rows if row[1] == "stall"]
        assert election_count(cluster) == before
        assert sum(stalls) == pytest.approx(3 * blocked, abs=0.07), "each of the three peers applied it once"
        gone = loop.time() - wall - (cluster.clock.now - began)
        assert gone == pytest.approx(sum(stalls), abs=0.05), "what was lost is written down, and nothing else was lost"
        assert all(lost >= 0.03 for lost in stalls)
        await cluster.close()

    in_wall_time(main)


def test_state_machine_apply_that_takes_15_ms_is_not_recorded_as_a_simulation_stall() -> None:
    async def main(loop: WallLoop) -> None:
        class Slow(Counter):
            def apply(self, command: object, ctx: object) -> None:
                loop.block(0.015)

        cluster = Cluster(3, machine=Slow, seed=1, pace=1.0, config=SHORT)
        await cluster.when().leader_elected()
        began, wall = cluster.clock.now, loop.time()
        await cluster["a"].group.execute(INC())
        await cluster.clock.sleep(1.0)
        assert not [row for row in cluster.recorder.rows if row[1] == "stall"]
        assert cluster.clock.now - began == pytest.approx(loop.time() - wall, abs=0.05)
        await cluster.close()

    in_wall_time(main)


def test_calls_from_a_busy_cell_do_not_make_virtual_time_catch_up() -> None:
    async def main(loop: WallLoop) -> None:
        cluster = await converged_cluster(5)
        leader = cluster.leader()
        assert leader
        for act in (
            lambda: setattr(cluster.link("a", "b"), "latency", 0.01), lambda: cluster[leader].group.execute(INC()),
            lambda: cluster.clock.now,
            lambda: cluster.clock.sleep(1), lambda: cluster["a"].group.when().online(timeout=9),
        ):  # fmt: skip
            before, elected = cluster.clock.now, election_count(cluster)
            loop.block(0.5)
            act()
            await asyncio.sleep(0)
            assert cluster.clock.now - before <= 0.0402, act
            loop.block(0.5)
            act()
            await asyncio.sleep(0)
            await cluster.clock.sleep(0.2)
            assert election_count(cluster) == elected

    in_wall_time(main)


def test_virtual_time_advances_at_the_pace_even_if_no_event_is_scheduled() -> None:
    async def main(loop: WallLoop) -> None:
        cluster = Cluster(2, node=Node, pace=2.0)
        for _ in range(3):
            began = cluster.clock.now
            await asyncio.sleep(10)
            assert cluster.clock.now - began == pytest.approx(20, abs=0.1)
        cluster.clock.pause()
        await asyncio.sleep(10)
        assert cluster.clock.now == pytest.approx(60, abs=0.3)

    in_wall_time(main)


def test_pause_stops_virtual_time_until_resume_but_faults_still_apply() -> None:
    async def main(loop: WallLoop) -> None:
        cluster = await converged_cluster(3)
        clock = cluster.clock
        clock.pause()
        clock.pause()
        now = clock.now
        assert clock.paused and "paused" in repr(clock)
        waiting = asyncio.ensure_future(clock.sleep(1.0))
        await asyncio.sleep(5)
        assert clock.now == now and not waiting.done()
        leader = cluster.leader()
        assert leader
        cluster.kill(leader)
        assert not cluster[leader].alive, "verbs take effect while time stands still"
        clock.resume()
        clock.resume()
        await waiting
        assert clock.now == pytest.approx(now + 1.0, abs=0.03) and not clock.paused

    in_wall_time(main)


def test_clock_step_runs_the_given_number_of_events_and_requires_a_paused_clock() -> None:
    async def main(loop: WallLoop) -> None:
        cluster = await converged_cluster(3)
        with pytest.raises(RuntimeError, match=r"step\(1\) requires a paused clock: call clock.pause\(\) first"):
            cluster.clock.step()
        cluster.clock.pause()
        before, events = cluster.clock.now, cluster._world.events
        await cluster.clock.step()
        assert cluster._world.events == events + 1
        await cluster.clock.step(10)
        assert cluster._world.events == events + 11 and cluster.clock.now > before
        for bad, error in [(0, ValueError), (-1, ValueError), (True, TypeError), (1.5, TypeError)]:
            with pytest.raises(error, match="step"):
                cluster.clock.step(bad)  # type: ignore[arg-type]
        stood = cluster.clock.now
        await asyncio.sleep(1)
        assert cluster.clock.now == stood

    in_wall_time(main)


@pytest.mark.parametrize("pace", [1.0, math.inf])
@pytest.mark.parametrize("paused", [False, True])
def test_clock_advance_runs_at_full_speed_at_any_pace_even_while_paused(pace: float, paused: bool) -> None:
    async def main(loop: WallLoop) -> None:
        cluster = await converged_cluster(3, pace)
        if paused:
            cluster.clock.pause()
        began, wall = cluster.clock.now, loop.time()
        await cluster.clock.advance(20)
        assert cluster.clock.now - began == pytest.approx(20, abs=0.02)
        assert loop.time() - wall < 0.1
        await asyncio.gather(cluster.clock.advance(2), cluster.clock.advance(1), cluster.clock.advance(0))
        assert cluster.clock.now - began == pytest.approx(22, abs=0.05)
        assert cluster.clock.paused is paused

    in_wall_time(main)


def test_pace_can_switch_between_inf_and_real_time() -> None:
    async def main(loop: WallLoop) -> None:
        cluster = await converged_cluster(3, math.inf)
        cluster.clock.pace = 1.0
        began, wall = cluster.clock.now, loop.time()
        await cluster.clock.sleep(1)
        assert loop.time() - wall == pytest.approx(1.0, abs=0.05)
        cluster.clock.pace = math.inf
        wall = loop.time()
        await cluster.clock.sleep(100)
        assert loop.time() - wall < 0.1 and cluster.clock.now - began == pytest.approx(101, abs=0.1)

    in_wall_time(main)


def test_clock_pace_must_be_a_positive_number() -> None:
    async def main(loop: WallLoop) -> None:
        cluster = Cluster(3)
        for bad in (0, -1, math.nan, "1", True, None):
            with pytest.raises((ValueError, TypeError), match="pace must be a number greater than 0"):
                cluster.clock.pace = bad  # type: ignore[assignment]

    in_wall_time(main)


def test_failover_at_pace_1_takes_as_long_in_real_time_as_in_virtual_time() -> None:
    async def main(loop: WallLoop) -> None:
        cluster = await converged_cluster(3, config=None)
        leader = cluster.leader()
        assert leader
        wall, began = loop.time(), cluster.clock.now
        cluster.kill(leader)
        await cluster[others(cluster, leader)[0]].group.when().leader_changed()
        assert loop.time() - wall == pytest.approx(cluster.clock.now - began, abs=0.03)
        assert loop.time() - wall > 1.0

    in_wall_time(main)


def test_run_has_the_same_digest_at_a_finite_pace_and_at_pace_inf() -> None:
    rows = []

    async def script(pace: float) -> None:
        cluster = Cluster(3, machine=Counter, seed=4, pace=pace)
        cluster.at(4.0, "kill", "a")
        cluster.at(9.0, "restart", "a")
        cluster.at(9.0, "isolate", "b")
        await cluster.clock.sleep(12.0)
        rows.append(cluster.timeline.digest())

    in_wall_time(lambda loop: script(math.inf))
    in_wall_time(lambda loop: script(20.0))
    assert rows[0] == rows[1]


@pytest.mark.parametrize("call", ["step", "advance"])
def test_sleep_on_a_paused_clock_raises_instead_of_hanging_after_an_unawaited_step_or_advance(call: str) -> None:
    async def main(loop: WallLoop) -> None:
        clock = Cluster(3).clock
        clock.pause()
        getattr(clock, call)(1)
        loop.call_later(9, CheckCallback(loop.stop))  # ends a hang, and does not count as planned work
        with pytest.raises(RuntimeError, match="the clock is paused"):
            await clock.sleep(5)

    in_wall_time(main)


def test_clock_keeps_its_speed_after_single_steps_that_outlast_a_temporary_pause() -> None:
    async def main(loop: WallLoop) -> None:
        clock = Cluster(3, pace=1).clock
        with clock.hold():
            steps = clock.step(50)
        await steps
        wall = loop.time()
        await clock.sleep(1)
        assert loop.time() - wall == pytest.approx(1, abs=0.05)

    in_wall_time(main)


def test_cancelled_clock_step_runs_no_event() -> None:
    async def main() -> None:
        clock = Cluster(3).clock
        clock.pause()
        clock.step(5).cancel()
        await clock.advance(0.5)
        assert clock.now == 0.5

    asyncio.run(main())
