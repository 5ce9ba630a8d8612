"""Tests the waiting clock beside apps, scripts, threads and closed clusters, using simulated cells and wall time.

As in ``test_clock_decisions.py``, the pace is 1, and a cluster settles after 3 s without a change.
"""

import sys
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest
from pytest import approx

from groupkit import Cluster
from groupkit.cluster.network import run_of
from groupkit.runtime.notebook import cells
from tests.simulated_notebook import simulated_notebook

CREATE = "cluster = Cluster(3, machine=Counter, seed=7, autopause=True)"
APP = """
event = asyncio.Event()

@cluster.on_leader
async def app(group):
    await event.wait()
    await group.feed(ADD)
"""


@pytest.fixture(params=[True, False], ids=["adapted", "not adapted"])
def notebook(request):
    """A notebook whose cluster has elected a leader, and is waiting."""
    with simulated_notebook(is_adapted=request.param) as notebook:
        notebook.run(CREATE)
        notebook.read()
        yield notebook


def seconds_of(notebook, cell):
    """Returns the virtual seconds that pass during ``cell`` and the ten wall seconds after it."""
    before = notebook.peek("cluster.clock.now")
    notebook.run(cell)
    notebook.read(10)
    return notebook.peek("cluster.clock.now") - before


@pytest.mark.parametrize("pause", ["pass", "cluster.clock.pause(until='await')"])
def test_request_of_an_app_neither_starts_a_play_out_nor_ends_a_pause(notebook, pause):
    seconds_of(notebook, APP)
    assert seconds_of(notebook, f"{pause}; event.set(); await asyncio.sleep(0); await asyncio.sleep(0)") < 0.01
    assert notebook.peek("cluster['a'].group.log_position().index") == 1
    assert notebook.peek("cluster.clock.paused") is (pause != "pass")


def test_scheduled_function_that_acts_while_a_cell_waits_for_wall_time_starts_no_play_out(notebook):
    seconds_of(notebook, "cluster.at(31, lambda: cluster.kill('b'))")
    assert seconds_of(notebook, "cluster.clock.pace = 10; await asyncio.sleep(3); now = cluster.clock.now") == approx(
        30, abs=0.1
    )
    assert not notebook.peek("cluster['b'].alive")


def test_note_of_a_slow_skip_is_updated_at_most_four_times_a_second(notebook):
    notebook.run("for step in range(200): cluster.at(1 + step / 100, lambda: asyncio.get_running_loop().block(0.02))")
    assert notebook.run("pass") == approx(4, abs=0.1)
    assert 5 <= len(notebook.notes[0].texts) <= 10


def test_click_that_switches_autopause_off_starts_the_clock_from_where_it_was_waiting(notebook):
    before = notebook.peek("cluster.clock.now")
    notebook.click("cluster.clock.autopause = False")
    notebook.read(10)
    assert notebook.peek("cluster.clock.now") - before == approx(10, abs=0.01)


def test_switching_autopause_off_during_a_play_out_leaves_nothing_to_skip(notebook):
    notebook.run("cluster.clock.resume()")
    notebook.click("cluster.clock.autopause = False")
    assert not run_of(notebook.peek("cluster")).pump.autopause.is_playing_out
    assert seconds_of(notebook, "pass") == approx(10, abs=0.01)


def test_no_time_passes_at_an_infinite_pace_while_a_cell_waits_for_wall_time(notebook):
    assert seconds_of(notebook, "cluster.clock.pace = math.inf; await asyncio.sleep(0.00001)") == 0


def test_paused_play_out_is_not_skipped_but_a_pending_advance_is(notebook):
    before = notebook.peek("cluster.clock.now")
    notebook.run("cluster.kill('b'); cluster.clock.pause()")
    notebook.peek("cluster.clock.advance(1)")
    notebook.run("now = cluster.clock.now")
    assert notebook.peek("now") - before == approx(1)


def test_cluster_that_closes_during_a_skipped_advance_lets_the_cell_start(notebook):
    notebook.run("cluster.clock.pause(); cluster.at(2, lambda: cluster.close())")
    notebook.peek("cluster.clock.advance(10)")
    notebook.run("text = repr(cluster.clock)")
    assert "closed" in notebook.peek("text")


def test_cluster_that_a_cell_discards_is_freed_after_that_cell(notebook):
    notebook.run("import gc, weakref; gone = weakref.ref(Cluster(1, autopause=True).clock)")
    notebook.read()
    notebook.run("gc.collect(); gc.collect()")
    assert notebook.peek("gone()") is None


def test_script_inside_a_cell_ignores_autopause_and_ends_its_own_pause_until_await(notebook):
    notebook.run("""
import groupkit

async def main():
    async with Cluster(1, autopause=True) as inner:
        await inner.when().leader_elected()
        inner.clock.pause(until="await")
        await inner.when().leader_elected()
        was_paused = inner.clock.paused
        inner.clock.pause(until="await")
        task = asyncio.gather(inner.clock.sleep(1))
        for _ in range(5):
            await asyncio.sleep(0)
        is_paused = inner.clock.paused
        await task
        return was_paused, is_paused

result = groupkit.run(main)""")
    assert (notebook.peek("result"), notebook.notes) == ((False, True), [])


def test_cells_cannot_be_followed_on_the_thread_of_a_subshell(notebook):
    with ThreadPoolExecutor(1) as subshell:
        assert cells.can_follow_cells() and not subshell.submit(cells.can_follow_cells).result()


def test_autopause_in_marimo_says_that_the_clock_keeps_running(monkeypatch, caplog):
    monkeypatch.setitem(sys.modules, "marimo", SimpleNamespace(running_in_notebook=lambda: True))
    Cluster(1, autopause=True).close()
    assert "The clock keeps running" in caplog.text


def test_pause_refuses_any_other_end_than_await(notebook):
    with pytest.raises(ValueError, match='until must be "await" or None'):
        notebook.run("cluster.clock.pause(until='leader')")
    assert not notebook.peek("cluster.clock.paused")
