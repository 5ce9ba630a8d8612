"""Tests that drawing or saving a figure never changes it, by comparing its axes and labels before and after."""

import io
from functools import cache

import matplotlib.pyplot as plt
import numpy as np
import pandas as pd
import pytest
from matplotlib.text import Text
from mpl_toolkits.axes_grid1 import make_axes_locatable

import groupkit
from groupkit import Cluster, ConsensusConfig, Node, Register, Situation, explore, plot
from groupkit.check import RegisterModel, linearizable, plot_history


class Shown(Register):
    shows = ("value",)


class Usurper(Node):
    def on_start(self):
        self.leads = False

    def on_client_request(self, request, value):
        self.broadcast("lead")

    def on_message(self, sender, message):
        self.leads = True


def one_leader(nodes):
    assert sum(node.leads for node in nodes) < 2


@cache
def recorded():
    async def main():
        invariants = [lambda nodes: all(node.committed < 5 for node in nodes)]
        config = ConsensusConfig.etcd()
        cluster = Cluster(3, machine=Shown, config=config, leader="a", invariants=invariants, strict=False)
        cluster.client(every=0.5, command=Register.Write(1), reads=0.4, query=Register.Read())
        cluster.at(2, "kill", "a")
        await cluster.clock.advance(7)
        return cluster.timeline, cluster.history(), cluster.violations[0]

    return groupkit.run(main)


def faults_with_colour_bar(run):
    ax = plot.faults(run, run.committed().plot())
    make_axes_locatable(ax).append_axes("right", size="5%", pad=0.1)


def faults_beside_a_shared_panel(run):
    left, _ = plt.subplots(1, 2, sharey=True, layout="constrained")[1]
    plot.faults(run, run.committed().plot(ax=left))


RESULTS = pd.DataFrame({"peers": [3, 3, 5, 5], "loss": [0, 0.1, 0, 0.1], "downtime": [1, 2, 3, 4.5]})
LOGS = ["1 2", "1", "1 3"]
PLOTS = {
    "faults": lambda run: plot.faults(run, run.committed().plot()),
    "faults on panels": lambda run: plot.faults(run, run.committed().plot(subplots=True, sharey=True)),
    "faults with a colour bar": faults_with_colour_bar,
    "faults beside a shared panel": faults_beside_a_shared_panel,
    **{name: getattr(plot, name) for name in ("committed", "leadership", "roles", "elections", "logs")},
    "spacetime": lambda run: plot.spacetime(run, start=1.9, end=2.2),
    "values": lambda run: plot.values(run, "value"),
    "cdf": lambda run: plot.cdf(RESULTS, "downtime", by="peers"),
    "heatmap": lambda run: plot.heatmap(RESULTS, "downtime", "peers", "loss"),
    "Timeline.plot": lambda run: run.plot(),
    "Violation.plot": lambda run: recorded()[2].plot(),
    "plot_history": lambda run: plot_history(recorded()[1]),
    "LinearizabilityResult.plot": lambda run: linearizable(recorded()[1], RegisterModel).plot(),
    "Situation.plot": lambda run: Situation(LOGS).plot(),
    "Answer.plot": lambda run: Situation(LOGS).overwrite(2, term=2).plot(),
    "Exploration.plot": lambda run: explore(Usurper, invariants=[one_leader], requests={"a": "go"}).plot(),
}


def drawn(figure):
    """Returns the figure's texts, and the boxes in pixels of the figure, its axes and those texts."""
    figure.canvas.draw()
    texts = [text for text in figure.findobj(Text) if text.get_visible() and text.get_text()]
    boxes = [figure.bbox, *(ax.bbox for ax in figure.axes), *(text.get_window_extent() for text in texts)]
    return [text.get_text() for text in texts], np.array([box.extents for box in boxes])


def test_every_function_of_the_plot_module_is_tried():
    assert set(plot.__all__) <= set(PLOTS)


@pytest.mark.further
@pytest.mark.parametrize("name", PLOTS)
def test_drawing_and_saving_do_not_change_a_figure(name):
    plt.close("all")
    PLOTS[name](recorded()[0])
    figure = plt.gcf()
    assert figure.axes
    texts, boxes = drawn(figure)
    for file_format in "png", "svg", "pdf":
        for cropping in "tight", None:
            figure.savefig(io.BytesIO(), format=file_format, bbox_inches=cropping)
        later_texts, later_boxes = drawn(figure)
        assert later_texts == texts, file_format
        assert later_boxes == pytest.approx(boxes, abs=0.2), file_format  # A constrained layout settles by that much.
    plt.close("all")
