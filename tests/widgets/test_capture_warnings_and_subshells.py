"""Tests live plots and static images with warnings, ``%%capture`` and cells that run on a subshell.

The cells run in a real kernel, and the tests inspect the messages that it sends.
"""

import pytest

from tests.front_end import front_end

pytestmark = pytest.mark.slow

SETUP = """
import threading, warnings
from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard, LivePlot

cluster = Cluster(3, machine=Counter, seed=7)
await cluster.clock.advance(4)
cluster.clock.pause()
"""


@pytest.fixture(scope="module")
def kernel(tmp_path_factory):
    with front_end(tmp_path_factory.mktemp("kernel")) as front:
        yield front


@pytest.fixture
def front(kernel):
    kernel.run(SETUP, cellId="setup")
    return kernel


def test_live_plot_shows_each_warning_of_its_draw_function_once(front):
    text = front.run("""
def draw(ax):
    with warnings.catch_warnings():  # as pandas does; Python then forgets which warnings it has shown
        pass
    warnings.warn("always")
    if not cluster["c"].alive:
        warnings.warn("later")

plot = LivePlot(cluster, draw)
for peer in "abc":
    cluster.kill(peer)
    plot.png
plot.close()
warnings.warn("always")""")
    assert text.count("UserWarning: always") == 2  # The second one is the cell's own.
    assert text.count("UserWarning: later") == 1


def test_static_image_is_updated_after_a_cell_that_uses_the_capture_magic(front):
    front.run("dashboard = Dashboard(cluster); display(dashboard)")
    captured = front.finish(front.start("%%capture output\ncluster.kill('c')"))
    assert front.answers(captured, "update_display_data")
    assert front.run("dashboard.close(); print(output.outputs)") == "[]"


def test_captured_static_image_is_updated_after_it_is_shown(front):
    front.run("%%capture output\ndashboard = Dashboard(cluster); display(dashboard)")
    front.run("output.show()")
    assert front.answers(front.finish(front.start("cluster.kill('c')")), "update_display_data")
    front.run("dashboard.close()")


def test_cell_on_a_subshell_does_not_draw_widgets_outside_the_main_thread(front):
    front.run("""
threads = set()
def note_thread(*_):
    threads.add(threading.current_thread().name)

class Noting(Dashboard):
    _cell_ended = note_thread

dashboard, plot = Noting(cluster), LivePlot(cluster, note_thread)
display(dashboard, plot)""")
    front.subshell = front.control("create_subshell_request")["subshell_id"]
    try:
        # The plot is out of date when this cell ends, and the main thread is not told.
        front.run("plot._updater._pause_ends = 0; plot._updater._mark = plot._updater._value = None")
    finally:
        front.subshell = None
    assert front.run("dashboard.close(); plot.close(); print(threads)") == "{'MainThread'}"
