"""Folded figures of generated long runs: no change is hidden, and every number on an axis is true."""

import random
import re
from itertools import accumulate, pairwise

import pytest
from matplotlib import pyplot as plt
from matplotlib.text import Text

from groupkit import Cluster, Counter, plot, run
from groupkit.timeline.analysis.flow import Flow
from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.pictures.still import still
from tests.plot.long_runs import long_run

SEEDS = [1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in (0, *range(2, 8)))]


@pytest.fixture(autouse=True)
def close():
    yield
    plt.close("all")


def folds_in(ax):
    return [(start, end) for start, end, _ in ax.xaxis.get_transform().folds.folds]


def gaps_of(timeline):
    """The times without a leader, from the frame."""
    led, gaps, reached = timeline.leadership(), [], 0.0
    for start, end in [*zip(led["start"], led["end"]), (timeline.end, timeline.end)]:
        gaps += [(reached, start)] if start > reached else []
        reached = max(reached, end)
    return gaps


@pytest.mark.parametrize("seed", SEEDS)
def test_no_change_is_folded_and_each_outage_and_fold_says_how_long_it_lasted(seed):
    timeline, calls = long_run(seed)
    ax = timeline.plot(fold=True)
    ax.figure.draw_without_rendering()
    folds, led = folds_in(ax), timeline.leadership()
    changes = [*led["start"], *led["end"], *(time for time, what, _ in calls if what != "write" or seed % 2 == 0)]
    assert len(folds) >= 2 and not [time for time in changes for start, end in folds if start < time < end]
    durations = {}
    for text in ax.artists[0].findobj(Text):
        if match := re.search(r"([\d.]+) s$", text.get_text()):
            box = text.get_window_extent()
            time, _ = ax.transData.inverted().transform(((box.x0 + box.x1) / 2, 0))
            durations[time, box.y0 > ax.bbox.y1] = float(match[1])
    for above, stretches in ((True, [gap for gap in gaps_of(timeline) if gap[1] - gap[0] > 1.5]), (False, folds)):
        for start, end in stretches:
            said = [seconds for (time, up), seconds in durations.items() if up == above and start < time < end]
            assert pytest.approx(end - start, abs=0.051 if end - start < 10 else 0.51) in said
    for axis in (ax.xaxis, ax.yaxis):
        ticks = [float(label.get_text().removesuffix(" s")) for label in axis.get_ticklabels()]
        assert len(ticks) > 2 and ticks == pytest.approx(list(axis.get_ticklocs()))
    times, indexes = ax.lines[0].get_data()
    committed = timeline.committed(corners=False).max(axis=1).cummax()
    assert list(indexes) == list(committed.asof(times))
    saved = still(timeline)
    assert ">folded<" in saved
    assert all(f"{end - start:.1f} s<" in saved for start, end in gaps_of(timeline) if 1.5 < end - start < 99)


def test_a_steady_client_has_about_one_slope_inside_and_outside_the_folds():
    timeline, _ = long_run(1)
    ax = timeline.plot()
    committed = timeline.committed(corners=False).max(axis=1).cummax()

    def slope(*times):
        (left, bottom), (right, top) = ax.transData.transform([(time, committed.asof(time)) for time in times])
        return (top - bottom) / (right - left)

    start, end = folds_in(ax)[0]
    assert 0.4 < slope(end, end + 1) / slope(start, end) < 2.5


def test_by_default_only_a_new_figure_folds_and_only_if_it_would_hide_an_outage():
    async def main():
        async with Cluster(3, machine=Counter, seed=1) as cluster:
            await cluster.clock.advance(100)
            cluster.kill(cluster.leader())
            await cluster.clock.advance(100)
            return cluster.timeline

    timeline = run(main)
    folded = [timeline.plot(), timeline.plot(ax=plt.figure(), fold=True), plot.roles(timeline)]
    folded.append(timeline.plot(end=90, fold=True))
    linear = [timeline.plot(fold=False), timeline.plot(ax=plt.subplots()[1]), timeline.plot(end=90)]
    linear += [timeline.plot(around=100), timeline.plot(start=90, end=110)]
    assert [ax.get_xscale() for ax in folded + linear] == ["folded"] * 4 + ["linear"] * 5
    assert folded[0].get_xlim() == linear[0].get_xlim() == (0, 200)
    with pytest.raises(TypeError, match=r"fold is True, False, or None .*, not 'yes'"):
        timeline.plot(fold="yes")


@pytest.mark.parametrize("seed", range(12))
def test_the_flow_changes_where_a_load_begins_ends_or_changes_its_rate_and_nowhere_else(seed):
    draw = random.Random(seed)
    every = draw.choice([0.01, 0.2, 5.0])
    count = max(150, int(10 / every))

    def load(mean):
        return [mean * (draw.uniform(0.1, 1.9) if seed % 2 else 1) for _ in range(count)]

    phases = [[900.0], [900.0], load(every), load(every * draw.choice([5, 1 / 5])), [900.0], load(every)]
    times = [0.0, *accumulate(gap for phase in phases for gap in phase)]
    truth = [0, *accumulate(map(len, phases))]  # numbers of commits
    line = Steps([0.0], [0])
    growing = Flow(line, 1.0)
    for index, (time, later) in enumerate(pairwise([*times[1:], times[-1] + 900]), 1):
        line.put(time, index)
        if index % 50 == 0:
            growing.changes(later)
    found = [times.index(time) for time in growing.changes(times[-1] + 900)]
    assert found == [times.index(time) for time in Flow(line, 1.0).changes(times[-1] + 900)]
    assert all(min(abs(one - other) for other in truth) <= count / 10 for one in found)
    assert all(min(abs(one - other) for other in found) <= count / 10 for one in truth)
    assert {1, 2, truth[4], truth[5], truth[6]} <= set(found)
