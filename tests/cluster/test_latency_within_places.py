"""Tests which cells on the diagonal of a latency table are read as the latency within a place.

Each generated table is built from cells that are known to be either a measurement or a filler.
"""

import math
from random import Random

import numpy as np
import pandas as pd
import pytest

from groupkit import Cluster, Counter
from groupkit.sim.links import DEFAULT_LATENCY
from tests.cluster.built_latencies import latencies_of
from tests.helpers import virtual
from tests.seeds import seeds

PLACES = {"east": ["a", "b"], "west": ["c", "d"], "eu": ["e", "f"]}


def within_places(cells, names, places=PLACES):
    built = latencies_of(pd.DataFrame(cells, names, names), places, list("abcdef"))
    return {place: built.between(*peers) for place, peers in places.items()}


@pytest.mark.parametrize("seed", seeds(15))
def test_diagonal_is_read_if_it_is_above_zero_and_below_the_rest_of_its_row(seed):
    random = Random(seed)
    names = [*PLACES, "unused"][: random.choice([3, 4])]
    random.shuffle(names)
    upper = np.triu([[random.randint(20, 90) / 1000 for _ in names] for _ in names], 1)
    matrix = upper + upper.T
    cells, gap = matrix.tolist(), random.choice([None, 0, math.nan, "-"])
    expected = {}
    for row, name in enumerate(names):
        nearest = min(filter(None, matrix[row]))
        measured = random.choice([0.0005, nearest - 0.001])
        is_measured = random.random() < 0.5
        fillers = [0, -1, nearest, nearest + 0.001, 999, math.nan, math.inf, "-", " ", True]
        cells[row][row] = random.choice([measured, str(measured)] if is_measured else fillers)
        expected[name] = (measured, measured) if is_measured else DEFAULT_LATENCY
        if gap is not None:
            cells[row][:row] = [gap] * row
    expected.pop("unused", None)
    assert within_places(cells, names) == expected


@pytest.mark.parametrize(
    ("cell", "expected"),
    [(pd.Timedelta("1ms"), (0.001, 0.001)), ((0, 0.002), (0, 0.002)), ((0.001, 0.035), DEFAULT_LATENCY)],
)
def test_diagonal_may_hold_a_timedelta_or_a_range(cell, expected):
    cells = [[cell, (0.03, 0.04)], [(0.03, 0.04), 0]]
    assert within_places(cells, ["east", "west"], {"east": ["a", "b"], "west": ["c", "d"]})["east"] == expected


def test_filler_is_recognised_by_the_regions_that_the_cluster_does_not_use():
    assert within_places([[999, 0.03], [0.03, 999]], ["east", "west"], {"east": ["a", "b"]})["east"] == DEFAULT_LATENCY


def test_diagonal_of_a_table_of_peers_is_ignored():
    table = pd.DataFrame([[0.001, 0.03], [0.03, 0.001]], ["a", "b"], ["a", "b"])
    assert latencies_of(table, None, ["a", "b"]).named == {("a", "b"): (0.03, 0.03)}


@virtual
async def test_write_within_one_datacentre_takes_one_round_trip_of_the_diagonal():
    table = pd.DataFrame([[0.0005, 0.04], [0.04, 0.0005]], ["east", "west"], ["east", "west"])
    cluster = Cluster(3, machine=Counter, places={"east": ["a", "b"], "west": ["c"]}, latency=table)
    cluster.timeout_now("a")
    await cluster.clock.advance(0.9)
    await cluster["a"].group.execute(Counter.Increment(1))
    assert cluster.timeline.commands().latency[0] == pytest.approx(0.001)
