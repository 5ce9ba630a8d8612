"""Tests the waiting clock beside apps, scripts, threads and closed clusters, using simulated cells and wall time.

As in ``test_clock_decisions.py``, the pace is 1, and a cluster settles after 3 s without a change.
"""

import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from pytest import approx

from groupkit import Cluster
from groupkit.cluster.network import run_of
from groupkit.runtime.notebook import cells
from groupkit.timeline.content.rests import last_rest
from tests.simulated_notebook import simulated_notebook

CREATE = "cluster = Cluster(3, machine=Counter, seed=7, autopause=True)"
APP = """
event = asyncio.Event()

@cluster.on_leader
async def app(group):
    await event.wait()
    await group.feed(ADD)
"""
adapted_only = pytest.mark.parametrize("notebook", [True], indirect=True, ids=["adapted"])


@pytest.fixture(params=[True, False], ids=["adapted", "not adapted"])
def notebook(request):
    """A notebook whose cluster has elected a leader, and is waiting."""
    with simulated_notebook(is_adapted=request.param) as notebook:
        notebook.run(CREATE)
        notebook.read_at_high_pace()
        yield notebook


def autopause_of(notebook):
    return run_of(notebook.peek("cluster")).pump.autopause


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
    assert not autopause_of(notebook).is_playing_out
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


@pytest.mark.parametrize("until", ["'leader'", "0"])
def test_pause_refuses_any_other_end_than_await(notebook, until):
    with pytest.raises(ValueError, match='until must be "await" or None'):
        notebook.run(f"cluster.clock.pause(until={until})")
    assert not notebook.peek("cluster.clock.paused")


@pytest.mark.parametrize("guard", [cells.CALLBACKS, cells.AWAITED], ids=["callbacks", "awaited"])
@adapted_only
def test_autopause_says_that_the_clock_keeps_running_if_asyncio_cannot_be_inspected(notebook, monkeypatch, guard):
    monkeypatch.setattr(guard, "lost", "a name is gone")
    notebook.run("other = Cluster(1, autopause=True)")
    assert "The clock keeps running" in notebook.notes[0].texts[0]


# -- switching autopause


@adapted_only
def test_click_that_switches_autopause_off_and_on_again_plays_out_from_the_time_of_the_click(notebook):
    before = notebook.peek("cluster.clock.now")
    notebook.run("cluster.clock.autopause = False")
    notebook.read(1.1)
    notebook.click("for on in (True, False, True): cluster.clock.autopause = on")
    notebook.read()
    assert notebook.peek("cluster.clock.now") - before == approx(1.1 + 3, abs=0.002)


@adapted_only
def test_switching_autopause_off_forgets_the_skipped_time_and_ignores_the_dashboards_play_out(notebook):
    notebook.run("cluster.clock.resume()")
    notebook.run("cluster.clock.autopause = False")
    autopause = autopause_of(notebook)
    assert autopause.skipped_seconds == 0
    autopause.play_out(5)
    assert not autopause.is_playing_out


@adapted_only
def test_switching_autopause_on_for_a_closed_cluster_does_not_delay_the_next_cell(notebook):
    notebook.run("cluster.kill('a'); cluster.close(); cluster.clock.autopause = True")
    assert notebook.run("pass") < 0.01


@adapted_only
def test_cluster_that_is_closed_during_the_skip_of_another_does_not_delay_the_next_cell(notebook):
    notebook.run("other = Cluster(1, autopause=True); cluster.at(1, lambda: other.close())")
    assert notebook.run("pass") < 0.01


# -- tasks and apps


@adapted_only
def test_tasks_of_earlier_cells_do_not_prolong_a_play_out_or_start_one(notebook):
    notebook.run("""
async def poll():
    while True:
        await cluster.when().leader_elected()
        await asyncio.sleep(0.7)

first = asyncio.create_task(poll())""")
    notebook.read(5)
    assert seconds_of(notebook, "second = asyncio.create_task(poll())") == approx(3, abs=0.01)


def test_task_that_sleeps_in_virtual_time_does_not_prolong_a_play_out(notebook):
    notebook.run("async def tick():\n    while True: await cluster.clock.sleep(0.7)")
    assert seconds_of(notebook, "task = asyncio.create_task(tick())") == approx(3, abs=0.01)


@pytest.mark.parametrize("notebook", [False], indirect=True)
def test_kernel_that_is_not_adapted_cannot_skip_past_a_waiting_app_and_says_so_only_during_a_play_out(notebook):
    before = notebook.peek("cluster.clock.now")
    notebook.run("@cluster.on_leader\nasync def app(group): await cluster.clock.sleep(100)")
    notebook.read(1)
    notebook.run("pass")
    assert "cannot skip ahead" in notebook.notes[0].texts[0]
    assert notebook.peek("cluster.clock.now") - before == approx(1, abs=0.01)
    notebook.read()
    notebook.run("pass")
    assert notebook.notes == []


@adapted_only
def test_click_that_awaits_the_cluster_between_cells_does_not_end_a_pause_until_await(notebook):
    notebook.run("cluster.clock.pause(until='await')\nasync def look(): await cluster.when().leader_elected()")
    notebook.click("task = asyncio.create_task(look())")
    notebook.read()
    assert notebook.peek("task.done() and cluster.clock.paused")


# -- what widgets are told


