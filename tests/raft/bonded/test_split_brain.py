"""Tests split brain under bonded quorum: after a partition heals, one history wins and lost writes are reported.

The tests keep their own list of acknowledged writes, and compare it with the machines and with ``timeline.commands()``.
"""

from __future__ import annotations

import random

import pytest

from groupkit import Cluster, CommandError, ConsensusConfig, Group, KeyValue, Network, Quorum
from tests.helpers import virtual
from tests.raft.bonded.helpers import (
    PATIENCE,
    assert_equal,
    groups_of,
    items,
    join,
    joined,
    key_of,
    log_of,
    put,
    replayed,
    rows,
    settled,
)


async def assert_reported(groups: list[Group], acknowledged: list[str]) -> list[str]:
    """Asserts that exactly the acknowledged keys that are now missing are reported as reverted, and returns them."""
    held = await items(groups[0])
    frame = groups[0].timeline.commands()
    outcome = {key_of(row.command): row.outcome for row in frame.itertuples()}
    lost = [key for key in acknowledged if key not in held]
    assert [key for key in acknowledged if outcome[key] == "reverted"] == lost
    assert all(outcome[key] == "committed" for key in acknowledged if key in held)
    last = {row[3]: row[4] for row in rows(groups[0], "command")}  # A reverted command can be restored later.
    reported = {ident for ident, verdict in last.items() if verdict == "reverted"}
    assert reported == {row.ident for row in frame.itertuples() if row.outcome == "reverted"}
    return lost


@pytest.mark.slow(ci=15)
@pytest.mark.parametrize("seed", range(100))
def test_peers_converge_on_one_log_after_both_sides_of_a_partition_wrote_under_bonded_quorum(seed: int) -> None:
    @virtual
    async def check() -> None:
        draw = random.Random(seed)
        cluster = Cluster(5, machine=KeyValue, quorum="bonded", seed=seed)
        groups = groups_of(cluster)
        await cluster.when().leader_elected()
        acknowledged = await put(groups[0], "before")
        await cluster.when().converged()
        draw.shuffle(groups)
        three, two = groups[:3], groups[3:]
        cluster.partition([g.peer_id() for g in three], [g.peer_id() for g in two])
        await cluster.clock.advance(12)
        assert {g.leader() in {h.peer_id() for h in side} for side in (three, two) for g in side} == {True}
        fired = {group.peer_id(): group.when().committed().reverted() for group in groups}
        for name, side in (("three", three), ("two", two)):
            for n in range(draw.randint(1, 6)):
                acknowledged += await put(draw.choice(side), f"{name}{n}")
        cluster.heal()
        await assert_equal(groups)
        lost = await assert_reported(groups, acknowledged)
        losers = three if lost[0].startswith("three") else two
        assert lost == [key for key in acknowledged if key.startswith(lost[0][:-1])], "one side lost all it wrote"
        assert {peer for peer, wait in fired.items() if wait.done()} == {group.peer_id() for group in losers}
        assert {await fired[group.peer_id()] for group in losers} == {1}, "back to what both sides share"
        assert not cluster.violations

    check()


@virtual
async def test_longest_log_wins_when_three_isolated_leaders_reconnect_under_bonded_quorum() -> None:
    network = Network(seed=9)
    for name in "abc":
        network.peer(name)
    network.partition({"a"}, {"b"}, {"c"})
    groups = [join(network, name) for name in "abc"]
    for group in groups:
        assert await group.when().leader_elected(timeout=PATIENCE) == group.peer_id()
    acknowledged = []
    for group, count in zip(groups, (1, 3, 2)):
        acknowledged += await put(group, *(f"{group.peer_id()}{n}" for n in range(count)))
    assert [int(group.committed()) for group in groups] == [1, 3, 2]
    fired = [group.when().committed().reverted() for group in groups]
    network.heal()
    await assert_equal(groups)
    assert await items(groups[0]) == {"b0": "b", "b1": "b", "b2": "b"}, "equal terms: the longest log wins"
    assert [wait.done() for wait in fired] == [True, False, True]
    assert await assert_reported(groups, acknowledged) == ["a0", "c0", "c1"]
    assert len({group.leader() for group in groups}) == 1


