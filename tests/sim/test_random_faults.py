"""Tests ``random_faults`` and ``end_random_faults``, by examining the faults that a cluster records."""

from __future__ import annotations

import math

import pytest

from groupkit import Cluster, Counter, replay, run
from groupkit.sim.faults import cause
from groupkit.sim.random_faults import RandomFaults

FAULTS = {"kill", "freeze", "isolate", "cut", "restart", "thaw", "heal"}


def faults(cluster: Cluster) -> list[tuple[object, ...]]:
    return [row for row in cluster.recorder.rows if row[1] == "fault"]


def broken(cluster: Cluster) -> list[str]:
    down = [peer.id for peer in cluster if not peer.alive or peer.frozen]
    return [*down, *(f"{a}>{b}" for (a, b), wire in cluster.view()["wires"].items() if wire["cut"])]


async def run_with_random_faults(seed: int, seconds: float = 40.0, peers: int = 5) -> Cluster:
    cluster = Cluster(peers, machine=Counter, seed=3, pace=math.inf)
    cluster.random_faults(seed)
    await cluster.clock.advance(seconds)
    return cluster


def test_random_faults_repeat_for_the_same_seed_and_differ_for_another_seed() -> None:
    one, again, other = (run(lambda seed=seed: run_with_random_faults(seed)) for seed in (1, 1, 2))
    assert faults(one) == faults(again) != faults(other)
    assert one.timeline.digest() == again.timeline.digest()
    assert {row[3] for row in faults(one)} >= FAULTS
    assert sum(row[3] in ("kill", "freeze", "isolate", "cut") for row in faults(one)) > 15, "they go on"
    assert not one.violations


@pytest.mark.slow(main=3)
@pytest.mark.parametrize("seed", range(5))
def test_end_random_faults_repairs_all_active_faults_and_causes_no_new_ones(seed: int) -> None:
    async def main() -> None:
        cluster = await run_with_random_faults(seed)
        while not broken(cluster):
            await cluster.clock.advance(0.1)
        cluster.end_random_faults()
        assert broken(cluster) == [] and cluster.view()["random_faults"] is None
        last = faults(cluster)[-1]
        assert last[3] == "end_random_faults" and last[4]
        count = len(faults(cluster))
        await cluster.when().converged()
        await cluster.clock.advance(20)
        assert len(faults(cluster)) == count
        cluster.end_random_faults()
        assert len(faults(cluster)) == count, "twice is harmless"

    run(main)


def test_random_fault_injection_does_not_repair_faults_that_the_user_caused() -> None:
    async def main() -> None:
        cluster = Cluster(5, machine=Counter, seed=3)
        cluster.cut("a", "b")
        cluster.kill("e")
        cluster.random_faults(4)
        await cluster.clock.advance(30)
        cluster.end_random_faults()
        assert broken(cluster) == ["e", "a>b", "b>a"]

    run(main)


def test_calling_random_faults_again_has_an_effect_only_with_a_different_seed() -> None:
    async def main() -> None:
        cluster = Cluster(3, seed=3)
        cluster.random_faults()
        cluster.random_faults(1)
        assert [row[3] for row in faults(cluster)] == ["random_faults"]
        await cluster.clock.advance(5)
        cluster.random_faults(2)
        assert cluster.view()["random_faults"] == 2
        spans = [f for f in cluster.timeline.faults().to_dict("records") if f["verb"] == "random_faults"]
        assert (spans[0]["start"], spans[0]["end"]) == (0.0, 5.0)

    run(main)


def test_random_faults_refuses_invalid_arguments_immediately_even_when_scheduled() -> None:
    cluster = Cluster(3, seed=3)
    with pytest.raises(TypeError, match="seed must be an integer, not 'x'"):
        cluster.random_faults("x")  # type: ignore[arg-type]
    with pytest.raises(TypeError, match=r"end_random_faults\(\): too many positional arguments"):
        cluster.at(1.0, "end_random_faults", 3)
    with pytest.raises(TypeError, match=r"random_faults\(seed=1\): too many positional arguments"):
        cluster.at(1.0, "random_faults", 3, 4)
    assert faults(cluster) == [] and cluster.recorder.inputs == []


def test_simulation_with_random_faults_replays_to_the_same_timeline() -> None:
    async def main() -> None:
        cluster = Cluster(5, machine=Counter, seed=6)
        cluster.at(2.0, "random_faults", 9)
        cluster.at(14.5, "end_random_faults")
        await cluster.clock.advance(25)
        assert replay(cluster.timeline).timeline.digest() == cluster.timeline.digest()
        replay(cluster.timeline, until=11.3)

    run(main)


@pytest.mark.parametrize("peers", [1, 2, 7])
def test_random_faults_work_in_groups_of_any_size(peers: int) -> None:
    cluster = run(lambda: run_with_random_faults(5, peers=peers))
    assert faults(cluster) and not cluster.violations


def test_killing_one_peer_does_not_change_the_random_faults_of_the_others() -> None:
    """Faults for a peer that is already down are skipped, and the rest of the schedule stays the same."""

    async def main(kill: bool) -> list[tuple[object, ...]]:
        cluster = Cluster(5, seed=3)
        if kill:
            cluster.kill("c")
        cluster.random_faults(1)
        await cluster.clock.advance(30)
        return [row for row in faults(cluster) if row[2] in ("a", "b") and row[3] in ("kill", "freeze")]

    assert run(lambda: main(False)) == run(lambda: main(True))


def test_ending_random_faults_before_the_first_fault_repairs_and_records_nothing() -> None:
    cluster = Cluster(3, seed=3)
    played = RandomFaults(cluster._world, 1, cause)
    assert played.end() == [] and faults(cluster) == []


@pytest.mark.parametrize(("seed", "verb"), [(1, "freeze"), (22, "isolate")])
def test_wait_for_convergence_ends_as_soon_as_a_random_fault_takes_out_the_only_lagging_peer(
    seed: int, verb: str
) -> None:
    async def main() -> None:
        cluster = Cluster(3, machine=Counter, seed=1)
        leader = await cluster.when().leader_elected()
        cluster.link(leader, "b").latency = 1.0  # only b lags behind
        await cluster[leader].group.execute(Counter.Increment(1))
        await cluster.clock.sleep(0.6)
        cluster.random_faults(seed)
        await cluster.when().converged()
        assert faults(cluster)[-1] == (cluster.clock.now, "fault", "b", verb, ())

    run(main)
