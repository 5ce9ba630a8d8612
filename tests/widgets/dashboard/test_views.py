"""Tests the views of a live chart (*Last change*, *Now* and *Whole run*), with the widgets' JavaScript in Node.js.

The expected periods, counts and commit indexes come from the times at which a test acts, and from the DataFrames. The
election timeout is 2 s, so a run is long after 60 s, and a chart holds 8 s after the last change.
"""

import asyncio
import random
import re
from math import ceil, inf

import pytest

from groupkit import Cluster, Counter
from groupkit.pictures.page import outline
from groupkit.timeline.content.headline import headline_of
from groupkit_widgets import Dashboard, TimelinePlot
from groupkit_widgets.dashboard import past, updates
from tests.fake_time import in_wall_time
from tests.seeds import seeds
from tests.timeline.content.summary_claims import COUNTS
from tests.widgets.dashboard.linked_tab import Tab
from tests.widgets.dashboard.static_images import still_texts

WHOLE_RUN = (0, inf)


async def failover_at(time, until, every=None, **options):
    """Returns a cluster of three peers that is paused at ``until``. Its leader was killed at ``time``."""
    cluster = Cluster(3, machine=Counter, **{"seed": 7, "pace": 1, **options})
    cluster.clock.pause()
    if every:
        cluster.client(every=every)
    await cluster.clock.advance(time)
    cluster.kill(cluster.leader())
    await cluster.clock.advance(until - time)
    return cluster


def chart(tab, name="plot", times=()):
    """Delivers all messages, and returns what a widget's chart shows."""
    tab.settle()
    tab.do(name, chart=list(times))
    return tab.shown[name]["chart"]


def last_outage(cluster):
    return cluster.timeline.outages().iloc[-1]


@pytest.mark.further
def test_latest_view_shows_a_short_run_in_full_and_stays_on_the_failover_of_a_long_run():
    async def main(_):
        cluster = await failover_at(20, until=59)
        tab = Tab(plot=TimelinePlot(cluster))
        assert chart(tab)["period"] == [0, 59]

        outage = last_outage(cluster)
        for seconds in (2, 60):
            await cluster.clock.advance(seconds)
            end = ceil(outage["end"] + 8)
            assert chart(tab)["period"] == [end - 20, end]
        assert chart(tab)["headline"] == headline_of(cluster.timeline.between(end - 20, end)).texts[0]

    in_wall_time(main)


@pytest.mark.further
@pytest.mark.parametrize(("delay", "keeps_failover"), [(60, True), (150, False)])
def test_chart_of_the_latest_activity_keeps_a_failover_visible_after_a_later_write_if_both_fit(delay, keeps_failover):
    async def main(_):
        cluster = await failover_at(20, until=20 + delay)
        cluster[cluster.leader()].group.execute(Counter.Increment(1))
        await cluster.clock.advance(30)

        shown = chart(Tab(plot=TimelinePlot(cluster)))
        low, high = shown["period"]
        assert low < 20 + delay < high < cluster.clock.now
        assert (low < 20) == keeps_failover and shown["headline"].startswith("Write “+1”")

    in_wall_time(main)


@pytest.mark.further
def test_chart_of_the_latest_activity_follows_an_outage_for_as_long_as_it_lasts_and_later_shows_its_end():
    async def main(_):
        cluster = await failover_at(20, until=100)
        tab = Tab(plot=TimelinePlot(cluster))
        cluster.kill(cluster.leader())
        await cluster.clock.advance(50)
        assert (chart(tab)["period"], chart(tab)["note"]) == ([96, 150], "")

        await cluster.clock.advance(30)
        assert (chart(tab)["period"], chart(tab)["note"]) == ([115, 180], "")
        assert chart(tab)["headline"].lower() == f"{last_outage(cluster)['why']}: outage for 80 s so far"

        cluster.recover()
        await cluster.clock.advance(30)
        low, high = chart(tab)["period"]
        assert low < 100 and (high - last_outage(cluster)["end"]) / (high - low) > 0.1
        assert chart(tab)["headline"].endswith(f"an outage of {round(last_outage(cluster)['duration'], 1):g} s")

    in_wall_time(main)