@virtual
async def test_isolated_bonded_leader_without_writes_adopts_the_majority_history_when_it_returns() -> None:
    network = Network(seed=12)
    groups = await joined(network, "abcde")
    await put(groups[0], "before")
    await settled(groups)
    network.isolate("e")
    await groups[4].when().leader_is("e", timeout=PATIENCE)
    await put(groups[0], "one", "two", "three")
    assert groups[4].is_leader() and groups[4].committed() == 1
    network.heal()
    await assert_equal(groups)
    agreed = log_of(groups[0])
    for group in groups:
        assert await items(group) == replayed(agreed)
    assert set(await items(groups[4])) == {"before", "one", "two", "three"}, "who led itself had nothing of its own"


@virtual
async def test_only_peer_that_reaches_both_sides_of_a_partition_becomes_the_leader_under_bonded_quorum() -> None:
    for seed in range(5):
        cluster = Cluster(["a", "b", "bridge", "c", "d"], machine=KeyValue, quorum="bonded", seed=seed)
        groups = groups_of(cluster)
        await cluster.when().leader_elected()
        for x in "ab":
            for y in "cd":
                cluster.cut(x, y)
        for n, group in enumerate(groups):
            group.feed(KeyValue.Put(f"{group.peer_id()}{n}", n))
        await cluster.clock.advance(60)
        await settled(groups)
        assert cluster.leader() == "bridge", "the only one whom all can follow"
        cluster.heal()
        await assert_equal(groups)
        await cluster.close()


@virtual
async def test_two_bonded_groups_merge_into_one_history_when_a_peer_joins_that_reaches_both() -> None:
    network = Network(seed=14)
    for name in ("a", "b", "bridge", "c", "d"):
        network.peer(name)
    for x in "ab":
        for y in "cd":
            network.cut(x, y)
    left, right = await joined(network, "ab"), await joined(network, "cd")
    acknowledged = await put(left[0], "l0", "l1", "l2") + await put(right[0], "r0")
    fired = [group.when().committed().reverted() for group in right]
    bridge = join(network, "bridge")
    await network.clock.advance(60)
    groups = [*left, bridge, *right]
    await assert_equal(groups)
    assert await assert_reported(groups, acknowledged) == ["r0"]
    assert all(wait.done() for wait in fired)
    assert rows(bridge, "rivals"), "it says what it saw"


@virtual
async def test_write_lost_in_a_split_brain_is_reported_as_reverted_if_its_peer_was_down_during_the_healing() -> None:
    cluster = Cluster(3, machine=KeyValue, quorum="bonded", seed=4)
    groups = groups_of(cluster)
    await cluster.when().leader_elected()
    cluster.partition({"a"}, {"b", "c"})
    await cluster.clock.advance(15)
    acknowledged = await put(groups[0], "alone")
    for _ in range(3):  # a later term than that of "alone"
        cluster.timeout_now("b")
        await cluster.clock.advance(1)
    acknowledged += await put(groups[1], "b0", "b1", "b2")
    cluster.kill("a")
    cluster.heal()
    await cluster.clock.advance(5)
    cluster.restart("a")
    await assert_equal(groups)
    assert await assert_reported(groups, acknowledged) == ["alone"]


@virtual
async def test_write_lost_in_a_split_brain_is_reported_as_reverted_if_the_winning_log_arrives_as_a_snapshot() -> None:
    cluster = Cluster(3, machine=KeyValue, quorum="bonded", seed=4, config=ConsensusConfig(snapshot_every=2))
    groups = groups_of(cluster)
    await cluster.when().leader_elected()
    cluster.partition({"a"}, {"b", "c"})
    await cluster.clock.advance(15)
    acknowledged = await put(groups[0], "alone")
    cluster.timeout_now("b")
    await cluster.clock.advance(1)
    acknowledged += await put(groups[1], "b0", "b1", "b2", "b3")
    cluster.kill("a")
    cluster.heal()
    cluster.restart("a")
    await settled(groups)
    assert rows(groups[0], "applied", "a"), "it was sent a snapshot"
    assert await assert_reported(groups, acknowledged) == ["alone"]


