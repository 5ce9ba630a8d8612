"""Tests the layout of the chart of ``TimelinePlot``, which draws the peers' rows above the commit curve.

The page's JavaScript computes the shapes. They are compared with the requested size, and with the separate leadership
and commit plots of the same run.
"""

import random
from functools import cache

import pytest

from groupkit import Cluster, Counter, run
from tests.page import Page
from tests.seeds import seeds
from tests.widgets.dashboard.plot_shapes import (
    GUTTER,
    Restless,
    cause_something,
    check_labels,
    cut_off,
    frame_of,
    left_of,
    texts_of,
)

WIDTH, HEIGHT = 499, 350  # The space for the chart on a laptop, beside the panel and below the heading.


def drawn(frame, start=0, end=None, width=WIDTH, overview=None, show="both", height=HEIGHT):
    options = {"show": show, "height": height}
    return Page({**frame, "plots": [start, end or frame["t"], width, overview, end is not None, options]})


@cache
def failover():
    """Returns the update for a run with a leader crash at 6 s and a partition from 15 s to 26 s."""

    async def main():
        cluster = Cluster(5, machine=Counter, seed=7)
        cluster.client()
        await cluster.clock.advance(6)
        cluster.kill(cluster.leader())
        await cluster.clock.advance(6)
        cluster.recover()
        await cluster.clock.advance(3)
        cut_off(cluster, {cluster.leader(), "b"})
        await cluster.clock.advance(11)
        cluster.heal()
        await cluster.clock.advance(4)
        return frame_of(cluster)

    return run(main)


def labels_between(shapes, top, bottom):
    return sorted((shape["x"], shape["text"]) for shape in shapes if top < shape.get("y", 0) < bottom)


def curve_of(chart):
    lines = [shape for shape in chart["shapes"] if shape.get("width") == 2.5 and shape["points"][0][1] < chart["axis"]]
    return [point for line in lines for point in line["points"]]


def bands_of(shapes, axis):
    bands = [shape for shape in shapes if shape["colour"] in ("band", "red") and shape.get("opacity") == 0.1]
    return [band["points"] for band in bands if band["radii"] and band["points"][0][1] < axis]


def check_layout(chart, width):
    check_labels(chart["shapes"])
    for shape in chart["shapes"]:
        heights = [y for _, y in shape["points"]] if "points" in shape else [shape["y"] - 5, shape["y"] + 5]
        assert min(heights) >= 0 and max(heights) <= chart["height"], shape
        assert "text" not in shape or left_of(shape) < width


@pytest.mark.further
def test_timeline_chart_of_five_peers_fits_a_laptop_screen_and_keeps_all_row_labels():
    page = drawn(failover(), 13, 28)
    chart = page.combined
    assert chart["height"] == HEIGHT
    check_layout(chart, WIDTH)

    in_rows = [shape for shape, names in zip(chart["shapes"], chart["named"]) if names]
    alone = drawn(failover(), 13, 28, show="leadership").combined
    in_rows_alone = [shape for shape, names in zip(alone["shapes"], alone["named"]) if names]
    assert labels_between(in_rows, 0, HEIGHT) == labels_between(in_rows_alone, 0, HEIGHT)
    assert {"times", "out", "cut off"} <= set(texts_of(in_rows))
    assert [names for shape, names in zip(chart["shapes"], chart["named"]) if shape.get("size") == 12] == [
        [name] for name in "abcde"
    ]
    assert min(y for _, y in curve_of(chart)) > max(shape["y"] for shape in in_rows)
    assert {"Commits", "Client stuck"} <= set(texts_of(chart["shapes"]))
    assert texts_of(chart["shapes"]).count("20 s") == 1


@pytest.mark.further
def test_timeline_chart_draws_each_outage_as_one_band_across_the_rows_and_the_curve():
    page = drawn(failover())
    chart = page.combined
    assert chart["height"] == HEIGHT
    bands = bands_of(chart["shapes"], chart["axis"])
    assert [(band[0][1], band[2][1]) for band in bands] == [(chart["top"] - 4, chart["bottom"])] * 2
    assert [band[0][0] for band in bands] == [band[0][0] for band in bands_of(page.commit_plot, 270)]


