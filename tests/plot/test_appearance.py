"""Tests the appearance of the figure, and the matplotlib objects that programs can count, read and restyle.

The expected axis limits are those of version 0.11. The other expected values follow from each test's scenario.
"""

from itertools import pairwise

import numpy as np
import pytest
from matplotlib import pyplot as plt
from matplotlib.colors import to_hex, to_rgb
from matplotlib.text import Text

from groupkit import Cluster, Counter, plot
from groupkit.internal.colours import LIGHT
from groupkit.pictures.figure.commit_lane import GroupLine
from groupkit.pictures.figure.rows import merged_waits
from groupkit.pictures.shapes import Area, Line, Scale
from groupkit.timeline.content.bars.bar import STUCK, Bar
from groupkit.timeline.content.headline import headline_of
from groupkit.timeline.content.times import moment_text
from tests.helpers import virtual
from tests.plot.drawn import figure_shapes, labels, spans
from tests.plot.long_runs import long_run
from tests.timeline.conftest import Story

WHOLE, FIRST, SECOND = (0, 282.71), (38.12, 43.12), (244.65, 249.65)
INDEXES = [(*WHOLE, -24.92, 380.92), (*FIRST, 68.58, 75.42), (*SECOND, 286.58, 293.42)]


@pytest.mark.further
@pytest.mark.parametrize(
    ("draw", "options", "limits"),
    [
        (plot.committed, {}, INDEXES),
        (plot.committed, {"figsize": (8, 4)}, INDEXES[:1]),
        (plot.committed, {"figsize": (8, 4.5)}, INDEXES),
        (plot.committed, {"start": 30, "end": 100}, [(30, 100, 46.93, 162.07)]),
        (plot.leadership, {}, [(*WHOLE, 4.5, -0.5), (*FIRST, 2.5, -0.5), (*SECOND, 2.5, -0.5)]),
        (plot.roles, {"figsize": (6, 4)}, [(*times, 2.5, -0.5) for times in (WHOLE, FIRST, SECOND)]),
    ],
)
def test_axis_limits_and_line_data_equal_those_of_version_0_11(draw, options, limits):
    ax = draw(long_run(1)[0], **options)
    found = [(*one.get_xlim(), *one.get_ylim()) for one in ax.figure.axes]
    assert found == [pytest.approx(one, abs=0.01) for one in limits]
    if limits is INDEXES:
        (line,) = ax.lines
        assert len(line.get_xdata()) == 358 and line.get_xydata().sum(axis=0) == pytest.approx([52841.4256, 63902])


@pytest.mark.further
@virtual
async def test_figure_with_many_faults_needs_the_same_height_for_a_close_up_as_in_version_0_11():
    async with Cluster(3, seed=7) as cluster:
        faults = [(5, "kill", "a"), (13, "restart", "a"), (20, "cut", "b", "c"), (24, "heal")]
        for fault in [*faults, (39, "set_latency", 0.05), (48, "isolate", "b"), (60, "heal")]:
            cluster.at(*fault)
        await cluster.clock.advance(67)
    assert [len(plot.leadership(cluster.timeline, figsize=(6, inches)).figure.axes) for inches in (3.4, 3.6)] == [1, 2]


def two_terms():
    """Returns a run whose commit index is 10 from 1 s on, and whose leader changes at 4 s without an outage."""
    return Story("abc").everybody(1, "a").at(1.0).committed(10).at(4.0).everybody(2, "b").at(8.0).timeline


def colours_at(ax, *points):
    ax.figure.canvas.draw()
    image = np.asarray(ax.figure.canvas.buffer_rgba())[::-1]
    return [to_hex(image[int(y), int(x), :3] / 255) for x, y in ax.transData.transform(points)]


