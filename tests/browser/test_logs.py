"""Tests the logs panel of a saved page. The expected indexes follow from the writes in each scenario."""

import re

import pytest
from playwright.sync_api import expect

from groupkit import Cluster, Counter, run
from tests.timeline.log_repair import repair


@pytest.mark.browser
@pytest.mark.further
def test_logs_panel_shows_discarded_entries_while_they_are_in_view_or_recent(page, tmp_path):
    async def main():
        async with Cluster(5, machine=Counter, seed=7) as cluster:
            await repair(cluster)
            await cluster.clock.advance(9)
            cluster["e"].group.feed_many([Counter.Increment(1)] * 100)  # at 30 s, the discarded indexes scroll out
            await cluster.clock.advance(20)
            return cluster.timeline

    timeline = run(main)
    for at, shown in (14.0, ""), (44.0, "a:1–2 d:1–2"), (44.2, ""), (29.0, "a:1–2 d:1–2"):
        timeline.to_html(tmp_path / f"{at}.html", at=at)
        page.goto((tmp_path / f"{at}.html").as_uri())
        assert page.wait_for_selector(".gk-logs[data-discarded]").get_attribute("data-discarded") == shown
    logs = page.locator(".gk-logs")
    logs.hover(position={"x": 50, "y": 46})  # the row below that of a
    page.wait_for_selector(".gk-logs .gk-tip[data-open=yes]")
    assert logs.locator(".gk-tip").inner_text() == "a, index 1, term 1: +1 (discarded at 14.1 s)"


@pytest.mark.browser
@pytest.mark.further
def test_logs_panel_shows_diverging_and_discarded_ranges_after_hundreds_of_writes(page, tmp_path):
    async def main():
        async with Cluster(5, machine=Counter, seed=7) as cluster:
            for until, step in {
                4: lambda: cluster["d"].group.feed_many([Counter.Increment(1)] * 107),
                5: lambda: cluster.partition({"a", "d"}),
                5.001: lambda: cluster["d"].group.feed_many([Counter.Increment(2)] * 6),
                11: lambda: cluster["e"].group.feed_many([Counter.Increment(3)] * 500),
                14: cluster.heal,
                16: lambda: None,
            }.items():
                await cluster.clock.advance(until - cluster.clock.now)
                step()
            return cluster.timeline

    def open_at(time):
        timeline.to_html(tmp_path / f"{time}.html", at=time)
        page.goto((tmp_path / f"{time}.html").as_uri())
        return page.wait_for_selector(".gk-logs[data-columns]").get_attribute("data-columns").split()

    def expect_tip(x, row, text):
        logs.hover(position={"x": x, "y": 26 + row})
        expect(logs.locator(".gk-tip[data-open=yes]")).to_contain_text(text)

    timeline, logs = run(main), page.locator(".gk-logs")
    columns, spelt_out = open_at(13), ["1–107", *map(str, range(108, 114))]
    assert columns[:7] == spelt_out and columns[-2:] == ["606", "607"]
    assert page.locator(".gk-difference").inner_text() == "The logs differ at index 108"
    assert "The logs differ at index 108; a: 113 entries, 107 committed; b: 607" in logs.get_attribute("aria-label")
    expect_tip(115, 0, "a, index 108, term 1: +2 (not committed, as far as a knows)")
    logs.press("PageUp")
    expect(logs).to_have_attribute("data-columns", re.compile(r"^1–107 108 109 .* 596 597 598–607$"))

    assert open_at(16)[:7] == spelt_out and page.locator(".gk-difference").inner_text() == ""
    expect_tip(115, 20, "a, index 108, term 1: +2 (discarded at 14.")
    logs.hover(position={"x": 360, "y": 46})
    expect(logs.locator(".gk-tip")).to_have_attribute("data-open", "no")  # nothing is struck under later indexes
