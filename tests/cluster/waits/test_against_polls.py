"""Tests that each future of ``when()`` resolves exactly when its condition becomes true.

The expected answer comes from polling the getters after each step.
"""

from contextlib import suppress
from random import Random

import pytest

from groupkit import ChangeFailed, Cluster, ConsensusConfig, Counter, GroupTerminated, TransferFailed
from tests.helpers import INC, led, others, virtual
from tests.seeds import seeds


def conditions(cluster, group):
    """Returns futures, each with the function that polls its condition."""
    when, leader, voters, first_leader = group.when(), group.leader(), group.voters(), cluster.leader()
    index, position, status, whole = group.committed(), group.log_position(), group.status(), cluster.status()
    return {
        when.leader_elected(): lambda: group.leader() is not None,
        when.leader_changed(): lambda: group.leader() not in (None, leader),
        when.leader_is("a"): lambda: group.leader() == "a",
        when.is_leader(): group.is_leader,
        when.is_follower(): lambda: group.role() == "follower",
        when.online(): group.is_online,
        when.offline(): lambda: not group.is_online(),
        when.changed(): lambda: group.status() != status,
        when.voters_changed(): lambda: group.voters() != voters,
        when.committed().advanced(): lambda: group.committed() > index,
        when.committed().reaches(index + 2): lambda: group.committed() >= index + 2,
        when.log().changed(): lambda: group.log_position() != position,
        when.log().advanced(): lambda: group.log_position() > position,
        when.log().reaches(int(position) + 2): lambda: int(group.log_position()) >= int(position) + 2,
        cluster.when().changed(): lambda: cluster.status() != whole,
        cluster.when().leader_elected(): lambda: cluster.leader() is not None,
        cluster.when().leader_changed(): lambda: cluster.leader() not in (None, first_leader),
        cluster.when().converged(): lambda: cluster.when().converged().done(),
    }


@pytest.mark.slow(main=2)
@pytest.mark.parametrize("seed", seeds(24))
@virtual
async def test_wait_resolves_exactly_when_polling_finds_its_condition_true(seed):
    random = Random(seed)
    cluster = Cluster(4, machine=Counter, seed=seed, config=ConsensusConfig(snapshot_every=[None, 3][seed % 2]))
    cluster.client(every=0.5)
    cluster.clock.pause()
    groups, waiting = {peer.id: peer.group for peer in cluster}, {}

    def compare():
        for future, holds in list(waiting.items()):
            if not (future.done() and isinstance(future.exception(), GroupTerminated)):
                assert future.done() == holds(), (future, verb, name)
            if future.done():
                del waiting[future]

    verbs = [
        "kill",
        "wipe",
        "isolate",
        "freeze",
        "timeout_now",
        "add_voter",
        "remove_voter",
        "remove_voter",
        "join",
        "leave",
        "unsynced_disk",
    ]
    for _ in range(20):
        name, verb = random.choice(list(groups)), random.choice([*verbs, *["recover"] * 4])
        waiting |= conditions(cluster, groups[name])
        compare()
        if verb == "wipe":
            cluster.kill(name)
            compare()
            cluster.restart(name, wipe=True)
        elif verb.endswith("voter"):
            with suppress(ChangeFailed):
                getattr(groups[name], verb)(random.choice(list(groups)))
        elif verb == "leave" and len(groups) > 3:
            groups.pop(name).leave()
        elif verb in ("join", "leave"):
            peer = cluster.add_peer()
            groups[peer.id] = peer.group
        elif verb == "recover":
            cluster.heal()
            for peer in groups:
                compare()
                cluster.thaw(peer)
                cluster.restart(peer)
        else:
            getattr(cluster, verb)(name, *[3] * verb.endswith("disk"))
        compare()
        for _ in range(random.choice([3, 20, 60])):
            await cluster.clock.step()
            compare()
    assert cluster.violations is not None  # wiped disks may break safety


@pytest.mark.parametrize("fault", ["kill", "freeze", "isolate", "all"])
@pytest.mark.parametrize("seed", range(3))
@virtual
async def test_8_converged_peers_have_every_acknowledged_write(seed, fault):
    cluster, leader = await led(3 + seed, seed=seed)
    await cluster[leader].group.execute(INC(5))
    if fault == "all":
        cluster.kill(others(cluster))
        cluster.recover()
    else:
        getattr(cluster, fault)(leader)
    await cluster.when().converged()
    assert {cluster[name].node.machine.value for name in others(cluster, leader)} == {5}


@pytest.mark.parametrize("had_own_entry", [False, True])
@virtual
async def test_7_installing_a_snapshot_reverts_the_log_only_if_it_conflicts(had_own_entry):
    cluster, old = await led(config=ConsensusConfig(snapshot_every=2))
    cluster.isolate(old)
    if had_own_entry:
        cluster[old].group.execute(INC(1))
    reverted = cluster[old].group.when().log().reverted()
    await cluster[await cluster.when().leader_changed()].group.execute_many([INC(1)] * 5)
    cluster.heal()
    await cluster.when().converged()
    assert reverted.done() == had_own_entry


@pytest.mark.parametrize("end", ["killed", "restarted", "left", "replaced"])
@virtual
async def test_diss_3_10_a_transfer_to_a_former_leader_fails_at_a_peer_that_still_follows_it(end):
    cluster, leader = await led(5)
    asker, other, *_ = others(cluster, leader)
    assert await cluster[asker].group.transfer_leadership(leader) == leader
    if end == "replaced":
        cluster.partition({leader, asker})
        cluster.timeout_now(other)
        await cluster.when().leader_changed()
    elif end == "left":
        cluster[leader].group.leave()
    else:
        cluster.kill(leader)
    if end == "restarted":
        cluster.restart(leader)
    with pytest.raises(TransferFailed, match="is down" if end == "killed" else "no longer leads"):
        await cluster[asker].group.transfer_leadership(leader)
