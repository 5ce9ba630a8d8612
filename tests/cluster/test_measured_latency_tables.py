"""Tests tables of measured pings, whose two directions differ. The generated noise is symmetric about a known mean."""

import math
from itertools import combinations
from random import Random

import numpy as np
import pandas as pd
import pytest

from groupkit.sim.links import DEFAULT_LATENCY
from tests.cluster.built_latencies import latencies_of
from tests.seeds import seeds

PLACES = {"x": 2, "y": 1}


def latencies_for(cells, names="xy"):
    return latencies_of(pd.DataFrame(cells, list(names), list(names)), PLACES, "abc")


@pytest.mark.parametrize("seed", seeds(5))
def test_two_directions_that_differ_by_noise_are_averaged(seed):
    random, peers = Random(seed), list("abcd")
    means = {pair: random.choice([0.001, 0.02, 0.3]) * random.uniform(1, 2) for pair in combinations(peers, 2)}
    table = pd.DataFrame(0.0, peers, random.sample(peers, 4))
    for (a, b), mean in means.items():
        noise = random.uniform(-1, 1) * max(0.05 * mean, 0.0005)
        table.loc[a, b], table.loc[b, a] = mean + noise, mean - noise
    built = latencies_of(table, None, peers)
    for pair, mean in means.items():
        assert built.between(*pair) == pytest.approx((mean, mean))


@pytest.mark.parametrize(("there", "back"), [(0.09, 0.1), (0.9, 1), (0.003, 0.002), (0.0001, 0.0011)])
def test_directions_at_the_limit_are_averaged(there, back):
    assert latencies_for([[0, there], [back, 0]]).between("a", "c") == pytest.approx([(there + back) / 2] * 2)


@pytest.mark.parametrize(
    ("there", "back", "advice"),
    [
        (0.089, 0.1, "frame.T"),
        (0.002, 0.0031, "frame.T"),
        (0.03, math.inf, "frame.T"),
        ((0.01, 0.02), (0.01, 0.021), "frame.T"),
        (0.063, 63, "different units"),
        (0.0006, 0.0000006, "different units"),
    ],
)
def test_other_directions_are_refused_with_advice(there, back, advice):
    with pytest.raises(ValueError, match=f"opposite direction: .*{advice}"):
        latencies_for([[0, there], [back, 0]])


def test_zero_is_not_averaged_with_a_short_latency():
    table = pd.DataFrame([[0, 0.5, 0.6], [0, 0, 0.7], [0.6, 0.7, 0]], list("abc"), list("abc")) / 1000
    with pytest.raises(ValueError, match="if 0 stands for an empty cell"):
        latencies_of(table, None, list("abc"))


@pytest.mark.parametrize("diagonal", [0, 0.5, 61, 999])
def test_shifted_table_is_refused_even_if_all_of_its_links_are_alike(diagonal):
    cells = np.array([[0, 60, 61, 62], [60.5, 0, 63, 64], [61.5, 63.5, 0, 65], [62.5, 64.5, 65.5, 0]])
    table = pd.DataFrame(cells + np.eye(4) * diagonal, index=[1, 2, 3, 4]) / 1000
    with pytest.raises(ValueError, match="has the rows"):
        latencies_of(table, {1: 1, 2: 1, 3: 1}, "abc")


@pytest.mark.parametrize(
    ("own", "near", "unused", "counts"),
    [(1, 1, 60, True), (1, 2, 0.8, True), (10, 10, 60, False), (999, 2000, 60, False), (2, 1, 60, False)],
)
def test_fast_diagonal_counts_unless_a_link_to_a_used_place_is_faster(own, near, unused, counts):
    cells = np.array([[own, near, unused], [near, own, unused], [unused, unused, own]]) / 1000
    assert latencies_for(cells, "xyz").between("a", "b") == ((own / 1000,) * 2 if counts else DEFAULT_LATENCY)


@pytest.mark.parametrize("cell", ["<0.001", "1 ms", "x"])
def test_text_on_the_diagonal_of_a_used_place_is_refused(cell):
    with pytest.raises(TypeError, match=f"between 'y' and 'y': latency must be a number of seconds, not '{cell}'") as e:
        latencies_for([["-", 0.04], [0.04, cell]])
    assert "or leave the diagonal empty" in str(e.value)
    assert latencies_for([[0, 0.04, 0.05], [0.04, 0, 0.05], [0.05, 0.05, cell]], "xyz").between("a", "c") == (
        0.04,
        0.04,
    )


@pytest.mark.parametrize("axis", ["index", "columns"])
def test_misspelt_label_is_refused_if_it_would_lose_the_latency_within_a_place(axis):
    table = pd.DataFrame([[0.001, 0.04], [0.04, 0.002]], list("xy"), list("xy"))
    with pytest.raises(ValueError, match=r"none for the links within 'x'\n.*check the spelling"):
        latencies_of(table.rename({"x": "ex"}, axis=axis), PLACES, "abc")
    assert latencies_of(table.rename({"y": "why"}, axis=axis), PLACES, "abc").between("a", "b") == (0.001, 0.001)
    without_diagonal = table.mask(table < 0.01).rename({"x": "ex"}, axis=axis)
    assert latencies_of(without_diagonal, PLACES, "abc").between("a", "c") == (0.04, 0.04)


def test_error_about_units_names_the_link_that_has_them():
    table = pd.DataFrame([[0, 0.02, 0.03], [0.04, 0, 50], [0.03, 0.05, 0]], list("abc"), list("abc"))
    with pytest.raises(ValueError, match=r"from 'b' to 'c'.*different units"):
        latencies_of(table, None, list("abc"))


def test_table_of_peers_needs_no_links_for_an_empty_place():
    table = pd.DataFrame([[0, 0.02], [0.02, 0]], list("ab"), list("ab"))
    assert latencies_of(table, {"x": 2, "y": 0}, list("ab")).unspecified_links(list("ab")) == []
