"""Tests the labels of the bars for link faults. The expected links are those that the test cut or made lossy."""

import random
import re

import pytest

from groupkit import Cluster
from groupkit.timeline.content.chart import content_of
from tests.helpers import virtual


@pytest.mark.further(main=1)
@pytest.mark.parametrize("fault", ["cut", "loss"])
@virtual
async def test_label_of_a_link_fault_names_exactly_the_affected_directions(fault):
    luck, pairs = random.Random(0), ["ab", "ac", "bc"]
    for ways in [">>>", "=<=", *("".join(luck.choices("<>= ", k=3)) for _ in range(6))]:
        expected = {pair for pair, way in zip(pairs, ways) if way in ">="}
        expected |= {pair[::-1] for pair, way in zip(pairs, ways) if way in "<="}
        async with Cluster(3) as cluster:
            await cluster.clock.advance(0.01)
            for source, target in sorted(expected):
                if fault == "cut":
                    cluster.cut(source, target, one_way=True)
                else:
                    cluster.link(source, target).loss = 0.5
            await cluster.clock.advance(0.01)
            label = " ".join(bar.labels[0] for bar in content_of(cluster.timeline, 0, 0.02).faults)
        for peer in "abc":
            label = label.replace(f"loss at {peer}", " ".join(f"{peer}–{other}" for other in "abc" if other != peer))
        named = {a + b for a, b in re.findall(r"(\w)[–→](\w)", label)}
        assert named | {b + a for a, b in re.findall(r"(\w)–(\w)", label)} == expected, label
