"""Tests the chart in static images and pages, and its summary sentence. Outages are compared with ``outages()``."""

import asyncio
from itertools import combinations
from xml.etree import ElementTree

import pytest

from groupkit import Cluster, Counter, fork, run
from groupkit.pictures.figure.canvas import Box
from groupkit.pictures.figure.layout import ROW
from groupkit.pictures.page.json_data import whole_run
from groupkit.pictures.shapes import Area, Label
from groupkit.pictures.static import still
from groupkit.pictures.svg import text_width
from groupkit.timeline.content import chart as content
from groupkit.timeline.content.bands import bands_of, sentence_of
from groupkit.timeline.content.headline import headline_of
from groupkit.timeline.content.times import duration_text
from tests.page import Page
from tests.plot.drawn import figure_shapes, labels, spans


def stormy(seed):
    """Return a run with a quiet start, a period of random faults, and a leader crash near the end."""

    async def main():
        async with Cluster(3 + seed % 3, machine=Counter, quorum="bonded" if seed % 4 == 3 else "members") as cluster:
            cluster.client(every=1)
            await cluster.clock.advance(30.1)
            cluster.random_faults(seed)
            await cluster.clock.advance(20 + 10 * seed)
            cluster.recover()
            await cluster.clock.advance(20.3)
            cluster.kill(cluster.leader())
            await cluster.clock.advance(0.7 + 4 * (seed % 2))
            return cluster.timeline.until(cluster.clock.now)

    return run(main, seed=seed)


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(8))
def test_labels_of_a_static_chart_do_not_overlap(seed):
    timeline = stormy(seed)
    for view in (0, timeline.end, 410, 220), (0, timeline.end, 890, 360), (31.3, 47.1, 295, 160):
        boxes = []
        for label in (shape for shape in figure_shapes(timeline, *view) if isinstance(shape, Label)):
            width = text_width(label.text, label.size)
            left = label.x - width * {"left": 0, "center": 0.5, "right": 1}[label.align]
            boxes.append((label.text, Box(left, label.y - 5, left + width, label.y + 5)))
        assert [(a, b) for (a, one), (b, other) in combinations(boxes, 2) if one.touches(other)] == []


@pytest.mark.parametrize("after", [0, 8])
def test_static_chart_draws_a_leader_stalled_by_a_slow_disk_as_pale_during_the_outage(after):
    async def main():
        async with Cluster(3, machine=Counter) as cluster:
            leader = await cluster.when().leader_elected()
            cluster.kill(min(set(cluster.timeline.peers) - {leader}))
            cluster.client(every=1)
            await cluster.clock.advance(5)
            cluster.slow_disk(leader, 3)
            await cluster.clock.advance(3.3)
            cluster.mend_disk(leader)
            await cluster.clock.advance(after)
            return cluster.timeline.until(cluster.clock.now)

    timeline = run(main, seed=12)
    (outage,) = timeline.outages().itertuples()
    shapes = figure_shapes(timeline, width=100 * timeline.end)  # a pixel is 10 ms
    bars = [shape for shape in shapes if isinstance(shape, Area) and max(y for _, y in shape.points) <= 2 * ROW]
    edges = [x / 100 for bar in spans(bars, "leader", 1) for x in bar]
    assert [left / 100 for left, _ in spans(bars, "leader", 0.35)] == pytest.approx([outage.start], abs=0.001)
    assert edges[1:] == pytest.approx([outage.start, *([outage.end, timeline.end] if after else [])], abs=0.011)


@pytest.mark.parametrize("loses_a_write", [False, True])
def test_short_leadership_transfer_is_drawn_as_an_outage_only_if_a_write_failed(loses_a_write):
    async def main():
        async with Cluster(3, machine=Counter) as cluster:
            group = cluster[await cluster.when().leader_elected()].group
            await cluster.clock.advance(3)
            target = min(set(cluster.timeline.peers) - {cluster.leader()})
            moved = group.transfer_leadership(target)
            while cluster.leader():
                await cluster.clock.advance(0.001)
            await cluster.clock.advance(0.001)
            write = group.execute(Counter.Increment(1), timeout=0.0001 if loses_a_write else None)
            await asyncio.gather(write, return_exceptions=True)
            await moved
            await cluster.clock.advance(5)
            return target, cluster.timeline

    target, timeline = run(main, seed=1)
    assert timeline.outages().reason.tolist() == ["transfer"]
    shapes = figure_shapes(timeline)
    assert bool(spans(shapes, "band")) == loses_a_write
    assert bool(content.content_of(timeline, 0, timeline.end).outages) == loses_a_write
    assert any(getattr(shape, "text", "") == f"planned transfer to {target}" for shape in shapes)
    line = sentence_of(timeline, bands_of(timeline))[0].text
    assert (line == "No outage so far, apart from 1 handover in which no write failed") != loses_a_write


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(8))
def test_outage_bands_match_the_outages_dataframe_and_the_longest_is_labelled(seed):
    timeline = stormy(seed)
    outages, bands = timeline.outages(), bands_of(timeline)
    red = [(band.start, band.end, band.why) for band in bands if band.style == "outage"]
    assert red == list(zip(outages.start, outages.end, outages.why))
    lines = [clause.text for clause in sentence_of(timeline, bands)]
    last, longest = outages.iloc[-1], outages.loc[outages.duration.idxmax()]
    worst = last if last.open else longest
    if not (timeline.commands().outcome == "reverted").any():
        assert duration_text(worst.duration) in lines[0] and lines[0].endswith(worst.why)
    texts = labels(figure_shapes(timeline, width=296, height=260))
    assert any(text.endswith(duration_text(longest.duration)) for text in texts)
    assert any(" down" in text for text in texts), "no burst hides a fault that lasts"
    picture = ["".join(text.itertext()) for text in ElementTree.fromstring(still(timeline)).findall("{*}text")]
    assert headline_of(timeline).texts[0] in picture


def test_static_image_labels_the_peers_that_are_behind():
    async def main():
        async with Cluster(5, machine=Counter, seed=7) as cluster:
            cluster.client(peer="c")
            await cluster.clock.advance(5)
            cluster.partition({"a", "b"})
            await cluster.clock.advance(10)
            return cluster.timeline

    assert ">a, b behind<" in still(run(main))


@pytest.mark.further
def test_chart_of_a_fork_draws_the_original_commits_but_not_the_original_outage(monkeypatch):
    monkeypatch.setattr(content, "EXACT_STEPS", (10, 30))
    monkeypatch.setattr(content, "ORIGINAL_SAMPLES", 10)

    async def main():
        async with Cluster(3, machine=Counter, seed=1) as cluster:
            cluster.client(every=0.5)
            await cluster.clock.advance(50)
            cluster.kill(cluster.leader())
            await cluster.clock.advance(50)
        other = fork(cluster.timeline, without="all")
        await other.clock.advance(40)
        return cluster.timeline, other.timeline

    original, other = run(main)
    times, committed = [step / 4 for step in range(40, 400)], original.committed(corners=False).max(axis=1).cummax()
    page = Page({**whole_run(other), "original": times, "chart": [0, other.end, 400, 160]})
    for time, index in zip(times, page.original):
        assert abs(index - committed.asof(time)) <= (0 if 47 < time < 59 else 2), time
    assert page.bands == [] and page.sentence == [["No outage so far", None]]
    assert any(shape.get("dashed") for shape in page.shapes)
    assert any(shape.get("text") == "Original" for shape in page.shapes)
