"""Tests that the colours, lines, counts and labels of the figure are not misleading.

The expected values come from the live cluster, and from the faults that each test injects.
"""

import re
from itertools import combinations

import matplotlib.pyplot as plt
import pytest
from matplotlib.text import Text

from groupkit import Cluster, Counter, plot
from groupkit.pictures.shapes import Label, Line
from groupkit.plot.axes import theme_of
from groupkit.plot.lanes import Lanes
from groupkit.timeline.content.bars.bar import LEADS
from groupkit.timeline.content.bars.bursts import shared_labels
from groupkit.timeline.content.chart import content_of
from tests.helpers import others, virtual
from tests.plot.drawn import figure_shapes
from tests.timeline.content.primary_backup import Replica, quick, seeds


@pytest.fixture(autouse=True)
def own_settings():
    with plt.rc_context():
        yield
    plt.close("all")


def texts_in(ax):
    ax.figure.draw_without_rendering()
    return [text for text in ax.findobj(Text) if text.get_visible() and text.get_text()]


def pane_of(ax):
    return next(artist.pane for artist in ax.artists if isinstance(artist, Lanes))


@seeds(8, main=(1,))
@virtual
async def test_rival_leaders_and_their_histories_differ_in_colour(seed):
    async with quick(6, seed, quorum="bonded") as cluster:
        await cluster.clock.advance(2)
        sides = ["ab", "cd", "ef"] if seed % 2 else ["abc", "def"]
        cluster.partition(*map(set, sides))
        await cluster.clock.advance(3)
        for side in sides:
            cluster.client(every=0.1 * (1 + sides.index(side)), peer=side[0])
        await cluster.clock.advance(2)
        leaders = [name for name, peer in cluster.status().peers.items() if peer.role == "leader"]
    written = [shape for shape in figure_shapes(cluster.timeline, 5) if isinstance(shape, Label)]
    colours = {label.text[0]: label.colour for label in written if " leads term" in label.text}
    assert sorted(colours) == leaders and len(set(colours.values())) == len(sides)
    histories = [label for label in written if label.text.startswith("history of ")]
    assert histories
    for label in histories:
        assert [label.colour] == [colours[name] for name in label.text.split(" of ")[1].split(", ") if name in leaders]


@virtual
async def test_each_simultaneous_primary_gets_a_solid_bar_in_its_own_colour():
    async with Cluster(3, node=Replica, seed=1) as cluster:
        cluster.partition({"a"}, {"b"}, {"c"})
        await cluster.clock.advance(3)
    bars = [bar for _, row in pane_of(cluster.timeline.plot()).middle._rows for bar in row if bar.labels == ["primary"]]
    assert [bar.style for bar in bars] == [LEADS] * 3
    assert all(one.colour != other.colour for one, other in combinations(bars, 2))


@pytest.mark.parametrize("wipe", [False, True])
@virtual
async def test_line_of_a_restarted_peer_drops_only_if_its_disk_was_wiped(wipe):
    async with quick() as cluster:
        leader = await cluster.when().leader_elected()
        cluster.client(every=0.1, peer=leader)
        await cluster.clock.advance(2)
        cluster.isolate(peer := others(cluster, leader)[0])
        cluster.kill(peer)
        await cluster.clock.advance(0.5)
        cluster.restart(peer, wipe=wipe)
        await cluster.clock.advance(3)
    shapes = figure_shapes(cluster.timeline)
    (lag,) = [shape for shape in shapes if isinstance(shape, Line) and shape.width == 1.1]
    heights = [y for _, y in lag.points]
    assert (max(heights) > heights[0] + 20) == wipe


@seeds(8)
@virtual
async def test_label_of_grouped_faults_counts_the_injected_faults(seed):
    async with Cluster(9, machine=Counter, seed=seed) as cluster:
        cluster.random_faults(seed)
        await cluster.clock.advance(30)
    bars, verbs = content_of(cluster.timeline, 0, 30).faults, cluster.timeline.faults().verb
    for subject, verb in {"down": "kill", "frozen": "freeze", "isolated": "isolate"}.items():
        own = [bar for bar in bars if bar.subject == subject]
        shown = int(shared_labels(own, "fault")[-1].split()[0]) if own else 0
        assert shown == sum(verbs == verb), verb


@pytest.mark.slow
@pytest.mark.parametrize("is_needed", [False, True])
@virtual
async def test_crowded_close_up_plot_shows_only_the_faults_that_contributed_to_its_outage(is_needed):
    async with quick(7) as cluster:
        cluster.client(every=0.1, peer=await cluster.when().leader_elected())
        await cluster.clock.advance(20)
        cluster.clients[0].stop()
        leader, followers = cluster.leader(), others(cluster, cluster.leader())
        for fault, peer in zip(
            [cluster.freeze, cluster.isolate, cluster.kill if is_needed else cluster.freeze], followers
        ):
            fault(peer)
            await cluster.clock.advance(0.05)
        if not is_needed:
            cluster.thaw(followers[0])
        await cluster.clock.advance(0.01)
        cluster.kill(leader)
        await cluster.clock.advance(0.3)
        cluster.recover()
        await cluster.clock.advance(20)
    whole, close = (pane_of(ax).content for ax in cluster.timeline.plot(closeups=True).figure.axes)
    assert len(whole.faults) == 4
    assert [bar.name for bar in close.faults] == (
        [bar.name for bar in whole.faults] if is_needed else [f"{leader} down"]
    )
    assert bool(close.notes) != is_needed


@pytest.mark.parametrize(("text", "is_dark"), [("black", False), ("white", True)])
def test_theme_of_a_transparent_figure_depends_on_the_text_colour(text, is_dark):
    plt.rcParams.update({"figure.facecolor": "none", "axes.facecolor": (0, 0, 0, 0), "text.color": text})
    assert theme_of(plt.axes()).dark == is_dark


@pytest.mark.slow
@virtual
async def test_plot_labels_contain_no_characters_that_the_font_lacks_or_that_break_latex():
    plt.rcParams["font.family"] = "DejaVu Sans"
    async with Cluster(["东京", "大阪", "北京"], machine=Counter, seed=7) as cluster:
        cluster.client()
        await cluster.clock.advance(4)
        cluster.kill(cluster.leader())
        await cluster.clock.advance(4)
    for draw in plot.committed, plot.roles:
        assert not any(re.search("[东京大阪北]", text.get_text()) for text in texts_in(draw(cluster.timeline)))
    async with Cluster(3, machine=Counter, seed=7) as cluster:
        cluster.client()
        await cluster.clock.advance(3)
    written = [text.get_text() for text in texts_in(plot.spacetime(cluster.timeline, start=2, end=2.6))]
    assert "[1]" in written and not any("#" in text for text in written)


@pytest.mark.slow
@pytest.mark.parametrize("width", [3.4, 5, 8])
@virtual
async def test_commit_rate_label_is_centred_within_the_interval_that_it_describes(width):
    async with Cluster(5, machine=Counter, seed=7) as cluster:
        cluster.client(every=0.05)
        for loss in 0, 0.4, 0:
            cluster.set_loss(loss)
            await cluster.clock.advance(15)
    ax = cluster.timeline.plot(figsize=(width, 3))
    rates = [text for text in texts_in(ax) if re.fullmatch(r"[\d.]+ per second", text.get_text())]
    assert rates
    for text in rates:
        middle = ax.transData.inverted().transform(text.get_window_extent())[:, 0].mean()
        assert (15 < middle < 30) == (float(text.get_text().split()[0]) < 5)
