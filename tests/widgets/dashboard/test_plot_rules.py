"""Tests the rules of the live plots and their static images: label the exceptions, and state each fact once."""

import random
from functools import cache
from xml.etree import ElementTree

import pytest

from groupkit import Cluster, Counter, run
from groupkit.internal.colours import colour_of_leader
from groupkit.pictures.shapes import Area, Label, Line, Scale
from groupkit.pictures.static import peer_rows, static_roles
from groupkit.pictures.static.static_timeline import timeline_still
from groupkit.timeline.content.findings import Window
from tests.helpers import virtual
from tests.page import Page
from tests.seeds import seeds
from tests.widgets.dashboard.plot_shapes import GUTTER, cause_something, cut_off, frame_of, page_of, texts_of

SPLIT, HEAL, END = 14.35, 21.35, 24.6


@cache
def two_faults():
    """Returns the update and the timeline of a run like the README's: a leader crash, and then a partition."""

    async def main():
        cluster = Cluster(5, machine=Counter, seed=7)
        cluster.client(every=0.2)
        cluster.at(5.25, "kill", "d")
        cluster.at(11, "restart", "d")
        cluster.at(SPLIT, "partition", ["a", "e"], ["b", "c", "d"])
        cluster.at(HEAL, "heal")
        await cluster.clock.advance(END)
        return frame_of(cluster), cluster.timeline

    return run(main)


def chart_of(frame, start=0, end=END, width=490, **options):
    return Page(
        {**frame, "plots": [start, end, width, None, False, {"show": "both", "height": 350, **options}]}
    ).combined


def row_labels(chart):
    """Returns the labels in each peer's row, from left to right."""
    labels = [(names[0], shape["x"], shape["text"]) for shape, names in zip(chart["shapes"], chart["named"]) if names]
    return {name: [text for row, x, text in sorted(labels) if row == name and x > GUTTER] for name, _, _ in labels}


def legend_of(chart):
    return [shape["text"] for shape in chart["shapes"] if shape.get("y", 0) > chart["axis"] + 20]


def static_rows(timeline, time):
    """Returns the shapes in each peer's row of a static image, without its name."""
    rows = peer_rows(timeline, time.low, time.high)
    by_peer = {}
    for shape in static_roles.row_shapes(rows, (), time, 0, 20 * len(rows)):
        if isinstance(shape, Label) and shape.bold:
            shapes = by_peer[shape.text] = []
        else:
            shapes.append(shape)
    return by_peer


def labels_in(shapes):
    return [label.text for label in sorted((one for one in shapes if isinstance(one, Label)), key=lambda one: one.x)]


def box_of(shape):
    xs, ys = zip(*shape.points)
    return pytest.approx((min(xs), min(ys), max(xs), max(ys)), abs=0.1)


@pytest.mark.further
def test_narrow_plot_states_each_fact_once_and_gives_the_curve_100_pixels():
    chart = chart_of(two_faults()[0])
    texts = texts_of(chart["shapes"])
    assert row_labels(chart)["b"] == row_labels(chart)["c"] == []
    assert [text for text in texts if "client" in text.lower() or "cut off" in text] == ["Client stuck", "cut off"]
    assert legend_of(chart) == ["candidate", "believes it leads"]

    heights = [y for shape in chart["shapes"] if shape.get("width") == 2.5 for _, y in shape["points"]]
    assert max(heights) - min(heights) >= 100


@pytest.mark.further
def test_zoom_adds_the_words_that_now_fit_and_drops_their_legend_entries():
    chart = chart_of(two_faults()[0], 13, 22, width=900)
    assert row_labels(chart) == {
        "a": ["leads term 2", "still believes it leads", "cut off, stepped down", "candidate"],
        "b": [],
        "c": [],
        "d": ["times out", "leads term 3"],
        "e": ["cut off", "candidate"],
    }
    assert legend_of(chart) == []


def test_leader_and_follower_are_cut_off_for_exactly_as_long_as_the_partition_lasts():
    bars = [shape["points"] for shape in chart_of(two_faults()[0])["shapes"] if shape.get("opacity") == 0.26]
    time = Scale(0, END, GUTTER, 487)
    assert [(bar[0][0], bar[1][0]) for bar in bars] == [(round(time.pixel(SPLIT)), round(time.pixel(HEAL)))] * 2