@pytest.mark.further
@pytest.mark.parametrize("show", ["both", "leadership", "commits"])
def test_timeline_chart_has_the_requested_height_and_grows_only_if_that_is_too_small(show):
    least = drawn(failover(), show=show, height=0).combined
    assert 150 < least["height"] <= HEIGHT
    for height in least["height"] - 1, least["height"], 500, 777:
        chart = drawn(failover(), show=show, height=height).combined
        assert chart["height"] == max(height, least["height"])
        assert bool(curve_of(chart)) == (show != "leadership")
        assert any(chart["named"]) == (show != "commits")
        check_layout(chart, WIDTH)


@pytest.mark.further
def test_timeline_chart_keeps_its_axis_in_place_when_lanes_and_symbols_leave_the_window():
    page = drawn(failover())
    before = page.combined
    page.take({**failover(), "plots": [28, 30, WIDTH, None, True, {"show": "both", "height": HEIGHT}]})
    assert (page.combined["bottom"], page.combined["axis"]) == (before["bottom"], before["axis"])
    assert drawn(failover(), 28, 30).combined["bottom"] > before["bottom"], "a new chart has fewer lanes"


@pytest.mark.further
def test_timeline_chart_of_a_future_window_shows_only_the_axes_and_the_peer_names():
    shapes = drawn(failover(), 60, 70).combined["shapes"]
    assert set(texts_of(shapes)) == {*"abcde", "Commits", *(f"{time} s" for time in range(60, 71, 2))}
    assert not [shape for shape in shapes if shape["kind"] == "area"]


@pytest.mark.further
def test_timeline_chart_ends_its_term_bars_at_the_present_if_the_window_extends_into_the_future():
    chart = drawn(failover(), 20, 40).combined
    now = GUTTER + (WIDTH - 3 - GUTTER) / 2
    bars = [shape for shape in chart["shapes"] if shape["colour"].startswith("term") and "points" in shape]
    assert max(x for bar in bars for x, y in bar["points"] if y < chart["axis"]) == pytest.approx(now, abs=3)


@pytest.mark.further
def test_timeline_chart_omits_the_commit_curve_for_a_protocol_without_commits():
    async def main():
        cluster = Cluster(2, node=Restless)
        await cluster.clock.advance(0.35)
        return frame_of(cluster)

    chart = drawn(run(main, seed=1)).combined
    assert chart["height"] == HEIGHT and "busy" in texts_of(chart["shapes"])
    assert not {"Commits", "committed"} & set(texts_of(chart["shapes"]))


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(6))
def test_timeline_chart_labels_do_not_overlap_in_random_windows_of_generated_runs(seed):
    draw = random.Random(seed)

    async def main():
        cluster, frozen = Cluster([5, 3, 25][seed % 3], machine=Counter), set()
        cluster.client(every=0.5)
        for _ in range(3 if seed % 3 == 2 else 8):
            await cluster.clock.advance(draw.choice([1, 3, 5]))
            cause_something(cluster, draw, frozen)
        await cluster.clock.advance(3)
        return frame_of(cluster)

    frame = run(main, seed=seed)
    for show in ["both"] * 6 + ["leadership", "commits"]:
        start, width = draw.uniform(0, frame["t"]), draw.choice([400, WIDTH, 900])
        chart = drawn(frame, start, start + draw.uniform(1, 30), width, show=show).combined
        check_layout(chart, width)


@pytest.mark.slow
def test_timeline_chart_summarises_a_crowded_run_but_draws_the_curve_in_a_short_window():
    async def main():
        cluster = Cluster(5, machine=Counter)
        cluster.random_faults(1)
        await cluster.clock.advance(150)
        return frame_of(cluster)

    frame = run(main, seed=1)
    page = drawn(frame, overview=0, height=420)
    words = {text for shapes in page.summaries for text in texts_of(shapes) if not text.isdigit()}
    assert words <= set(texts_of(page.combined["shapes"]))
    assert page.combined["height"] == 420
    check_layout(page.combined, WIDTH)

    window = drawn(frame, 100, 115, overview=0).combined
    assert curve_of(window)
    check_layout(window, WIDTH)
