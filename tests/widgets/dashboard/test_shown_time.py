"""Tests that nobody gets lost in the past of a plot and a dashboard. The widgets' JavaScript runs in Node.js.

The expected leaders were noted while the cluster was running.
"""

import asyncio
import gc
from math import inf
from random import Random

import pytest

from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard, TimelinePlot
from groupkit_widgets.dashboard import past, updates
from tests.fake_time import in_wall_time
from tests.seeds import seeds
from tests.widgets.dashboard.linked_failover import shell as shell
from tests.widgets.dashboard.linked_tab import Tab

NAMES = ("plot", "dashboard")


async def two_failovers():
    """Returns a paused cluster whose leaders were killed at 10 s and at 80 s, and its leader at several times."""
    cluster, leaders = Cluster(3, machine=Counter, seed=7, pace=1), {}
    cluster.clock.pause()
    for time in (9, 10, 11, 14, 15, 79, 80, 81, 84, 85, 100):
        await cluster.clock.advance(time - cluster.clock.now)
        if time in (10, 80):
            cluster.kill(cluster.leader())
        elif time in (15, 85):
            cluster.recover()
        else:
            leaders[time] = cluster.leader()
    return cluster, leaders


def make_random_gesture(tab, draw, times):
    name = draw.choice(NAMES)
    shown = tab.shown[name]
    gestures = [{"rewind": draw.choice(times)}]
    if not shown["replays"]:
        gestures += [{"rewind": None}, {"pick": draw.choice(times)}, {"view": draw.choice(["latest", "now", "whole"])}]
    if name == "plot":
        gestures.append({"zoom_on_band": [8, 15], "rewind": 11, "band": ["outage", 0]})
    elif not shown["replays"]:
        gestures += [{"click": "Explain"}, {"close_up": {"span": 6, "end": 14}}]
    if shown["card"]:
        gestures.append({"step": draw.randrange(2)})
    if shown.get("offers_watch") and not shown["is_preparing"]:
        gestures += [{"click": "Watch"}] * 4
    if shown["way_back"]:
        gestures.append({"click": "the way back"})
    tab.do(name, **draw.choice(gestures))


def check_that_the_past_is_marked(shown, leaders):
    is_ring_in_past = shown["ring_time"] is not None or shown["replays"]
    assert (shown["state"] != "present") == is_ring_in_past
    if is_ring_in_past or shown["framing"] in ("picked", "close-up"):
        assert shown["way_back"] == "Back to now"
    if shown["state"] == "rewound":
        assert shown["ring_time"] == shown["time"]
        assert shown["time"] not in leaders or shown["ring_leader"] == leaders[shown["time"]]


async def answer_everything(tab):
    for _ in range(3):  # The kernel sends older events in pieces.
        tab.settle()
        await asyncio.sleep(0.1)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(6))
def test_after_random_gestures_cells_and_late_answers_the_past_is_marked_and_one_click_leaves_it(
    shell, monkeypatch, seed
):
    monkeypatch.setattr(updates, "ROWS_AT_START", 5)
    monkeypatch.setattr(past, "ROWS_BEFORE", 5)

    async def main(_):
        draw, (cluster, leaders), states = Random(seed), await two_failovers(), set()
        plot = TimelinePlot(cluster)
        tab = Tab(plot=plot, dashboard=Dashboard(cluster))
        tab.do("dashboard", in_view=seed % 2 == 0)
        for _ in range(30):
            for step in draw.choices(["gesture", "cell", "kernel", "page"], [6, 1, 4, 4], k=draw.randint(1, 25)):
                if step == "gesture":
                    make_random_gesture(tab, draw, list(leaders))
                elif step == "cell":
                    shell.execution_count += 1
                    await cluster.clock.advance(0.1)
                    tab.send_updates(hidden=draw.sample(NAMES, draw.randrange(2)))
                elif step == "kernel":
                    for _ in range(min(len(tab.to_kernel), draw.randint(1, 6))):
                        tab.deliver_to_kernel()
                else:
                    for _ in range(min(len(tab.to_page), draw.randint(1, 6))):
                        tab.deliver_to_page()
                for shown in tab.shown.values():
                    check_that_the_past_is_marked(shown, leaders)
                    states.add(shown["state"])

            if draw.random() < 0.5:  # Otherwise, the user clicks while answers are still on their way.
                await answer_everything(tab)
                assert all(shown["state"] != "loading" for shown in tab.shown.values())
                states.add(tab.shown["dashboard"]["state"])
            if name := next((name for name in NAMES if tab.shown[name]["way_back"]), None):
                tab.do(name, click="the way back")
            await answer_everything(tab)
            for shown in tab.shown.values():
                assert (shown["state"], shown["way_back"], shown["card"]) == ("present", None, None)
            assert (plot.window, plot.time) == ((0, inf), inf)
        assert states >= {"present", "loading", "rewound"}

    in_wall_time(main)


