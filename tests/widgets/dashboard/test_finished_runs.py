"""Tests widgets for a cluster whose event loop has closed, such as that of a storm, a race, a grade or ``run``.

A ``Wire`` replaces the front end. The expected time, digest and report are those from before the widget was created.
"""

import asyncio
import math
import threading

import pytest

from groupkit import Cluster, Counter, exercises, run, storm
from groupkit.cluster.network import run_of
from groupkit.textbook import Raft
from groupkit_widgets import CommitPlot, Controls, Dashboard, Feed, Leadership, Logs, TimelinePlot, Topology
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.widgets.dashboard.wire import Wire, click, is_kind, last_full, wired


async def five_seconds(pace=math.inf, close=False):
    cluster = Cluster(3, machine=Counter, pace=pace)
    await cluster.clock.advance(5)
    if close:
        await cluster.close()
    return cluster


class AlwaysYes(exercises.vote.Start):
    def grants_vote(self, candidate, term, last_index, last_term):
        return True


def with_cluster(result):
    return result, result.cluster


# Each source takes a seed, and returns a result whose text is its report, and the result's cluster.
SOURCES = {
    "run": lambda seed: (None, run(five_seconds, seed=seed)),
    "run at a finite pace": lambda seed: (None, run(five_seconds, 1000.0, seed=seed)),
    "closed in run": lambda seed: (None, run(five_seconds, math.inf, True, seed=seed)),
    "storm": lambda seed: with_cluster(storm(seed, seconds=3)),
    "race": lambda seed: with_cluster(storm(seed, node=Raft, races=True)),
    "grade": lambda seed: with_cluster(exercises.vote.check(AlwaysYes).parts[1]),
}


async def show(widget):
    """Opens a page, and returns its wire once the widget has handled a tick."""
    wire = Wire(widget)
    wire.ask(do="open")
    await wire.until(is_kind("full"))
    wire.ask(do="show", n=1)
    for _ in range(2):  # The first tick has run by the second response.
        await click(wire, "cells")
    return wire


@pytest.mark.further(main=2)
@pytest.mark.parametrize("seed, source", list(enumerate(SOURCES)))
def test_dashboard_shows_a_finished_run_without_changing_it(seed, source):
    async def cell():
        result, cluster = SOURCES[source](seed)
        before = (repr(cluster.clock), cluster.recorder.count, cluster.timeline.digest(), str(result))
        wire = await show(Dashboard(cluster))
        await click(wire, "card", look="outage", time=0)

        assert last_full(wire)["meta"]["peers"] == [peer.id for peer in cluster]
        assert last_full(wire)["paused"], "the button must say Play"
        assert (repr(cluster.clock), cluster.recorder.count, cluster.timeline.digest(), str(result)) == before
        wire.picture.close()

    asyncio.run(cell())


@pytest.mark.further(main=1)
@pytest.mark.parametrize("kind", [TimelinePlot, Topology, CommitPlot, Leadership, Logs, Feed, Controls])
def test_each_widget_appears_even_if_it_was_created_inside_the_run(kind):
    async def main():
        return kind(await five_seconds())

    async def cell():
        wire = await show(run(main))
        assert last_full(wire)["meta"]["peers"] == ["a", "b", "c"]
        wire.picture.close()

    asyncio.run(cell())


def test_dashboard_shows_and_plays_a_cluster_that_has_never_had_an_event_loop():
    cluster = Cluster(3)
    widget = Dashboard(cluster)

    async def cell():
        wire = await show(widget)
        assert last_full(wire)["paused"]
        await click(wire, "resume")
        await wire.until(lambda update: update["k"] == "delta" and not update["paused"] and cluster.clock.now > 0)
        await cluster.close()

    asyncio.run(cell())


def test_click_neither_pauses_nor_slows_a_cluster_whose_event_loop_is_open():
    async def cell():
        cluster = await five_seconds()
        wire = await show(Dashboard(cluster))
        await click(wire, "verb", verb="kill", args=["a"])
        assert (cluster.clock.paused, cluster.clock.pace) == (False, math.inf)

        await click(wire, "pause")
        await wire.until(lambda update: update.get("paused"))
        await cluster.close()

    asyncio.run(cell())


def test_click_does_not_change_the_clock_of_a_cluster_that_was_closed():
    async def cell():
        cluster = run(five_seconds, math.inf, True)
        row_count = cluster.recorder.count
        wire = await show(Dashboard(cluster))
        assert (await click(wire, "verb", verb="kill", args=["a"]))["k"] == "error"
        assert cluster.recorder.count == row_count
        wire.picture.close()

    asyncio.run(cell())


@pytest.mark.parametrize("pace, expected_pace", [(math.inf, 1), (50.0, 50)])
def test_fault_leaves_a_finished_run_paused_and_play_continues_it_at_a_finite_pace(pace, expected_pace):
    async def cell():
        cluster = run(five_seconds, pace)
        end = cluster.clock.now
        wire = await show(Dashboard(cluster))

        assert (await click(wire, "verb", verb="kill", args=["a"]))["k"] == "done"
        assert not cluster["a"].alive
        assert (cluster.clock.paused, cluster.clock.now, cluster.clock.pace) == (True, end, expected_pace)

        await click(wire, "resume")
        await wire.until(lambda update: update["k"] == "delta" and not update["paused"] and cluster.clock.now > end)
        await cluster.close()

    asyncio.run(cell())


@pytest.mark.parametrize("clicks", [[], ["pace"], ["step"]])
def test_cell_can_continue_a_finished_run_after_it_was_displayed(clicks):
    async def cell():
        cluster = run(five_seconds)
        wire = await show(Dashboard(cluster))
        for name in clicks:
            assert (await click(wire, name, pace=-1))["k"] == "done"
        async with asyncio.timeout(60):
            assert (await cluster["a"].group.execute(Counter.Increment(3))).result == 3
        await cluster.close()

    asyncio.run(cell())


@pytest.mark.parametrize("name, fields", [("fork", {}), ("explain", {"command": "start"})])
def test_fork_or_replay_leaves_a_finished_run_unchanged(name, fields):
    async def cell():
        cluster = run(five_seconds)
        before = (repr(cluster.clock), cluster.recorder.count)
        wire = await show(Dashboard(cluster))
        assert (await click(wire, name, time=3, **fields))["k"] == "done"
        assert (repr(cluster.clock), cluster.recorder.count) == before
        wire.picture.close()

    asyncio.run(cell())


def test_click_from_another_thread_moves_a_finished_run_to_the_event_loop_of_the_cells():
    async def subshell(wire):
        wire.ask(do="verb", verb="kill", args=["a"], id=1)

    async def cell():
        cluster = run(five_seconds)
        wire = Wire(Dashboard(cluster))
        thread = threading.Thread(target=lambda: asyncio.run(subshell(wire)))
        thread.start()
        thread.join()
        await wire.until(is_kind("done"))
        assert run_of(cluster).pump.loop is asyncio.get_running_loop()
        await cluster.close()

    asyncio.run(cell())


def test_page_is_told_why_its_first_update_failed(monkeypatch, caplog):
    async def cell():
        cluster, _, wire = wired()
        monkeypatch.setattr(FrameWriter, "full", lambda *_: 1 / 0)
        wire.ask(do="open")
        error = await wire.until(is_kind("error"))
        assert (error["text"], error["page"]) == ("ZeroDivisionError: division by zero", "p")
        assert "Traceback" in caplog.text
        with pytest.raises(ZeroDivisionError):  # In a script, the error also fails the run.
            await cluster.close()

    asyncio.run(cell())
