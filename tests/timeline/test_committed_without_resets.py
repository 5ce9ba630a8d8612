"""Tests ``committed(resets=False)`` and the notes about ``committed()``. Expected indexes come from the live peers."""

import random

import pytest

from groupkit import Cluster, Counter, Timeline
from groupkit.internal import notes
from tests.helpers import virtual
from tests.seeds import seeds
from tests.simulated_notebook import simulated_notebook


async def busy_cluster(seed=7, **options):
    cluster = Cluster(3, machine=Counter, seed=seed, **options)
    cluster.client(every=0.2)
    await cluster.clock.advance(5)
    return cluster


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", seeds(4))
@virtual
async def test_index_is_the_highest_since_the_last_wipe_also_in_excerpts_and_files(seed, tmp_path):
    rng, cluster = random.Random(seed), await busy_cluster(seed)
    expected, restarts = {}, []
    for wipe in rng.sample([False, False, True], 3):
        name = rng.choice("abc")
        before = cluster[name].group.status().committed
        assert before > 0
        cluster.kill(name)
        await cluster.clock.advance(1)
        cluster.isolate(name)
        cluster.restart(name, wipe=wipe)
        restarts.append(cluster.timeline.end)
        await cluster.clock.advance(1)
        assert cluster[name].group.status().committed == 0
        expected[cluster.timeline.end, name] = 0 if wipe else before
        cluster.heal()
        await cluster.clock.advance(6)
        expected[cluster.timeline.end, name] = cluster[name].group.status().committed

    cluster.timeline.save(tmp_path / "run.jsonl.gz")
    excerpts = [cluster.timeline.between(time + 0.001, cluster.timeline.end) for time in restarts]
    for timeline in (cluster.timeline, Timeline.load(tmp_path / "run.jsonl.gz"), *excerpts):
        table = timeline.committed(every=1, resets=False)
        for (time, name), index in expected.items():
            assert time < timeline.start or table.loc[time, name] == index


@pytest.mark.further
@virtual
async def test_rollback_of_committed_entries_is_still_shown():
    cluster = await busy_cluster(quorum="bonded")
    loner = cluster.leader()
    cluster.client(every=0.05, peer=loner)
    cluster.isolate(loner)
    await cluster.clock.advance(20)
    cluster.heal()
    await cluster.clock.advance(10)
    table = cluster.timeline.committed(resets=False)
    assert table.diff().min().min() < 0 and table.equals(cluster.timeline.committed())
    assert "resets=False" not in cluster.timeline.committed()._repr_html_()


@pytest.mark.further(main=1)
@pytest.mark.parametrize("restarts", [False, True])
@virtual
async def test_footer_explains_only_what_the_table_contains(restarts):
    cluster = await busy_cluster()
    cluster.kill("b")
    await cluster.clock.advance(1)
    if restarts:
        cluster.restart("b")
    for options in ({}, {"resets": False}, {"corners": False}, {"every": 1}, {"every": 1, "resets": False}):
        html = cluster.timeline.committed(**options)._repr_html_()
        assert "<table" in html and ("groupkit-note" in html) == ("=False" in html)
        assert ("resets=False" in html) == (restarts and "resets" not in options)
        assert ("corners=False" in html) == options.keys().isdisjoint({"corners", "every"})


@pytest.mark.parametrize("method, peers", [("committed", "a"), ("committed", ("a", "c")), ("log", "b")])
@virtual
async def test_peer_passed_as_the_first_argument_gets_one_hint(method, peers, caplog):
    notes._last_requests.clear()
    table = getattr((await busy_cluster()).timeline, method)
    table([])
    table("yes")
    assert table(peers).equals(table(True)) and list(table(peers)) == ["a", "b", "c"]
    (message,) = caplog.messages
    assert f"`{method}()[{peers if isinstance(peers, str) else list(peers)!r}]`" in message


def test_peer_passed_as_the_first_argument_gets_one_note_each_time_that_its_cell_runs():
    with simulated_notebook() as notebook:
        notebook.run("cluster = Cluster(3, seed=7, autopause=True); cluster.clock.pause()")
        for _ in range(2):
            notebook.run("for _ in range(3): cluster.timeline.committed('a')")
            (note,) = notebook.notes
            assert "`committed()['a']`" in note.texts[0]
