"""Tests what a dashboard and a plot show of a fork, with the widgets' JavaScript in Node.js.

The expected values come from the DataFrames, and from the times at which a test acts.
"""

from math import inf

import pytest

from groupkit import Cluster, Counter, fork
from groupkit.timeline.content.comparison import comparison_of
from groupkit_widgets import Dashboard, TimelinePlot
from groupkit_widgets.dashboard import selection, static_image
from tests.fake_time import in_wall_time
from tests.timeline.headline_ledger import ignore
from tests.widgets.dashboard.linked_tab import Tab

pytestmark = pytest.mark.further


async def after_experiments(count):
    """Returns a cluster whose leader was killed and restarted ``count`` times, and the rows of these kills."""
    cluster = Cluster(5, machine=Counter, seed=7, pace=inf)
    cluster.client(every=0.2)
    await cluster.clock.settle()
    for _ in range(count):
        cluster.kill(cluster.leader())
        await cluster.clock.settle()
        cluster.recover()
        await cluster.clock.settle()
    cluster.clock.pause()
    return cluster, cluster.timeline.faults().query("verb == 'kill'")


def click(tab, do, **content):
    tab.to_kernel.append(("board", {"do": do, "page": "board", "id": 0, **content}))
    tab.deliver()


def chart(tab, name="board"):
    tab.settle()
    tab.do(name, chart=[])
    return tab.shown[name]["chart"]


def downtime_since(cluster, start):
    return f"{cluster.timeline.outages().query('start >= @start')['duration'].sum():.1f} s"


@pytest.mark.parametrize("view", ["whole", "now"])
def test_fork_opens_with_its_comparison_and_the_original_keeps_its_view(view):
    async def main(_):
        cluster, kills = await after_experiments(5)
        kill, board = kills.iloc[1], Dashboard(cluster)
        tab = Tab(board=board)
        tab.do("board", view=view)
        click(tab, "fork", time=round(kill.time, 6), bar="down")
        other = board._selection.network
        await other.clock.advance(cluster.clock.now - kill.time - 0.001)

        shown = chart(tab)
        assert shown["state"] == "latest" and shown["focus"] == pytest.approx([kill.time, other.clock.now])
        assert shown["period"][0] == pytest.approx(kill.time - 2)
        assert shown["headline"].startswith(f"Without the kill of {kill.peer}: ")
        assert f"instead of {downtime_since(cluster, kill.time)}" in shown["headline"]
        assert shown["headline"] in static_image.picture(other, ("timeline",))

        click(tab, "fork", time=round(kills.iloc[2].time, 6), bar="down")
        for action, expected in [("original", view), ("kept_fork", "latest"), ("close_fork", view)]:
            click(tab, action)
            assert chart(tab)["state"] == expected

    in_wall_time(main)


def test_fork_of_a_fork_is_compared_with_the_users_cluster_from_the_earlier_start():
    async def main(_):
        cluster, kills = await after_experiments(2)
        board, end = Dashboard(cluster), cluster.clock.now
        tab = Tab(board=board)
        click(tab, "fork", time=round(kills.iloc[0].time, 6), bar="down")
        expected = f"This fork: no outage instead of {downtime_since(cluster, 0)}"
        cluster.kill("a", "b", "c")
        await cluster.clock.advance(5)

        click(tab, "fork", time=round(kills.iloc[1].time, 6), bar="down")
        await board._selection.network.clock.advance(end - kills.iloc[1].time + 1)
        shown = chart(tab)
        assert shown["headline"].startswith(expected) and shown["focus"] == pytest.approx([kills.iloc[0].time, end])

    in_wall_time(main)


@pytest.mark.parametrize("has_random_faults", [False, True])
def test_plot_of_a_short_fork_begins_with_the_fork_even_during_random_faults(has_random_faults):
    async def main(_):
        cluster = Cluster(5, machine=Counter, seed=7, pace=inf)
        if has_random_faults:
            cluster.random_faults(seed=1)
        await cluster.clock.advance(12)
        other = fork(cluster.timeline, 8, seed=1)
        await other.clock.advance(4)

        shown = chart(Tab(plot=TimelinePlot(other)), "plot")
        assert shown["period"] == [6, 12] and "Compared with the original from 8 s to 12 s" in shown["cause"]
        assert static_image.focus_on_screen(other)[1:] == (8, 12)

    in_wall_time(main)


def test_dashboard_is_told_if_the_original_changes_while_its_fork_is_shown(monkeypatch):
    async def main(_):
        cluster, _ = await after_experiments(1)
        board = Dashboard(cluster)
        tab = Tab(board=board)

        def warns():
            tab.settle()
            return tab.shown["board"]["hidden_changes"]

        click(tab, "fork", time=5.0)
        click(tab, "verb", verb="kill", args=["e"])
        assert not board._selection.network["e"].alive and not warns()
        cluster.kill("a", "b", "c")
        assert warns()
        click(tab, "original")
        assert not warns()
        click(tab, "kept_fork")
        assert not warns()

        ignore(cluster["d"].group.execute(Counter.Increment(1)))  # Without a cell, this comes from a task.
        assert not warns()
        monkeypatch.setattr(selection, "cell_count", lambda: 1)
        assert warns()

    in_wall_time(main)


def test_fork_of_a_fork_is_not_compared_if_it_begins_after_the_end_of_the_original():
    async def main(_):
        cluster, kills = await after_experiments(1)
        board = Dashboard(cluster)
        tab = Tab(board=board)
        click(tab, "fork", time=round(kills.iloc[0].time, 6), bar="down")
        await board._selection.network.clock.advance(cluster.clock.now)
        click(tab, "fork", time=cluster.clock.now + 1)
        assert comparison_of(board._selection.network.timeline) is None

    in_wall_time(main)


def test_fork_of_a_fork_that_begins_earlier_is_compared_from_its_own_start():
    async def main(_):
        cluster, kills = await after_experiments(2)
        board = Dashboard(cluster)
        tab = Tab(board=board)
        for kill in (kills.iloc[1], kills.iloc[0]):
            click(tab, "fork", time=round(kill.time, 6), bar="down")
        assert comparison_of(board._selection.network.timeline).start == kills.iloc[0].time

    in_wall_time(main)