@pytest.mark.further
@pytest.mark.parametrize("seed", seeds(2))
def test_chart_headline_counts_only_the_outages_in_the_marked_period(seed):
    async def main(_):
        draw, cluster = random.Random(seed), await failover_at(10, until=20, seed=seed)
        for _ in range(8):
            cluster.recover()
            await cluster.clock.advance(draw.choice([3, 12, 40]))
            cluster.kill(cluster.leader())
            await cluster.clock.advance(draw.choice([6, 20]))
        tab, outages = Tab(plot=TimelinePlot(cluster)), cluster.timeline.outages()

        for _ in range(25):
            time = draw.uniform(0, cluster.clock.now)
            tab.do("plot", pick=time, chart=[])
            shown = chart(tab)
            low, high = shown["period"]
            counted = re.search(
                r"(\d+|Two|Three|Four) (?:outages|leader crashes)", text := shown["headline"] + shown["cause"]
            )
            count = (
                int(COUNTS.get(counted[1], counted[1])) if counted else len(re.findall("outage of|stopped the", text))
            )
            assert low <= time <= high
            low, high = shown["focus"] or shown["period"]
            assert count == ((outages["start"] < high) & (outages["end"] > low)).sum(), shown["headline"]

    in_wall_time(main)


@pytest.mark.further
@pytest.mark.parametrize("is_sampled", [False, True])
def test_chart_of_a_past_period_shows_the_recorded_commit_indexes_after_a_reload(monkeypatch, is_sampled):
    if is_sampled:  # The period has more steps than pixels. Only its end, which has a label, must be exact then.
        monkeypatch.setattr(past, "MAX_STEPS", 4)
    monkeypatch.setattr(updates, "ROWS_AT_START", 20)
    monkeypatch.setattr(outline, "SAMPLES", 5)  # As in a much longer run, the samples are far apart.

    async def main(_):
        cluster = await failover_at(20, until=24)
        cluster.recover()
        with cluster.client(every=0.25):
            await cluster.clock.advance(7)
        with cluster.client(every=1):
            await cluster.clock.advance(100)
            tab = Tab(dashboard=Dashboard(cluster))
        tab.do("dashboard", chart=[])
        assert tab.shown["dashboard"]["chart"]["is_approximate"]

        low, high = tab.shown["dashboard"]["chart"]["period"]
        expected = cluster.timeline.between(24, high).committed(every=0.25)
        expected = expected.tail(1) if is_sampled else expected
        shown = chart(tab, "dashboard", expected.index)
        assert low < 20 and not shown["is_approximate"]
        assert shown["peers"] == expected.to_dict("list") and shown["group"] == expected.max(axis=1).tolist()

    in_wall_time(main)


@pytest.mark.further
def test_new_fault_returns_the_chart_from_a_selected_or_zoomed_period_to_its_previous_rolling_window():
    async def main(_):
        cluster = await failover_at(20, until=100)
        tab = Tab(dashboard=Dashboard(cluster))
        tab.do("dashboard", recent=12)
        for pick, state in [({"pick": 21}, "picked"), ({"close_up": {"span": 6, "end": 24}}, "close-up")]:
            tab.do("dashboard", **pick)
            cluster[cluster.leader()].group.execute(Counter.Increment(1))
            await cluster.clock.advance(1)
            assert chart(tab, "dashboard")["state"] == state

            cluster.set_latency(cluster.clock.now / 10_000)
            assert chart(tab, "dashboard")["period"] == [cluster.clock.now - 12, cluster.clock.now]

    in_wall_time(main)


@pytest.mark.further
def test_chart_defaults_to_the_whole_run_during_random_faults_unless_the_user_chose_a_view():
    async def main(_):
        cluster = await failover_at(20, until=70)
        tab = Tab(plot=TimelinePlot(cluster), dashboard=Dashboard(cluster))
        tab.do("dashboard", view="latest")
        cluster.random_faults(1)
        assert (chart(tab)["state"], chart(tab, "dashboard")["state"]) == ("whole", "latest")

        await cluster.clock.advance(15)
        tab.settle()
        tab.do("dashboard", pick=21)
        await cluster.clock.advance(15)
        assert chart(tab, "dashboard")["state"] == "picked"
        cluster.end_random_faults()
        assert chart(tab)["state"] == "latest"

    in_wall_time(main)


