"""Tests what lesson 13 and its answers say about its runs. The expected values come from the quoted sentences."""

import re

import matplotlib.pyplot as plt
import pytest

from tests.helpers import virtual
from tests.notebooks.slow_reader import SlowReader, no_wall_time_and_no_pictures  # noqa: F401
from tests.notebooks.statements.common import TWICE, each_pause, followers

pytestmark = [pytest.mark.slow]


async def start_lesson(pause):
    """Runs the cell that starts the lesson's cluster. Returns the reader and the cluster."""
    reader = SlowReader(13, pause)
    await reader.run("cluster = Cluster(")
    return reader, reader["cluster"]


@each_pause
@virtual
async def test_lesson_13_pause_but_not_crash_causes_a_stale_write_which_fencing_rejects(pause):
    reader, cluster = await start_lesson(pause)

    def count(words):
        return cluster.timeline.events()["text"].str.contains(words).sum()

    async def experiment(fragment):
        """Returns the terms of the lines in the cell's plot."""
        plt.close("all")
        await reader.run(fragment)
        return {line.get_label(): [*line.get_ydata()] for line in plt.gca().lines}

    reader.reads("Its app starts again and prints its line once more")
    await reader.run("def greet")
    for lines in (4, 5):
        follower = followers(cluster)[0]
        cluster.kill(follower)
        cluster.restart(follower)
        await cluster.clock.advance(2)
        assert count("has started;") == lines
    for fragment in ("class Store", "def plot_writes"):
        await reader.run(fragment)

    reader.reads("The job stopped when its server crashed", "running on two peers", "drops back for one write")
    for _ in TWICE:
        (kept,) = (await experiment("after a crash")).values()
        assert kept == sorted(kept) and len(set(kept)) == 2 and re.match(r"the job is on \('.',\)", reader.printed)
    for _ in TWICE:
        (kept,) = (await experiment("after a pause")).values()
        assert kept[kept.index(max(kept)) :].count(min(kept)) == 1 == reader["stale"]
        assert re.match(r"the job is on \('.', '.'\)", reader.printed)

    reader.reads("The old leader still tried to write, but the store refused. The refused write is the red cross")
    for fragment in ("class MyStore", "def check_store", "class FencedStore"):
        await reader.run(fragment)
    for refusals in (1, 2):
        lines = await experiment("with fencing")
        assert lines["kept"] == sorted(lines["kept"]) and lines["refused"] == lines["kept"][:1]
        assert count("fenced") == refusals
