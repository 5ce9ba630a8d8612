"""Tests where the ring draws the values in a node's ``shows`` when the peers agree on them.

The real ring is drawn on a canvas that records its texts. The expected values are those that the test gave the nodes.
"""

import math
import random
from itertools import combinations
from pathlib import Path
from string import ascii_lowercase

import pytest

from groupkit import Cluster, Node, StateMachine
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.helpers import virtual
from tests.page import NOTHING, ask_node
from tests.seeds import seeds

SCRIPT = Path(__file__).parents[1] / "js" / "drawn_ring.js"
WIDTH, HEIGHT = 471, 212  # The size of the ring in the side panel of a laptop.
NAMES = ["vote", "decision", "owner", "phase"]
WORDS = ["no", "yes", "abort", "commit", "waiting", "a_value_that_is_too_long_for_a_label"]


class Silent(Node):
    def on_client_request(self, request, value):
        """Leaves the client waiting, so that the ring draws it next to this peer."""


def node_with(**values):
    return type("Showing", (Silent,), {"shows": tuple(values), **values})


async def drawn_ring(cluster, width=WIDTH, height=HEIGHT, has_state_tab=True):
    await cluster.clock.advance(1)
    frame = {**NOTHING, **FrameWriter(cluster, says=False, messages=False).full(cluster), "n": 1}
    return ask_node({"frame": frame, "width": width, "height": height, "hasStateTab": has_state_tab}, SCRIPT)


def labels_of(ring):
    """Returns the texts of the form "name = value" that are next to the peers."""
    return [one["text"] for one in ring["texts"] if " = " in one["text"]]


def assert_labels_are_readable(ring, width):
    for one, other in combinations(ring["texts"], 2):
        if " = " not in one["text"] + other["text"]:
            continue
        (left, top, right, bottom), box = one["box"], other["box"]
        assert right <= box[0] or box[2] <= left or bottom <= box[1] or box[3] <= top, (one, other)
    for label in (one for one in ring["texts"] if " = " in one["text"]):
        left, top, right, bottom = label["box"]
        assert left >= 0 and right <= width and top >= 0, label
        for spot in ring["spots"].values():
            nearest = min(max(spot["x"], left), right), min(max(spot["y"], top), bottom)
            assert math.dist(nearest, (spot["x"], spot["y"])) >= ring["radius"], label


@pytest.mark.further(main=3)
@pytest.mark.parametrize("seed", seeds(60))
@virtual
async def test_agreed_values_are_either_next_to_every_running_peer_or_once_below_the_ring(seed):
    rng = random.Random(seed)
    size, dead = rng.choice([2, 3, 4, 5, 5, 6, 9, 25]), rng.randrange(2)
    values = {name: rng.choice(WORDS) for name in rng.sample(NAMES, rng.randint(1, 4))}
    width, height = rng.choice([292, WIDTH, 900]), rng.choice([150, HEIGHT, 320])
    names = list(ascii_lowercase[: size + dead])
    places = {"east": names[:1], "west": names[1:]} if rng.random() < 0.3 else None
    cluster = Cluster(names, node=node_with(**values), places=places)
    rng.shuffle(names)
    if dead:
        cluster.kill(names.pop())
    if rng.random() < 0.3:
        cluster.isolate(rng.choice(names))
    if rng.random() < 0.5:
        cluster[rng.choice(names)].request("read")

    ring = await drawn_ring(cluster, width, height, has_state_tab=rng.random() < 0.7)

    expected = sorted(f"{name} = {value}" for name, value in values.items())
    beside, below = (sorted(expected * size), ""), ([], f"State: {', '.join(expected)}")
    assert (sorted(labels_of(ring)), ring["below"]) in (beside, below)
    assert_labels_are_readable(ring, width)


@pytest.mark.further(main=3)
@pytest.mark.parametrize("has_state_tab", [False, True])
@pytest.mark.parametrize(
    "size, decision, fits",
    [(3, "commit", True), (4, "abort", True), (5, "commit", True), (3, WORDS[-1], False), (25, "commit", False)],
)
@virtual
async def test_agreed_value_moves_below_the_ring_only_if_it_does_not_fit(size, decision, fits, has_state_tab):
    ring = await drawn_ring(Cluster(size, node=node_with(decision=decision)), has_state_tab=has_state_tab)
    text = f"decision = {decision}"
    assert (labels_of(ring), ring["below"]) == (([text] * size, "") if fits else ([], f"State: {text}"))


@virtual
async def test_tuple_that_fits_next_to_a_peer_is_not_broken_at_its_comma():
    ring = await drawn_ring(Cluster(3, node=node_with(accepted=(2, 7))))
    assert labels_of(ring) == ["accepted = (2, 7)"] * 3


@virtual
async def test_value_that_differs_stays_next_to_its_peer_when_an_agreed_value_moves_below_the_ring():
    ring = await drawn_ring(Cluster({name: node_with(owner=name, phase=WORDS[-1]) for name in "abc"}))
    assert labels_of(ring) == ["owner = a", "owner = b", "owner = c"]
    assert ring["below"] == f"State: phase = {WORDS[-1]}"


@pytest.mark.further(main=3)
@pytest.mark.parametrize("has_state_tab", [False, True])
@pytest.mark.parametrize("total", [7, 7.0, 1_234_567])
@pytest.mark.parametrize("size", [3, 7, 25])
@virtual
async def test_agreed_number_that_the_peers_or_their_legend_show_is_not_repeated(size, total, has_state_tab):
    ring = await drawn_ring(Cluster(size, node=node_with(total=total, vote="no")), has_state_tab=has_state_tab)
    texts = " ".join([*labels_of(ring), ring["below"]])
    assert texts.count("total") == 1 and "vote = no" in texts


@virtual
async def test_dashboard_leaves_the_agreed_state_of_a_state_machine_to_the_state_tab():
    class Lamp(StateMachine):
        shows = ("colour",)

        def __init__(self):
            self.colour = "red"

        def apply(self, command, ctx):
            self.colour = command

    cluster = Cluster(3, machine=Lamp)
    await cluster["a"].group.execute("green")
    ring = await drawn_ring(cluster)
    assert (labels_of(ring), ring["below"]) == ([], "#: commit index")
