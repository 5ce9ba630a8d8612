"""Tests the hint about links that a table of latencies lacks. The expected links are those that a test leaves out."""

import re
from itertools import combinations
from random import Random

import pandas as pd
import pytest

from groupkit import Cluster, sweep
from tests.front_end import front_end
from tests.helpers import virtual

PLACES = {"east": ["a", "b"], "north": ["c"], "south": ["d"], "west": ["e"]}


def links_in(line):
    return set(re.findall(r"(\w+)–(\w+)", line))


@pytest.mark.further
@pytest.mark.parametrize("by_place", [True, False])
@virtual
async def test_log_line_names_exactly_the_links_missing_from_a_latency_table(by_place, caplog):
    random = Random(1)
    names = list(PLACES if by_place else "abcde")
    for _ in range(15):
        listed = random.sample(names, random.randint(3, len(names)))
        table, filled = pd.DataFrame(index=listed, columns=listed, dtype=float), {}
        for number, pair in enumerate(combinations(sorted(listed), 2)):
            if number == 0 or random.random() < 0.8:
                table.loc[tuple(random.sample(pair, 2))] = filled[pair] = 0.05
        missing = set(combinations(names, 2)) - set(filled)

        caplog.clear()
        cluster = Cluster(5, places=PLACES, latency=table)
        same_as_dict = Cluster(5, places=PLACES, latency=filled)
        assert [links_in(line) for line in caplog.messages] == ([missing] if missing else [])
        assert cluster.recorder.meta["latencies"] == same_as_dict.recorder.meta["latencies"]


@virtual
async def test_hint_about_missing_latencies_names_a_peer_that_has_no_place(caplog):
    table = pd.DataFrame(0.05, ["east", "west"], ["east", "west"])
    Cluster(4, places={"east": ["a", "b"], "west": ["c"]}, latency=table)
    assert [links_in(line) for line in caplog.messages] == [{("d", "east"), ("d", "west")}]


@pytest.mark.further
def test_sweep_logs_the_hint_about_missing_latencies_once(caplog):
    async def scenario(seed):
        Cluster(["p", "q", "r"], seed=seed, latency=pd.DataFrame(0.05, ["p", "q"], ["p", "q"]))
        return {"value": seed}

    sweep(scenario, {}, seeds=4, progress=False)
    assert [links_in(line) for line in caplog.messages] == [{("p", "r"), ("q", "r")}]


@pytest.mark.slow
def test_cell_gets_one_note_about_missing_latencies_each_time_it_runs(tmp_path):
    code = """
import pandas as pd
from groupkit import Cluster
for _ in range(3):
    Cluster(3, latency=pd.DataFrame(0.05, ["a", "b"], ["a", "b"])).close()"""
    with front_end(tmp_path) as front:
        for _ in range(2):
            [note] = front.answers(front.finish(front.start(code)), "display_data", "stream", "error")
            assert links_in(note["data"]["text/plain"]) == {("a", "c"), ("b", "c")}