@pytest.mark.further
def test_plot_opens_on_the_latest_activity_only_without_a_window_and_switching_views_sets_no_window():
    async def main(_):
        cluster = await failover_at(20, until=70)
        plot, whole = TimelinePlot(cluster), TimelinePlot(cluster, window=(0, None))
        tab = Tab(plot=plot, whole=whole)
        assert (chart(tab)["state"], chart(tab, "whole")["state"]) == ("latest", "whole")

        for assigned in (None, (0, None)):
            plot.window = (5, 10)
            assert chart(tab)["state"] == "window"
            tab.do("plot", view="now")
            tab.do("plot", pick=21)
            assert (chart(tab)["state"], plot.window) == ("picked", WHOLE_RUN)
            assert chart(Tab(plot=plot))["state"] == "now", "a reloaded page keeps the view"

            tab = Tab(plot=plot)
            plot.window = assigned
            assert chart(tab)["state"] == "whole"

    in_wall_time(main)


@pytest.mark.further
@pytest.mark.parametrize("closed_in", ["dashboard", "plot"])
@pytest.mark.parametrize("window", [None, (10.0, 40.0)])
def test_back_to_now_button_undoes_the_zoom_of_an_outage_click_unless_the_window_changed_since(window, closed_in):
    async def main(_):
        cluster = await failover_at(20, until=70)
        plot = TimelinePlot(cluster, window=window)
        tab = Tab(plot=plot, dashboard=Dashboard(cluster))
        tab.do("dashboard", in_view=True)

        def click_outage():
            for zoomed in ([15, 27], [18, 24]):
                tab.do("plot", zoom_on_band=zoomed, rewind=21, band=["outage", 0])
            tab.settle()
            assert plot.window == (18, 24) and tab.shown["dashboard"]["card"]

        click_outage()
        tab.do(closed_in, click="Back to now")
        assert chart(tab)["state"] == ("window" if window else "latest")
        assert (plot.window, plot.time, tab.times()) == (window or WHOLE_RUN, inf, [None, None])

        click_outage()
        plot.window = (19, 23)
        tab.settle()
        tab.do(closed_in, click="Back to now")
        tab.settle()
        assert plot.window == (19, 23)

    in_wall_time(main)


@pytest.mark.further
def test_plot_indicates_the_dashboards_explained_outage_and_fork_without_changing_its_own_traits():
    async def main(_):
        cluster = await failover_at(20, until=70)
        plot = TimelinePlot(cluster)
        tab = Tab(plot=plot, dashboard=Dashboard(cluster))
        tab.do("dashboard", click="Explain")
        tab.settle()
        plot_time, dashboard_time = tab.times()
        assert 20 < plot_time == dashboard_time < 23 and plot.time == inf

        tab.do("dashboard", click="Try another future")
        tab.settle()
        assert tab.shown["plot"]["says_original"] and tab.times() == [None, None]

        tab.widgets["dashboard"]._receive({"do": "original", "page": "dashboard"})
        await asyncio.sleep(0)
        tab.settle()
        assert not tab.shown["plot"]["says_original"]

    in_wall_time(main)


@pytest.mark.further
def test_chart_reports_whether_lost_writes_are_inside_or_outside_its_period():
    async def main(_):
        cluster = Cluster(5, machine=Counter, quorum="bonded", seed=7, pace=1)
        cluster.clock.pause()
        for peer in "ae":
            cluster.client(every=1, peer=peer)
        cluster.at(6, "partition", {"a", "b", "c"}, {"d", "e"})
        cluster.at(22, "heal")
        await cluster.clock.advance(70)

        tab = Tab(plot=TimelinePlot(cluster))
        assert chart(tab)["damage"] == "inside"
        tab.do("plot", view="now")
        assert chart(tab)["damage"] == "outside"

    in_wall_time(main)


@pytest.mark.further
def test_chart_keeps_moving_after_a_client_starts_until_there_is_a_change_to_hold():
    async def main(_):
        cluster = await failover_at(20, until=100)
        tab = Tab(plot=TimelinePlot(cluster))
        cluster.client(every=1, peer=cluster.leader())
        await cluster.clock.advance(30)
        assert chart(tab)["period"] == [96, 130]

        cluster.recover()
        await cluster.clock.advance(30)
        assert 130 < chart(tab)["period"][1] < 160

    in_wall_time(main)


