"""Tests ``Timeline.entries`` for whole runs, excerpts, saved runs and forks.

For generated runs, the expected rows come from inspecting the peers' live logs after every event.
"""

import pickle
from time import process_time

import pandas as pd
import pytest

from groupkit import Cluster, ConsensusConfig, Counter, MemoryLog, Timeline, fork, run
from groupkit.plain import Stamp
from groupkit.textbook import Raft
from groupkit.timeline.analysis.derived_rows import discards_of
from tests.releases.stored_runs import RUNS, opened
from tests.seeds import seeds
from tests.timeline.analysis.played_runs import played
from tests.timeline.live_logs import KINDS

# These runs contain snapshots that discard entries, wiped and unsynced disks, and two leaders in one term.
QUICK = [("snapshots", 0), ("disks", 4), ("bonded", 2), ("textbook", 0), ("given", 0)]
CASES = QUICK + [
    pytest.param(kind, seed, marks=pytest.mark.slow) for kind in KINDS for seed in seeds(6) if (kind, seed) not in QUICK
]


def records(frame):
    """Returns the rows as dicts, in an order that does not depend on the commands, with None for missing values."""
    rows = frame.astype(object).where(frame.notna(), None).to_dict("records")
    return sorted(rows, key=lambda row: (row["appended"], row["index"], row["term"]))


def discards(timeline):
    found = discards_of(timeline.recorder).values()
    return [(time, peer, [(one.at, int(one.term)) for one in entries]) for (time, _, peer, *_), entries in found]


@pytest.mark.further(main=1)
@pytest.mark.parametrize(("kind", "seed"), CASES)
def test_entries_matches_the_live_logs(kind, seed):
    timeline, live = played(kind, seed)
    assert records(timeline.entries()) == records(pd.DataFrame(live.rows()))
    assert discards(timeline) == live.discards


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize(("kind", "seed"), CASES)
def test_entries_of_an_excerpt_include_those_that_were_pending_or_changed_in_it(kind, seed):
    timeline, live = played(kind, seed)
    whole = timeline.entries()
    all_rows = records(whole)
    for start in [time - 0.001 for time, _, _ in live.discards[-2:]] + [timeline.end / 2]:
        has_changed = whole[["appended", "committed", "discarded"]].max(axis=1) >= start
        needed = records(whole[has_changed | (whole.outcome == "pending")])
        for longer in timeline, timeline.last(timeline.end - start / 2):
            last = longer.last(timeline.end - start)
            rows = records(last.entries())
            assert [row for row in needed if row not in rows] == []
            assert all(row in needed or row["committed"] for row in rows)  # one that lost a copy
            assert [row for row in all_rows if row in rows] == rows
            assert discards(last) == [discard for discard in live.discards if discard[0] >= start]
        saved = pickle.loads(pickle.dumps(last)).entries()
        assert records(saved) == records(whole[whole.appended >= start])


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize(("kind", "seed"), QUICK[1:4])
def test_entries_is_the_same_in_a_saved_run_and_in_a_fork(kind, seed, tmp_path):
    timeline, _ = played(kind, seed)
    timeline.save(tmp_path / "run.jsonl.gz")

    async def forked():
        async with fork(timeline) as other:
            return other.timeline.entries()

    pd.testing.assert_frame_equal(Timeline.load(tmp_path / "run.jsonl.gz").entries(), timeline.entries())
    pd.testing.assert_frame_equal(run(forked), timeline.entries())


@pytest.mark.slow(main=4)
@pytest.mark.parametrize(("release", "name"), RUNS)
def test_a_stored_run_has_one_committed_entry_for_each_committed_index(release, name):
    timeline = opened(release, name)
    entries, last_committed = timeline.entries(), int(timeline.committed().to_numpy().max())
    committed = entries.query("outcome in ('committed', 'reverted')")["index"]
    assert set(committed) == set(range(1, last_committed + 1))
    assert committed.is_unique or timeline.meta["quorum"] == "bonded"


def test_entry_stored_on_a_majority_is_reported_as_discarded_in_the_figure_8_scenario(story):
    s = story("abcde").everybody(2, "a").at(1.0).put("a", 1, (2, "x")).put("b", 1, (2, "x"))
    s.at(2.0).state("e", "leader", 3, "e").put("e", 1, (3, "y")).at(3.0).put("c", 1, (2, "x"))
    for peer in "abcd":
        s.at(s.t + 1).put(peer, 1, (3, "y"))
    assert records(s.committed(1).timeline.entries()) == [
        {"index": 1, "term": 2, "leader": "a", "command": "'x'", "appended": 1.0, "committed": None, "discarded": 6.0,
         "copies": 3, "discarded_by": "a b c", "outcome": "discarded"},
        {"index": 1, "term": 3, "leader": "e", "command": "'y'", "appended": 2.0, "committed": 7.0, "discarded": None,
         "copies": 5, "discarded_by": "", "outcome": "committed"},
    ]  # fmt: skip


def test_entries_distinguishes_the_entries_of_two_leaders_of_the_same_term(story):
    s = story("ab", quorum="bonded").put("a", 1, (Stamp(1, "a"), "x")).put("b", 1, (Stamp(1, "b"), "x"))
    assert s.timeline.entries()[["leader", "copies"]].to_numpy().tolist() == [["a", 1], ["b", 1]]


