"""The chart of pages and still pictures, and the sentence below it."""

import asyncio
from itertools import combinations
from xml.etree import ElementTree

import pytest

from groupkit import Cluster, Counter, Rules, fork, run
from groupkit.timeline.figure import content
from groupkit.timeline.figure.shapes import Label, Scale, duration_text
from groupkit.timeline.pictures.bands import bands_of, sentence_of
from groupkit.timeline.pictures.chart import SIZE, Chart
from groupkit.timeline.pictures.json_data import whole_run
from groupkit.timeline.pictures.still import still
from tests.page import Page


def measure(text, size):
    return 0.6 * size * len(text)


def flat(value):
    return [part for item in value for part in flat(item)] if isinstance(value, list | tuple) else [value]


def stormy(seed):
    """A calm beginning, a storm, and a dead leader at the end."""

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


def shapes_of(timeline, start, end, width, height):
    whole = content.content_of(timeline, 0, timeline.end)
    chart = Chart(whole, bands_of(timeline), Scale(start, end, 0, width), height, measure)
    return [*chart.shapes(), *chart.commit_line(whole.commits)]


@pytest.mark.sampled(2)
@pytest.mark.parametrize("seed", range(8))
def test_a_page_draws_the_same_shapes_and_no_labels_touch(seed):
    timeline = stormy(seed)
    frame = whole_run(timeline)
    for view in (0, frame["t"], 410, 150), (0, frame["t"], 890, 260), (31.3, 47.1, 295, 120):
        shapes, theirs = shapes_of(timeline, *view), Page({**frame, "chart": view}).shapes
        for shape, other in zip(shapes, theirs, strict=True):
            assert flat([other.get(name) for name in shape._fields]) == pytest.approx(flat(shape), abs=0.01), shape
        labels = [shape for shape in shapes if isinstance(shape, Label) and shape.align == "center"]
        for a, b in combinations(labels, 2):
            assert abs(a.y - b.y) >= SIZE or abs(a.x - b.x) >= measure(a.text + b.text, SIZE) / 2, (a, b)


@pytest.mark.parametrize("after", [0, 8])
def test_the_bar_of_a_silent_leader_is_pale_from_the_start_of_the_outage(after):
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
    view = 0, timeline.end, 100 * timeline.end, 150  # a pixel is 10 ms
    in_python = [shape._asdict() for shape in shapes_of(timeline, *view)]
    for shapes in in_python, Page({**whole_run(timeline), "chart": view}).shapes:
        bars = [shape for shape in shapes if shape["colour"].startswith("term")]
        xs = {opacity: [flat(bar["points"])[::2] for bar in bars if bar["opacity"] == opacity] for opacity in (1, 0.25)}
        edges = [x / 100 for bar in xs[1] for x in (min(bar), max(bar))]
        assert [min(bar) / 100 for bar in xs[0.25]] == pytest.approx([outage.start], abs=0.001)
        next_leader = [outage.end, timeline.end] if after else []
        assert edges[1:] == pytest.approx([outage.start, *next_leader], abs=0.001)


def test_a_second_peer_that_believes_it_leads_is_in_the_chart_and_in_the_health_line():
    async def main():
        async with Cluster(5, machine=Counter, rules=Rules().without("check_quorum")) as cluster:
            old = await cluster.when().leader_elected()
            await cluster.clock.advance(3)
            cluster.isolate(old)
            await cluster.clock.advance(20)
            return old, cluster.leader(), cluster.timeline

    old, new, timeline = run(main, seed=1)
    page = Page({**whole_run(timeline), "chart": (0, timeline.end, 520, 160)})
    rows = {shape["text"]: shape["y"] for shape in page.shapes if " leads " in shape.get("text", "")}
    (second,) = (y for text, y in rows.items() if text.startswith(f"{new} leads"))
    assert rows[f"{old} leads term 1 without a majority"] != second
    assert page.health["rests"][-1] == f"{old} still believes it leads"


@pytest.mark.parametrize("loses_a_write", [False, True])
def test_a_short_transfer_is_red_only_if_a_write_failed(loses_a_write):
    async def main():
        async with Cluster(3, machine=Counter) as cluster:
            group = cluster[await cluster.when().leader_elected()].group
            await cluster.clock.advance(3)
            target = min(set(cluster.timeline.peers) - {cluster.leader()})
            moved = group.transfer_leadership(target)
            await cluster.when().leader_changed()
            await moved
            write = group.execute(Counter.Increment(1), timeout=0.0001 if loses_a_write else None)
            await asyncio.gather(write, return_exceptions=True)
            await cluster.clock.advance(5)
            return target, cluster.timeline

    target, timeline = run(main, seed=1)
    assert timeline.outages().reason.tolist() == ["transfer"]
    shapes = shapes_of(timeline, 0, timeline.end, 520, 160)
    assert any(shape.colour == "red" for shape in shapes) == loses_a_write
    assert bool(content.content_of(timeline, 0, timeline.end).outages) == loses_a_write
    assert any(getattr(shape, "text", "") == f"planned transfer to {target}" for shape in shapes)
    line = sentence_of(timeline, bands_of(timeline))[0].text
    assert (line == "No outage so far, apart from 1 planned transfer in which no write failed") != loses_a_write


@pytest.mark.sampled(2)
@pytest.mark.parametrize("seed", range(8))
def test_red_bands_are_the_rows_of_outages_and_the_longest_can_be_read(seed):
    timeline = stormy(seed)
    outages, bands = timeline.outages(), bands_of(timeline)
    red = [(band.start, band.end, band.why) for band in bands if band.style == "outage"]
    assert red == list(zip(outages.start, outages.end, outages.why))
    lines = [clause.text for clause in sentence_of(timeline, bands)]
    last, longest = outages.iloc[-1], outages.loc[outages.duration.idxmax()]
    worst = last if last.open else longest
    if not (timeline.commands().outcome == "reverted").any():
        assert duration_text(worst.duration) in lines[0] and lines[0].endswith(worst.why)
    labels = [shape.text for shape in shapes_of(timeline, 0, timeline.end, 296, 130) if isinstance(shape, Label)]
    assert f"outage {duration_text(longest.duration)}" in labels
    assert any(" down " in label for label in labels), "no burst hides a fault that lasts"
    picture = "".join(ElementTree.fromstring(still(timeline)).itertext())
    assert all(line[:100] in picture for line in lines)


def test_a_close_up_has_an_index_axis_and_the_peers_that_are_behind():
    async def main():
        async with Cluster(5, machine=Counter, seed=7) as cluster:
            cluster.client(peer="c")
            await cluster.clock.advance(5)
            cluster.partition({"a", "b"})
            await cluster.clock.advance(10)
            return cluster.timeline

    timeline = run(main)
    frame = whole_run(timeline)
    for detailed in False, True:
        texts = {shape.get("text") for shape in Page({**frame, "chart": [3, 15, 400, 160, detailed]}).shapes}
        assert ({"index", "a, b behind"} <= texts) == detailed and ("commits" in texts) != detailed
        assert (">index<" in still(timeline, details=detailed)) == detailed
        assert any(text and text.startswith("split a b | c d e") for text in texts)


def test_a_fork_shows_its_original_but_does_not_announce_its_outage(monkeypatch):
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
    assert any(shape.get("text", "").startswith("original: ") for shape in page.shapes)