@virtual
async def test_writes_reverted_after_a_split_brain_are_reported_as_committed_if_their_log_wins_later() -> None:
    cluster = Cluster(3, machine=KeyValue, quorum="bonded", seed=5)
    groups = groups_of(cluster)
    await cluster.when().leader_elected()
    cluster.partition({"a", "b"}, {"c"})
    await cluster.clock.advance(15)
    await put(groups[0], "ab")
    cluster.kill("b")  # it keeps this history on its disk
    await cluster.clock.advance(15)
    await put(groups[2], "c0", "c1")
    cluster.heal()
    await settled([groups[0], groups[2]])
    lost = {row[3] for row in rows(groups[0], "command") if row[4] == "reverted"}
    cluster.isolate("b")
    cluster.restart("b")
    await groups[1].when().leader_is("b", timeout=PATIENCE)
    for _ in range(3):
        cluster.timeout_now("b")
        await cluster.clock.advance(1)
    await put(groups[1], "b0", "b1", "b2")
    cluster.heal()
    await assert_equal(groups)
    held = await items(groups[0])
    assert lost and "ab" in held
    await assert_reported(groups, ["ab", "c0", "c1", "b0", "b1", "b2"])


@virtual
async def test_command_of_an_isolated_leader_is_resolved_after_healing_without_further_writes() -> None:
    for quorum in Quorum:
        cluster = Cluster(3, machine=KeyValue, quorum=quorum, seed=3)
        leader = await cluster.when().leader_elected()
        groups = groups_of(cluster)
        cut_off = cluster[leader].group
        cluster.isolate(leader)
        waiting = cut_off.execute(KeyValue.Put("nobody else has it", 1))
        await cluster.clock.advance(3)
        cluster.heal()
        await assert_equal(groups)
        assert waiting.done(), "its caller has an answer, though nothing else was written"
        if quorum is Quorum.MEMBERS:
            with pytest.raises(CommandError, match="is lost: a leader of term"):
                await waiting
        else:
            assert (waiting.exception() is None) == ("nobody else has it" in await items(cut_off))
        await cluster.close()


@pytest.mark.slow
def test_all_bonded_peers_converge_after_random_faults_are_healed() -> None:
    for seed in range(12):
        for every in (None, 3):
            virtual(storm)(seed, every)


async def storm(seed: int, every: int | None) -> None:
    draw = random.Random(seed)
    cluster = Cluster(4, machine=KeyValue, quorum="bonded", seed=seed, config=ConsensusConfig(snapshot_every=every))
    groups = groups_of(cluster)
    names = [group.peer_id() for group in groups]
    waits = []
    for _ in range(8):
        names = draw.sample(names, 4)
        fault = draw.choice(["partition", "isolate", "heal", "kill", "restart", "cut"])
        if fault == "partition":
            cluster.partition(names[:2], names[2:])
        elif fault == "heal":
            cluster.heal()
        elif fault == "cut":
            cluster.cut(names[0], names[1], one_way=draw.random() < 0.5)
        else:
            getattr(cluster, fault)(names[0])
        for _ in range(draw.randint(0, 4)):
            key = f"k{len(waits)}"
            waits.append((key, draw.choice(groups).execute(KeyValue.Put(key, 1))))
        await cluster.clock.advance(draw.choice([0.1, 1, 4, 10]))
    cluster.heal()
    for name in names:
        cluster.restart(name)
    await settled(groups)
    held = await items(groups[0])
    assert all([await items(group) == held for group in groups]), f"seed {seed}"
    acknowledged = [key for key, wait in waits if wait.done() and wait.exception() is None]
    if every is None:
        await assert_equal(groups)
    await assert_reported(groups, acknowledged)
