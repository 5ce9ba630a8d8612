"""Tests that the timeline's DataFrames support common pandas operations: resampling, melting, merging and storing.

Most results are compared with another DataFrame of the same run.
"""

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
def test_resampling_with_pandas_gives_the_same_values_as_the_every_argument(timeline, name, convert):
    frame = getattr(timeline, name)()
    frame.index = convert(frame.index, unit="s")
    sampled = getattr(timeline, name)(every=0.25)
    assert frame.resample("250ms").ffill().to_numpy().tolist() == sampled.to_numpy().tolist()
    assert sampled.iloc[-1].max() >= 3


@pytest.mark.parametrize("corners", [True, False])
@pytest.mark.parametrize("late", [0.0, 36_000.0, 1e8])
def test_simultaneous_commit_changes_have_distinct_timedeltas_in_the_index(story, corners, late):
    s = story("ab").at(late + 0.1).committed(5, "a")
    s.at(late + 0.3).committed(2, "a").committed(7, "a").at(late + 0.1 + 0.2).committed(1, "b").at(late + 1)
    frame = s.timeline.committed(corners)
    assert pd.to_timedelta(frame.index, unit="s").is_unique and frame.index.is_monotonic_increasing
    assert frame["a"].unique().tolist() == [0, 5, 2, 7]


def test_every_argument_samples_the_values_at_multiples_of_the_interval(story):
    timeline = story("a").at(0.1 + 0.2).committed(2, "a").at(0.45).committed(3, "a").timeline
    assert timeline.committed(every=0.1)["a"].to_dict() == {0.0: 0, 0.1: 0, 0.2: 0, 0.3: 2, 0.4: 2}
    assert timeline.committed(every=60).index.tolist() == [0.0]


@pytest.mark.further(main=5)
@pytest.mark.parametrize("every", [0, -1, float("nan"), float("inf"), "1", "-1s", "often", True, 1e-8])
def test_every_argument_rejects_an_invalid_interval(timeline, every):
    with pytest.raises((TypeError, ValueError), match=f"every.*{every}"):
        timeline.committed(every=every)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("name", ["committed", "log", "status"])
def test_every_argument_accepts_unambiguous_spellings_of_half_a_second_and_rejects_the_rest(timeline, name):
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
def test_duration_passed_for_a_boolean_argument_is_rejected_with_a_hint_to_use_every(timeline, length):
    for call in (timeline.committed, timeline.log, lambda second: timeline.log(False, second)):
        with pytest.raises(TypeError, match=r"must be True or False, not .*pass every="):
            call(length)


@pytest.mark.further(main=2)
@pytest.mark.parametrize("switch", [1, 0, 0.0, None, np.True_, np.array(True), "yes", "1", "", ["a"], []])
def test_boolean_arguments_of_dataframe_methods_use_the_truth_value_of_other_objects(timeline, switch):
    assert timeline.log(switch, switch).equals(timeline.log(bool(switch), bool(switch)))
    assert timeline.messages(details=switch).columns.equals(timeline.messages(details=bool(switch)).columns)


def test_timeline_last_until_and_plot_reject_a_numpy_timedelta_instead_of_reading_it_as_seconds(timeline):
    for call in (timeline.last, timeline.until, lambda time: timeline.plot(around=time)):
        with pytest.raises(TypeError, match=r"seconds, not .*timedelta64"):
            call(np.timedelta64(2, "ns"))


@pytest.mark.further(main=1)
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
def test_melted_committed_dataframe_merges_with_roles(timeline, melted):
    long = melted(timeline.committed()).sort_values("time")
    both = pd.merge_asof(long, timeline.roles(), left_on="time", right_on="start", by="peer")
    assert both["time"].between(both["start"], both["end"]).all()


def test_column_that_a_user_adds_to_the_committed_dataframe_survives_melt(timeline):
    assert set(timeline.committed().assign(most=1).melt()["peer"]) == {*timeline.peers, "most"}


def test_stacked_status_dataframe_merges_with_roles(timeline):
    status = timeline.status(1)
    for long in (status.stack(future_stack=True), status.role.stack().rename("role")):
        both = pd.merge_asof(long.reset_index(), timeline.roles(), left_on="time", right_on="start", by="peer")
        assert both["role_x"].tolist() == both["role_y"].tolist()


def test_peer_level_of_status_has_the_same_categorical_dtype_as_in_other_dataframes(timeline):
    lag = timeline.status(1).lag
    assert lag.unstack().reset_index()["peer"].dtype == timeline.roles()["peer"].dtype
    assert sorted(lag.iloc[:1].idxmax(axis=1).value_counts().index) == sorted(timeline.peers)
    assert set("peer " + lag.reset_index().melt("time")["peer"]) == {f"peer {name}" for name in timeline.peers}


@pytest.mark.further(main=2)
@pytest.mark.parametrize("name", TIME_AND_PEER)
def test_every_dataframe_supports_merge_asof_and_resample(timeline, name):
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
        if name not in ("_frame", "values") and method.__annotations__.get("return") == "pd.DataFrame":
            yield name, method(timeline)
    yield "details", timeline.messages(details=True).iloc[1:]
    yield "clients", timeline.outages(clients=True)
    yield "lag", timeline.status().lag
    yield "stacked", timeline.status().stack(future_stack=True)


def as_lists(value):
    return list(map(as_lists, value)) if isinstance(value, np.ndarray | tuple | list) else value


def plain_values(frame):
    """Returns the values in a comparable form. Parquet returns lists as arrays, and has only one missing value."""
    return as_lists(frame.astype(object).where(frame.notna(), None).to_numpy())


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("run", ["timeline", "own_timeline"])
def test_every_dataframe_survives_a_round_trip_through_pickle_and_parquet(run, request):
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
        # The names of the peers come back as plain text, rather than as categories.
        pd.testing.assert_frame_equal(back.set_axis(status.columns, axis="columns"), status)


def test_empty_dataframes_of_a_custom_protocol_explain_what_is_not_recorded(timeline, own_timeline):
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


def test_shown_attributes_keep_numeric_dtypes_and_do_not_overwrite_the_time_column():
    async def main():
        async with Cluster(2, node=Lamport) as cluster:
            await cluster.clock.advance(1)
            return cluster.timeline.states()

    frame = groupkit.run(main)
    assert frame.mean(numeric_only=True).to_dict() == {"time": 0.0, "time_": 7.0}
    assert frame["seen"].tolist() == [None, None]
