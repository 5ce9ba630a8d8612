"""Tests that the minimum heights of a figure's panes are the same as in version 0.13.0.

These heights decide whether a ``figsize`` has space for close-ups, and therefore how many axes a figure has.
"""

import functools
import random

import pytest

from groupkit import Cluster, Counter, run
from groupkit.plot.least_height import _label_length, least_height
from groupkit.plot.over_time import _index_pane, _roles_pane
from groupkit.timeline.content.bars.bursts import as_one
from groupkit.timeline.content.chart import content_of

# By seed: the heights in 0.13.0 of the index pane and the roles pane, each whole and as a close-up, at two widths.
HEIGHTS = {
    0: [250.2, 250.2, 159.9, 159.9, 199.6, 199.6, 124.8, 124.8],
    1: [274.9, 274.9, 184.6, 184.6, 199.6, 199.6, 149.5, 149.5],
    2: [246.3, 246.3, 156.0, 156.0, 133.2, 133.2, 120.9, 120.9],
    3: [232.0, 232.0, 141.7, 141.7, 119.0, 119.0, 106.6, 106.6],
    4: [246.3, 246.3, 156.0, 156.0, 133.2, 133.2, 120.9, 120.9],
}


@functools.cache
def with_faults(seed):
    async def main():
        cluster, draws = Cluster(3, seed=seed, machine=Counter), random.Random(seed)
        faults = [("kill", "a"), ("partition", ["b"]), ("set_loss", 0.1), ("set_loss", 0.2, "c"), ("isolate", "c")]
        await cluster.clock.advance(5)
        for _ in range(1 + 2 * seed):
            for verb, *arguments in [*draws.sample(faults, 2), ("heal", "b", "c"), ("recover",)]:
                getattr(cluster, verb)(*arguments)
                await cluster.clock.advance(draws.choice([0.0001, 0.5, 3]))
        return cluster.timeline

    return run(main)


def heights(timeline):
    for make_pane in _index_pane, _roles_pane:
        for number in 0, 1:
            pane = make_pane(timeline, 0, timeline.end, bool(number))._replace(number=number)
            yield from (round(least_height(timeline, pane, width), 1) for width in (250, 700))


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", HEIGHTS)
def test_minimum_pane_heights_equal_those_of_version_0_13(seed):
    assert list(heights(with_faults(seed))) == HEIGHTS[seed]


@pytest.mark.further
def test_minimum_plot_height_does_not_count_the_words_network_and_packet_in_fault_labels():
    timeline = with_faults(4)
    faults = content_of(timeline, 0, timeline.end).faults
    bursts = [as_one(faults[first : first + size], "short fault") for first in range(len(faults)) for size in (4, 9)]
    for bar in *faults, *bursts:
        assert _label_length(bar) == len(bar.texts()[0].removeprefix("network ").replace("packet loss", "loss"))
