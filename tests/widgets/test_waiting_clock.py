"""Tests the widgets of a cluster with autopause, in a real kernel. Expected times follow from the timeouts."""

import pytest

from tests.front_end import front_end
from tests.runtime.notebook.reader import Notebook

pytestmark = pytest.mark.further

SHOW = """
from groupkit_widgets import Dashboard, LivePlot
from groupkit_widgets.dashboard import frame_facts
dashboard = Dashboard(cluster)

def status():
    return frame_facts.status(cluster, cluster.view(), broken=False, caption="")
"""


@pytest.fixture(scope="module")
def kernel(tmp_path_factory):
    with front_end(tmp_path_factory.mktemp("kernel")) as front:
        yield Notebook(front)


@pytest.fixture
def notebook(kernel):
    kernel.begin()
    kernel.run(SHOW)
    return kernel


def press(notebook, do, **content):
    """Clicks in the dashboard, and returns how much virtual time passes until the play-out is over."""
    before = notebook.value("cluster.clock.now")
    notebook.front.finish(notebook.front.tell(notebook.front.id_of("dashboard"), do=do, page="p", **content))
    notebook.read()
    return notebook.value("cluster.clock.now") - before


def test_run_button_runs_for_two_election_timeouts_and_then_the_clock_waits(notebook):
    assert press(notebook, "run") == pytest.approx(5)
    assert notebook.value("status()['paused'], status()['autopause']") == (
        True,
        {"waiting": True, "run": 5, "skipped": 0},
    )


def test_fault_by_click_plays_out_but_a_weak_read_and_a_menu_do_not(notebook):
    assert press(notebook, "read", peer="a", consistency="weak") == 0
    assert press(notebook, "hold") == press(notebook, "release") == 0
    assert 5 < press(notebook, "verb", verb="kill", args=["d"]) < 9
    assert notebook.value("cluster.leader()") not in (None, "d")


def test_keep_writing_runs_the_clock_until_it_is_switched_off(notebook):
    alarm = notebook.front.start("cluster.clock.sleep(100).add_done_callback(lambda _: print('rang'))")
    press(notebook, "keep_writing", on=True)
    notebook.front.wait_text(alarm, "rang")
    press(notebook, "keep_writing", on=False)
    assert notebook.seconds_of("pass") == 0


def test_next_change_runs_beyond_the_limit_of_a_play_out(notebook):
    notebook.run("cluster.at(100, 'kill', 'a'); down = cluster['a'].group.when().offline()")
    alarm = notebook.front.start("down.add_done_callback(lambda _: print('down'))")
    press(notebook, "next_change")
    notebook.front.wait_text(alarm, "down")
    notebook.read()
    assert notebook.value("cluster.clock.paused")


def test_autopause_switch_lifts_no_pause(notebook):
    notebook.run("cluster.clock.pause()")
    assert press(notebook, "autopause", on=False) == 0
    assert notebook.value("cluster.clock.autopause, status()['autopause']") == (False, None)
    assert press(notebook, "autopause", on=True) == 0
    assert notebook.value("cluster.clock.paused, status()['autopause']['waiting']") == (True, False)
    assert press(notebook, "resume") == pytest.approx(3)


def test_step_button_keeps_a_pause_that_the_next_await_ends(notebook):
    notebook.run("cluster.clock.pause(until='await')")
    assert 0 < press(notebook, "step") < 1
    assert notebook.value("cluster.clock.paused")
    assert notebook.seconds_of("await cluster.clock.sleep(1)") == pytest.approx(4)


def test_step_button_leaves_a_waiting_clock_waiting(notebook):
    assert 0 < press(notebook, "step") < 1
    assert notebook.value("cluster.clock.paused, status()['autopause']['waiting']") == (False, True)
    assert notebook.seconds_of("await cluster.clock.sleep(1)") == pytest.approx(4)


def test_fork_of_a_dashboard_inherits_autopause(notebook):
    press(notebook, "fork", time=3)
    assert notebook.value("dashboard._selection.network is cluster") is False
    assert notebook.value("dashboard._selection.network.clock.autopause")
    assert ".clock.autopause = True" in notebook.value("dashboard._selection.fork.as_cell()")


def test_slow_motion_changes_no_digest(kernel):
    results = []
    for is_slow in (False, True):
        kernel.begin()
        kernel.run(SHOW)
        press(kernel, "slow_motion", on=is_slow)
        kernel.run("cluster.kill('d'); await cluster.clock.sleep(0.01)")
        kernel.run("cluster['a'].group.execute(ADD)")
        results.append(kernel.value("cluster.clock.now, cluster.timeline.digest()"))
    assert results[0] == results[1]


def test_live_plot_is_redrawn_for_the_time_at_which_the_clock_waits(notebook):
    request = notebook.front.start(
        "plot = LivePlot(cluster.when(), lambda ax: print('drawn at', cluster.clock.now))\n"
        "plot._updater._wanted = lambda: True"
    )
    assert notebook.seconds_of("cluster.clock.resume()") == pytest.approx(3)
    notebook.front.wait_text(request, f"drawn at {notebook.value('cluster.clock.now')}")


def test_live_plot_shows_the_final_state_if_a_cell_ends_before_its_timer_redraws_it(notebook):
    notebook.run(
        "drawn = []; plot = LivePlot(cluster.when(), lambda ax: drawn.append(cluster.clock.now))\n"
        "plot._updater._wanted = lambda: False"  # The timer does not redraw.
    )
    notebook.run("cluster.clock.resume()")
    notebook.run("plot._updater._pause_ends = 0")
    assert notebook.value("drawn[-1] == cluster.clock.now")


def test_static_image_of_an_earlier_dashboard_shows_the_end_of_its_play_out(notebook):
    notebook.run("cluster.kill('d'); dashboard")
    leader = notebook.value("cluster.leader()")
    notebook.run("cluster.kill(cluster.leader()); Dashboard(cluster)")
    assert f"{leader} leads" in notebook.value("dashboard._drawn['text/plain']")
