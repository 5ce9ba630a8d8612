"""Tests that the built-in invariants and the linearizability checker report no violation in correct runs.

The runs combine snapshots, observers, voter changes and batches.
"""

import asyncio
from contextlib import nullcontext, suppress
from random import Random

import pytest

from groupkit import (
    Cluster,
    CommandError,
    CommandLost,
    ConsensusConfig,
    KeyValue,
    QueryError,
    Situation,
    Timeline,
    run,
    storm,
)
from groupkit.check import KeyValueModel, Linearizable, linearizable
from groupkit.invariants import RAFT_SAFETY, committed_entries_equal, leader_has_committed_entries
from groupkit.raft import log
from groupkit.situation.questions import random_logs
from tests.helpers import led, others, virtual
from tests.seeds import seeds

FEATURES = ["snapshots", "observers", "voters", "batches"]


async def write_and_read(cluster, random, name, longest):
    for call in range(1000):
        group = random.choice(list(cluster)).group
        with suppress(CommandError, QueryError):
            if random.random() < 0.3:
                await group.query(KeyValue.Get("x"), timeout=3)
            else:
                values = [f"{name}{call}.{place} " for place in range(random.randint(1, longest))]
                await group.execute_many([KeyValue.Append("x", value) for value in values], timeout=3)
        await cluster.clock.sleep(random.uniform(0.01, 0.2))


async def change_voters(cluster, random):
    while True:
        group = random.choice(list(cluster)).group
        with suppress(CommandError):
            change = (
                group.add_voter if len(group.voters()) < 3 else random.choice([group.add_voter, group.remove_voter])
            )
            await change(random.choice(list(cluster)), timeout=3)
        await cluster.clock.sleep(0.5)


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("seed", seeds(3))
@pytest.mark.parametrize("features", [" ".join(FEATURES), *FEATURES])
def test_correct_runs_with_snapshots_observers_voter_changes_or_batches_report_no_violation(
    features, seed, monkeypatch
):
    monkeypatch.setattr(log, "MAX_ENTRIES_PER_MESSAGE", 2)  # so that short batches are sent in parts
    random = Random(seed)

    async def main():
        every = random.choice([1, 3, 10]) if "snapshots" in features else None
        config = ConsensusConfig(
            election_timeout=0.3, election_timeout_jitter=0.2, heartbeat_interval=0.1, heartbeat_jitter=0.02,
            snapshot_every=every,
        )  # fmt: skip
        cluster = Cluster(3, machine=KeyValue, config=config, invariants=[*RAFT_SAFETY, Linearizable(KeyValueModel())])
        work = [write_and_read(cluster, random, name, 5 if "batches" in features else 1) for name in "pq"]
        if "voters" in features:
            work.append(change_voters(cluster, random))
        tasks = list(map(asyncio.create_task, work))
        for step in range(8):
            if step in (1, 5) and "observers" in features:
                cluster.add_peer()
            await cluster.clock.sleep(random.uniform(0.5, 1))
            cluster.recover()
            random.choice([cluster.kill, cluster.isolate])(cluster.leader() or "a")
        cluster.recover()
        await cluster.clock.sleep(2)
        for task in tasks:
            task.cancel()
        assert not cluster.violations and linearizable(cluster.history(), KeyValueModel())
        for invariant in RAFT_SAFETY:
            invariant([peer.node for peer in cluster if peer.alive])

    run(main, seed=seed)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(1, 9))
def test_fault_storms_on_the_built_in_raft_report_no_safety_violation(seed):
    assert storm(seed, seconds=5, invariants=RAFT_SAFETY, shrink=False)


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(12))
def test_fault_storms_that_start_from_random_initial_logs_report_no_safety_violation(seed):
    given = Situation(random_logs(Random(seed), "abcde"))
    assert storm(seed, node=given, seconds=5, invariants=RAFT_SAFETY, shrink=False)


@pytest.mark.parametrize("wipe", [False, True])
@virtual
async def test_invariants_detect_a_lost_committed_entry_that_follows_a_snapshot(wipe):
    cluster, leader = await led(machine=KeyValue, config=ConsensusConfig(snapshot_every=8))
    behind, holder = others(cluster, leader)
    await cluster[leader].group.execute_many([KeyValue.Put("x", value) for value in range(8)])
    await cluster.when().converged()
    cluster.isolate(behind)
    await cluster[leader].group.execute(KeyValue.Put("x", "last"))
    old = cluster[leader].node
    assert len(old.log) == 1 and not cluster[behind].node.log
    cluster.kill(leader, holder)
    cluster.restart(holder, wipe=wipe)
    cluster.heal()
    new = await cluster.when().leader_elected()
    await cluster[new].group.execute(KeyValue.Put("x", "other"))
    for invariant in (committed_entries_equal, leader_has_committed_entries):
        with pytest.raises(AssertionError) if wipe else nullcontext():
            invariant([old, cluster[new].node])


@pytest.mark.further
@pytest.mark.parametrize("new_leader", ["the caller", "another"])
@pytest.mark.parametrize(
    ("most", "sizes"),
    [(4, [5]), (4, [11]), (4, [3, 3, 2]), (4, [4, 2]), pytest.param(1024, [1025], marks=pytest.mark.slow)],
)
@virtual
async def test_history_and_commands_report_the_committed_part_of_a_partly_lost_batch(
    most, sizes, new_leader, monkeypatch, tmp_path
):
    monkeypatch.setattr(log, "MAX_ENTRIES_PER_MESSAGE", most)
    cluster, leader = await led(machine=KeyValue, invariants=[Linearizable(KeyValueModel())])
    caller, other = others(cluster, leader)
    group = cluster[caller].group
    keys = [[f"{call}.{place}" for place in range(size)] for call, size in enumerate(sizes)]
    cluster.drop(lambda message: message.src == leader and len(cluster[message.dst].node.log) >= most)
    cluster.freeze(caller)  # so that all batches are forwarded together
    calls = [group.execute_many([KeyValue.Put(key, "set") for key in batch]) for batch in keys]
    cluster.thaw(caller)
    await cluster.clock.sleep(0.3)
    cluster.kill(leader)
    await cluster.clock.sleep(1.8)
    cluster.timeout_now(caller if new_leader == "the caller" else other)
    outcomes = await asyncio.gather(*calls, return_exceptions=True)
    assert isinstance(outcomes[-1], CommandLost) and (cluster.leader() == caller) == (new_leader == "the caller")

    all_keys = [key for batch in keys for key in batch]
    stored = dict((await group.query(KeyValue.Items())).result)
    lost = [key for key in all_keys if key not in stored]
    for key in (all_keys[0], all_keys[len(stored) - 1], lost[0]):
        await group.query(KeyValue.Get(key))
    assert linearizable(cluster.history(), KeyValueModel()) and not cluster.violations
    writes = [one for one in cluster.history(failed=True) if one.input[0] == "put"]
    assert [one.input[1] for one in writes if one.output == "lost"] == lost
    assert [one.input[1] for one in writes if one.output != "lost"] == list(stored)

    cluster.timeline.save(tmp_path / "run")
    for timeline in (cluster.timeline, Timeline.load(tmp_path / "run"), cluster.timeline.last(cluster.clock.now - 1)):
        found = timeline.commands(details=True)
        applied = [len(stored.keys() & batch) for batch in keys]
        assert found["applied"].tolist() == applied
        for batch, count, row in zip(keys, applied, found.itertuples(), strict=True):
            assert row.outcome == {0: "lost", len(batch): "committed"}.get(count, "unknown")
            assert (row.outcome == "unknown") == row.why.startswith(f"only its first {count} commands are committed")
