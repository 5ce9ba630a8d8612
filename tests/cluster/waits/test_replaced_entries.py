"""Tests the hint of ``committed().reaches(...)`` about replaced entries.

The counter's value shows independently whether the commands that were fed have been applied.
"""

import asyncio
import pickle
from random import Random

import pytest

from groupkit import Cluster, Counter, Index, run
from groupkit.raft.log import MAX_ENTRIES_PER_MESSAGE
from tests.front_end import front_end
from tests.helpers import led, others, virtual
from tests.seeds import seeds

FED, OTHER = Counter.Increment(1000), Counter.Increment(1)


@pytest.mark.slow(main=5)
@pytest.mark.parametrize("seed", seeds(12))
def test_wait_for_a_commit_index_logs_a_hint_exactly_if_a_new_leader_replaced_the_submitted_commands(seed, caplog):
    random = Random(seed)

    async def main():
        cluster = Cluster(3, machine=Counter, seed=seed)
        leader = await cluster.when().leader_elected()
        old = cluster[leader].group
        await old.execute_many([OTHER] * random.randint(1, 3))
        count = random.randint(1, 4)
        if seed % 2:
            cluster.isolate(leader)
        fed = await (old.feed(FED) if count == 1 else old.feed_many([FED] * count))
        await cluster.clock.advance(0.5)
        cluster.isolate(leader)
        await cluster.clock.advance(8)
        await cluster[cluster.leader()].group.execute_many([OTHER] * 5)

        wait = cluster[random.choice("abc")].group.when().committed().reaches(fed)
        cluster.heal()
        await wait
        applied = (await cluster[cluster.leader()].group.query(Counter.Value())).result >= 1000
        assert applied == (seed % 2 == 0)
        where = f"entry at index {fed}," if count == 1 else f"entries at indexes {fed.start} to {fed.end},"
        assert [where in line for line in caplog.messages] == ([] if applied else [True])

    run(main)


@virtual
async def test_hint_about_an_overwritten_entry_is_logged_once_and_not_for_the_new_entry_at_the_same_index(caplog):
    cluster, leader = await led(machine=Counter)
    cluster.isolate(leader)
    replaced = await cluster[leader].group.feed(FED)
    group = cluster[others(cluster, leader)[0]].group
    await group.when().leader_changed()
    kept = await group.feed(OTHER)
    assert kept == replaced

    await group.when().committed().reaches(kept)
    await group.when().log().reaches(replaced)
    assert caplog.messages == []
    await asyncio.gather(*[group.when().committed().reaches(replaced) for _ in range(3)])
    assert len(caplog.messages) == 1
    assert vars(replaced) == {}
    assert pickle.dumps(replaced) == pickle.dumps(Index(1))


@virtual
async def test_wait_for_a_commit_index_logs_no_hint_about_overwritten_entries_if_it_times_out(caplog):
    cluster, leader = await led(machine=Counter)
    cluster.isolate(leader)
    fed = await cluster[leader].group.feed(FED)
    with pytest.raises(TimeoutError):
        await cluster[others(cluster, leader)[0]].group.when().committed().reaches(fed, timeout=10)
    assert caplog.messages == []


@pytest.mark.slow
def test_each_notebook_cell_gets_one_note_about_log_entries_that_a_new_leader_overwrote(tmp_path):
    with front_end(tmp_path) as front:
        front.run("""
from groupkit import Cluster, Counter
cluster, ONE = Cluster(3, machine=Counter, seed=7, pace=float("inf")), Counter.Increment(1)
group = cluster[await cluster.when().leader_elected()].group
cluster.isolate("a")
fed = [await group.feed(ONE) for _ in range(3)]
await cluster.clock.advance(8)
await cluster["b"].group.execute_many([ONE] * 3)
cluster.heal()""")
        for _ in range(2):
            request = front.finish(front.start("for index in fed: await group.when().committed().reaches(index)"))
            [note] = front.answers(request, "display_data", "stream", "error")
            assert note["data"]["text/plain"].startswith("Another leader has replaced the entry at index 1,")


@virtual
async def test_hint_names_the_replaced_end_of_a_batch_whose_beginning_survived(caplog):
    cluster, leader = await led(machine=Counter, latency=0.01)
    fed = await cluster[leader].group.feed_many([FED] * (MAX_ENTRIES_PER_MESSAGE + 3))
    await cluster.clock.advance(0.015)  # Only the first message has arrived.
    cluster.kill(leader)
    await cluster.clock.advance(8)
    group = cluster[cluster.leader()].group
    await group.execute_many([OTHER] * 5)

    await group.when().committed().reaches(fed)
    survivors = (await group.query(Counter.Value())).result // 1000
    assert survivors == MAX_ENTRIES_PER_MESSAGE
    assert f"entries at indexes {int(fed.start) + survivors} to {fed.end}," in caplog.text
