"""Tests ``Timeline.status``. For generated runs, the expected values are polled from the live peers."""

import math
import pickle
import re
from datetime import timedelta
from pathlib import Path

import pandas as pd
import pytest

from groupkit import Cluster, Counter, Node, Timeline, fork, run
from groupkit.sim import world
from tests.seeds import seeds
from tests.timeline.eventful_runs import KINDS, STEP, cluster_of, play

FIELDS = ["alive", "role", "term", "leader", "online", "log", "committed", "lag"]


def live(cluster, kind):
    """Returns the status that each running peer reports, under the DataFrame's field names."""
    said = {}
    for name, peer in cluster.status().peers.items():
        if peer.role != "down":
            said[name] = {"role": peer.role, "term": peer.term, "leader": peer.leader, "committed": peer.committed}
            if kind == "nodes":
                said[name]["log"] = len(peer.log)
            else:
                said[name] |= {"log": peer.log_position.index, "online": peer.online}
    return said


def of_running_peers(frame):
    """Returns the frame as {time: {peer: {field: value}}}, with None for missing values."""
    found = {time: {} for time in frame.index}
    for (time, peer), row in frame.stack(future_stack=True).astype(object).to_dict("index").items():
        row = {field: None if pd.isna(value) else value for field, value in row.items()}
        if row.pop("alive"):
            found[time][peer] = row
        else:
            assert row.pop("role") in ("down", None)
            assert set(row.values()) <= {None, False}
    return found


def generated(kind, seed, seconds=20):
    async def main():
        async with cluster_of(kind, seed) as cluster:
            looks = {}
            cluster.client(rate=8, timeout=1)
            await play(cluster, kind, seed, seconds, lambda: looks.update({cluster.clock.now: live(cluster, kind)}))
            return cluster.timeline.until(cluster.clock.now), looks

    return run(main, seed=seed)


SEEDS = [0, *(pytest.param(seed, marks=pytest.mark.long) for seed in seeds(5, first=1))]


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("kind", KINDS)
def test_status_dataframe_equals_the_status_of_the_live_peers(kind, seed):
    timeline, looks = generated(kind, seed)
    frame = timeline.status(STEP)
    found, best = of_running_peers(frame), {}
    for now, said in looks.items():
        time = round(now, 9)  # An event at that time can advance the clock by a rounding error.
        lags = {name: row.pop("lag") for name, row in found[time].items()}
        assert found[time] == said, time
        if kind != "bonded":  # Under bonded quorum, a commit index can decrease.
            reached = timeline.until(time).committed(corners=False).max() if time % 2 == 0 else None
            for name, peer in said.items():
                best[name] = max(best.get(name, 0), peer["committed"])
                if reached is not None:
                    highest = reached.max()
                    assert lags[name] <= highest - best[name]  # a restart adds nothing
                    assert lags[name] == highest - reached[name]
        assert all(lag >= 0 for lag in lags.values())
    changes = timeline.status(every=None)
    assert changes.index.is_unique
    pd.testing.assert_frame_equal(changes.reindex(frame.index + 1e-9, method="ffill").set_axis(frame.index), frame)


@pytest.mark.slow
@pytest.mark.parametrize("seed", [1, 2])
@pytest.mark.parametrize("kind", KINDS)
def test_status_dataframe_is_the_same_in_a_loaded_timeline_a_forked_run_and_an_excerpt(kind, seed, tmp_path):
    timeline, _ = generated(kind, seed)
    whole = timeline.status()
    timeline.save(tmp_path / "run.jsonl.gz")
    pd.testing.assert_frame_equal(Timeline.load(tmp_path / "run.jsonl.gz").status(), whole)

    async def forked():
        async with fork(timeline, timeline.end) as again:
            return again.timeline.status()

    pd.testing.assert_frame_equal(run(forked), whole)
    for seconds in (1.03, 4.03, 7.03, 10.03, 13.03):
        last = timeline.last(seconds).status()
        expected = whole.loc[last.index[0] :]
        pd.testing.assert_frame_equal(last.drop(columns="lag"), expected.drop(columns="lag"))
        if seed == 1:  # without snapshots
            pd.testing.assert_frame_equal(last.lag.fillna(expected.lag), expected.lag)


async def with_restart(wipe):
    """b is down from 5 to 7 s, while 3 entries are committed. Then it is cut off until 9 s."""
    async with Cluster(3, machine=Counter, seed=7) as cluster:
        for _ in range(20):
            await cluster["a"].group.execute(Counter.Increment(1))
        await cluster.clock.advance(5 - cluster.clock.now)
        cluster.kill("b")
        await cluster["a"].group.execute_many([Counter.Increment(1)] * 3)
        await cluster.clock.advance(7 - cluster.clock.now)
        cluster.isolate("b")
        cluster.restart("b", wipe=wipe)
        await cluster.clock.advance(2)
        cluster.heal()
        cluster.add_peer("d")
        await cluster.clock.advance(3)
        return cluster.timeline.until(12)


@pytest.fixture(scope="module")
def timeline():
    return run(lambda: with_restart(wipe=False))