def test_discarded_entry_becomes_pending_again_if_a_copy_that_was_in_flight_arrives(story):
    s = story("ab").everybody(1, "a").put("a", 1, (1, "x")).at(1.0).fault("restart", "a", "wipe").put("a", 1)
    assert s.timeline.entries()["outcome"].tolist() == ["discarded"]
    assert s.at(1.1).put("b", 1, (1, "x")).timeline.entries()["outcome"].tolist() == ["pending"]


def test_installing_a_snapshot_does_not_discard_later_entries_that_the_leader_also_has(story):
    s = story("ab").everybody(3, "a").put("a", 1, (1, "x"), (1, "y"), (3, "z"))
    s.put("b", 1, (1, "x"), (1, "y"), (2, "z")).at(1.0).row("log", "b", 2, (), 1, 1).row("applied", "b", 1)
    assert discards(s.timeline) == [(1.0, "b", [(3, 2)])]


def test_copies_on_a_peer_that_leaves_stop_counting_but_its_committed_entries_are_not_reverted(story):
    s = story("ab").everybody(1, "a").put("a", 1, (1, "x"), (1, "y")).committed(1, "a").at(1.0).row("leave", "a")
    assert s.timeline.entries()["outcome"].tolist() == ["committed", "discarded"]
    assert s.put("b", 1, (1, "x")).timeline.entries()["copies"].tolist() == [1, 1]


def test_entries_distinguishes_equal_entries_if_a_term_is_repeated_after_a_wipe():
    async def main():
        async with Cluster(1, machine=Counter) as cluster:
            for wipe in True, False:
                await cluster["a"].group.execute(Counter.Increment(1))
                cluster.kill("a")
                cluster.restart("a", wipe=wipe)
            return cluster.timeline.entries()

    entries = run(main, seed=1)
    assert entries["outcome"].tolist() == ["reverted", "committed"] and set(entries["index"]) == {1}
    assert set(entries["term"]) == {1} and set(entries["discarded_by"]) == {""}


def test_installing_a_snapshot_from_an_earlier_run_discards_no_entries():
    disks = {name: MemoryLog() for name in "abc"}

    async def main(writes):
        async with Cluster(3, machine=Counter, config=ConsensusConfig(snapshot_every=5), storage=disks.get) as cluster:
            await cluster.clock.advance(5)
            for number in range(writes):
                if number == 2:
                    cluster.kill(next(peer for peer in cluster if peer.id != cluster.leader()))
                await cluster[cluster.leader()].group.execute(Counter.Increment(1))
            return cluster.timeline

    run(lambda: main(10), seed=1)
    timeline = run(lambda: main(1), seed=1)
    assert "applied" in set(timeline.events()["kind"])
    assert set(timeline.entries()["outcome"]) == {"committed"} and not discards(timeline)


class EditsCommands(Raft):
    def apply(self, index, command):
        if command is not None:
            command["seen"] = command.get("seen", 0) + 1


class ForgetsCommands(Raft):
    def apply(self, index, command):
        if index > 2:
            self.log[index - 3] = self.term_at(index - 2), None


class TakesTooEarly(Raft):
    def on_client_request(self, request, command):
        super().on_client_request(request, [self.id, command])

    def take(self, prev_index, entries):
        super().take(prev_index, entries)
        if prev_index and entries:
            self.log[prev_index - 1] = entries[0]


class KeepsOnePending(Raft):
    def on_client_request(self, request, command):
        del self.log[self.committed :]
        super().on_client_request(request, command)


def run_with_dicts(node, seed, random_faults=False, every=0.4):
    async def main():
        async with Cluster(3, node=node, seed=seed, invariants=()) as cluster:
            await cluster.when().leader_elected()
            if random_faults:
                cluster.random_faults(seed)
            for number in range(40 if random_faults else 4):
                if leader := cluster.leader():
                    command = None if number == 5 else {"n": number}
                    cluster[leader].request(command, timeout=1).add_done_callback(lambda call: call.exception())
                await cluster.clock.advance(every)
            return cluster.timeline

    return run(main)


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("seed", range(6))
@pytest.mark.parametrize("node", [EditsCommands, ForgetsCommands])
def test_entry_is_not_reported_as_discarded_if_a_node_edits_its_command_in_place(node, seed):
    edited, plain = (run_with_dicts(cls, seed, random_faults=True) for cls in (node, Raft))
    pd.testing.assert_frame_equal(edited.entries(), plain.entries())
    assert discards(edited) == discards(plain) and len(plain.entries()) > 10


@pytest.mark.parametrize(("node", "every"), [(TakesTooEarly, 0.4), (KeepsOnePending, 0.001)])
def test_entry_is_reported_as_discarded_if_another_command_of_the_same_term_replaces_it(node, every):
    assert run_with_dicts(node, 0, every=every).entries()["discarded_by"].iloc[0]


@pytest.mark.slow
def test_entries_takes_less_than_half_the_cpu_time_of_the_run():
    async def main():
        async with Cluster(5, machine=Counter) as cluster:
            cluster.client(rate=10)
            cluster.random_faults(1)
            await cluster.clock.advance(300)
            return cluster.timeline

    began = process_time()
    timeline = run(main, seed=1)
    ran = process_time()
    assert len(timeline.entries()) > 1000
    assert process_time() - ran < (ran - began) / 2
