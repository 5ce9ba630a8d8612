"""Tests flow control: a widget sends updates at the rate at which its pages acknowledge them.

The tests trigger each tick themselves, and advance the widget's wall clock. The expected counts are written by hand.
"""

import random
from types import SimpleNamespace

import pytest

from groupkit import Cluster, Counter, run
from groupkit_widgets import Dashboard
from groupkit_widgets.dashboard import live_widget, pages
from tests.page import Page

TICK = 0.125  # in seconds; sums of this float are exact, and each tick may send an update


class Kernel:
    """A dashboard with the given visible pages. ``frames`` collects the updates that it has sent."""

    def __init__(self, monkeypatch, *page_ids):
        self.wall, self.frames = 0.0, []
        monkeypatch.setattr(pages, "time", SimpleNamespace(monotonic=lambda: self.wall))
        self.cluster = Cluster(3, machine=Counter)
        self.cluster.client(every=0.05)
        self.widget = Dashboard(self.cluster)
        self.widget.send = self.frames.append
        self.widget._tick_later = lambda after=0.0: None
        self.widget._receive({"do": "open", "page": page_ids[0]})
        for page in page_ids:
            self.widget._receive({"do": "show", "page": page})
            self.confirm(page, 1)

    def confirm(self, page, number):
        self.widget._receive({"do": "ack", "page": page, "n": number})

    async def tick(self, wall=TICK):
        """Advances both clocks, triggers a tick, and returns whether an update was sent."""
        before = len(self.frames)
        await self.cluster.clock.advance(TICK)
        self.wall += wall
        self.widget._tick()
        return len(self.frames) > before


@pytest.mark.further
@pytest.mark.parametrize("front_end, ticks", [("jupyter", 40), ("old kernel", 4), ("marimo", 4)])
def test_page_that_acknowledges_nothing_gets_eight_updates_and_then_only_occasional_ones(monkeypatch, front_end, ticks):
    if front_end != "marimo":
        monkeypatch.setattr(pages, "jupyter_shell", lambda: SimpleNamespace(user_ns={}))
        monkeypatch.setattr(pages.old_kernels, "holds_messages", lambda: front_end == "old kernel")

    async def main():
        kernel = Kernel(monkeypatch, "slow")
        sent = [await kernel.tick() for _ in range(8 + 2 * ticks)]
        assert sent == [True] * 8 + ([False] * (ticks - 1) + [True]) * 2
        kernel.confirm("slow", len(kernel.frames) - 8)
        assert not await kernel.tick()
        kernel.confirm("slow", len(kernel.frames) - 7)
        assert [await kernel.tick(), await kernel.tick()] == [True, False]

    run(main, seed=1)


@pytest.mark.further
def test_every_update_is_sent_without_acknowledgements_during_a_nested_wait(monkeypatch):
    monkeypatch.setattr(pages, "MAX_UNREAD_UPDATES", 12)

    async def main():
        kernel = Kernel(monkeypatch, "unheard")
        with monkeypatch.context() as nested:
            nested.setattr(live_widget, "nested_wait", object)
            assert all([await kernel.tick() for _ in range(20)])
        assert [await kernel.tick() for _ in range(8)] == [True] * 7 + [False]

    run(main, seed=1)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("other, sent", [("show", 12), ("hide", 9)])
def test_fastest_visible_page_sets_the_update_rate(monkeypatch, other, sent):
    async def main():
        kernel = Kernel(monkeypatch, "slow", "fast")
        kernel.widget._receive({"do": other, "page": "fast"})
        for _ in range(12):
            await kernel.tick()
            kernel.confirm("fast", len(kernel.frames))
        assert len(kernel.frames) - 1 == sent

    run(main, seed=1)


def test_dashboard_releases_its_cluster_and_closes_its_fork_when_the_browser_stops_responding(monkeypatch):
    monkeypatch.setattr(pages, "MAX_UNREAD_UPDATES", 0)

    async def main():
        kernel = Kernel(monkeypatch, "silent")
        await kernel.cluster.clock.advance(1)
        kernel.widget._receive({"do": "fork", "time": 0.5, "page": "silent"})
        fork = kernel.widget._selection.network
        await kernel.tick()
        assert fork.view()["ended"] and kernel.widget._keep_alive is None

    run(main, seed=1)


def test_slow_page_receives_the_final_update_when_the_cluster_closes(monkeypatch):
    async def main():
        kernel = Kernel(monkeypatch, "slow")
        while await kernel.tick():
            pass
        await kernel.cluster.close()
        kernel.widget._tick()
        assert kernel.frames[-1]["ended"]

    run(main, seed=1)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(2))
def test_slow_page_reaches_the_same_state_as_a_new_page_from_fewer_updates(monkeypatch, seed):
    async def main():
        kernel, rng = Kernel(monkeypatch, "slow"), random.Random(seed)
        kernel.cluster.random_faults(seed=seed)
        page, read = Page(kernel.frames[0]), 1
        for _ in range(80):
            await kernel.tick()
            if rng.random() < 0.2 and read < len(kernel.frames):
                read += 1
                kernel.confirm("slow", read)
        await kernel.tick(wall=1.0)
        assert [frame["k"] for frame in kernel.frames[1:]].count("delta") == len(kernel.frames) - 1 < 40
        for frame in kernel.frames[1:]:
            page.take(frame)
        page.agrees_with(kernel.cluster)
        new = Page(Dashboard(kernel.cluster)._writer.full(kernel.cluster))
        assert page.led and (page.led, page.down, page.bands) == (new.led, new.down, new.bands)

    run(main, seed=seed)


def test_widget_ticks_less_often_while_the_clock_is_paused_and_nothing_changes(monkeypatch):
    async def main():
        kernel, delays = Kernel(monkeypatch, "one"), []
        kernel.widget._tick_later = delays.append
        kernel.cluster.clock.pause()
        await kernel.tick()
        kernel.widget._tick()
        kernel.cluster.kill("a")
        kernel.widget._tick()
        return [delay == live_widget.WAITING_INTERVAL for delay in delays]

    assert run(main) == [False, True, False]
