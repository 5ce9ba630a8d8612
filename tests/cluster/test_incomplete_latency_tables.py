"""Tests that a table of latencies is refused if it lacks links. The expected links are those that a test omits."""

import re
from itertools import combinations
from random import Random

import pandas as pd
import pytest

from groupkit import Cluster
from tests.helpers import virtual

PLACES = {"east": ["a", "b"], "north": ["c"], "south": ["d"], "west": ["e"]}


def links_in(error):
    return set(re.findall(r"(\w+)–(\w+)", str(error.value)))


@pytest.mark.parametrize("by_place", [True, False])
@virtual
async def test_error_names_exactly_the_links_missing_from_a_table_and_a_dict_may_omit_them(by_place):
    random = Random(1)
    names = list(PLACES if by_place else "abcde")
    for _ in range(15):
        listed = random.sample(names, random.randint(3, len(names)))
        table, filled = pd.DataFrame(index=listed, columns=listed, dtype=float), {}
        for number, pair in enumerate(combinations(sorted(listed), 2)):
            if number == 0 or random.random() < 0.9:
                table.loc[tuple(random.sample(pair, 2))] = filled[pair] = 0.05

        same_as_dict = Cluster(5, places=PLACES, latency=filled)
        if missing := set(combinations(names, 2)) - set(filled):
            with pytest.raises(ValueError, match="Add them to the table, or pass a dict") as error:
                Cluster(5, places=PLACES, latency=table)
            assert links_in(error) == missing
        else:
            cluster = Cluster(5, places=PLACES, latency=table)
            assert cluster.recorder.meta["latencies"] == same_as_dict.recorder.meta["latencies"]


def test_error_about_missing_latencies_names_a_peer_that_has_no_place():
    table = pd.DataFrame(0.05, ["east", "west"], ["east", "west"])
    with pytest.raises(ValueError, match="has no value for these links") as error:
        Cluster(4, places={"east": ["a", "b"], "west": ["c"]}, latency=table)
    assert links_in(error) == {("d", "east"), ("d", "west")}