@pytest.mark.further
@pytest.mark.parametrize(
    ("restyle", "index", "colours"),
    [
        (lambda line: None, 10, LIGHT.deep[:2]),
        (lambda line: line.set_linewidth(30), 9.7, LIGHT.deep[:2]),
        (lambda line: plt.setp(line, color="red"), 10, ["red"] * 2),
        (lambda line: line.set_color(line.get_color()), 10, [LIGHT.ink] * 2),
        (lambda line: line.set_ydata([3] * len(line.get_xdata())), 3, [LIGHT.ink] * 2),
        (lambda line: line.set(visible=False), 9.97, ["white"] * 2),
        (lambda line: line.remove(), 9.97, ["white"] * 2),
    ],
)
def test_restyling_the_line_in_ax_lines_changes_the_rendered_pixels(restyle, index, colours):
    ax = two_terms().plot(figsize=(3, 2.5), headline=False)
    ax.figure.set_dpi(200)
    ax.set_yticks([])  # This also removes the grid.
    restyle(ax.lines[0])
    assert [to_rgb(one) for one in colours_at(ax, (2.5, index), (6, index))] == [to_rgb(one) for one in colours]


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("draw", [plot.committed, plot.leadership, plot.roles])
@pytest.mark.parametrize("figsize", [None, (3, 3)])
def test_headline_can_be_disabled_and_does_not_overlap_axes_titles(draw, figsize):
    timeline, _ = long_run(1)
    for headline in True, False:
        ax = draw(timeline, headline=headline, closeups=False, figsize=figsize)
        titles = [ax.set_title("Mine", loc=side) for side in ("left", "center", "right")]
        ax.figure.draw_without_rendering()
        texts = ax.artists[0].findobj(Text)
        written = " ".join(text.get_text() for text in texts)
        assert any(text in written for text in headline_of(timeline).texts) == headline
        boxes = [text.get_window_extent() for text in texts]
        assert min(title.get_window_extent().y0 for title in titles) >= max(box.y1 for box in boxes)
        assert all(ax.figure.bbox.count_contains(box.corners()) == 4 for box in boxes)


@pytest.mark.further
@pytest.mark.parametrize(("start", "end", "has_one"), [(8, 12, False), (-4, 0, False), (7, 12, True)])
def test_plot_of_a_time_window_outside_the_run_has_no_outage_headline(start, end, has_one):
    ax = two_terms().plot(start=start, end=end)
    ax.figure.draw_without_rendering()
    assert any("outage" in text.get_text() for text in ax.artists[0].findobj(Text)) == has_one


def test_plot_rejects_a_string_as_headline_and_suggests_set_title():
    with pytest.raises(TypeError, match=r"headline must be True or False, not 'Mine'\. .* ax.set_title"):
        two_terms().plot(headline="Mine")


@pytest.mark.further
def test_commit_line_is_grey_and_flat_during_an_outage():
    timeline, _ = long_run(1)
    shapes = figure_shapes(timeline)
    bands = spans(shapes, "band")
    assert len(bands) == len(timeline.outages()) > 0
    for left, right in bands:
        middle = (left + right) / 2
        lines = [
            one for one in shapes if getattr(one, "width", 0) > 2 and one.points[0][0] < middle < one.points[-1][0]
        ]
        assert [(line.colour, len({y for _, y in line.points})) for line in lines] == [("idle", 1)]


@pytest.mark.parametrize(("seconds", "is_drawn"), [(0.5, False), (0.7, True)])
def test_lagging_peer_is_drawn_and_labelled_only_if_it_lags_for_long_enough(seconds, is_drawn):
    story = Story("abc").everybody(1, "a").at(1.0).committed(10).at(4.0).committed(20, "ab").at(4.0 + seconds)
    shapes = figure_shapes(story.committed(20).at(10.0).timeline, width=1000)
    assert ("c behind" in labels(shapes)) == any(getattr(one, "width", 0) == 1.1 for one in shapes) == is_drawn


@virtual
async def test_consecutive_client_delays_are_merged_into_one_bar_with_a_count():
    async with Cluster(3, machine=Counter, seed=16) as cluster:
        leader = await cluster.when().leader_elected()
        cluster.client(every=0.1, peer=leader)
        await cluster.clock.advance(3)
        cluster.set_loss(0.4)
        await cluster.clock.advance(5)
        cluster.set_loss(0)
        await cluster.clock.advance(5)
    shapes, waits = figure_shapes(cluster.timeline, width=300), cluster.timeline.outages(clients=True)
    (text,) = (text for text in labels(shapes) if " times" in text)
    assert text.startswith(f"delayed {len(waits)} times, for ") and "up to" not in text
    assert len(spans(shapes, "slate")) == 1


