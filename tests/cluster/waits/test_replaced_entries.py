"""Tests that ``committed().reaches(...)`` raises ``CommandLost`` for entries that another leader has replaced.

The counter's value shows independently whether the commands that were fed have been applied.
"""

import pickle
from random import Random

import pytest

from groupkit import Cluster, CommandLost, ConsensusConfig, Counter, Index, run
from groupkit.raft.log import MAX_ENTRIES_PER_MESSAGE
from tests.helpers import led, others, virtual
from tests.seeds import seeds

FED, OTHER = Counter.Increment(1000), Counter.Increment(1)


@pytest.mark.slow(main=5)
@pytest.mark.parametrize("seed", seeds(12))
def test_wait_for_a_commit_index_raises_exactly_if_a_new_leader_replaced_the_submitted_commands(seed):
    random = Random(seed)

    async def main():
        config = ConsensusConfig(snapshot_every=random.choice([None, 2]))
        cluster = Cluster(5, machine=Counter, seed=seed, config=config)
        leader = await cluster.when().leader_elected()
        minority = [leader, others(cluster, leader)[0]]
        old = cluster[random.choice(minority)].group
        await old.execute_many([OTHER] * random.randint(1, 3))
        count = random.randint(1, 4)
        sides = minority, others(cluster, leader)[1:]
        if seed % 2:
            cluster.partition(*sides)
        fed = await (old.feed(FED) if count == 1 else old.feed_many([FED] * count))
        await cluster.clock.advance(0.5)
        cluster.partition(*sides)
        await cluster.clock.advance(8)
        await cluster[sides[1][0]].group.execute_many([OTHER] * 5)

        committed = cluster[random.choice("abcde")].group.when().committed()
        wait = committed.reaches(fed)
        cluster.heal()
        if seed % 2:
            where = f"entry at index {fed}," if count == 1 else f"entries at indexes {fed.start} to {fed.end},"
            advice = r"the command again.*int\(index\)" if count == 1 else r"the commands again.*int\(indexes\.end\)"
            with pytest.raises(CommandLost, match=f"{where}.*: feed {advice}") as lost:
                await wait
            await committed.reaches(int(fed if count == 1 else fed.end))
            await old.execute_many(lost.value.commands)
        else:
            await wait
        await cluster.clock.advance(10)
        assert (await old.query(Counter.Value())).result // 1000 == count

    run(main)


@virtual
async def test_new_entry_at_the_same_index_and_the_end_of_the_log_are_not_lost():
    cluster, leader = await led(machine=Counter)
    cluster.isolate(leader)
    replaced = await cluster[leader].group.feed(FED)
    group = cluster[others(cluster, leader)[0]].group
    await group.when().leader_changed()
    kept = await group.feed(OTHER)
    assert kept == replaced

    await group.when().committed().reaches(kept)
    await group.when().log().reaches(replaced)
    with pytest.raises(CommandLost):
        await group.when().committed().reaches(replaced)
    assert not any(name for name in vars(replaced) if not name.startswith("_"))
    assert pickle.dumps(replaced) == pickle.dumps(Index(1))


@virtual
async def test_wait_times_out_if_nothing_is_committed_at_the_index():
    cluster, leader = await led(machine=Counter)
    cluster.isolate(leader)
    fed = await cluster[leader].group.feed(FED)
    with pytest.raises(TimeoutError):
        await cluster[others(cluster, leader)[0]].group.when().committed().reaches(fed, timeout=10)


@virtual
async def test_committed_entry_is_not_lost_while_its_peer_is_down_or_after_its_restart():
    cluster, leader = await led(machine=Counter)
    committed = cluster[leader].group.when().committed()
    fed = await cluster[leader].group.feed(FED)
    await committed.reaches(fed)
    cluster.kill(leader)
    wait = committed.reaches(fed)
    cluster.restart(leader)
    await cluster[leader].group.execute(OTHER)
    assert await wait >= fed


@virtual
async def test_error_names_the_replaced_end_of_a_batch_whose_beginning_survived():
    cluster, leader = await led(machine=Counter, latency=0.01)
    commands = [Counter.Increment(1000) for _ in range(MAX_ENTRIES_PER_MESSAGE + 3)]
    fed = await cluster[leader].group.feed_many(commands)
    await cluster.clock.advance(0.015)  # Only the first message has arrived.
    cluster.kill(leader)
    await cluster.clock.advance(8)
    group = cluster[cluster.leader()].group
    await group.execute_many([OTHER] * 5)

    kept = (await group.query(Counter.Value())).result // 1000
    assert kept == MAX_ENTRIES_PER_MESSAGE
    text = rf"entries at indexes {int(fed.start) + kept} to {fed.end},.* feed only commands\[{kept}:\] again"
    with pytest.raises(CommandLost, match=text) as lost:
        await group.when().committed().reaches(fed)
    assert list(map(id, lost.value.commands)) == list(map(id, commands[kept:]))


@pytest.mark.further
@virtual
async def test_lost_write_is_reported_however_many_feeds_follow_it_but_only_in_its_own_cluster():
    cluster, twin = Cluster(3, machine=Counter, leader="a"), Cluster(3, machine=Counter, leader="b")
    await cluster.when().leader_elected()
    cluster.isolate("a")
    first, *_ = [await cluster["a"].group.feed(FED) for _ in range(1100)]
    await cluster.clock.advance(8)
    await cluster["b"].group.execute(OTHER)
    with pytest.raises(CommandLost):
        await cluster["b"].group.when().committed().reaches(first)

    await twin["b"].group.transfer_leadership("c")
    await twin["b"].group.execute(OTHER)
    await twin["b"].group.when().committed().reaches(first)
