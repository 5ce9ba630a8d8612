"""Tests that a live page plots the whole run, even after a reload, from an outline whose size is bounded.

The expected commit indexes come from ``Timeline.committed()``.
"""

import json
from itertools import groupby

import pytest

import groupkit
from groupkit import Cluster, Counter
from groupkit.pictures.page import outline
from groupkit_widgets.dashboard import updates
from tests.page import Page


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in (1, 2))])
def test_dashboard_of_a_long_run_keeps_old_elections_and_approximate_commit_indexes_in_bounded_space(seed, monkeypatch):
    monkeypatch.setattr(updates, "ROWS_AT_START", 100)
    monkeypatch.setattr(outline, "SAMPLES", 24)  # Sample this 120 s run as coarsely as a run of an hour.

    async def main():
        async with Cluster(3, machine=Counter, seed=seed) as cluster:
            cluster.client(every=0.5)
            writer = updates.FrameWriter(cluster, says=False, messages=False)
            page, sizes = Page(writer.full(cluster)), []
            for turn in range(6):
                await cluster.clock.advance(20)
                if turn == 1:
                    cluster.kill(cluster.leader())
                page.take({**writer.delta(cluster), "indexes": times})
                frame = updates.FrameWriter(cluster, says=False, messages=False).full(cluster)
                sizes.append(len(json.dumps(frame["outline"])))
            return cluster.timeline, page, Page({**frame, "indexes": times}), frame["since"], sizes

    times = [step / 10 for step in range(1200)]
    timeline, page, reloaded, since, sizes = groupkit.run(main)
    assert since > 100 and sizes[-1] < 1.2 * sizes[2]
    committed = timeline.committed(corners=False).max(axis=1).cummax()
    for one in (page, reloaded):
        assert one.first == 0 and len(one.led) == 2
        wrong = {time: abs(index - committed.asof(time)) for time, index in zip(times, one.indexes) if time > 6}
        assert max(wrong.values()) <= 2 and max(wrong[time] for time in wrong if 38 < time < 48) <= 1
        levels = [[time for time, _ in level] for _, level in groupby(zip(times, one.indexes), lambda pair: pair[1])]
        plateaus = [level[0] for level in levels if level[-1] - level[0] > 1.5 and level[0] > 6]
        assert len(plateaus) == 1 and 39 < plateaus[0] < 41, "the line is level only during the election"