@pytest.mark.parametrize("cell", ["cluster.clock.resume()", "await cluster.clock.settle()"])
@adapted_only
def test_live_charts_learn_when_an_experiment_came_to_rest(notebook, cell):
    before = notebook.peek("cluster.clock.now")
    seconds_of(notebook, cell)
    assert last_rest(notebook.peek("cluster.recorder"), before + 100) == approx(before + 3)


@adapted_only
def test_clock_is_not_shown_as_waiting_while_a_cell_awaits_or_once_a_click_has_acted(notebook):
    notebook.shell.user_ns["autopause"] = autopause_of(notebook)
    notebook.click("before = autopause.is_idle; cluster.clock.resume(); after = autopause.is_idle")
    notebook.run("await cluster.clock.sleep(1); during = autopause.is_idle")
    assert notebook.peek("before, after, during") == (True, False, False)


@adapted_only
def test_cancelled_settle_is_not_taken_for_the_end_of_an_experiment(notebook):
    cell = "cluster.clock.settle().cancel(); cluster.clock.resume(); await asyncio.sleep(4); cluster.clock.now"
    assert seconds_of(notebook, cell) == approx(4 + 3, abs=0.01)


@adapted_only
def test_cell_that_acts_without_autopause_starts_no_play_out(notebook):
    before = notebook.peek("cluster.clock.now")
    seconds_of(notebook, "cluster.clock.autopause = False; cluster.clock.resume()")
    assert last_rest(notebook.peek("cluster.recorder"), before + 100) == before


@adapted_only
def test_live_plots_are_told_once_that_the_clock_has_begun_to_wait(notebook):
    autopause, states = autopause_of(notebook), []
    plot = Mock(poll=lambda: states.append(autopause.is_idle))
    notebook.run("cluster.clock.resume()")
    run_of(notebook.peek("cluster")).world.watchers[plot] = None
    notebook.read()
    seconds_of(notebook, "pass")
    assert states[-1] and states.count(True) == 1


# -- who is acting


@adapted_only
def test_output_of_events_appears_under_the_cell_that_resumed_the_clock(notebook):
    cell_ids = []
    notebook.run("cluster.clock.pause()", cell_id="pause")
    notebook.peek("cluster").drop(lambda message: cell_ids.append(cells.current_cell().id))
    notebook.run("cluster.clock.resume()", cell_id="resume")
    notebook.read()
    assert set(cell_ids) == {"resume"}


@adapted_only
def test_task_of_an_earlier_cell_does_not_act_for_the_running_cell(notebook):
    notebook.run("async def tick():\n    while True: await cluster.clock.sleep(0.1)")
    seconds_of(notebook, "task = asyncio.create_task(tick())")
    assert seconds_of(notebook, "await asyncio.sleep(1)") == approx(1, abs=0.11)


def test_scheduled_function_that_acts_during_a_skip_does_not_discard_the_new_leader(notebook):
    notebook.run("cluster.kill('a'); cluster.at(6, lambda: cluster.restart('a'))")
    assert notebook.run("await cluster.when().leader_changed(timeout=1)") < 0.01


def test_cell_follows_the_wall_clock_after_a_skip(notebook):
    notebook.run("cluster.clock.resume()")
    assert notebook.run("await cluster.clock.sleep(2)") == approx(2, abs=0.01)


@adapted_only
def test_skip_restores_the_handler_of_the_stop_button(notebook):
    before = signal.getsignal(signal.SIGINT)
    notebook.run("cluster.clock.resume()")
    notebook.run("pass")
    assert signal.getsignal(signal.SIGINT) is before


@adapted_only
def test_request_that_does_not_mention_the_history_is_a_cell_and_skips_a_play_out(notebook):
    notebook.run("cluster.clock.resume()", cell_id="1")
    notebook.run("pass")
    assert autopause_of(notebook).skipped_seconds == approx(3, abs=0.01)


@pytest.mark.further
@adapted_only
def test_skip_of_thousands_of_events_runs_to_its_end_at_an_infinite_pace(notebook):
    notebook.run("cluster.clock.pace = math.inf; cluster.client(every=0.01); cluster.at(9, 'heal')")
    assert notebook.run("pass") < 0.1
    assert autopause_of(notebook).skipped_seconds > 0


@pytest.mark.parametrize(
    ("callback", "is_written"),
    [("moved.set()", False), ("task = asyncio.create_task(write())", True), ("cluster['a'].group.feed(ADD)", True)],
)
def test_slider_gets_a_play_out_for_its_callback_and_for_a_new_task_but_not_for_a_task_that_it_wakes(
    callback, is_written
):
    with simulated_notebook() as notebook:
        notebook.run("cluster = Cluster(3, machine=Counter, seed=7, autopause=True, pace=100)")
        notebook.run("async def write(): await cluster['a'].group.execute(ADD)")
        notebook.run("async def follow(): await moved.wait(); await write()")
        notebook.run("moved = asyncio.Event(); follower = asyncio.create_task(follow()); await cluster.clock.settle()")
        before = notebook.peek("cluster['b'].group.committed()")

        notebook.click(callback)
        notebook.read()
        assert notebook.peek("cluster['b'].group.committed()") == before + is_written
        notebook.run("await cluster.clock.settle()")
        assert notebook.peek("cluster['b'].group.committed()") == before + 1