@pytest.mark.further
@virtual
async def test_split_brain_plot_names_all_peers_of_each_side_even_if_one_changes_sides_at_the_end():
    async with Cluster(5, machine=Counter, seed=31, quorum="bonded") as cluster:
        cluster.client(every=0.25, peer="b")
        cluster.client(every=0.5, peer="e")
        await cluster.clock.advance(10)
        cluster.partition({"a", "b", "c"}, {"d", "e"})
        await cluster.clock.advance(18)
        cluster.heal()
        await cluster.clock.advance(2)
    texts = labels(figure_shapes(cluster.timeline))
    assert {text for text in texts if "history" in text} == {"lost history of a, b, c", "history of d, e"}


def test_short_stall_is_drawn_flat_within_a_long_rising_commit_line():
    story = Story("abc").everybody(1, "a")
    for index in range(1, 296):
        story.at(index + 4.0 * (index > 80)).committed(index)
    (line,) = (one for one in figure_shapes(story.timeline, width=600, height=150) if isinstance(one, GroupLine))
    levels = [(x, next_x) for (x, y), (next_x, next_y) in pairwise(line.points) if y == next_y and next_x > x + 3]
    assert levels == [pytest.approx((160, 170), abs=2)]


def test_leader_bar_stays_in_one_row_when_leaderships_overlap():
    story = Story("abc").everybody(1, "a").at(2.0).fault("isolate", "a").at(3.0).everybody(2, "b", but="a")
    story.at(5.0).fault("heal").everybody(2, "b").at(7.0).fault("isolate", "b").at(8.0).everybody(3, "c", but="b")
    bars = [one for one in figure_shapes(story.at(10.0).timeline) if isinstance(one, Area) and len(one.points) == 14]
    rows = {(bar.colour, round(bar.points[0][1])) for bar in bars if bar.colour.startswith("leader")}
    assert len(rows) == 3 and len({y for _, y in rows}) == 2


@virtual
async def test_plotted_commit_index_of_a_peer_that_stays_down_drops_to_the_tip_of_the_data_loss_arrow():
    async with Cluster(3, machine=Counter, seed=77, strict=False) as cluster:
        cluster.client(rate=5)
        for peer in cluster:
            cluster.unsynced_disk(peer, 2)
        await cluster.clock.advance(8)
        cluster.kill(*cluster)
        cluster.restart("a", "b")
        await cluster.clock.advance(8)
    lines = [one for one in figure_shapes(cluster.timeline) if isinstance(one, Line)]
    (lag,), (arrow,) = [one for one in lines if one.width == 1.1], [one for one in lines if one.colour == "red"]
    assert lag.points[-1][1] == pytest.approx(arrow.points[-1][1] + 5), "it is at the tip of the arrow"


@pytest.mark.parametrize("lasting", [0, 1, 2, None])
def test_plot_draws_merged_client_waits_as_ongoing_if_any_of_the_clients_is_still_stuck(lasting):
    waits = [Bar(STUCK, start, start + 2, STUCK, None, ["stuck"]) for start in (1, 2, 3)]
    if lasting is not None:
        waits[lasting] = waits[lasting]._replace(end=10, lasts=True)
    (bar,) = merged_waits(waits, Scale(0, 10, 0, 500))
    assert (bar.start, bar.end, bar.lasts) == ((1, 5, False) if lasting is None else (1, 10, True))


def test_point_in_time_is_formatted_with_two_significant_digits():
    times = 0, 0.0012, 0.0451, 0.5, 0.987, 0.996, 4.24, 27.4
    assert " ".join(map(moment_text, times)) == "0.0 s 0.0012 s 0.045 s 0.5 s 0.99 s 1.0 s 4.2 s 27 s"
