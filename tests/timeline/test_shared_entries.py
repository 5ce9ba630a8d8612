"""Tests that the rows recorded at restarts share their log entries, and behave like plain tuples for every reader."""

import operator
import pickle
import random
import tracemalloc

import pytest

import groupkit
from groupkit import Cluster, Counter, Timeline
from groupkit.sim.entries import SharedComparison, SharedEntries, shared_copy, shared_prefix
from tests.seeds import seeds


@pytest.mark.further
def test_log_copies_that_share_entries_in_memory_behave_like_plain_tuples():
    chance, log, shared, copies = random.Random(1), [], (), []
    for term in range(80):
        del log[max(0, len(log) - chance.choice([0, 0, 3, 200])) :]
        log += [(term, number, None) for number in range(chance.randrange(200))]
        shared = shared_copy(log if term % 9 else pickle.loads(pickle.dumps(log)), shared)
        copies.append((shared, tuple(log)))
    for shared, plain in copies:
        low, high = sorted(chance.randrange(-len(plain), len(plain)) for _ in range(2))
        assert shared == plain == pickle.loads(pickle.dumps(shared)) and len(shared) == len(plain)
        assert (shared[low], shared[low:high], shared[::-2]) == (plain[low], plain[low:high], plain[::-2])
        assert shared_prefix(shared, abs(low)) == plain[: abs(low)]


@pytest.mark.further
def test_shared_copy_of_a_log_uses_little_memory_for_unchanged_entries():
    log = [(1, number, None) for number in range(10_000)]
    copies = [shared_copy(log, ())]
    tracemalloc.start()
    for term in range(20):
        log[-1:] = [(term, "x", None), (term, "y", None)]
        copies.append(shared_copy(log, copies[-1]))
    used, _ = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert used < 8 * len(log)


@pytest.mark.further
def test_shared_entries_do_not_change_the_digest_of_a_saved_or_pickled_run(tmp_path):
    async def main():
        async with Cluster(3, machine=Counter) as cluster:
            for _ in range(4):
                leader = await cluster.when().leader_elected()
                await cluster[leader].group.execute_many([Counter.Increment(1)] * 300)
                await cluster.when().converged()
                cluster.kill("a")
                cluster.restart("a")
            return cluster.timeline

    timeline = groupkit.run(main, seed=1)
    assert sum(row[1] == "log" and type(row[4]) is SharedEntries for row in timeline.recorder.rows) == 3
    timeline.save(tmp_path / "run")
    timeline.to_html(tmp_path / "run.html")
    for plain in (Timeline.load(tmp_path / "run"), pickle.loads(pickle.dumps(timeline))):
        assert plain.digest() == timeline.digest() and not plain.diff(timeline)


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", seeds(5))
def test_comparison_that_skips_shared_entries_agrees_with_a_comparison_of_tuples(seed):
    """The logs grow, are truncated and differ now and then. Some pairs are skipped, as if they had been dropped."""
    chance = random.Random(seed)
    logs = [[(0, number, None) for number in range(300)] for _ in range(2)]
    pairs = [(tuple(logs[0]), tuple(logs[1]))]
    for term in range(1, 60):
        kept = max(280, len(logs[0]) - chance.choice([0, 0, 5, 40]))
        added = [(term, number, None) for number in range(chance.choice([0, 1, 20]))]
        logs = [log[:kept] + added for log in logs]
        if chance.random() < 0.15:
            logs[1][-chance.randint(1, 10)] = (-term, "another command", None)
        elif chance.random() < 0.3:
            logs[1] = list(logs[0])
        pairs.append(tuple(map(shared_copy, logs, pairs[-1])))

    are_same = SharedComparison(operator.eq)
    compared = [pair for pair in pairs[1:] if chance.random() < 0.8]
    expected = [tuple(ours) == tuple(theirs) for ours, theirs in compared]
    assert [are_same(ours, theirs) for ours, theirs in compared] == expected
    assert set(expected) == {True, False}
