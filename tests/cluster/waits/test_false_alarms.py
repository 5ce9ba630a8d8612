"""Tests that no wait is diagnosed as stuck and then finishes by itself, for every condition after random faults.

The expected answer is what the run does next, without any further fault or request.
"""

import random
from contextlib import suppress

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, GroupTerminated, Rules
from tests.helpers import others, virtual
from tests.seeds import seeds

PEERS = "abcde"
QUORUMS = ["members", "bonded"]
BOND_SECONDS = 8  # With the default configuration, a silent bond has expired by then.


def conditions(cluster):
    """Yields a name and a method for each condition that needs no argument."""
    for name in ("changed", "leader_elected", "leader_changed", "converged"):
        yield f"cluster {name}", getattr(cluster.when(), name)
    for peer in PEERS:
        group = cluster[peer].group
        when = group.when()
        yield f"{peer} bonds", group.bonds().changed
        for name in ("changed", "leader_elected", "leader_changed", "is_leader", "is_follower", "online", "offline"):
            yield f"{peer} {name}", getattr(when, name)
        yield f"{peer} voters_changed", when.voters_changed
        for name in ("advanced", "changed", "reverted"):
            yield f"{peer} committed {name}", getattr(when.committed(), name)
            yield f"{peer} log {name}", getattr(when.log(), name)


def all_waits(cluster):
    waits = {}
    for name, method in conditions(cluster):
        with suppress(GroupTerminated, ValueError):  # The peer is down, or a bonded group has no voters.
            waits[name] = method()
    return waits


def random_action(cluster, rng):
    peer = rng.choice([cluster.leader() or "a", *PEERS])
    other = rng.choice(others(cluster, peer))
    actions = [
        lambda: cluster.kill(peer),
        lambda: cluster.kill(*rng.sample(PEERS, 3)),
        lambda: cluster.freeze(peer),
        lambda: cluster.isolate(peer),
        lambda: cluster.cut(peer, other),
        lambda: cluster.cut(peer, other, one_way=True),
        lambda: cluster.partition({peer, other}),
        lambda: cluster[peer].group.feed(Counter.Increment(1)).cancel(),
        cluster.heal,
        cluster.recover,
    ]
    with suppress(GroupTerminated):  # The peer is down.
        rng.choice(actions)()


@pytest.mark.further(main=3)
@pytest.mark.parametrize("quorum", QUORUMS)
@pytest.mark.parametrize("seed", seeds(15))
@virtual
async def test_no_wait_that_finishes_by_itself_is_diagnosed_as_stuck(seed, quorum):
    rng, cluster = random.Random(seed), Cluster(5, machine=Counter, seed=seed, quorum=quorum)
    if rng.random() < 0.4:
        cluster.client(every=0.5)
    await cluster.clock.advance(4)
    for _ in range(rng.randint(1, 3)):
        await cluster.clock.advance(rng.choice([0, 0.05, 1, 8]))
        random_action(cluster, rng)

    waits, reasons = all_waits(cluster), {}
    for _ in range(20):
        await cluster.clock.advance(0.75)  # The messages that were in flight have arrived by then.
        reasons |= {name: wait.stuck() for name, wait in waits.items() if not wait.done() and wait.stuck()}
    assert {name: reason for name, reason in reasons.items() if waits[name].done()} == {}


FAULTS = {
    "none": lambda cluster, one, other: None,
    "kill": lambda cluster, one, other: cluster.kill(other),
    "freeze": lambda cluster, one, other: cluster.freeze(other),
    "leave": lambda cluster, one, other: cluster[other].group.leave(),
    "cut": lambda cluster, one, other: cluster.cut(one, other),
    "cut one way": lambda cluster, one, other: cluster.cut(one, other, one_way=True),
    "loss": lambda cluster, one, other: setattr(cluster.link(one, other), "loss", 0.95),
    "cut and loss": lambda cluster, one, other: [FAULTS[name](cluster, one, other) for name in ("loss", "cut one way")],
}


