"""Tests ``TimelinePlot`` together with the JavaScript of its page.

The page's window and time are compared with the widget's traits. Its headings are compared with the injected faults and
with the timeline's DataFrames.
"""

import asyncio
import math
import random
import re

import pytest

from groupkit_widgets import TimelinePlot
from tests.seeds import seeds
from tests.widgets.dashboard.plot_pages import busy_cluster, open_pages, settle


def send_update(plot, cluster, pages):
    plot._send_frame(plot._writer.delta(cluster))
    settle(pages)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("seed", [pytest.param(seed, marks=[pytest.mark.slow] * (seed > 1)) for seed in seeds(3)])
def test_timeline_plot_and_its_pages_agree_on_window_and_time_however_their_messages_interleave(seed):
    async def main():
        draw, plot = random.Random(seed), TimelinePlot(await busy_cluster(10, size=3))
        pages = open_pages(plot, 2)
        if seed % 2:  # An observer that overrules the user.
            plot.observe(lambda change: setattr(plot, "window", (min(change.new[0], 3), change.new[1])), "window")

        for _ in range(25):
            for _ in range(6):
                page, moment = draw.choice(pages), draw.randrange(1, 9)
                match draw.choice(["select", "rewind", "reset", "window", "time", "read", "read", "write", "write"]):
                    case "select":
                        page.do(select=[moment, moment + 1])
                    case "rewind":
                        page.do(rewind=draw.choice([moment, None]))
                    case "reset":
                        page.do(reset=True)
                    case "window":
                        plot.window = draw.choice([moment, (moment, None), None])
                    case "time":
                        plot.time = draw.choice([moment, None])
                    case "read":
                        page.read_one()
                    case "write":
                        page.write_one()
            settle(pages)

            wanted = [None if time == math.inf else time for time in (*plot.window, plot.time)]
            assert [[*page.shown["window"], page.shown["time"]] for page in pages] == [wanted, wanted]

    asyncio.run(main())


def test_dragging_the_time_handle_sends_the_first_time_and_then_the_last_once_acknowledged():
    async def main():
        plot, seen = TimelinePlot(await busy_cluster(10, size=3)), []
        plot.observe(lambda change: seen.append(change.new), "time")
        (page,) = open_pages(plot)

        for time in (9, 8, 7, 6.00000001):
            page.do(rewind=time)
        page.read_one()
        settle([page])
        assert seen == [9, 6]

    asyncio.run(main())


def test_late_window_update_from_the_kernel_does_not_undo_a_newer_selection_on_the_page():
    async def main():
        plot = TimelinePlot(await busy_cluster(10, size=3))
        (page,) = open_pages(plot)

        plot.window = (1, 2)
        page.do(select=[5, 6])
        page.read_one()
        assert page.shown["window"] == [5, 6]

    asyncio.run(main())


def test_timeline_plot_keeps_a_future_time_and_shows_it_once_the_run_reaches_it():
    async def main():
        cluster = await busy_cluster(5, size=3)
        plot = TimelinePlot(cluster, time=8)
        (page,) = open_pages(plot)
        assert (page.shown["time"], plot.time) == (None, 8)

        await cluster.clock.advance(5)
        send_update(plot, cluster, [page])
        assert (page.shown["time"], plot.time) == (8, 8)

    asyncio.run(main())


def test_timeline_plot_page_shows_the_exception_of_an_observer_and_keeps_the_window():
    async def main():
        plot = TimelinePlot(await busy_cluster(5, size=3))
        plot.observe(lambda change: 1 / 0, "window")
        (page,) = open_pages(plot)

        page.do(select=[1, 2])
        settle([page])
        assert page.shown["error"] == "An observer of window raised ZeroDivisionError: division by zero"
        assert page.shown["window"] == [1, 2] and plot.window == (1, 2)

    asyncio.run(main())


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(2))
def test_timeline_plot_counts_the_outages_in_the_window_and_the_faults_and_elections_after_it(seed):
    async def main():
        draw, cluster, kills = random.Random(seed), await busy_cluster(5, seed), []
        for _ in range(4):
            victim = draw.choice([cluster.leader(), cluster.leader(), "a"])
            kills.append(cluster.clock.now)
            cluster.kill(victim)
            await cluster.clock.advance(6)
            cluster.restart(victim)
            await cluster.clock.advance(2)
        plot = TimelinePlot(cluster)
        (page,) = open_pages(plot)
        outages = cluster.timeline.outages()
        elections = cluster.timeline.leadership().groupby("term")["start"].min()

        for _ in range(30):
            low, high = sorted(draw.uniform(4, cluster.clock.now) for _ in range(2))
            words = page.do(words=[low, high])["words"]

            inside = outages["duration"][(outages["start"] < high) & (outages["end"] > low)]
            headline = page.headline(low, high)
            text = f"{headline['texts'][0]}. {headline['cause']}"
            if found := re.search(r"(?:outages,|outage of|stopped the cluster for) ([\d.]+) s", text):
                assert float(found[1]) == pytest.approx(inside.sum(), abs=0.051)
            else:
                assert inside.empty, text

            later = {noun: int(count) for count, noun in re.findall(r"(\d+) (fault|election)", words["later"])}
            assert later.get("fault", 0) == sum(time > high for time in kills)
            assert later.get("election", 0) == (elections > high).sum()

    asyncio.run(main())


