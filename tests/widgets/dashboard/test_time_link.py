"""Tests the time that plots and dashboards in one browser tab share, and the *Watch* button.

The widgets' JavaScript runs in Node.js. The expected times are those that each test selects.
"""

import asyncio
from math import inf

import pytest

from groupkit_widgets import Dashboard, TimelinePlot
from groupkit_widgets.dashboard import updates
from tests.fake_time import in_wall_time
from tests.widgets.dashboard.linked_failover import failover, linked
from tests.widgets.dashboard.linked_failover import shell as shell
from tests.widgets.dashboard.linked_tab import Tab


@pytest.mark.further
def test_rewinding_a_plot_links_its_time_to_the_dashboard_in_both_directions():
    async def main(_):
        cluster = await failover()
        plot = TimelinePlot(cluster)
        tab = Tab(plot=plot, dashboard=Dashboard(cluster))
        tab.do("dashboard", rewind=3)
        plot.time = 4
        tab.settle()
        assert tab.times() == [4, 3]

        tab.do("plot", rewind=5.9, outage={"start": 6, "end": 8})  # The click misses the outage slightly.
        assert tab.times() == [6.02, 6.02] and plot.time == 4, "the kernel is not involved"
        for name, time in [("dashboard", 9), ("dashboard", None), ("dashboard", 2), ("plot", None), ("plot", 7)]:
            tab.do(name, rewind=time)
            tab.settle()
            assert tab.times() == [time, time] and plot.time == (time or inf)

        plot.time = 12
        tab.settle()
        assert tab.times() == [12, 7]

    in_wall_time(main)


@pytest.mark.further
def test_rewinding_a_linked_plot_and_dashboard_does_not_move_other_plots_other_clusters_or_forks():
    async def main(_):
        cluster, other = await failover(), await failover()
        plots = {"one": TimelinePlot(cluster), "two": TimelinePlot(cluster)}
        tab = Tab(**plots, dashboard=Dashboard(cluster), other=Dashboard(other))
        tab.do("one", rewind=5)
        tab.do("two", rewind=7)
        tab.do("dashboard", rewind=8)
        tab.settle()
        assert tab.times() == [5, 8, 8, None]

        tab.do("dashboard", click="Try another future")
        tab.settle()
        tab.do("one", rewind=3)
        assert tab.times() == [3, 8, None, None]

    in_wall_time(main)


@pytest.mark.further
@pytest.mark.parametrize("assigned", [None, 3])
def test_plot_returns_to_the_present_with_the_dashboard_after_a_fork_unless_python_has_set_its_time(assigned):
    async def main(_):
        _, plot, tab = await linked()
        tab.do("dashboard", click="Try another future")
        tab.settle()
        assert tab.times() == [6.5, None]

        if assigned:
            plot.time = assigned
        tab.to_kernel.append(("dashboard", {"do": "original", "page": "dashboard"}))
        tab.settle()
        assert tab.times() == [assigned, None] and plot.time == (assigned or inf)

    in_wall_time(main)


def test_dashboard_stops_sharing_the_time_of_a_plot_after_a_new_cell_but_not_after_one_already_running(shell):
    async def main(_):
        _, plot, tab = await linked()
        shell.execution_count += 1  # This cell blocks the kernel, so the page is not notified.
        tab.do("plot", rewind=7)
        tab.settle()
        assert tab.times() == [7, 7]

        shell.execution_count += 1
        tab.settle()
        assert tab.times() == [7, None]
        tab.do("dashboard", rewind=3)
        tab.settle()
        assert tab.times() == [7, 3] and plot.time == 7

    in_wall_time(main)


@pytest.mark.further(main=1)
@pytest.mark.parametrize(("moved", "hidden"), [("plot", "dashboard"), ("dashboard", "plot")])
def test_linked_widget_that_was_out_of_view_catches_up_with_the_selected_time(moved, hidden):
    async def main(_):
        cluster, plot, tab = await linked()
        await cluster.clock.advance(5)
        tab.settle(hidden=[hidden])
        tab.do(moved, rewind=23)
        tab.settle(hidden=[hidden])
        assert plot.time == 23
        tab.settle()
        assert tab.times() == [23, 23] and plot.time == 23

    in_wall_time(main)


def test_linked_dashboard_shows_an_old_time_once_the_kernel_has_sent_the_older_events(monkeypatch):
    monkeypatch.setattr(updates, "ROWS_AT_START", 5)

    async def main(_):
        cluster = await failover()
        tab = Tab(plot=TimelinePlot(cluster), dashboard=Dashboard(cluster))
        tab.do("plot", rewind=3)
        assert tab.times() == [3, 3] and tab.shown["dashboard"]["ring_time"] > 3
        for _ in range(3):  # The kernel sends older events in pieces.
            tab.settle()
            await asyncio.sleep(1)
        assert tab.times() == [3, 3] and tab.shown["dashboard"]["ring_time"] == 3

    in_wall_time(main)


