"""Tests the list that switches a chart between the commits and the numbers in ``shows``."""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest
from playwright.sync_api import expect

from groupkit import Cluster, Counter, run

pytestmark = pytest.mark.browser


class Visits(Counter):
    shows = ("value",)


def test_selector_of_a_saved_page_switches_the_curve_by_mouse_and_by_keyboard(page, tmp_path):
    async def main():
        async with Cluster(3, machine=Visits) as cluster:
            await cluster["a"].group.execute(Counter.Increment(7))
            await cluster.clock.advance(10)
            cluster.timeline.to_html(tmp_path / "run.html")

    with ThreadPoolExecutor() as pool:  # Playwright has an event loop on this thread.
        pool.submit(run, main).result()
    page.goto((tmp_path / "run.html").as_uri())
    selector, chart = page.get_by_role("combobox", name="What the curve shows"), page.locator("div.gk-chart")
    expect(selector.locator("option:checked")).to_have_text("Commits")

    chart.press("End")
    offer = page.get_by_role("button", name="Plot “value”")
    offer.click()
    expect(offer).to_be_hidden()
    chart.click()
    expect(chart).to_have_attribute("aria-valuetext", re.compile("value is 7 at every peer"))

    selector.press("ArrowUp")
    expect(chart).not_to_have_attribute("aria-valuetext", re.compile("value is"))
