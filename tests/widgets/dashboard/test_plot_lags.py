"""Tests the lags that the live plots label. The scenarios themselves count the expected sizes."""

import random
import re

import pytest

from groupkit import Cluster, Counter, run
from tests.helpers import others, virtual
from tests.seeds import seeds
from tests.widgets.dashboard.plot_shapes import committed, page_of, texts_of

pytestmark = pytest.mark.further


def lags_of(cluster, start=0, width=900):
    """Returns the size in the label of each peer that has fallen behind and caught up."""
    labels = [
        re.search(r"((?:\w, )*\w) fell (\d+)", text) for text in texts_of(page_of(cluster, start, width).commit_plot)
    ]
    return {peer: int(label[2]) for label in labels if label for peer in label[1].split(", ")}


async def write(cluster, count):
    await cluster[cluster.leader()].group.execute_many([Counter.Increment(1)] * count)
    await cluster.clock.advance(4)


async def cluster_with_entries(count, seed=None):
    cluster = Cluster(5, machine=Counter, seed=seed)
    await cluster.when().leader_elected()
    await write(cluster, count)
    return cluster


@pytest.mark.parametrize("seed", seeds(6))
def test_lag_of_a_peer_is_what_it_missed_whatever_happens_to_the_disk_of_another_peer(seed):
    draw = random.Random(seed)
    before, first, second = (draw.randint(4, 9) for _ in range(3))

    async def main():
        cluster = await cluster_with_entries(before)
        early, late = draw.sample(others(cluster, cluster.leader()), 2)
        cluster.kill(early)
        await write(cluster, first)
        cluster.kill(late)
        await write(cluster, second)
        is_wiped = seed % 2 == 1
        cluster.restart(early)
        cluster.restart(late, wipe=is_wiped)
        await cluster.clock.advance(6)

        expected = {early: first + second, late: committed(cluster, late) if is_wiped else second}
        assert lags_of(cluster) == lags_of(cluster, 3, 700) == expected

    run(main, seed=seed)


@pytest.mark.parametrize("seed", seeds(3))
def test_first_entry_of_a_new_leader_does_not_add_to_a_lag_of_one(seed):
    async def main():
        cluster = await cluster_with_entries(3)
        old, start = cluster.leader(), cluster.clock.now - 1
        await cluster[old].group.execute(Counter.Increment(1))
        cluster.isolate(old)  # The followers have the entry, but do not learn that it is committed.
        await cluster.clock.advance(7)

        for width in range(490, 900, 100):
            sizes = re.findall(r"fell (?:up to )?(\d+)", " ".join(texts_of(page_of(cluster, start, width).commit_plot)))
            assert set(sizes) == {"1"}

    run(main, seed=seed)


@virtual
async def test_label_of_a_peer_below_the_axis_points_down_and_other_labels_are_at_their_lines():
    cluster = await cluster_with_entries(3)
    far, near, *_ = others(cluster, cluster.leader())
    cluster.kill(far)
    await write(cluster, 100)
    start = cluster.clock.now
    cluster.kill(near)
    await cluster.clock.advance(1)
    await write(cluster, 10)

    shapes = page_of(cluster, start).commit_plot
    labels = {shape["text"]: shape["y"] for shape in shapes if "behind" in shape.get("text", "")}
    [line] = [shape["points"] for shape in shapes if shape.get("width") == 1.3]
    [at_line, below] = sorted(labels, key=lambda text: abs(labels[text] - line[-1][1]))
    assert re.match(rf"peer {near} \w+ 10 ", at_line) and re.match(rf"↓ peer {far} \w+ 110 ", below)
