"""Tests ``Timeline.queries``. For generated runs, the expected rows come from the futures that the callers received."""

import gzip
import pickle
from pathlib import Path
from random import Random

import pandas as pd
import pytest

from groupkit import Cluster, Counter, GroupKey, Network, QueryError, Timeline, replay, textbook
from tests.helpers import virtual

DATA = Path(__file__).parents[1] / "data"


async def seen_by_callers(cluster, random):
    """Makes random reads and faults. Returns (origin, consistency, submitted, waited, outcome) from each future."""
    seen = []

    def ask(peer, query, consistency, timeout):
        began = cluster.clock.now
        future = cluster[peer].group.query(query, consistency, timeout=timeout)

        def note(future):
            error = future.exception()
            if error is None:
                outcome = "answered"
            elif isinstance(error, TimeoutError):
                outcome = "timed out"
            else:
                outcome = "error" if isinstance(error, QueryError) and error.__cause__ else "offline"
            seen.append((peer, consistency, began, round(cluster.clock.now - began, 6), outcome))

        future.add_done_callback(note)

    for _ in range(60):
        peer = random.choice("abc")
        if random.random() < 0.25:
            if not cluster[peer].alive:
                cluster.restart(peer)
            else:
                random.choice([cluster.kill, cluster.isolate, lambda _: cluster.heal()])(peer)
        query = "nonsense" if random.random() < 0.1 else Counter.Value()
        ask(random.choice("abc"), query, random.choice(["strong", "strong", "weak"]), random.choice([None, 0.5]))
        await cluster.clock.advance(random.uniform(0.01, 0.5))
    cluster.recover()
    await cluster.clock.advance(15)
    return sorted(seen, key=lambda read: read[2])


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(30))
@virtual
async def test_queries_lists_each_read_with_the_outcome_and_the_wait_that_its_caller_saw(seed, tmp_path):
    async with Cluster(3, machine=Counter, seed=seed) as cluster:
        seen = await seen_by_callers(cluster, Random(seed))
    frame = cluster.timeline.queries()
    columns = frame.round({"waited": 6})[["origin", "consistency", "submitted", "waited", "outcome"]]
    assert list(columns.itertuples(index=False, name=None)) == seen
    answered = frame.outcome == "answered"
    assert frame.latency.equals(frame.waited.where(answered))
    assert (frame.why == "").equals(answered) and (frame.ident == 0).equals(frame.reason == "is_down")

    cluster.timeline.save(tmp_path / "run")
    loaded = Timeline.load(tmp_path / "run")
    for same in (loaded, pickle.loads(pickle.dumps(cluster.timeline)), replay(loaded).timeline):
        pd.testing.assert_frame_equal(same.queries(), frame)
    late = frame[frame.submitted >= cluster.timeline.end - 20]
    assert cluster.timeline.last(20).queries().waited.tolist() == late.waited.tolist()


@virtual
async def test_queries_lists_the_reads_of_a_client_as_offline_while_its_peer_is_down():
    async with Cluster(3, machine=Counter, places={"east": ["a", "b"], "west": ["c"]}, seed=7) as cluster:
        await cluster.clock.advance(5)
        cluster.client(peer="b", every=0.1)
        cluster.client(peer="c", rate=10, reads=1)
        cluster.at(6.99, "kill", "c")
        await cluster.clock.advance(9.99)
    frame = cluster.timeline.queries()
    assert frame.outcome.tolist() == ["answered"] * 70 + ["offline"] * 30
    assert set(zip(frame.client, frame.place, frame["query"])) == {("client 2", "west", "Counter.Value()")}


@virtual
async def test_waited_time_of_a_pending_read_extends_to_the_end_of_the_timeline():
    async with Cluster(3, machine=Counter, seed=7) as cluster:
        answer = cluster["b"].group.query(Counter.Value())
        await answer
    assert cluster.timeline.until(1).queries()[["outcome", "waited"]].to_numpy().tolist() == [["pending", 1.0]]


@virtual
async def test_queries_omits_failed_reads_from_the_dropped_beginning_of_a_run():
    async with Cluster(3, machine=Counter, seed=7) as cluster:
        cluster.recorder.keep_rows = 200
        cluster.kill("c")
        with pytest.raises(QueryError):
            await cluster["c"].group.query(Counter.Value())
        with cluster.client(peer="a", rate=20, reads=1):
            await cluster.clock.advance(15)
        cluster.recorder.trim()
    assert set(cluster.timeline.between(cluster.timeline.start).queries().origin) == {"a"}


@pytest.mark.further
def test_unanswered_read_has_an_unknown_outcome_in_an_old_file_that_lacks_failed_reads():
    timeline = Timeline.load(DATA / "reads-0.8.0" / "run.jsonl.gz")
    frame = timeline.queries()
    assert frame.equals(pickle.loads(gzip.decompress((DATA / "reads-0.8.0" / "run.pickle.gz").read_bytes())).queries())
    assert "answered" in set(frame.outcome)
    first = frame[frame.latency > 0].iloc[0]
    early = timeline.until(first.submitted)
    early.recorder.meta["lacks_failed_reads"] = True
    unknown = early.queries().set_index("ident").loc[first.ident]
    assert unknown.outcome == "unknown" and pd.isna(unknown.waited)


@virtual
async def test_empty_queries_dataframe_of_a_custom_protocol_points_to_commands():
    async with Cluster(3, node=textbook.Raft, seed=7) as cluster:
        assert "timeline.commands()" in repr(cluster.timeline.queries())


@virtual
async def test_query_at_a_dead_peer_is_listed_only_in_the_timeline_of_the_queried_group():
    network = Network(seed=7)
    peer = network.peer("a")
    groups = [peer.groups().with_key(GroupKey.from_secret(key)).with_state_machine(Counter()).join() for key in "xyz"]
    for group in groups:
        await group.when().online()
    network.kill("a")
    for count, group in enumerate(groups):
        for _ in range(count):
            with pytest.raises(QueryError, match="a is down"):
                await group.query(Counter.Value())
    assert [list(group.timeline.queries()["outcome"]) for group in groups] == [[], ["offline"], ["offline"] * 2]
    network.close()