@pytest.mark.further
def test_headline_of_an_incident_needs_no_answer_from_the_kernel_but_that_of_a_zoom_does():
    async def main(_):
        cluster = await failover_at(20, until=200)
        cluster.recover()
        await cluster.clock.advance(20)
        tab = Tab(dashboard=Dashboard(cluster))
        tab.do("dashboard", pick=21, chart=[])
        assert "killed: " in tab.shown["dashboard"]["chart"]["headline"]

        for end, expected in (24, "killed: "), (203, "restarted: "):
            tab.do("dashboard", close_up={"span": 6, "end": end}, chart=[])
            assert tab.shown["dashboard"]["chart"]["headline"] is None
            assert expected in chart(tab, "dashboard")["headline"]

    in_wall_time(main)


async def settled_failovers(count):
    """Returns a paused cluster whose leader was killed and restarted ``count`` times, and the last restart's time."""
    cluster = Cluster(3, machine=Counter, seed=7, pace=inf)
    await cluster.clock.settle()
    for _ in range(count):
        cluster.kill(cluster.leader())
        await cluster.clock.settle()
        restart = cluster.clock.now
        cluster.recover()
        await cluster.clock.settle()
    cluster.clock.pause()
    return cluster, restart


@pytest.mark.further
@pytest.mark.parametrize("count", [2, 9], ids=["short run", "long run"])
def test_chart_and_its_static_image_are_headed_by_the_last_settled_experiment_unless_the_whole_run_is_chosen(count):
    async def main(_):
        cluster, restart = await settled_failovers(count)
        widgets = {"plot": TimelinePlot(cluster), "dashboard": Dashboard(cluster)}
        tab = Tab(**widgets)
        for name, widget in widgets.items():
            shown = chart(tab, name)
            assert re.match(r"Peer \w restarted: ", shown["headline"]) and shown["headline"] in still_texts(widget)
            assert shown["focus"] == [restart, cluster.clock.now]
            assert shown["period"][0] == (0 if count == 2 else restart - 6)

        tab.do("plot", view="whole")
        assert chart(tab)["focus"] is None
        assert headline_of(cluster.timeline).texts[0] in still_texts(widgets["plot"])

    in_wall_time(main)


@pytest.mark.further
def test_picked_experiment_keeps_its_own_headline_and_has_the_same_age_after_a_zoom():
    async def main(_):
        cluster, _ = await settled_failovers(9)  # The first headlines are not sent, so the page has to ask for them.
        kill, restart = cluster.timeline.faults().time[:2]
        tab = Tab(dashboard=Dashboard(cluster))
        tab.do("dashboard", pick=restart, chart=[])
        shown = chart(tab, "dashboard")
        assert re.match(r"Peer \w restarted: no new outage", shown["headline"]) and shown["date"] == restart

        tab.do("dashboard", close_up={"span": restart + 1 - kill, "end": restart + 2})
        assert chart(tab, "dashboard")["date"] == restart

    in_wall_time(main)


@pytest.mark.further
def test_age_of_an_outage_is_counted_from_its_start_even_if_its_incident_began_earlier():
    async def main(_):
        cluster = Cluster(3, machine=Counter, seed=7, pace=1)
        cluster.clock.pause()
        await cluster.clock.advance(55)
        cluster.drift("a", 1.01)
        await cluster.clock.advance(7)
        cluster.kill(cluster.leader())
        await cluster.clock.advance(40)
        tab = Tab(plot=TimelinePlot(cluster), dashboard=Dashboard(cluster))
        assert chart(tab)["date"] == 62

        tab.do("dashboard", close_up={"span": 8, "end": 67})
        assert chart(tab, "dashboard")["date"] == 62

    in_wall_time(main)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("widget", [TimelinePlot, Dashboard])
def test_chosen_curve_survives_a_reload(widget):
    async def main(_):
        shown = widget(await failover_at(5, until=6))
        tab = Tab(first=shown)
        assert tab.shown["first"]["curve"] is None
        for label in "oxygen", "":
            tab.do("first", curve=label)
            tab.deliver()
            assert Tab(second=shown).shown["second"]["curve"] == label

    in_wall_time(main)


@pytest.mark.further
def test_stale_read_is_marked_and_heads_a_short_run_that_never_settled():
    async def main(_):
        cluster = await failover_at(5, until=10)
        cluster[cluster.leader()].group.execute(Counter.Increment(1))
        await cluster.clock.advance(10)
        cluster.restart("a")
        await cluster["a"].group.query(Counter.Value(), consistency="weak")
        shown = chart(Tab(plot=TimelinePlot(cluster)))
        assert shown["headline"] == "Peer a restarted: stale read “Value” at a returned 0"
        assert shown["marks"] == [[20, "stale read at a"]]

    in_wall_time(main)
