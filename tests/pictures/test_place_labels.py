"""Tests where the ring and the rows of a live plot show the names of places. The real modules draw them in Node.js."""

import math
from pathlib import Path

import pytest

from groupkit import Cluster, Counter
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.helpers import virtual
from tests.page import NOTHING, Page, ask_node
from tests.widgets.dashboard.plot_shapes import GUTTER, frame_of

RING = Path(__file__).parents[1] / "js" / "drawn_ring.js"


def update_of(cluster):
    return {**NOTHING, **FrameWriter(cluster, says=False, messages=False).full(cluster), "n": 1}


@pytest.mark.further(main=1)
@pytest.mark.parametrize("isolated", ["west", "east", "eu"])
@pytest.mark.parametrize("counts", [(2, 2, 1), (1, 2, 2), (3, 1, 1), (1, 1, 1), (3, 2, 2), (3, 3, 3)])
@virtual
async def test_name_of_a_place_is_nearest_to_one_of_its_own_peers(counts, isolated):
    cluster = Cluster(places=dict(zip(["east", "west", "eu"], counts)), machine=Counter, leader="east")
    cluster.client(every=1, peer="east")
    cluster.at(1, "isolate", isolated)
    for seconds in 1.5, 4:  # The isolated peers are candidates only at the second time, and then have longer labels.
        await cluster.clock.advance(seconds)
        for width, height in (402, 262), (471, 212), (700, 300):
            ring = ask_node({"frame": update_of(cluster), "width": width, "height": height}, RING)
            boxes = {one["text"]: one["box"] for one in ring["texts"]}
            for place, peers in cluster.places.items():
                left, top, right, bottom = boxes[place]
                middle = (left + right) / 2, (top + bottom) / 2
                distances = {peer: math.dist(middle, (at["x"], at["y"])) for peer, at in ring["spots"].items()}
                assert min(distances, key=distances.get) in peers


async def margin_labels(cluster):
    """Returns the labels to the left of each row, by the row's peers."""
    await cluster.clock.advance(2)
    chart = Page({**frame_of(cluster), "plots": [0, 2, 490, None, False, {"show": "both", "height": 350}]}).combined
    labels = {}
    for shape, names in zip(chart["shapes"], chart["named"]):
        if names and "text" in shape and shape["x"] < GUTTER:
            labels.setdefault("".join(names), []).append(shape)
    return labels


@pytest.mark.parametrize(("west", "lines"), [("west", 1), ("us-west-2", 2)])
@virtual
async def test_row_of_a_live_plot_shows_the_place_of_its_peer(west, lines):
    rows = await margin_labels(Cluster(3, places={"east": ["a"], west: ["c"]}, leader="a"))
    texts = {peer: [label["text"] for label in labels] for peer, labels in rows.items()}
    assert texts == {"a": ["a", "east"], "b": ["b"], "c": ["c", west]}
    assert len({label["y"] for label in rows["c"]}) == lines


@pytest.mark.further
@virtual
async def test_shared_row_shows_a_place_only_if_it_has_all_peers_of_the_row():
    cluster = Cluster(places={"east": 4, "west": 3, "eu": 3}, leader="a")
    cluster.at(1, "kill", "eu")
    places = {
        peers: [label["text"] for label in labels if label["text"] in cluster.places]
        for peers, labels in (await margin_labels(cluster)).items()
    }
    assert places == {"a": ["east"], "bcdefg": [], "hij": ["eu"]}
