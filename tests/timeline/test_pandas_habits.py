"""What people who know pandas do with frames: resample, melt, merge, store."""

import inspect
import io
import pickle
import warnings
from datetime import timedelta

import numpy as np
import pandas as pd
import pytest

import groupkit
from groupkit import Cluster, Counter, Node, Timeline, plot, textbook

TIME_AND_PEER = {
    "events": ("time", "peer"), "roles": ("start", "peer"), "leadership": ("start", "leader"),
    "elections": ("start", "peer"), "votes": ("time", "voter"), "voters": ("start", "peer"),
    "messages": ("sent", "src"), "bonds": ("start", "a"), "faults": ("time", "peer"),
    "commands": ("submitted", "origin"), "states": ("time", "peer"), "entries": ("appended", "leader"),
    "queries": ("submitted", "origin"),
}  # fmt: skip


@pytest.fixture(scope="module")
def timeline():
    async def main():
        async with Cluster(["n2", "n10", "b"], machine=Counter, latency=0.01) as cluster:
            for _ in range(3):
                leader = await cluster.when().leader_elected()
                follower = next(peer for peer in cluster if peer != leader)  # it forwards the command in a message
                await follower.group.execute(Counter.Increment(1))
                cluster.kill(leader)
                await cluster.clock.sleep(1)
                cluster.restart(leader)
            await cluster.clock.sleep(1)
            return cluster.timeline

    return groupkit.run(main, seed=3)


@pytest.mark.parametrize("name", ["committed", "log"])
@pytest.mark.parametrize("convert", [pd.to_timedelta, pd.to_datetime])
def test_resampling_agrees_with_every(timeline, name, convert):
    frame = getattr(timeline, name)()
    frame.index = convert(frame.index, unit="s")
    sampled = getattr(timeline, name)(every=0.25)
    assert frame.resample("250ms").ffill().to_numpy().tolist() == sampled.to_numpy().tolist()
    assert sampled.iloc[-1].max() >= 3


@pytest.mark.parametrize("corners", [True, False])
@pytest.mark.parametrize("late", [0.0, 36_000.0, 1e8])
def test_changes_at_one_moment_have_different_timedeltas(story, corners, late):
    s = story("ab").at(late + 0.1).committed(5, "a")
    s.at(late + 0.3).committed(2, "a").committed(7, "a").at(late + 0.1 + 0.2).committed(1, "b").at(late + 1)
    frame = s.timeline.committed(corners)
    assert pd.to_timedelta(frame.index, unit="s").is_unique and frame.index.is_monotonic_increasing
    assert frame["a"].unique().tolist() == [0, 5, 2, 7]


def test_every_gives_the_values_at_round_times(story):
    timeline = story("a").at(0.1 + 0.2).committed(2, "a").at(0.45).committed(3, "a").timeline
    assert timeline.committed(every=0.1)["a"].to_dict() == {0.0: 0, 0.1: 0, 0.2: 0, 0.3: 2, 0.4: 2}
    assert timeline.committed(every=60).index.tolist() == [0.0]


@pytest.mark.parametrize("every", [0, -1, float("nan"), float("inf"), "1", "-1s", "often", True, 1e-8])
def test_a_wrong_interval_is_refused(timeline, every):
    with pytest.raises((TypeError, ValueError), match=f"every.*{every}"):
        timeline.committed(every=every)


@pytest.mark.parametrize("name", ["committed", "log", "status"])
def test_each_way_to_write_half_a_second_is_read_as_that_or_refused(timeline, name):
    frame = getattr(timeline, name)
    right = ["500ms", "0.5 s", "PT0.5S", "0 days, 00:00:00.5", timedelta(seconds=0.5), pd.Timedelta("500ms")]
    right += [np.timedelta64(500, "ms"), np.timedelta64(500_000_000, "ns"), np.float32(0.5), "500,000us"]
    for every in right:
        assert frame(every=every).index[:3].tolist() == [0, 0.5, 1], every
    with warnings.catch_warnings(action="ignore", category=DeprecationWarning):  # numpy 2.5 asks for a unit
        without_unit = np.timedelta64(5)
    for every in ["0,5s", ",5s", "0, 5s", "0 5s", "0.5.0s", "1+2s", "PT0,5S", "0,500s", without_unit]:
        with pytest.raises(ValueError, match="every must be a number of seconds, or a positive duration such as"):
            frame(every=every)


