"""Tests log compaction and the transfer of snapshots in running groups (Raft paper, section 7).

The tests write known keys to a ``KeyValue``, and expect to find them on every peer.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

import pytest

from groupkit import Cluster, ConsensusConfig, Group, KeyValue, MemoryLog, Network, SqliteLog
from tests.helpers import virtual
from tests.raft.bonded.helpers import PATIENCE, groups_of, items, join, put, rows, settled

EVERY = ConsensusConfig(snapshot_every=10)
Disks = Callable[[str], Any]


@pytest.fixture(params=["memory", "sqlite"])
def disks(request: pytest.FixtureRequest, tmp_path: Path) -> Disks:
    """Returns a function that creates the disk of a peer."""
    return (
        (lambda name: MemoryLog()) if request.param == "memory" else (lambda name: SqliteLog(tmp_path / f"{name}.db"))
    )


def snapshot_indexes(cluster: Cluster) -> list[int]:
    """Returns the index up to which each peer has compacted its log."""
    return [cluster.view()["peers"][peer.id]["base"] for peer in cluster]


async def fill(group: Group, keys: Iterable[int]) -> None:
    """Writes the keys in batches of four, which reduces the number of disk writes."""
    commands = [KeyValue.Put(key, key) for key in keys]
    for place in range(0, len(commands), 4):
        await group.execute_many(commands[place : place + 4], timeout=PATIENCE)


async def assert_all_have_keys(cluster: Cluster, keys: int) -> None:
    groups = groups_of(cluster)
    await settled(groups)
    for group in groups:
        assert len(await items(group)) == keys, group
    assert not cluster.violations


@pytest.mark.parametrize("quorum", ["members", "bonded"])
def test_logs_are_compacted_when_snapshot_every_is_set(quorum: str, disks: Disks) -> None:
    @virtual
    async def check() -> None:
        async with Cluster(3, machine=KeyValue, seed=1, quorum=quorum, config=EVERY, storage=disks) as cluster:
            await fill(cluster["a"].group, range(35))
            await assert_all_have_keys(cluster, 35)
            assert all(25 <= base <= 35 for base in snapshot_indexes(cluster))

    check()


@virtual
async def test_logs_are_not_compacted_without_snapshot_every() -> None:
    cluster = Cluster(3, machine=KeyValue, seed=1)
    await fill(cluster["a"].group, range(35))
    assert snapshot_indexes(cluster) == [0, 0, 0]


@pytest.mark.further(main=4)
@pytest.mark.parametrize("quorum", ["members", "bonded"])
@pytest.mark.parametrize("wipe", [False, True])
def test_restarted_peer_that_needs_compacted_entries_gets_a_snapshot_and_reverts_nothing(
    quorum: str, wipe: bool, disks: Disks
) -> None:
    @virtual
    async def check() -> None:
        async with Cluster(3, machine=KeyValue, seed=2, quorum=quorum, config=EVERY, storage=disks) as cluster:
            await cluster.when().leader_elected()
            await fill(cluster["a"].group, range(5))
            cluster.kill("c")
            await cluster.clock.advance(10)
            await fill(cluster["a"].group, range(5, 40))
            assert min(snapshot_indexes(cluster)[:2]) > 5
            reverted = cluster["c"].group.when().committed().reverted()
            cluster.restart("c", wipe=wipe)
            await cluster["c"].group.when().online(timeout=PATIENCE)
            await assert_all_have_keys(cluster, 40)
            frame = cluster.timeline.messages()
            assert len(frame[(frame.kind == "snapshot") & (frame.dst == "c")]) >= 1
            assert snapshot_indexes(cluster)[2] >= 10
            assert not reverted.done(), "it was behind, not on another history"
            assert not [row for row in rows(cluster["a"].group, "command") if row[4] == "reverted"]

    check()


@pytest.mark.further(main=2)
@pytest.mark.parametrize("quorum", ["members", "bonded"])
def test_no_data_is_lost_when_all_peers_restart_from_their_snapshots(quorum: str, disks: Disks) -> None:
    @virtual
    async def check() -> None:
        async with Cluster(3, machine=KeyValue, seed=3, quorum=quorum, config=EVERY, storage=disks) as cluster:
            await fill(cluster["a"].group, range(20))
            await assert_all_have_keys(cluster, 20)
            for peer in cluster:
                cluster.kill(peer)
            for peer in cluster:
                cluster.restart(peer)
                assert peer.group.committed() >= 10, "what the snapshot holds is committed"
            await cluster.when().leader_elected(timeout=PATIENCE)
            await fill(cluster["b"].group, range(20, 50))
            await assert_all_have_keys(cluster, 50)

    check()


@virtual
async def test_restarted_leader_sends_the_snapshot_from_its_disk_to_a_wiped_peer() -> None:
    cluster = Cluster(3, machine=KeyValue, seed=4, config=EVERY)
    await cluster.when().leader_elected()
    cluster.kill("c")
    await fill(cluster["a"].group, range(40))
    await settled([cluster["a"].group, cluster["b"].group])
    for name in "ab":
        cluster.kill(name)
    cluster.restart("a")
    cluster.restart("c", wipe=True)
    await cluster["c"].group.when().online(timeout=PATIENCE)
    cluster.restart("b")
    await assert_all_have_keys(cluster, 40)


@pytest.mark.parametrize("seeds", [range(2), pytest.param(range(2, 6), marks=pytest.mark.slow)], ids=str)
@pytest.mark.parametrize("every", [1, 2, 5])
def test_losing_side_of_a_bonded_partition_adopts_the_other_history_despite_log_compaction(
    every: int, seeds: range
) -> None:
    @virtual
    async def check() -> None:
        for seed in seeds:
            cluster = Cluster(
                5, machine=KeyValue, quorum="bonded", seed=seed, config=ConsensusConfig(snapshot_every=every)
            )
            groups = groups_of(cluster)
            await cluster.when().leader_elected()
            acknowledged = await put(groups[0], "before")
            await cluster.when().converged()
            cluster.partition({"a", "b", "c"}, {"d", "e"})
            await cluster.clock.advance(12)
            fired = {group.peer_id(): group.when().committed().reverted() for group in groups}
            acknowledged += await put(groups[1], *(f"l{n}" for n in range(7)))
            acknowledged += await put(groups[3], *(f"r{n}" for n in range(9 if seed % 2 else 4)))
            cluster.heal()
            await settled(groups)
            held = await items(groups[0])
            for group in groups:
                assert await items(group) == held
            losers = "abc" if "r0" in held else "de"
            assert {peer for peer, wait in fired.items() if wait.done()} == set(losers)
            assert {await fired[peer] for peer in losers} == {1}, "the last index that both sides share"
            last = {row[3]: row[4] for row in rows(groups[0], "command")}
            numbered = sorted(last)  # submitted in the order of ``acknowledged``
            lost = [key for key, number in zip(acknowledged, numbered) if last[number] == "reverted"]
            assert lost == [key for key in acknowledged if key not in held]
            await cluster.close()

    check()


@virtual
async def test_peer_that_joins_after_log_compaction_catches_up_from_a_snapshot() -> None:
    network = Network(seed=6)
    groups = [join(network, name, config=EVERY) for name in "ab"]
    await groups[0].when().online()
    await fill(groups[0], range(48))
    late = join(network, "late", config=EVERY)
    await late.when().online(timeout=PATIENCE)
    assert late.committed() == 48 and len(await items(late)) == 48
    assert rows(late, "applied", "late"), "a snapshot was put in the machine's place"


@pytest.mark.parametrize("quorum", ["members", "bonded"])
def test_delayed_duplicate_of_an_old_snapshot_reverts_nothing(quorum: str) -> None:
    @virtual
    async def check() -> None:
        cluster = Cluster(3, machine=KeyValue, seed=1, quorum=quorum, config=ConsensusConfig(snapshot_every=5))
        leader = await cluster.when().leader_elected()
        follower = next(peer for peer in cluster if peer.id != leader)
        cluster.kill(follower)
        other = cluster[leader].group
        await fill(other, range(5))
        cluster.restart(follower)
        while not (snapshots := [m for m in cluster.in_flight() if m.kind == "snapshot"]):
            await cluster.clock.advance(0.001)
        cluster.duplicate_message(snapshots[0], after=3.0)
        await follower.group.when().committed().reaches(5)
        reverted = follower.group.when().committed().reverted()
        await fill(other, range(5, 17))
        await assert_all_have_keys(cluster, 17)
        frame = cluster.timeline.messages()
        assert len(frame[frame.kind == "snapshot"]) == 2, "the snapshot and its copy"
        assert not reverted.done()

    check()
