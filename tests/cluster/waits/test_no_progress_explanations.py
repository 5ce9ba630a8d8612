"""Tests the explanations of why a cluster makes no progress, such as a lost majority or a partition.

The generated cases compare the explanation with the outcome of a write on each peer.
"""

from __future__ import annotations

import random
from itertools import product

import pytest

from groupkit import Cluster, ConsensusConfig, GroupKey, Network, run, textbook
from groupkit.cluster.waits.obstacles import who_is_cut_off, why_no_progress
from tests.helpers import INC, led, others, virtual

THREE_DOWN = "3 of 5 peers are down: {} until one of them restarts"


@virtual
async def test_lack_of_progress_is_explained_while_the_majority_is_down() -> None:
    cluster, leader = await led(5)
    *victims, _ = others(cluster, leader)
    for peer in victims:
        assert why_no_progress(cluster) == ""
        cluster.kill(peer)
    cluster[leader].group.execute(INC())
    no_commit = THREE_DOWN.format("no command can be committed")
    assert why_no_progress(cluster) == f"{leader} leads without a majority; {no_commit}; 1 write waits"
    cluster[leader].group.execute_many([INC(), INC()])
    await cluster.clock.advance(60)
    assert why_no_progress(cluster) == THREE_DOWN.format("no leader can be elected") + "; 3 writes wait"
    cluster.restart(victims[0])
    assert why_no_progress(cluster) == ""
    cluster.kill(victims[0])
    cluster.close()
    assert why_no_progress(cluster) == ""


@virtual
async def test_lack_of_progress_is_explained_while_an_isolated_peer_still_leads() -> None:
    cluster, leader = await led(5)
    cluster.isolate(leader)
    cluster[leader].group.execute(INC())
    assert why_no_progress(cluster) == (
        f"{leader} leads without a majority; links are cut: it can commit no command until some of them are healed; "
        "1 write waits"
    )
    await cluster[leader].group.when().offline()
    assert why_no_progress(cluster) == ""


@pytest.mark.slow(main=7)
@pytest.mark.parametrize("seed", range(20))
@virtual
async def test_lack_of_progress_is_explained_exactly_when_no_write_succeeds(seed: int) -> None:
    chance = random.Random(seed)
    cluster, _ = await led(chance.choice([3, 4, 5]), seed=seed)
    for peer in chance.sample(others(cluster), chance.randint(1, 3)):
        chance.choice([cluster.kill, cluster.freeze, cluster.isolate])(peer)
    await cluster.clock.advance(30)
    writes = [peer.group.execute(INC()) for peer in cluster]
    sentence = why_no_progress(cluster)
    await cluster.clock.advance(30)
    assert bool(sentence) != any(write.done() and not write.exception() for write in writes)


@virtual
async def test_voters_that_have_not_joined_are_reported_as_missing_rather_than_down() -> None:
    network, config = Network(), ConsensusConfig(voters=["a", "b", "c"])
    network.peer("a").groups().with_key(GroupKey.from_secret("s")).with_consensus_config(config).join()
    assert why_no_progress(network) == "the group lacks 2 of its 3 voters (b, c): no leader can be elected"


@virtual
async def test_lack_of_progress_is_not_explained_for_a_custom_protocol() -> None:
    cluster = Cluster(3, node=textbook.Raft)
    cluster.kill("a")
    cluster.kill("b")
    assert why_no_progress(cluster) == ""


@pytest.mark.slow(main=5)
@pytest.mark.parametrize("seed", range(20))
@virtual
async def test_leader_is_described_as_not_yet_followed_only_just_after_its_election(seed: int) -> None:
    cluster = Cluster(5, seed=seed)
    assert cluster._changes.unconfirmed_leader() is None
    leader = await cluster["a"].group.when().leader_elected()
    words = f"{leader} is elected, but not yet followed by a majority"
    assert cluster.leader() or cluster._changes.no_leader_text() == words
    await cluster.when().leader_elected()
    cluster.isolate(leader)
    for _ in range(100):
        await cluster.clock.advance(0.05)
        assert cluster._changes.no_leader_text() != words


@virtual
async def test_explanation_of_a_lost_majority_mentions_both_killed_peers_and_cut_links() -> None:
    cluster = Cluster(5)
    cluster.kill("a", "b")
    cluster.isolate("c")
    assert why_no_progress(cluster) == (
        "no peer reaches a majority, since links are cut and 2 of 5 peers do not run: no leader can be elected until "
        "links are healed or peers return"
    )


def test_converged_fails_with_an_explanation_if_the_network_is_partitioned() -> None:
    async def main() -> None:
        cluster, _ = await led(5)
        cluster.partition({"a", "d"})
        await cluster.clock.advance(10)
        with pytest.raises(RuntimeError, match=r"the network is split \(a d \| b c e\)"):
            await cluster.when().converged()
        cluster.partition({"a"})
        await cluster.when().converged()

    run(main)


@pytest.mark.parametrize("source, destination", ["ac", "ca"])
@virtual
async def test_network_is_not_reported_as_split_if_one_link_works_in_one_direction(
    source: str, destination: str
) -> None:
    cluster, _ = await led(5)
    for one, other in product("ab", "cde"):
        cluster.cut(one, other)
    await cluster.clock.advance(10)
    converged = cluster.when().converged()
    assert "split (a b | c d e)" in converged.stuck()
    cluster.heal(source, destination)
    cluster.cut(destination, source, one_way=True)
    assert "split" not in converged.stuck()


@pytest.mark.slow(main=5)
@pytest.mark.parametrize("seed", range(12))
@virtual
async def test_peers_reported_as_cut_off_are_those_whose_writes_fail(seed: int) -> None:
    chance = random.Random(seed)
    cluster, _ = await led(chance.choice([3, 4, 5]), seed=seed, quorum="members" if seed % 4 else "bonded")
    assert who_is_cut_off(cluster) == ""
    cluster.partition(set(chance.sample(others(cluster), chance.randint(1, 2))))
    await cluster.clock.advance(30)
    writes = {peer.id: peer.group.execute(INC()) for peer in cluster}
    sentence = who_is_cut_off(cluster)
    await cluster.clock.advance(30)
    failed = [name for name, write in writes.items() if write.exception()]
    named = sentence.split(" is " if len(failed) == 1 else " are ")[0]
    assert named == ("" if why_no_progress(cluster) else ", ".join(failed))