async def with_followers(**options):
    """Returns a cluster that has converged, and the names of its followers."""
    cluster = Cluster(5, machine=Counter, seed=1, **options)
    await cluster.when().converged()
    await cluster.clock.advance(1)
    return cluster, others(cluster, cluster.leader())


async def assert_stuck_exactly_if_no_bond_changes(cluster, peers):
    """Checks the waits for a bond of these peers, and that those for a change of the leader are stuck in any case."""
    groups = [cluster[peer].group for peer in peers]
    waits = [wait for group in groups for wait in (group.bonds().changed(), group.when().changed())]
    diagnoses = [(bool(wait.stuck()), bool(wait.why())) for wait in waits]
    assert all(group.when().leader_changed().stuck() for group in groups)
    await cluster.clock.advance(2 * BOND_SECONDS)
    assert diagnoses == [(not wait.done(), not wait.done()) for wait in waits]


@pytest.mark.further(main=9)
@pytest.mark.parametrize("quorum", QUORUMS)
@pytest.mark.parametrize("fault", FAULTS)
@virtual
async def test_wait_for_a_bond_is_stuck_exactly_if_no_bond_of_its_peer_expires_or_returns(fault, quorum):
    cluster, (one, other, bystander, _) = await with_followers(quorum=quorum)
    peers = [one, bystander] if fault in ("kill", "freeze", "leave") else [one, other, bystander]
    FAULTS[fault](cluster, one, other)
    await assert_stuck_exactly_if_no_bond_changes(cluster, peers)


@pytest.mark.parametrize("quorum", QUORUMS)
@virtual
async def test_wait_for_a_bond_is_stuck_after_it_has_expired_until_its_link_is_healed(quorum):
    cluster, (one, other, bystander, _) = await with_followers(quorum=quorum)
    cluster.cut(one, other)
    await cluster.clock.advance(BOND_SECONDS)
    await assert_stuck_exactly_if_no_bond_changes(cluster, [one, other, bystander])
    assert cluster.when().changed().stuck()
    cluster.heal()
    assert not cluster.when().changed().stuck()
    await assert_stuck_exactly_if_no_bond_changes(cluster, [one, other, bystander])


@virtual
async def test_wait_on_a_frozen_peer_is_stuck_although_the_other_ends_of_its_bonds_expire():
    cluster, (frozen, *_) = await with_followers()
    cluster.freeze(frozen)
    assert "is frozen" in cluster[frozen].group.bonds().changed().why()


@virtual
async def test_wait_for_a_bond_that_is_set_never_to_expire_fails_after_an_hour_instead_of_hanging():
    cluster, (one, other, *_) = await with_followers(config=ConsensusConfig(max_missed_heartbeats=10**9))
    cluster.kill(other)
    assert "only a command or a fault" in cluster[one].group.bonds().changed()._overdue()


@pytest.mark.parametrize("check_quorum", [True, False])
@virtual
async def test_wait_for_a_leader_without_a_majority_to_step_down_is_stuck_only_without_check_quorum(check_quorum):
    cluster, followers = await with_followers(rules=Rules(check_quorum=check_quorum))
    wait = cluster[cluster.leader()].group.when().is_follower()
    cluster.kill(*followers[1:])
    is_stuck = bool(wait.stuck())
    await cluster.clock.advance(10)
    assert wait.done() == check_quorum != is_stuck


@pytest.mark.parametrize("has_one_way_link", [True, False])
@virtual
async def test_convergence_is_stuck_in_a_partition_unless_the_small_side_has_only_a_one_way_link(has_one_way_link):
    cluster, (follower, *_) = await with_followers()
    leader = cluster.leader()
    cluster.partition({leader, follower})
    if has_one_way_link:
        cluster.cut(leader, follower, one_way=True)
    await cluster.when().holds(lambda nodes: any(nodes[peer].term > 1 for peer in PEERS))
    wait = cluster.when().converged()
    is_stuck = bool(wait.stuck())
    await cluster.clock.advance(10)
    assert wait.done() == has_one_way_link != is_stuck