def test_timeline_plot_does_not_count_a_leader_that_regains_its_majority_as_a_later_election():
    async def main():
        cluster = await busy_cluster(6, size=3)
        cluster.isolate(cluster.leader())
        await cluster.clock.advance(0.3)
        cluster.heal()
        await cluster.clock.advance(3)
        (page,) = open_pages(TimelinePlot(cluster))
        assert page.do(words=[4, 5])["words"]["later"] == "Later: 1 fault"

    asyncio.run(main())


@pytest.mark.further
@pytest.mark.parametrize(("count", "text"), [(1, "a client was stuck"), (2, "clients were stuck")])
def test_timeline_plot_heading_says_whether_one_or_several_clients_were_stuck(count, text):
    async def main():
        cluster = await busy_cluster(4)
        cluster.clients[0].stop()
        await cluster.clock.advance(0.5)  # Its last write ends.
        cut_off = [peer.id for peer in cluster if peer.id != cluster.leader()][:count]
        cluster.partition(cut_off)
        for name in cut_off:
            cluster.client(every=0.5, peer=name)
            await cluster.clock.advance(1)
        await cluster.clock.advance(5)
        for client in cluster.clients[:-1]:
            client.stop()
        await cluster.clock.advance(3)
        cluster.heal()
        await cluster.clock.advance(4)

        (page,) = open_pages(TimelinePlot(cluster))
        assert text in page.headline(6, 9)["texts"][0]

    asyncio.run(main())


@pytest.mark.further
def test_timeline_plot_rejects_a_timeline_and_suggests_plot_or_replay():
    async def main():
        cluster = await busy_cluster(4, size=3)
        with pytest.raises(TypeError, match=r"use timeline.plot\(\) or Replay\(timeline\)"):
            TimelinePlot(cluster.timeline)

    asyncio.run(main())


def test_timeline_plot_heading_lists_lost_writes_first_but_only_if_they_are_in_the_window():
    async def main():
        cluster = await busy_cluster(6, size=3)
        for name in "abc":
            cluster.kill(name)
        for name in "abc":
            cluster.restart(name, True)
        await cluster.clock.advance(10)
        (page,) = open_pages(TimelinePlot(cluster))

        assert page.headline(5, 16)["red"].endswith("acknowledged writes were lost")
        assert re.fullmatch(r"\d writes committed", page.headline(4, 5.5)["texts"][0])
        assert page.headline(0, 0.5)["texts"] == ["No leader yet at 0.5 s"]

    asyncio.run(main())


@pytest.mark.slow
def test_old_window_of_a_long_run_keeps_exact_commit_indexes_while_the_page_drops_old_rows():
    async def main():
        cluster = await busy_cluster(150, size=3, every=0.05)
        plot = TimelinePlot(cluster, window=(10, 11))
        (page,) = open_pages(plot)
        times = [10 + step / 50 + 0.001 for step in range(50)]
        wanted = [int(cluster.timeline.until(time).committed().iloc[-1].max()) for time in times]

        async with asyncio.timeout(60):
            while page.do(indexes=times)["indexes"] != wanted:
                await asyncio.sleep(0.01)  # The kernel sends the old rows in pieces, between its turns.
                settle([page])

        for _ in range(30):  # Advance in short steps, so that the page receives incremental updates.
            await cluster.clock.advance(5)
            send_update(plot, cluster, [page])
            assert page.do(indexes=times)["indexes"] == wanted
        assert page.shown["rows"] <= 20_000 < cluster.recorder.count

        # A long advance causes a series of full updates. The page must not request the old rows after each of them.
        plot._tick = lambda: None  # Disable the plot's own updates, which depend on the wall clock.
        await cluster.clock.advance(60)
        plot._send_frame(plot._writer.delta(cluster))
        assert page.inbox[0]["k"] == "full"
        page.read_one()
        assert [request["do"] for request in page.outbox] == ["ack"]

    asyncio.run(main())
