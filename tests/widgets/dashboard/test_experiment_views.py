"""Tests which period a live chart shows in a series of experiments, with the widgets' JavaScript in Node.js.

Each experiment ends with ``clock.settle()``, as it does with autopause. The expected periods come from the times at
which a test acts. The election timeout is 2 s, so an experiment is late after 30 s, and any run is long after 60 s.
"""

import random
from math import inf

import pytest

from groupkit import Cluster, Counter
from groupkit_widgets import TimelinePlot
from tests.fake_time import in_wall_time
from tests.seeds import seeds
from tests.timeline.headline_ledger import ignore
from tests.widgets.dashboard.linked_tab import Tab
from tests.widgets.dashboard.static_images import still_texts

pytestmark = pytest.mark.further
ADD = Counter.Increment(1)
FAULTS = [
    lambda cluster: cluster.kill(cluster.leader()),
    lambda cluster: cluster.isolate(cluster.leader()),
    lambda cluster: cluster.freeze(cluster.leader()),
    lambda cluster: cluster.kill("a", "b", "c"),
    lambda cluster: cluster.partition({"a", "b"}),
]


async def settled(seed=7, **options):
    cluster = Cluster(5, machine=Counter, seed=seed, pace=inf, **options)
    await cluster.clock.settle()
    return cluster


def chart(tab):
    tab.settle()
    tab.do("plot", chart=[])
    return tab.shown["plot"]["chart"]


@pytest.mark.parametrize("seed", seeds(3))
def test_chart_fits_each_experiment_that_begins_after_15_election_timeouts(seed):
    async def main(_):
        draw, cluster = random.Random(seed), await settled(seed)
        plot = TimelinePlot(cluster)
        tab = Tab(plot=plot)
        for number in range(12):
            start, is_repair = cluster.clock.now, number % 2
            (Cluster.recover if is_repair else draw.choice(FAULTS))(cluster)
            await cluster.clock.settle()

            low, high = chart(tab)["period"]
            assert high == pytest.approx(cluster.clock.now)
            if start <= 30:
                assert low == 0
            else:
                assert low <= start - 2 + 1e-6 and (high - start) / (high - low) >= (0.33 if is_repair else 0.6)
        assert start > 30 and plot.window == (0, inf) and plot.timeline.start == 0

    in_wall_time(main)


def test_repair_shows_a_recent_fault_from_its_start():
    async def main(_):
        cluster = await settled()
        await cluster.clock.advance(30)
        killed_at = cluster.clock.now
        cluster.kill(next(peer.id for peer in cluster if peer.id != cluster.leader()))
        await cluster.clock.settle()
        cluster.recover()
        await cluster.clock.settle()
        low, _ = chart(Tab(plot=TimelinePlot(cluster)))["period"]
        assert killed_at - 2 <= low < killed_at

    in_wall_time(main)


def test_run_that_never_settles_stays_whole_after_a_late_fault():
    async def main(_):
        cluster = Cluster(3, seed=7, pace=inf)
        await cluster.clock.advance(40)
        cluster.kill(cluster.leader())
        await cluster.clock.advance(5)
        assert chart(Tab(plot=TimelinePlot(cluster)))["period"] == [0, 45]

    in_wall_time(main)


def test_run_stays_whole_while_only_time_passes_even_if_a_scheduled_fault_occurs():
    async def main(_):
        cluster = Cluster(5, machine=Counter, seed=7, pace=inf)
        cluster.at(45, "kill", "d")
        await cluster.clock.settle()
        cluster.kill("a")
        await cluster.clock.settle()
        tab = Tab(plot=TimelinePlot(cluster))
        while cluster.clock.now < 55:
            await cluster.clock.settle()
            assert chart(tab)["period"] == pytest.approx([0, cluster.clock.now])
        assert not cluster["d"].alive

    in_wall_time(main)


@pytest.mark.parametrize("act", [FAULTS[0], lambda cluster: ignore(cluster["a"].group.execute(ADD))])
def test_chart_includes_the_present_while_the_experiment_keeps_a_third_of_it_and_then_stays(act):
    async def main(_):
        cluster = await settled()
        await cluster.clock.advance(30)
        act(cluster)
        await cluster.clock.settle()
        await cluster.clock.advance(8)
        tab = Tab(plot=TimelinePlot(cluster))
        first = chart(tab)
        (low, _), (start, end) = first["period"], first["focus"]

        for _ in range(15):
            await cluster.clock.advance(2)
            shown, longest = chart(tab), 3 * (end - start)
            assert (shown["period"][0], shown["focus"], shown["headline"]) == (low, [start, end], first["headline"])
            if cluster.clock.now - low < longest - 1:
                assert shown["period"][1] == pytest.approx(cluster.clock.now)
            else:
                assert longest - 1 <= shown["period"][1] - low <= longest
        assert shown["period"][1] < cluster.clock.now

        cluster.kill("e")
        await cluster.clock.settle()
        tab.settle()
        tab.do("plot", pick=start)
        assert chart(tab)["period"] == [low, end], "an earlier experiment is not extended"

    in_wall_time(main)


@pytest.mark.parametrize("pause", [0, 10], ids=["early", "late"])
def test_static_image_has_the_headline_of_a_late_experiment_after_lost_writes(pause):
    async def main(_):
        cluster = await settled(quorum="bonded")
        clients = [cluster.client(every=1, peer=peer) for peer in "ae"]
        cluster.partition({"a", "b", "c"}, {"d", "e"})
        await cluster.clock.advance(14)
        cluster.heal()
        await cluster.clock.settle()
        await cluster.clock.advance(pause)
        assert (cluster.clock.now > 30) == bool(pause) and clients
        cluster.kill("b")
        await cluster.clock.settle()

        plot = TimelinePlot(cluster)
        shown = chart(Tab(plot=plot))
        assert (shown["state"], shown["damage"]) == (("latest", "outside") if pause else ("whole", "inside"))
        assert any("b killed: " in text for text in still_texts(plot)) == bool(pause)

    in_wall_time(main)
