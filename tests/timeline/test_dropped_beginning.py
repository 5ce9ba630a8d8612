"""Tests that a run whose beginning was dropped refuses incomplete answers, and that the suggested call works.

The expected DataFrames come from an identical run that has kept everything.
"""

import re

import pandas as pd
import pytest

from groupkit import Cluster, Counter, replay, run
from groupkit.timeline.wrong_calls import FRAMES


def long_run(keep_rows=10**6, keep_messages=10**6):
    async def main():
        async with Cluster(3, machine=Counter, seed=7) as cluster:
            cluster.recorder.keep_rows, cluster.recorder.keep_messages = keep_rows, keep_messages
            cluster.client(rate=5)
            for _ in range(3):
                await cluster.clock.advance(5)
                cluster.kill(cluster.leader())
                await cluster.clock.advance(5)
                cluster.recover()
            cluster.recorder.trim()
        return cluster.timeline

    return run(main)


@pytest.fixture(scope="module")
def whole():
    return long_run()


@pytest.fixture(scope="module")
def trimmed():
    return long_run(keep_rows=1000, keep_messages=600)


def suggested_call(call):
    with pytest.raises(ValueError, match="the recorder has dropped") as error:
        call()
    return re.search(r"(timeline\.between|replay)\S+( until=\S+)?", str(error.value))[0]


@pytest.mark.parametrize("name", [name for name in FRAMES if name != "values"])
def test_dataframe_is_refused_with_a_call_that_works(whole, trimmed, name):
    for timeline in (trimmed, trimmed.between(0, 29), trimmed.until(29), trimmed.last(1000)):
        code = suggested_call(getattr(timeline, name))
        assert isinstance(eval(code, {"timeline": timeline}), pd.DataFrame)

    if name in ("outages", "faults", "messages"):
        code = suggested_call(getattr(trimmed, name))
        kept, expected = (eval(code, {"timeline": timeline}) for timeline in (trimmed, whole))
        time = "sent" if name == "messages" else "start"
        assert kept[time].tolist() == expected[time].tolist() != []


def test_violations_are_refused_with_a_call_that_works(trimmed):
    assert eval(suggested_call(lambda: trimmed.violations), {"timeline": trimmed}) == []


@pytest.mark.parametrize("select", [lambda timeline: timeline.until(9), lambda timeline: timeline.between(2, 9)])
def test_period_that_was_dropped_is_refused_with_a_replay_that_has_it(whole, trimmed, select):
    async def main():
        return eval(suggested_call(lambda: select(trimmed)), {"timeline": trimmed, "replay": replay}).outages()

    pd.testing.assert_frame_equal(run(main), whole.until(9).outages())


def test_dropped_messages_affect_only_the_dataframes_of_messages_and_timers(whole):
    timeline = long_run(keep_messages=200)
    pd.testing.assert_frame_equal(timeline.outages(), whole.outages())
    pd.testing.assert_frame_equal(timeline.between(4).faults(), whole.between(4).faults())
    for frame in (timeline.messages, timeline.timers, timeline.between(4).messages):
        assert len(eval(suggested_call(frame), {"timeline": timeline}))


def test_run_that_cannot_be_replayed_is_told_to_keep_more_rows(trimmed, monkeypatch):
    monkeypatch.setitem(trimmed.meta, "cluster", False)
    with pytest.raises(ValueError, match=r"nothing is known up to 1 s: increase recorder\.keep_rows before the run$"):
        trimmed.until(1)


def test_time_before_an_excerpt_is_clipped_rather_than_refused(trimmed):
    assert trimmed.between(28).until(3).end == trimmed.between(28).between(1, 3).end == 28
