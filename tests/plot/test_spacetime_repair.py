"""Tests that the space-time diagram of a log repair is readable, even if it is narrow.

The expected labels follow from the scenario of the ``repair`` fixture.
"""

import matplotlib.pyplot as plt
import pytest

import groupkit
from groupkit import Cluster, Counter, plot


@pytest.fixture(scope="module")
def repair():
    """Returns a run, and the time at which its partition is healed.

    At that time, d and a have entries 2 and 3 of term 1, and the others have entries 2 to 5 of term 2.
    """

    async def main():
        async with Cluster(5, machine=Counter, seed=7) as cluster:
            await cluster["c"].group.execute(Counter.Increment(1))
            cluster.partition({"d", "a"})
            await cluster["d"].group.feed_many([Counter.Increment(2)] * 2)
            await cluster.clock.advance(6)
            await cluster["c"].group.execute_many([Counter.Increment(3)] * 3)
            await cluster.clock.advance(1)
            healed = cluster.clock.now
            cluster.heal()
            await cluster.clock.advance(1)
            return cluster.timeline, healed

    return groupkit.run(main)


@pytest.mark.further
def test_spacetime_labels_each_rejected_append_and_each_retry_with_its_indexes(repair):
    timeline, healed = repair
    ax = plot.spacetime(timeline, start=healed, end=healed + 0.12)
    labels = sorted((text for text in ax.texts if "[" in text.get_text()), key=lambda text: text.xy[0])
    in_order = list(dict.fromkeys(text.get_text() for text in labels))
    assert in_order == ["no match at [5]", "[4–5]", "no match at [3]", "[2–5]"]


@pytest.mark.further
def test_spacetime_draws_pre_votes_and_votes_in_different_styles(repair):
    timeline, _ = repair
    legend = plot.spacetime(timeline, start=2.1, end=2.2).get_legend()
    styles = {line.get_label(): (line.get_color(), line.get_linewidth()) for line in legend.get_lines()}
    assert styles["pre-vote request"] != styles["vote request"]
    assert styles["pre-vote"][0] != styles["vote"][0]


@pytest.mark.slow
@pytest.mark.parametrize("count", [pytest.param(1, marks=pytest.mark.slow), 2, pytest.param(3, marks=pytest.mark.slow)])
def test_spacetime_legend_does_not_shrink_or_overflow_narrow_axes(repair, count):
    timeline, healed = repair
    figure = plt.figure(figsize=(9, 5), layout="constrained")
    for ax in figure.subplots(1, count, squeeze=False)[0]:
        plot.spacetime(timeline, around=healed, ax=ax)
    figure.draw_without_rendering()
    for ax in figure.axes:
        assert ax.get_position().width > 0.7 / count
        assert ax.get_legend().get_window_extent().x1 <= ax.get_window_extent().x1
