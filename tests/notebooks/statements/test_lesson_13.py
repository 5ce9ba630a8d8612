"""Tests what lesson 13 and its answers say about its runs. The expected values come from the quoted sentences."""

import pytest

from groupkit_lessons import work_that_only_the_leader_does
from tests.helpers import virtual
from tests.notebooks.definitions import definitions
from tests.notebooks.slow_reader import SlowReader, no_wall_time_and_no_pictures  # noqa: F401
from tests.notebooks.statements.common import TWICE, followers

pytestmark = pytest.mark.further


@virtual
async def test_lesson_13_pause_but_not_crash_causes_a_stale_write_which_fencing_rejects():
    reader = SlowReader(13)
    await reader.run("# Set-up")

    def count(words):
        return reader["cluster"].timeline.events()["text"].str.contains(words).sum()

    async def experiment(fragment):
        """Returns the terms of the writes that the store has kept."""
        await reader.run(fragment)
        return [term for _, term in reader["store"].writes]

    reader.reads("Its app starts again and prints its line once more")
    await reader.run("def greet")
    cluster = reader["cluster"]
    for lines in (4, 5):
        follower = followers(cluster)[0]
        cluster.kill(follower)
        cluster.restart(follower)
        await cluster.clock.advance(2)
        assert count("has started;") == lines
    await reader.run("class Store")
    await reader.run("def replace_leader")
    await reader.run("class MyStore")

    reader.reads("The job stopped when its server crashed", "No check inside the job can prevent this")
    for _ in TWICE:
        kept = await experiment("cluster.restart(old)")
        assert kept == sorted(kept) and len(set(kept)) == 2
    for _ in TWICE:
        await reader.run("reveal_job")
        assert len(reader["cluster"].apps["report"].peers) == 2 and reader["cluster"].clock.paused
        kept = await experiment("reveal_stale")
        assert kept[-2:] == [2, 1] and reader["cluster"].clock.paused
        assert reader["cluster"].apps["report"].peers == (reader["cluster"].leader(),), "the old job has stopped"
        assert kept[kept.index(max(kept)) :].count(min(kept)) == 1 == reader["lesson"].count_stale(reader["store"])

    reader.reads("The store still holds the new report")
    for _ in TWICE:
        kept = await experiment("fence = ")
        assert kept == sorted(kept) and kept[-1] == 2 and reader["cluster"].clock.paused
        assert count("fenced") == 1


def test_lesson_13_experiments_use_the_students_store_once_it_passes():
    names = definitions(13)
    assert names["lesson"].your_store_class(names["MyStore"]) is names["MyStore"]
    names["MyStore"] = names["Store"]
    assert names["lesson"].your_store_class(names["MyStore"]) is work_that_only_the_leader_does.FencedStore
