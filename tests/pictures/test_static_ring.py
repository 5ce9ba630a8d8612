"""Tests where the static ring seats the peers of a partitioned cluster, and where it draws the walls.

The positions are read from the SVG. The expected order is that of the live ring, whose code runs in Node.js.
"""

import cmath
import math
from random import Random
from string import ascii_lowercase
from xml.etree import ElementTree

import pytest

from groupkit import Cluster
from groupkit.pictures.static import still
from groupkit.pictures.static.static_ring import CENTRE
from tests.helpers import virtual
from tests.page import Page
from tests.seeds import seeds

WALL = "|"


def clockwise(cluster):
    """Returns the names of the peers and a ``WALL`` for each wall, clockwise from the peer at the top."""
    names, points = [peer.id for peer in cluster], []
    for element in ElementTree.fromstring(still(cluster.timeline, ring=True, plot=False)).iter():
        if element.text in names:
            points.append((element.text, complex(float(element.get("x")), float(element.get("y")))))
        elif element.get("stroke-dasharray") and "stroke-amber" in element.get("class"):
            x, y = element.get("d").rpartition("L")[2].split()
            points.append((WALL, complex(float(x), float(y))))
    turns = [((cmath.phase(point - CENTRE) + math.pi / 2 + 0.1) % math.tau, text) for text, point in points]
    return "".join(text for _, text in sorted(turns))


@virtual
async def test_static_ring_moves_nobody_if_each_side_already_sits_together():
    cluster = Cluster(5)
    assert clockwise(cluster) == "abcde"
    cluster.isolate("b")
    assert clockwise(cluster) == "a|b|cde"
    cluster.heal()
    cluster.partition({"e", "a"})
    assert clockwise(cluster) == "a|bcd|e"


@pytest.mark.further
@pytest.mark.parametrize("seed", seeds(2))
@virtual
async def test_static_ring_seats_the_sides_of_a_partition_like_the_live_ring(seed):
    random = Random(seed)
    for _ in range(15):
        names = list(ascii_lowercase[: random.randint(2, 12)])
        side_of = {name: random.randrange(3) for name in names}
        sides = [[name for name in names if side_of[name] == side] for side in dict.fromkeys(side_of.values())]
        wanted = {"width": 538, "height": 315, "names": names, "groups": sides}
        (live,) = Page({"k": "full", "t": 0, "base": {}, "layouts": [wanted]}).layouts
        neighbours = [gap["between"] for gap in live["gaps"]]
        expected = "".join(one + WALL * (side_of[one] != side_of[other]) for one, other in neighbours)

        async with Cluster(names) as cluster:
            cluster.partition(*sides)
            assert clockwise(cluster) == expected