@pytest.mark.further
@pytest.mark.parametrize("clicked", NAMES)
@pytest.mark.parametrize(("window", "time"), [(None, None), (None, 81), ((70, 90), None)])
def test_click_in_the_strip_shows_its_period_in_both_widgets_and_sets_no_trait(clicked, window, time):
    async def main(_):
        cluster, _ = await two_failovers()
        plot = TimelinePlot(cluster, window=window)
        tab = Tab(plot=plot, dashboard=Dashboard(cluster))
        tab.do("plot", rewind=time)
        tab.do(clicked, pick=11)
        tab.settle()
        assert (plot.window, plot.time) == (window or (0, inf), time or inf)
        for name in ["dashboard"] if window else NAMES:
            tab.do(name, chart=[])
            low, high = tab.shown[name]["chart"]["period"]
            assert low < 10 < 15 < high < 80

        tab.do("dashboard", click="the way back")
        tab.settle()
        assert [tab.shown[name]["way_back"] for name in NAMES] == ["Clear window" if window else None, None]
        assert plot.window == (window or (0, inf))

    in_wall_time(main)


@pytest.mark.further
def test_plot_marks_the_time_to_which_the_dashboard_is_rewound_after_a_click_in_the_strip():
    async def main(_):
        cluster, _ = await two_failovers()
        plot = TimelinePlot(cluster)
        tab = Tab(plot=plot, dashboard=Dashboard(cluster))
        tab.do("plot", pick=11)
        tab.do("dashboard", rewind=14)
        tab.settle()
        assert tab.times() == [14, 14] and plot.time == inf
        tab.do("plot", pick=81)
        assert tab.times() == [None, None]

    in_wall_time(main)


@pytest.mark.further
def test_reloaded_page_shows_the_present_of_a_fork():
    async def main(_):
        cluster, leaders = await two_failovers()
        dashboard = Dashboard(cluster)
        tab = Tab(dashboard=dashboard)
        tab.do("dashboard", rewind=9, click="Try another future")
        tab.settle()
        shown = Tab(dashboard=dashboard).shown["dashboard"]
        assert (shown["state"], shown["ring_leader"]) == ("present", leaders[9])

    in_wall_time(main)


@pytest.mark.further
def test_assigning_the_window_of_a_plot_keeps_the_zoom_of_the_dashboard(shell):
    async def main(_):
        cluster, _ = await two_failovers()
        plot = TimelinePlot(cluster)
        tab = Tab(plot=plot, dashboard=Dashboard(cluster))
        tab.do("dashboard", close_up={"span": 6, "end": 14})
        for window in (70, 90), None, (0, None):
            plot.window = window
            tab.settle()
            assert tab.shown["dashboard"]["framing"] == "close-up", window

    in_wall_time(main)


@pytest.mark.further
@pytest.mark.parametrize("is_gone", [False, True])
def test_dashboard_of_a_closed_cluster_can_be_browsed_without_an_error(shell, is_gone):
    async def main(_):
        cluster, leaders = await two_failovers()
        tab = Tab(dashboard=Dashboard(cluster))
        cluster.close()
        await asyncio.sleep(0.1)
        tab.settle()
        if is_gone:
            del cluster
            gc.collect()

        headlines = []
        for gesture in {"pick": 11}, {"close_up": {"span": 6, "end": 14}}:
            tab.do("dashboard", **gesture, chart=[])
            while tab.to_kernel:
                tab.deliver_to_kernel()
            assert "error" not in [message["k"] for _, message in tab.to_page]
            tab.deliver()
            tab.do("dashboard", chart=[])
            headlines.append(tab.shown["dashboard"]["chart"]["headline"])

        of_incident, of_zoom = headlines
        assert f"{leaders[14]} elected" in of_incident
        assert of_zoom is None if is_gone else f"{leaders[14]} elected" in of_zoom

    in_wall_time(main)
