"""Tests that a dashboard stays responsive in a long run, and after an update that was slow to build.

The expected static image is drawn from scratch, from a copy of the timeline.
"""

import asyncio
from itertools import count

import pytest

import groupkit
from groupkit import Cluster, Counter
from groupkit.pictures.page.outline import start_of_newest
from groupkit.pictures.static import still
from groupkit.timeline.content.bars.run_bars import periods_with_bars
from groupkit_widgets import Dashboard
from groupkit_widgets.dashboard import live_widget
from tests.widgets.dashboard.counted_rows import CountedRows


@pytest.mark.slow
def test_static_image_rereads_no_old_rows_and_equals_one_drawn_from_scratch():
    async def main():
        async with Cluster(5, machine=Counter) as cluster:
            cluster.recorder.keep_rows = 1000
            dashboard = Dashboard(cluster)
            cluster.random_faults(seed=1)
            for turn in range(12):
                await cluster.clock.advance(30)
                if turn == 3:
                    cluster.add_peer()
                cluster.recorder.trim()
                now, history = cluster.clock.now, periods_with_bars(cluster.recorder)
                copy = cluster.timeline.until(now)
                since = min(now - 60, start_of_newest(copy))
                peers = cluster.view()["peers"]
                counters = {name: text for name, peer in peers.items() for _, text in peer["machine"]}
                assert dashboard._still()[1] == still(copy, ring=True, since=since, counters=counters)
                recent = [one for one in history.by_number if one.end is None or one.end >= now - 20]
                assert list(history.since(now - 20).values()) == recent
            assert cluster.recorder.dropped_rows
            rows = cluster.recorder.rows = CountedRows(cluster.recorder.rows)
            Dashboard(cluster)._still()
            assert rows.read == 0 < len(rows)

    groupkit.run(main, seed=1)


def test_one_slow_update_delays_the_next_dashboard_update_by_less_than_a_second(monkeypatch):
    monkeypatch.setattr(live_widget, "cpu_time", count(0, 10).__next__)

    async def main():
        async with Cluster(3) as cluster:
            dashboard = Dashboard(cluster)
            dashboard._receive({"do": "show"})
            dashboard._tick()
            assert dashboard._next_tick.when() - asyncio.get_running_loop().time() < 1

    groupkit.run(main)