@pytest.mark.further(main=1)
@pytest.mark.parametrize(("width", "is_in_legend"), [(490, False), (330, True)])
def test_partition_gets_no_lane_but_a_legend_entry_if_no_row_has_space_to_name_it(width, is_in_legend):
    chart = chart_of(two_faults()[0], width=width)
    assert "Other faults" not in texts_of(chart["shapes"]) and ("cut off" in legend_of(chart)) == is_in_legend


@pytest.mark.further(main=1)
@pytest.mark.parametrize("height", [50, 250, 350])
def test_low_plot_grows_to_keep_100_pixels_for_the_curve(height):
    chart = chart_of(two_faults()[0], height=height)
    (title,) = [shape for shape in chart["shapes"] if shape.get("text") == "Commits"]
    assert chart["bottom"] - (title["y"] - 4) >= 100 and chart["height"] >= height


@pytest.mark.further(main=1)
@pytest.mark.parametrize("show", ["both", "leadership"])
@virtual
async def test_plot_names_the_violated_property_next_to_a_lost_write(show):
    cluster = Cluster(3, machine=Counter, seed=7)
    await cluster.clock.advance(40)
    for peer in cluster:
        cluster.unsynced_disk(peer, 3)
    await cluster["a"].group.execute(Counter.Increment(1))
    cluster.kill(*"abc")
    cluster.restart(*"abc")
    await cluster.clock.advance(5)

    texts = texts_of(chart_of(frame_of(cluster), end=cluster.clock.now, show=show)["shapes"])
    assert {"1 lost", "1 write lost"} & set(texts)
    assert any(text.startswith("Leader Completeness violated") for text in texts)


def test_period_of_the_heading_is_marked():
    chart = chart_of(two_faults()[0], focus={"low": END / 2, "high": END}, width=491)
    tint, *_ = (shape["points"] for shape in chart["shapes"] if shape["colour"] == "accent")
    assert (tint[0][0], tint[1][0]) == (281, 488)


@pytest.mark.further(main=1)
@pytest.mark.parametrize(("since", "has_lane"), [(HEAL, True), (HEAL + 1, False)])
def test_entries_discarded_before_the_latest_experiment_get_no_lane(since, has_lane):
    chart = chart_of(two_faults()[0], focus={"low": since, "high": END})
    assert ("Events" in texts_of(chart["shapes"])) == has_lane


@virtual
async def test_lane_of_a_stuck_client_also_shows_the_wait_that_the_ring_reports_during_an_outage():
    cluster = Cluster(5, machine=Counter, seed=7)
    cluster.client(every=0.2)
    await cluster.clock.advance(5)
    cluster.freeze("a")
    await cluster.clock.advance(9)
    cluster.kill("c", "d")
    await cluster.clock.advance(7)

    page = page_of(cluster, signs=[21])
    [[sign]] = page.signs
    assert sign["fails"] and f"{sign['waited']:.1f} s" in texts_of(page.commit_plot)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", [pytest.param(seed, marks=[pytest.mark.slow] * (seed > 1)) for seed in seeds(4)])
def test_static_image_has_the_row_labels_of_the_live_plot(seed, monkeypatch):
    monkeypatch.setattr(static_roles, "text_width", lambda text, size: 0.6 * size * len(text))
    draw = random.Random(seed)

    async def main():
        cluster, frozen = Cluster(5, machine=Counter, **({"quorum": "bonded"} if seed % 2 else {})), set()
        await cluster.clock.advance(5)
        cut_off(cluster, draw.sample("abcde", 2))
        for seconds in 12, 4, 4:
            await cluster.clock.advance(seconds)
            cause_something(cluster, draw, frozen)
        await cluster.clock.advance(5)
        return frame_of(cluster), cluster.timeline

    frame, timeline = run(main, seed=seed)
    static = static_rows(timeline, Scale(0, 30, GUTTER, 4000 - GUTTER))
    assert {peer: labels_in(shapes) for peer, shapes in static.items()} == row_labels(chart_of(frame, 0, 30, 4000))


