"""Tests the card that explains an outage in dashboards and plots. The widgets' JavaScript runs in Node.js.

The card's expected text comes from ``Timeline.explain``.
"""

import asyncio
import gc
from math import inf
from random import Random

import pytest

from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard, TimelinePlot
from groupkit_widgets.dashboard import updates
from tests.fake_time import in_wall_time
from tests.seeds import seeds
from tests.widgets.dashboard.linked_failover import failover, linked
from tests.widgets.dashboard.linked_failover import shell as shell
from tests.widgets.dashboard.linked_tab import Tab


def act(tab, name="dashboard", **gesture):
    """Performs a gesture, lets the kernel respond, and returns the widget's card."""
    tab.do(name, **gesture)
    tab.settle()
    tab.settle()
    return tab.shown[name]["card"]


def watch_to_the_end(tab):
    """Skips all captions of the replay, and returns the steps that were highlighted."""
    highlighted = []
    while tab.shown["dashboard"]["replays"]:
        highlighted.append(tab.shown["dashboard"]["card"]["current"])
        assert len(highlighted) < 200
        act(tab, click="Next")
    return highlighted


async def without_majority():
    """Returns a paused cluster that has had no majority from 20 to 50 s, and the peer that was killed last."""
    cluster = await failover()
    leader = cluster.leader()
    cluster.kill(leader)
    await cluster.clock.advance(30)
    return cluster, leader


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(2))
def test_outage_card_matches_timeline_explain_and_each_step_can_be_shown_and_replayed_under_random_faults(seed):
    async def main(_):
        cluster = Cluster(3, machine=Counter, seed=seed, pace=1)
        cluster.clock.pause()
        cluster.random_faults(seed)
        while len(cluster.timeline.outages()) < 3:
            await cluster.clock.advance(10)
        tab = Tab(dashboard=Dashboard(cluster))

        for number, (_, outage) in enumerate(cluster.timeline.outages()[::-1].iterrows()):
            card = act(tab, click="Earlier" if number else "Explain")
            assert card["markdown"] == cluster.timeline.explain(outage).to_markdown() and card["current"] == 0
            for index, step in enumerate(card["steps"]):
                assert act(tab, step=index)["current"] == index
                assert tab.shown["dashboard"]["ring_time"] == pytest.approx(step["instant"], abs=1e-6)

                act(tab, click="Watch or stop")
                highlighted = watch_to_the_end(tab)
                assert highlighted[0] == index and highlighted == sorted(highlighted)
                after = tab.shown["dashboard"]["card"]
                assert after["current"] in (len(card["steps"]) - 1, after["unfinished_step"])
        assert not card["has_earlier"]

    in_wall_time(main)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("host", ["dashboard", "plot"])
def test_clicking_an_outage_opens_one_explanation_whose_steps_rewind_both_the_plot_and_the_dashboard(host):
    async def main(_):
        _, plot, tab = await linked()
        tab.do("dashboard", in_view=host == "dashboard")
        act(tab, "plot", rewind=7, band=["outage", 0])
        assert [name for name, shown in tab.shown.items() if shown["card"]] == [host] and plot.time == 7

        card = act(tab, host, step=1)
        assert card["current"] == 1 and tab.times() == [plot.time] * 2 == [round(card["steps"][1]["instant"], 6)] * 2
        act(tab, "plot", rewind=6.1)
        assert tab.shown[host]["card"]["current"] == 0
        act(tab, "plot", rewind=15)
        assert tab.shown[host]["card"] is None

    in_wall_time(main)


@pytest.mark.further
def test_explanation_card_of_a_stuck_client_matches_timeline_explain_and_does_not_rewind_the_plot():
    async def main(_):
        cluster = await failover()
        cluster.recover()
        follower = next(peer.id for peer in cluster if peer.id != cluster.leader())
        cluster.client(every=0.5, peer=follower)
        await cluster.clock.advance(4)
        cluster.isolate(follower)
        await cluster.clock.advance(10)
        plot = TimelinePlot(cluster)

        tab = Tab(plot=plot, dashboard=Dashboard(cluster))
        card = act(tab, "plot", band=["stuck", -1])
        wait = cluster.timeline.outages(clients=True).iloc[-1]
        assert card["markdown"] == cluster.timeline.explain(wait).to_markdown() and plot.time == inf

        act(tab, "plot", rewind=3)
        tab.do("dashboard", in_view=True)
        assert act(tab, "plot", zoom_on_band=[22, 30], band=["stuck", -1]) is None
        assert act(tab)["markdown"] == card["markdown"]
        assert wait.start < tab.shown["dashboard"]["time"] < wait.end and (plot.window, plot.time) == ((22, 30), 3)

        assert act(tab, click="Back to now") is None
        assert (plot.window, plot.time, tab.times()) == ((0, inf), 3, [3, None])

    in_wall_time(main)


@pytest.mark.further
def test_outage_explanation_opened_while_a_cell_blocks_the_kernel_stays_open_until_the_next_cell(shell):
    async def main(_):
        _, plot, tab = await linked()
        shell.execution_count += 1
        tab.do("dashboard", click="Explain")
        tab.do("dashboard", wait=2)
        assert "The steps will follow" in tab.shown["dashboard"]["card"]["status"]
        assert act(tab)["current"] == 0

        time = plot.time
        shell.execution_count += 1
        assert act(tab) is None and tab.times() == [time, None]

        act(tab, click="Explain")  # This time, no plot is linked.
        shell.execution_count += 1
        assert act(tab) is None and tab.times() == [time, None]

    in_wall_time(main)


