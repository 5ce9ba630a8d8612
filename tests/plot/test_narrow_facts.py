"""Tests that the narrow copy of a figure keeps its facts. The wide figure of each generated run is the reference."""

import random
import re

import pytest
from matplotlib import pyplot as plt
from matplotlib.text import Text

from groupkit import Cluster, Counter, run
from groupkit.plot.margins import runs_in
from groupkit.plot.narrow_image import narrow_copy
from tests.seeds import seeds


def run_with_faults(seed):
    luck = random.Random(seed)

    async def main():
        async with Cluster(5, machine=Counter, seed=seed) as cluster:
            cluster.client(every=0.2)
            await cluster.clock.advance(luck.uniform(6, 25))
            for _ in range(1 + seed % 2):
                luck.choice([cluster.kill, cluster.isolate])(luck.choice([cluster.leader(), "a"]))
                await cluster.clock.advance(luck.uniform(4, 12))
                cluster.recover()
                await cluster.clock.advance(luck.uniform(6, 20))
        return cluster.timeline

    return run(main)


def facts_of(figure):
    """Returns the words of all headings, the labels of lagging peers, and the height of the main chart."""
    figure.draw_without_rendering()
    lines = [line for one in runs_in(figure.axes) for line in one.sized(one.room.box).heading([one.pane])]
    words = " ".join(text for line in lines for text, _ in line.parts).split()
    texts = [text.get_text() for text in figure.axes[0].findobj(Text)]
    lags = {text for text in texts if re.fullmatch(r"[a-e] (behind|down)", text)}
    return words, lags, figure.axes[0].bbox.height


@pytest.mark.further
@pytest.mark.parametrize("seed", [pytest.param(seed, marks=[pytest.mark.slow] * (seed > 1)) for seed in seeds(4)])
def test_narrow_copy_has_the_headings_and_the_lagging_peers_of_the_wide_figure(seed):
    figure = run_with_faults(seed).plot().figure
    words, lags, height = facts_of(figure)
    narrow_words, narrow_lags, narrow_height = facts_of(narrow_copy(figure))
    assert narrow_words == words
    assert narrow_lags >= lags
    assert narrow_height == pytest.approx(height, rel=0.15)


def test_narrow_copy_leaves_the_figure_in_pyplot_and_is_not_added_to_it():
    figure = plt.figure()
    manager, numbers = figure.canvas.manager, plt.get_fignums()
    narrow_copy(figure)
    assert figure.canvas.manager is manager is not None
    assert plt.get_fignums() == numbers