def test_static_image_draws_ribbons_for_followers_and_one_bar_while_a_peer_is_cut_off():
    rows = static_rows(two_faults()[1], Scale(10, 24, 1000, 2400))

    def areas(peer, colour):
        return [box_of(one) for one in rows[peer] if isinstance(one, Area) and one.colour.startswith(colour)]

    assert areas("a", "amber") == [(1435, 2, 2134, 18), (1435, 2, 1438, 18)]
    assert areas("e", "amber") == [(1435, 82, 2134, 98), (1435, 82, 1438, 98)]
    assert (1000, 27.5, 1434, 32.5) in areas("b", colour_of_leader(2)) and (1000, 2, 1434, 18) in areas(
        "a", colour_of_leader(2)
    )
    lines = {peer: sorted((one.colour, one.dashed) for one in rows[peer] if isinstance(one, Line)) for peer in "be"}
    assert set(lines["b"]) == {("idle", False)} and ("quiet", True) in lines["e"]


@pytest.mark.parametrize(
    ("start", "end", "width", "expected"),
    [
        (12, 14, 800, ["follows"]),
        (0, END, 2000, ["follows", "waits", "elected"]),
        (0, END, 100, ["leads", "follows", "waits", "candidate", "believes it leads", "down", "elected", "cut off"]),
    ],
)
def test_legend_of_a_static_image_has_the_symbols_that_no_label_explains(start, end, width, expected):
    rows = peer_rows(two_faults()[1], start, end)
    assert labels_in(static_roles.legend_shapes(rows, Scale(start, end, 0, width), 0)) == expected


def test_static_image_centres_its_labels_and_symbols():
    timeline, time = two_faults()[1], Scale(10, 24, 500, 920)
    a, e = (static_rows(timeline, time)[peer] for peer in "ae")
    split, won = time.pixel(SPLIT), time.pixel(timeline.leadership().start.iloc[-1])
    places = {shape.text: shape.x for shape in a + e if isinstance(shape, Label)}
    assert (places["leads term 2"], places["cut off"]) == pytest.approx(((500 + split) / 2, split + 6), abs=1)

    outline, crown = (shape for shape in a if isinstance(shape, Line) and shape.colour == colour_of_leader(2))
    middle = (outline.points[0][0] + outline.points[2][0]) / 2
    assert box_of(crown) == (middle - 4.5, 6.5, middle + 4.5, 13)
    *_, diamond, hole = static_rows(timeline, time)["d"]
    assert (box_of(diamond), box_of(hole)) == ((won - 7, 63, won + 7, 77), (won - 4.5, 65.5, won + 4.5, 74.5))


def test_entries_in_the_legend_of_a_static_image_alternate_with_their_symbols_without_overlap():
    reached = symbol_end = 0
    for shape in static_roles.legend_shapes(peer_rows(two_faults()[1], 0, END), Scale(0, END, 0, 100), 0):
        if isinstance(shape, Label):
            assert reached < symbol_end < shape.x
            reached = shape.x + static_roles.text_width(shape.text, shape.size)
        else:
            assert min(x for x, _ in shape.points) >= reached
            symbol_end = max(x for x, _ in shape.points)


@pytest.mark.parametrize("halves", [["leadership"], ["leadership", "commits"]])
def test_static_image_has_its_legend_below_the_axis_and_no_lane_for_a_crash(halves):
    image = ElementTree.fromstring(timeline_still(Window.of(two_faults()[1]), 0, moment=None, halves=halves, title=""))
    chart = image[-1]
    heights = {element.text: float(element.get("y")) for element in chart if element.text}
    top = float(chart.get("transform").split()[1].rstrip(")"))
    assert heights["20 s"] + 14 < heights["follows"] < float(image.get("height")) - top
    assert any("split" in text for text in heights) and not any("d down " in text for text in heights)


@virtual
async def test_static_image_names_each_isolation_and_shows_an_immediate_restart_as_a_full_bar():
    cluster = Cluster(5, seed=7)
    for start in 5, 7:
        cluster.at(start, "isolate", "a")
        cluster.at(start + 1, "heal")
    for time, verb in (6, "kill"), (6, "restart"), (7, "kill"):
        cluster.at(time, verb, "b")
    await cluster.clock.advance(10)

    time = Scale(0, 10, 0, 1000)
    rows = static_rows(cluster.timeline, time)
    assert labels_in(rows["a"]) == ["cut off", "cut off"]
    assert (600, 22, 601.5, 38) in [box_of(shape) for shape in rows["b"] if shape.colour == "amber"]
    assert "times out" in labels_in(rows["d"]) and not any(isinstance(shape, Line) for shape in rows["d"])
    legend = list(static_roles.legend_shapes(peer_rows(cluster.timeline, 0, 10), time, 0))
    assert labels_in(legend) == ["follows", "waits", "elected"] and "amber" not in {shape.colour for shape in legend}
