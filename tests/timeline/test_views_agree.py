"""Tests that pages and dashboards show the same leaders, crashes and failed elections as the plots and DataFrames."""

from __future__ import annotations

from typing import Any

import pytest

from groupkit import Cluster, Timeline, run, storm
from groupkit.pictures.page.json_data import whole_run
from groupkit.timeline.analysis.period_log import DOWN, FAILED
from groupkit.timeline.analysis.periods import periods_of
from groupkit_widgets.dashboard.updates import FrameWriter
from tests.page import Page


def rounded(found: Any) -> list[Any]:
    return [(peer, round(start, 6), None if end is None else round(end, 6)) for peer, start, end in found]


def read_by_a_page(page: Page, end: float) -> dict[str, Any]:
    return {
        name: [(peer, start, round(end, 6) if last is None else last) for peer, start, last in getattr(page, name)]
        for name in ("led", "down", "failed")
    }


def read_by_plots(timeline: Timeline) -> dict[str, Any]:
    history, end = periods_of(timeline.recorder), timeline.end
    led = [(one.leader, one.start, one.end) for one in timeline.leadership().itertuples()]
    return {"led": rounded(led), **{n: rounded(history.bands(k, end)) for n, k in (("down", DOWN), ("failed", FAILED))}}


@pytest.mark.slow(ci=2)
@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("quorum", ["members", "bonded"])
def test_exported_page_dashboard_and_plots_show_the_same_intervals_for_a_fault_storm(quorum: str, seed: int) -> None:
    cluster = storm(seed, quorum=quorum, seconds=10, shrink=False).cluster
    assert cluster is not None
    expected, end = read_by_plots(cluster.timeline), cluster.timeline.end
    assert read_by_a_page(Page(whole_run(cluster.timeline)), end) == expected
    assert read_by_a_page(Page(FrameWriter(cluster, says=True, messages=False).full(cluster)), end) == expected


@pytest.mark.further
@pytest.mark.parametrize("quorum", ["members", "bonded"])
def test_incrementally_updated_dashboard_shows_the_same_intervals_as_the_plots(quorum: str) -> None:
    async def main() -> None:
        async with Cluster(5, quorum=quorum) as cluster:
            writer = FrameWriter(cluster, says=False, messages=False)
            page = Page(writer.full(cluster))
            cluster.random_faults(3)
            for _ in range(60):
                await cluster.clock.advance(0.5)
                if (frame := writer.delta(cluster)) is not None:
                    writer.mark_sent(frame)
                    page.take(frame)
            assert read_by_a_page(page, cluster.clock.now) == read_by_plots(cluster.timeline)

    run(main, seed=1)


def test_pre_votes_of_an_isolated_follower_are_not_shown_as_failed_elections() -> None:
    async def main() -> None:
        async with Cluster(5) as cluster:
            leader = await cluster.when().leader_elected()
            before = cluster.clock.now  # noqa: F841 - in the query
            cluster.isolate(next(peer.id for peer in cluster if peer.id != leader))
            await cluster.clock.advance(15)
            assert cluster.leader() == leader
            assert len(cluster.timeline.elections().query("pre and start > @before")) > 3
            assert Page(whole_run(cluster.timeline)).failed == []

    run(main, seed=1)
