"""Tests adding and removing voters in a running group, and transferring the leadership."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any

import pytest

from groupkit import (
    OBSERVER,
    ChangeFailed,
    Cluster,
    ConsensusConfig,
    Counter,
    MemoryLog,
    OutcomeUnknown,
    SqliteLog,
    Timeline,
    TransferFailed,
    UnknownPeer,
    replay,
)
from groupkit.timeline.analysis.state import RunState
from tests.helpers import INC, led, others, virtual


def voters_of(cluster: Cluster) -> set[tuple[str, ...]]:
    """Returns the voter sets of the live peers. The result has one element if they agree."""
    return {tuple(peer.group.voters()) for peer in cluster if peer.alive}


@virtual
async def test_a_dead_member_is_replaced_while_clients_write() -> None:
    cluster, leader = await led(3)
    writes = []
    for turn in range(40):
        writes.append(cluster[leader].group.execute(INC()))
        if turn == 5:
            dead = others(cluster, leader)[0]
            cluster.kill(dead)
        if turn == 10:
            new = cluster.add_peer()
            assert new.id == "d" and new.group.role() == "observer"
            change = cluster[leader].group.change_voters(add=[new], remove=[dead])
        await cluster.clock.sleep(0.02)
    await change
    await asyncio.gather(*writes)
    await cluster.when().converged()
    assert voters_of(cluster) == {tuple(sorted({"a", "b", "c", "d"} - {dead}))}
    assert new.group.role() == "follower"
    assert (await new.group.query(Counter.Value(), "weak")).result == 40
    assert not cluster.violations


@virtual
async def test_concurrent_add_voter_calls_on_different_peers_are_applied_one_at_a_time() -> None:
    cluster, _ = await led(3)
    new = [cluster.add_peer() for _ in range(3)]
    changed = cluster["a"].group.when().voters_changed()
    changes = [cluster[at].group.add_voter(peer) for at, peer in zip("abc", new)]
    await asyncio.gather(*changes)
    assert len(await changed) == 4, "the next set, not the last one"
    await cluster.when().converged()
    assert voters_of(cluster) == {("a", "b", "c", "d", "e", "f")}


@virtual
async def test_removed_leader_steps_down_and_is_replaced_without_an_election_timeout() -> None:
    cluster, leader = await led(5)
    changed = cluster.when().leader_changed()
    await cluster[leader].group.remove_voter(leader)
    assert cluster[leader].group.role() == "observer"
    begun = cluster.clock.now
    assert await changed != leader
    assert cluster.clock.now - begun < 0.1, "no election timeout passes"
    await cluster[leader].group.execute(INC())


@virtual
async def test_transfer_leadership_succeeds_and_concurrent_commands_are_committed() -> None:
    cluster, leader = await led(5)
    heir, third = others(cluster, leader)[:2]
    handing = cluster[third].group.transfer_leadership(heir)
    writes = [cluster[peer].group.execute(INC()) for peer in (leader, heir, third)]
    assert await handing == heir and cluster.leader() == heir
    await asyncio.gather(*writes)
    assert await cluster[heir].group.transfer_leadership(heir) == heir, "nothing to do"


@virtual
async def test_transfer_leadership_to_an_isolated_peer_or_an_observer_fails() -> None:
    cluster, leader = await led(3)
    cut_off = others(cluster, leader)[0]
    cluster.isolate(cut_off)
    handing = cluster[leader].group.transfer_leadership(cut_off)
    write = cluster[leader].group.execute(INC())
    with pytest.raises(TransferFailed, match=f"{cut_off} did not win an election within an election timeout"):
        await handing
    await write
    assert cluster[leader].group.is_leader()
    observer = cluster.add_peer()
    with pytest.raises(TransferFailed, match=f"to {observer.id} failed: {observer.id} has no vote"):
        await cluster[leader].group.transfer_leadership(observer)


@virtual
async def test_invalid_voter_changes_are_refused_with_a_reason() -> None:
    cluster, _ = await led(2)
    group = cluster["a"].group
    with pytest.raises(UnknownPeer, match="'zoe'"):
        group.add_voter("zoe")
    with pytest.raises(ChangeFailed, match=r"change of the voters \(add b\) failed: b has a vote already"):
        group.add_voter("b")
    new = cluster.add_peer()
    with pytest.raises(ChangeFailed, match="c has no vote"):
        group.remove_voter(new)
    with pytest.raises(
        ValueError, match=r"change_voters\(\) has nothing to do: pass at least one peer to add or remove"
    ):
        group.change_voters()
    with pytest.raises(ValueError, match="cannot both add and remove 'b': list it only once"):
        group.change_voters(add=["b"], remove=["b"])
    with pytest.raises(TypeError, match=r"add must be a list of peers, such as add=\['c'\], not 'c'"):
        group.change_voters(add="c")
    with pytest.raises(TypeError, match=r"such as add=\['c'\], not <Peer c"):
        group.change_voters(add=new)
    await group.remove_voter("b")
    with pytest.raises(ChangeFailed, match="a is the last voter"):
        await group.remove_voter("a")
    with pytest.raises(ValueError, match="'c' is already a member of this cluster"):
        cluster.add_peer("c")


@virtual
async def test_add_voter_fails_if_the_new_peer_is_down() -> None:
    cluster, leader = await led(3)
    new = cluster.add_peer()
    cluster.kill(new)
    with pytest.raises(ChangeFailed, match="d has not answered for an election timeout: it is down or not connected"):
        await cluster[leader].group.add_voter(new)
    assert voters_of(cluster) == {("a", "b", "c")}


@virtual
async def test_add_voter_fails_if_the_peers_state_machine_is_an_observer() -> None:
    class Watcher(Counter):
        signature = "Counter"
        leadership = OBSERVER

    machines = iter([Counter, Counter, Counter, Watcher])
    cluster, leader = await led(3, machine=lambda: next(machines)())
    with pytest.raises(ChangeFailed, match="d never votes, since its machine is an OBSERVER"):
        await cluster[leader].group.add_voter(cluster.add_peer())


@virtual
async def test_add_voter_raises_outcome_unknown_on_timeout() -> None:
    cluster, leader = await led(3)
    new = cluster.add_peer()
    cluster.isolate(leader)
    with pytest.raises(OutcomeUnknown, match=r"change of the voters \(add d\) is unknown: nothing within 0.5 virtual"):
        await cluster[leader].group.add_voter(new, timeout=0.5)


@virtual
async def test_bonded_quorum_refuses_voter_calls_and_admits_new_peers_automatically() -> None:
    cluster, _ = await led(3, quorum="bonded")
    group = cluster["a"].group
    for call in (group.voters, lambda: group.add_voter("b"), group.when().voters_changed):
        with pytest.raises(ValueError, match="all connected peers count, and members come and go by join"):
            call()
    cluster.add_peer()
    await cluster.when().converged()
    assert len(group.bonds()) == 3


def _sqlite(folder: Path) -> Any:
    return lambda name: SqliteLog(folder / f"{name}.db")


@virtual
async def test_voter_changes_are_restored_from_the_disks_of_an_earlier_run(tmp_path: Path) -> None:
    for snapshot_every in (None, 2):
        folder = tmp_path / str(snapshot_every)
        folder.mkdir()
        config = ConsensusConfig(snapshot_every=snapshot_every)
        async with Cluster(3, machine=Counter, storage=_sqlite(folder), config=config) as cluster:
            await cluster["a"].group.execute(INC(4))
            cluster.add_peer()
            await cluster["a"].group.change_voters(add=["d"], remove=["a"])
            await cluster["b"].group.execute_many([INC()] * 5)
            await cluster.when().converged()
        async with Cluster(["b", "c", "d"], machine=Counter, storage=_sqlite(folder), config=config) as cluster:
            assert voters_of(cluster) == {("b", "c", "d")}
            await cluster.when().leader_elected()
            assert (await cluster["d"].group.query(Counter.Value())).result == 9


@virtual
async def test_run_with_a_joint_voter_change_can_be_saved_and_replayed(tmp_path: Path) -> None:
    cluster, _ = await led(3, storage=lambda name: MemoryLog())
    cluster.add_peer("x")
    await cluster["a"].group.change_voters(add=["x"], remove=["b"])
    cluster["b"].group.transfer_leadership("x", timeout=0.01)
    await cluster.clock.advance(1)
    cluster.timeline.save(tmp_path / "run")
    loaded = Timeline.load(tmp_path / "run")
    assert loaded.digest() == cluster.timeline.digest()
    assert replay(loaded, machine=Counter).timeline.digest() == loaded.digest()
    frame = loaded.voters()
    assert list(frame.columns) == ["peer", "voters", "before", "start", "end", "duration", "open"]
    ends = frame[frame["open"]]
    assert set(ends["voters"]) == {"a c x"} and set(ends["before"]) == {""}
    assert "a b c" in set(frame["before"]), "the joint change"


@virtual
async def test_peer_added_during_a_partition_joins_the_largest_side() -> None:
    cluster, _ = await led(5)
    cluster.partition({"a", "b"})
    cluster.add_peer()
    await cluster.clock.advance(1)
    assert [bond.peer_id() for bond in cluster["f"].group.bonds()] == ["c", "d", "e"]
    state = RunState.after(cluster.recorder.rows, "abcdef")
    assert {pair for pair in state.links.cut if "f" in pair} == {("a", "f"), ("f", "a"), ("b", "f"), ("f", "b")}
    cluster.heal()
    await cluster.clock.advance(1)
    assert len(cluster["f"].group.bonds()) == 5


@virtual
async def test_change_voters_gives_the_same_run_for_a_set_as_for_a_sorted_list():
    digests = set()
    for leaving in (list("defgh"), set("defgh")):
        cluster = Cluster(8)
        await cluster["a"].group.change_voters(remove=leaving)
        digests.add(cluster.timeline.digest())
    assert len(digests) == 1


@virtual
async def test_add_voter_fails_for_a_slow_peer_and_succeeds_when_retried_later() -> None:
    cluster, leader = await led(3)
    group = cluster[leader].group
    await group.execute_many([Counter.Increment(1)] * 20)
    new = cluster.add_peer()
    cluster.set_latency(0.35, peer=new)
    with pytest.raises(ChangeFailed, match=r"answers too slowly.*try again later"):
        await group.add_voter(new)

    await cluster.clock.advance(10)
    await group.add_voter(new)
    assert new.id in group.voters()