@pytest.mark.parametrize(
    "length", ["500ms", "0,5s", "PT1S", 0.5, 1.0, 2, timedelta(seconds=1), np.timedelta64(1, "ns")]
)
def test_a_time_in_the_place_of_a_switch_is_refused(timeline, length):
    for call in (timeline.committed, timeline.log, lambda second: timeline.log(False, second)):
        with pytest.raises(TypeError, match=r"must be True or False, not .*pass every="):
            call(length)


@pytest.mark.parametrize("switch", [1, 0, 0.0, None, np.True_, np.array(True), "yes", "1", "", ["a"], []])
def test_any_other_value_is_a_switch_as_in_an_if(timeline, switch):
    assert timeline.log(switch, switch).equals(timeline.log(bool(switch), bool(switch)))
    assert timeline.messages(details=switch).columns.equals(timeline.messages(details=bool(switch)).columns)


def test_nanoseconds_of_numpy_are_not_taken_for_seconds(timeline):
    for call in (timeline.last, timeline.until, lambda time: timeline.plot(around=time)):
        with pytest.raises(TypeError, match=r"seconds, not .*timedelta64"):
            call(np.timedelta64(2, "ns"))


@pytest.mark.parametrize(
    "melted",
    [
        lambda frame: frame.reset_index().melt("time"),
        lambda frame: frame.reset_index().melt("time", ["b"], var_name="peer", value_name="committed"),
        lambda frame: frame.diff().melt(ignore_index=False).reset_index(),
        lambda frame: frame.stack().reset_index(),
        lambda frame: frame.iloc[:, ::-1].stack().reset_index(),
    ],
)
def test_a_melted_frame_merges_with_roles(timeline, melted):
    long = melted(timeline.committed()).sort_values("time")
    both = pd.merge_asof(long, timeline.roles(), left_on="time", right_on="start", by="peer")
    assert both["time"].between(both["start"], both["end"]).all()


def test_columns_that_are_no_peers_survive_melting(timeline):
    assert set(timeline.committed().assign(most=1).melt()["peer"]) == {*timeline.peers, "most"}


def test_the_status_of_each_peer_merges_with_roles(timeline):
    status = timeline.status(1)
    for long in (status.stack(future_stack=True), status.role.stack().rename("role")):
        both = pd.merge_asof(long.reset_index(), timeline.roles(), left_on="time", right_on="start", by="peer")
        assert both["role_x"].tolist() == both["role_y"].tolist()


def test_the_peers_of_a_status_are_categories_as_in_other_frames(timeline):
    lag = timeline.status(1).lag
    assert lag.unstack().reset_index()["peer"].dtype == timeline.roles()["peer"].dtype
    assert sorted(lag.iloc[:1].idxmax(axis=1).value_counts().index) == sorted(timeline.peers)
    assert set("peer " + lag.reset_index().melt("time")["peer"]) == {f"peer {name}" for name in timeline.peers}


@pytest.mark.parametrize("name", TIME_AND_PEER)
def test_every_frame_merges_and_resamples(timeline, name):
    frame, (time, peer) = getattr(timeline, name)(), TIME_AND_PEER[name]
    long = timeline.log().reset_index().melt("time").sort_values("time")
    both = pd.merge_asof(frame, long, left_on=time, right_on="time", left_by=peer, right_by="peer")
    assert both["value"].notna().tolist() == frame[peer].notna().tolist()
    assert frame.set_index(pd.to_timedelta(frame[time], unit="s")).resample("1s").size().sum() == len(frame)