def test_the_dashboard_reports_a_fault_that_happens_while_it_shows_the_past():
    async def main(_):
        cluster, _, tab = await linked()
        assert tab.shown["dashboard"]["note"] == ""
        cluster.isolate("a")
        tab.settle()
        assert tab.shown["dashboard"]["note"].startswith("Meanwhile, at 20.0 s, a ")
        tab.do("dashboard", click="Back to now")
        tab.do("dashboard", rewind=3)
        assert tab.shown["dashboard"]["note"] == ""

    in_wall_time(main)


def test_rewound_dashboard_does_not_report_a_fault_as_new_if_it_happened_before_the_rewind():
    async def main(_):
        cluster = await failover()
        tab = Tab(plot=TimelinePlot(cluster), dashboard=Dashboard(cluster))
        cluster.isolate("a")
        await cluster.clock.advance(5)
        tab.settle(hidden=["dashboard"])
        tab.do("plot", rewind=21)
        tab.settle(hidden=["dashboard"])
        tab.settle()
        assert tab.times() == [21, 21] and tab.shown["dashboard"]["note"] == ""

        cluster.heal()
        tab.settle()
        assert tab.shown["dashboard"]["note"].startswith("Meanwhile, at 25.0 s")

    in_wall_time(main)


@pytest.mark.further(main=1)
@pytest.mark.parametrize(
    ("ending", "times"),
    [("scene", [9, 9]), ("cell", [9, None]), ("button", [None, None]), ("plot", [3, 3]), ("dashboard", [3, 3])],
)
def test_dashboard_replay_moves_the_plot_cursor_but_not_its_trait_and_ends_at_the_right_time(shell, ending, times):
    async def main(_):
        _, plot, tab = await linked()
        tab.do("plot", rewind=9)  # This is just after the outage, so no card opens.
        tab.settle()
        changes = []
        plot.observe(lambda change: changes.append(change.new), "time")
        assert tab.shown["dashboard"]["offers_watch"]
        tab.do("dashboard", click="Watch")
        tab.settle()
        await asyncio.sleep(4)
        tab.do("dashboard", click="Pause")
        tab.settle()
        tab.settle()
        assert tab.shown["dashboard"]["replays"] and 6 < tab.shown["plot"]["time"] < 9 and not changes

        if ending == "scene":
            tab.do("dashboard", click="Pause")
            tab.settle()
            while not tab.widgets["dashboard"]._selection.explanation.is_over:
                await asyncio.sleep(1)
        elif ending == "cell":
            shell.execution_count += 1
        elif ending == "button":
            tab.do("dashboard", click="Back to now")
        else:
            tab.do(ending, rewind=3)
        tab.settle()
        assert not tab.shown["dashboard"]["replays"] and tab.times() == times
        assert changes == ([] if times[0] == 9 else [times[0] or inf])

    in_wall_time(main)


@pytest.mark.further
def test_watch_button_can_be_cancelled_reports_if_nothing_happened_and_is_hidden_after_a_message_filter():
    async def main(_):
        cluster, _, tab = await linked()
        for time in (6.5, 9):
            tab.do("plot", rewind=time)
            tab.do("dashboard", click="Watch")
            tab.do("dashboard", click="Back to now")  # The kernel is still preparing the card or the replay.
            tab.settle()
            assert not tab.shown["dashboard"]["replays"] and tab.times() == [None, None]

        tab.do("plot", rewind=17)
        tab.do("dashboard", click="Watch")
        tab.settle()
        assert tab.shown["dashboard"]["note"].startswith("Nothing to watch near 17.0 s") and tab.times() == [17, 17]
        tab.do("plot", rewind=16)
        assert tab.shown["dashboard"]["note"] == ""

        cluster.drop(lambda message: False)
        tab.settle()
        assert not tab.shown["dashboard"]["offers_watch"]

    in_wall_time(main)


@pytest.mark.further
def test_initial_window_button_restores_the_exact_window_passed_to_timeline_plot():
    async def main(_):
        cluster = await failover()
        plot, whole = TimelinePlot(cluster, window=(10 / 3, 12)), TimelinePlot(cluster)
        tab = Tab(plot=plot, whole=whole)
        assert not tab.shown["plot"]["offers_initial_window"]
        plot.window = whole.window = (6, 8)
        tab.settle()
        assert tab.shown["plot"]["offers_initial_window"] and not tab.shown["whole"]["offers_initial_window"]

        tab.do("plot", click="Initial window")
        tab.settle()
        assert plot.window == (10 / 3, 12) and not tab.shown["plot"]["offers_initial_window"]

    in_wall_time(main)
