"""Tests the bars that display the ``shows`` attributes of nodes that have no ``role``.

The expected labels come from the live nodes, or from the values that the test assigned.
"""

from itertools import pairwise
from random import Random

import pytest
from matplotlib.figure import Figure
from matplotlib.text import Text

from groupkit import Cluster, Node, run
from groupkit.pictures.shapes import Label
from groupkit.plot.alt_text import alternative
from groupkit.plot.drawing import figure_of_shapes, text_width
from groupkit.plot.scene import roles_of
from groupkit.plot.state_bars import ShownStates


class Replica(Node):
    shows = ("view", "status", "ticks")

    def __init__(self):
        self.view, self.status, self.ticks = 0, "normal", 0

    def on_start(self):
        self.ticks += 1
        self.after(0.1, self.on_start)

    def on_client_request(self, request, value):
        self.view, self.status = value
        self.answer(request)


def bars_of(timeline, start=0.0, end=None):
    states = ShownStates(timeline, start, end or timeline.end)
    return [bar for span in roles_of(timeline) if span.role == "peer" for bar in states.bars(span)]


def views(count, seconds, status="normal"):
    async def main():
        async with Cluster(2, node=Replica) as cluster:
            for view in range(1, count + 1):
                await cluster.clock.advance(seconds)
                await cluster["a"].request((view, status))
            return cluster.timeline

    return run(main)


@pytest.mark.slow(main=2)
@pytest.mark.parametrize("seed", range(6))
def test_state_bars_match_the_live_nodes_and_equal_states_have_the_same_colour(seed):
    random, seen = Random(seed), []

    async def main():
        async with Cluster(3, node=Replica) as cluster:
            for _ in range(12):
                peer = cluster[random.choice("abc")]
                if not peer.alive:
                    cluster.restart(peer)
                elif random.random() < 0.3:
                    cluster.kill(peer)
                else:
                    await peer.request((random.randrange(4), random.choice(("normal", "changing"))))
                await cluster.clock.advance(0.5)
                for peer in cluster:
                    labels = [f"view={peer.node.view}, status={peer.node.status}"] if peer.alive else []
                    seen.append((peer.id, cluster.clock.now - 0.25, labels))
            return cluster.timeline

    bars = bars_of(run(main))
    for peer, time, labels in seen:
        assert [bar.labels[0] for bar in bars if bar.subject == peer and bar.start <= time < bar.end] == labels
    assert len({(bar.labels[0], bar.term) for bar in bars}) == len({bar.labels[0] for bar in bars})
    for one, other in pairwise(bars):
        assert one.term != other.term or (one.subject, one.end) != (other.subject, other.start)


@pytest.mark.further
@pytest.mark.parametrize(
    ("count", "window", "label"),
    [
        (3, (), "view=3, status=normal"),  # set at the very end of the run
        (3, (1.8, 2.3), "view=1, status=normal"),  # ticks is omitted although it would fit
        (3, (2.25, 2.55), "view=1, status=normal, ticks=26"),
        (30, (), "view=30, status=normal"),
        (50, (), "status=normal"),
        (50, (9, 15), "view=7, status=normal"),
    ],
)
def test_plot_of_custom_node_state_omits_attributes_that_change_too_often(count, window, label):
    assert [bar for bar in bars_of(views(count, 2), *window) if bar.subject == "a"][-1].labels[0] == label


@pytest.mark.slow
def test_figure_and_its_alt_text_include_the_shown_attributes():
    figure = views(2, 2, "$x^$").plot(ax=Figure(figsize=(9, 3))).figure
    figure.draw_without_rendering()
    texts = {text.get_text() for text in figure.findobj(Text)}
    assert {"view=0, status=normal", r"view=1, status=\$x^\$"} <= texts
    assert "changes too often to be shown: ticks; see plot.values(timeline, 'ticks')" in texts
    assert "up" not in texts and "From 2 s, a has view=1, status=$x^$." in alternative(figure)


@pytest.mark.further
@pytest.mark.parametrize("status, drawn", [("提交", "\\u63d0\\u4ea4"), ("ok ✅", "ok \\u2705"), ("Ärger ж", "Ärger ж")])
def test_character_that_the_font_lacks_is_escaped_in_a_plot_without_a_warning(status, drawn):
    figure = views(2, 1, status).plot().figure
    diagram = figure_of_shapes([Label(status, 50, 10, "ink")], text_width(status, 11) + 100, 20, status).figure
    for one in figure, diagram:
        one.canvas.draw()
        assert any(drawn in text.get_text() for text in one.findobj(Text)) and status in alternative(one)