class Collector(textbook.Raft):
    """Shows values that Parquet has no type for."""

    shows = ("pair", "mixed", "empty", "huge")
    pair, huge = (1, "x"), 2**70
    empty = property(lambda self: {})

    @property
    def mixed(self):
        return self.leader or self.term


@pytest.fixture(scope="module")
def own_timeline():
    async def main():
        async with Cluster(3, node=Collector) as cluster:
            cluster.client(rate=2)
            cluster.kill(await cluster.when().leader_elected())
            await cluster.clock.advance(1)
            return cluster.timeline

    return groupkit.run(main, seed=3)


def all_frames(timeline):
    for name, method in inspect.getmembers(Timeline, inspect.isfunction):
        if not name.startswith("_") and method.__annotations__.get("return") == "pd.DataFrame":
            yield name, method(timeline)
    yield "details", timeline.messages(details=True).iloc[1:]
    yield "clients", timeline.outages(clients=True)
    yield "lag", timeline.status().lag
    yield "stacked", timeline.status().stack(future_stack=True)


def as_lists(value):
    return list(map(as_lists, value)) if isinstance(value, np.ndarray | tuple | list) else value


def plain_values(frame):
    """Parquet gives lists back as arrays, and has one value for all that are missing."""
    return as_lists(frame.astype(object).where(frame.notna(), None).to_numpy())


@pytest.mark.further
@pytest.mark.sampled(1)
@pytest.mark.parametrize("run", ["timeline", "own_timeline"])
def test_every_frame_comes_back_from_pickle_and_parquet(run, request):
    as_text = {"states": ["pair", "mixed", "empty", "huge"], "details": ["entries_"]}
    if run == "timeline":
        as_text = {"details": ["commands"]}
    frames = dict(all_frames(request.getfixturevalue(run)))
    assert len(frames) > 15
    for name, frame in frames.items():
        stored = pickle.dumps(frame)
        assert b"groupkit.timeline" not in stored and pickle.loads(stored).attrs == frame.attrs
        pd.testing.assert_frame_equal(pickle.loads(stored), frame)

        back = pd.read_parquet(io.BytesIO(frame.to_parquet()))
        frame = frame.copy()
        for column in as_text.get(name, ()):
            frame[column] = frame[column].map(repr, na_action="ignore")
        assert plain_values(back) == plain_values(frame), name
        assert list(back) == list(frame) and back.index.equals(frame.index), name
    for status in frames["status"], frames["lag"], frames["status"].loc[1:].ffill():
        back = pd.read_parquet(io.BytesIO(status.to_parquet()))
        assert list(back) == list(status) and back.columns.names == status.columns.names
        # The names of the peers come back as plain text, which pandas 2 does not call equal to categories.
        pd.testing.assert_frame_equal(back.set_axis(status.columns, axis="columns"), status)


def test_elections_that_are_not_recorded_are_not_shown_as_none(timeline, own_timeline):
    for name in ("elections", "votes", "timers"):
        frame = getattr(own_timeline, name)()
        assert frame.empty and list(frame) == list(getattr(timeline, name)())
        assert "timeline.roles()" in repr(frame) and "recorded only" in frame._repr_html_()
        assert "recorded" not in repr(getattr(timeline.until(0), name)())
    assert "plain (term, command) tuples" in repr(own_timeline.until(0).entries())
    assert "plain (term, command) tuples" not in repr(own_timeline.entries()) + repr(timeline.until(0).entries())
    with pytest.raises(ValueError, match=r"recorded only .* timeline\.roles\(\)"):
        plot.elections(own_timeline)


class Lamport(Node):
    shows = ("time", "seen")

    def __init__(self):
        self.time, self.seen = 7, None


def test_shown_numbers_are_numbers_and_replace_no_column():
    async def main():
        async with Cluster(2, node=Lamport) as cluster:
            await cluster.clock.advance(1)
            return cluster.timeline.states()

    frame = groupkit.run(main)
    assert frame.mean(numeric_only=True).to_dict() == {"time": 0.0, "time_": 7.0}
    assert frame["seen"].tolist() == [None, None]