@pytest.mark.further
def test_status_shows_a_spike_in_lag_after_a_wipe_but_not_after_a_plain_restart(timeline):
    status = timeline.status()
    assert status.loc[8, ("committed", "b")] == 0
    assert status.lag["b"].loc[[4.9, 6, 7, 8, 12]].tolist() == pytest.approx([0, math.nan, 3, 3, 0], nan_ok=True)
    assert timeline.status(every=None).lag["b"].max() == 3
    assert timeline.last(6).status().lag["b"].max() == 3
    assert timeline.last(4).status().lag["b"].max() <= 3
    assert run(lambda: with_restart(wipe=True)).status().lag["b"].loc[8] == status.committed["a"].loc[8] > 20


def test_status_dataframe_supports_attribute_access_loc_stack_and_pickle(timeline):
    status = timeline.status()
    assert list(status.columns.unique("field")) == FIELDS
    assert status.alive.sum(axis=1).loc[[1, 6, 8, 12]].tolist() == [3, 2, 3, 4]
    assert status.role.loc[6].fillna("follower").tolist() == ["leader", "down", "follower", "follower"]
    assert status.loc[6]["leader", "c"] == "a"
    tidy = status.stack(future_stack=True).reset_index()
    assert list(tidy.columns) == ["time", "peer", *FIELDS]
    assert tidy["peer"].dtype == tidy["leader"].dtype == timeline.roles()["peer"].dtype
    assert tidy["role"].dtype == timeline.roles()["role"].dtype
    assert pickle.loads(pickle.dumps(status)).equals(status)
    assert status.attrs["seed"] == 7


@pytest.mark.further
@pytest.mark.parametrize("name", ["status", "committed", "log"])
def test_every_argument_accepts_a_duration_with_a_unit(timeline, name):
    frame = getattr(timeline, name)
    for every in ("500ms", "0.5s", timedelta(milliseconds=500), pd.Timedelta("500ms")):
        pd.testing.assert_frame_equal(frame(every=every), frame(every=0.5))
    for every in ("500", "0s", "soon", timedelta(0), "1ns"):
        with pytest.raises(ValueError, match="every"):
            frame(every=every)


class Silent(Node):
    def on_client_request(self, request, value):
        pass


class Counting(Node):
    durable = ("committed",)

    def __init__(self):
        self.committed = 0

    def on_client_request(self, request, value):
        self.committed += 1


@pytest.mark.parametrize(("node", "fields"), [(Silent, ["alive"]), (Counting, ["alive", "committed", "lag"])])
def test_status_of_a_custom_protocol_has_only_the_fields_that_its_nodes_provide(node, fields):
    async def main():
        async with Cluster(2, node=node) as cluster:
            cluster.client(peer="a", rate=1, command=1)
            await cluster.clock.advance(1.5)
            cluster.kill("a")
            await cluster.clock.advance(1)
            cluster.restart("a")
            await cluster.clock.advance(1)
            return cluster.timeline.status(every=1)

    status = run(main)
    assert list(status.columns.unique("field")) == fields
    assert status.alive.sum(axis=1).tolist() == [2, 2, 1, 2]
    if "lag" in fields:
        assert status.lag.loc[3].tolist() == [0, 3]


@pytest.mark.further
def test_status_of_a_trimmed_recording_equals_the_end_of_that_of_the_whole_run(monkeypatch):
    monkeypatch.setattr(world, "TRIM_EVERY", 50)

    async def main(keep_rows):
        async with cluster_of("members", 1) as cluster:
            cluster.recorder.keep_rows = keep_rows
            cluster.client(rate=20)
            await play(cluster, "members", 1, 20, lambda: None)
            return cluster.timeline

    trimmed = run(lambda: main(1000))
    rest = trimmed.between(trimmed.start).status().iloc[1:]  # The first row restates the earlier status.
    whole = run(lambda: main(10**6)).status().loc[rest.index[0] :]
    pd.testing.assert_frame_equal(rest.drop(columns="lag"), whole.drop(columns="lag"))


def test_empty_states_dataframe_of_built_in_raft_explains_where_to_find_the_values(timeline):
    states = timeline.states()
    assert states.empty
    assert all("node.machine" in text for text in (repr(states), states._repr_html_()))
    (task,) = re.findall(r'see "(.+?)"', repr(states))
    assert f"\n## {task}\n" in (Path(__file__).parents[2] / "docs" / "tasks.md").read_text(encoding="utf-8")
    assert type(pickle.loads(pickle.dumps(states))) is type(states.head()) is pd.DataFrame


def test_row_of_a_peer_in_the_voters_dataframe_ends_when_the_peer_leaves():
    async def main():
        async with Cluster(3) as cluster:
            await cluster.clock.advance(5)
            await cluster["b"].group.leave()
            await cluster.clock.advance(1)
            return cluster.timeline.voters().set_index("peer"), cluster.timeline.roles().query("peer == 'b'")

    voters, roles = run(main, seed=7)
    assert voters["open"].to_dict() == {"a": True, "b": False, "c": True}
    assert voters.loc["b", "end"] == roles["end"].max()