@pytest.mark.further
def test_peer_diagram_is_hidden_until_the_events_of_an_old_outage_have_loaded(monkeypatch):
    monkeypatch.setattr(updates, "ROWS_AT_START", 5)

    async def main(_):
        cluster = await failover()
        cluster.client(every=0.5)
        await cluster.clock.advance(2)
        tab = Tab(dashboard=Dashboard(cluster))
        tab.do("dashboard", click="Explain")
        assert tab.shown["dashboard"]["ring_time"] > 20 and tab.shown["dashboard"]["card"]["hides_ring"]
        card = act(tab)
        assert not card["hides_ring"] and tab.shown["dashboard"]["ring_time"] == round(card["steps"][0]["instant"], 6)

    in_wall_time(main)


@pytest.mark.further
def test_explanation_of_an_ongoing_outage_is_updated_until_it_can_no_longer_change():
    async def main(_):
        cluster, killed = await without_majority()
        tab = Tab(dashboard=Dashboard(cluster))
        card = act(tab, click="Explain")
        assert card["is_ongoing"] and card["end"] == 50

        cluster.restart(killed)
        await cluster.clock.advance(30)
        card = act(tab, wait=1)
        assert not card["is_ongoing"] and card["markdown"] == cluster.timeline.explain().to_markdown()

        await cluster.clock.advance(5)
        tab.settle()
        tab.do("dashboard", wait=10)
        assert not tab.to_kernel

    in_wall_time(main)


@pytest.mark.further
def test_outage_replay_stops_during_a_long_step_of_the_explanation_and_can_continue_with_the_next_step():
    async def main(_):
        cluster, killed = await without_majority()
        cluster.restart(killed)
        await cluster.clock.advance(15)
        tab = Tab(dashboard=Dashboard(cluster))
        act(tab, rewind=30, click="Watch")  # Inside an outage, the button in the controls opens the card too.
        assert set(watch_to_the_end(tab)) == {0} and act(tab)["unfinished_step"] == 0

        card = act(tab, step=1, click="Watch or stop")
        assert card["unfinished_step"] is None and card["current"] == 1
        async with asyncio.timeout(300):
            while tab.shown["dashboard"]["replays"]:
                await asyncio.sleep(5)
                card = act(tab)
        assert card["current"] == len(card["steps"]) - 1 and card["unfinished_step"] is None

    in_wall_time(main)


@pytest.mark.further
def test_outage_explanation_returns_to_its_step_when_its_replay_is_stopped_and_closes_on_forking():
    async def main(_):
        tab = Tab(dashboard=Dashboard(await failover()))
        act(tab, click="Explain")
        act(tab, step=1, click="Watch or stop")
        tab.do("dashboard", click="Watch or stop")
        assert tab.shown["dashboard"]["card"]["hides_ring"], "the ring still shows the replay"
        assert act(tab)["current"] == 1 and not tab.shown["dashboard"]["replays"]
        assert act(tab, click="Try another future") is None

    in_wall_time(main)


def test_outage_explanation_suggests_a_rerun_if_the_cluster_no_longer_exists():
    async def main(_):
        cluster = await failover()
        tab = Tab(dashboard=Dashboard(cluster))
        cluster.close()
        del cluster
        await asyncio.sleep(1)
        gc.collect()
        assert act(tab, click="Explain")["status"].startswith("This cluster no longer exists. To see the steps, rerun")

    in_wall_time(main)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("obstacle", [Cluster.close, lambda cluster: cluster.drop(lambda message: False)])
def test_outage_explanation_offers_no_replay_if_the_run_cannot_be_forked(obstacle):
    async def main(_):
        cluster = await failover()
        tab = Tab(dashboard=Dashboard(cluster))
        assert act(tab, click="Explain")["offers_watch"]
        obstacle(cluster)
        card = act(tab, click="Explain")
        assert card["steps"] and not card["offers_watch"]

    in_wall_time(main)


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", seeds(6))
def test_plot_shows_the_time_of_an_open_card_only_until_its_trait_is_assigned_or_a_cell_runs(shell, seed):
    async def main(_):
        draw, cluster = Random(seed), await failover()
        plot = TimelinePlot(cluster)
        tab = Tab(plot=plot, dashboard=Dashboard(cluster))
        for action in draw.sample(["slider", "cell", "cell that assigns"] * 2, 6):
            act(tab, click="Back to now")
            act(tab, click="Explain")
            assert tab.shown["plot"]["time"] == tab.shown["dashboard"]["time"] != plot.time

            if action != "slider":
                shell.execution_count += 1
            if action != "cell":
                plot.time = round(draw.uniform(10, 19), 3)
            tab.settle(hidden=["dashboard"])  # Out of view, a dashboard does not hear of the cell.
            assert (tab.shown["plot"]["time"] or inf) == plot.time, action

    in_wall_time(main)


@pytest.mark.further
def test_plot_keeps_the_time_of_a_card_that_was_opened_while_a_cell_blocked_the_kernel(shell):
    async def main(_):
        cluster = await failover()
        tab = Tab(plot=TimelinePlot(cluster), dashboard=Dashboard(cluster))
        shell.execution_count += 1
        tab.do("dashboard", click="Explain")
        tab.deliver()  # The card arrives before the update that reports the cell.
        assert act(tab)
        plot_time, dashboard_time = tab.times()
        assert 6 < plot_time == dashboard_time < 9

    in_wall_time(main)
