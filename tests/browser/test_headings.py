"""Tests the heading of a plot and the health line of a dashboard, in a plain page. Each test scripts its own run."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from playwright.sync_api import expect

from groupkit import Cluster, Counter, run
from groupkit_widgets import Dashboard, TimelinePlot
from tests.browser.widget_pages import RENDER, opened

pytestmark = pytest.mark.browser

RED = "rgb(211, 34, 47)"


def show(page, widget, experiment):
    """Renders a widget of five peers after the experiment."""

    async def main():
        async with Cluster(5, machine=Counter, seed=7) as cluster:
            await cluster.clock.advance(10)
            cluster.client(every=0.5)
            await cluster.clock.advance(70)
            await experiment(cluster)
            return await opened("widget", widget(cluster), cluster)

    with ThreadPoolExecutor() as pool:  # Playwright has an event loop on this thread.
        page.evaluate(RENDER, pool.submit(run, main).result())


def killing(*names):
    async def experiment(cluster):
        cluster.kill(*names)
        await cluster.clock.advance(5)

    return experiment


def test_plot_on_its_own_says_who_leads_warns_and_explains_the_period_of_its_heading(page):
    show(page, TimelinePlot, killing("a", "b"))
    health = page.locator(".gk-health")
    expect(health).to_contain_text("d leads term 1", use_inner_text=True)
    expect(health).to_contain_text("one more failure can stop the group", use_inner_text=True)
    assert "down" not in health.inner_text()
    assert page.locator(".gk-result > strong").bounding_box()["height"] > health.bounding_box()["height"]

    chart = page.locator("div.gk-chart")
    y = float(chart.get_attribute("data-lane").split()[1]) - 10
    chart.hover(position={"x": chart.bounding_box()["width"] - 80, "y": y})
    expect(page.locator(".gk-tip")).to_contain_text("the period that the heading describes")
    chart.hover(position={"x": 80, "y": y})
    expect(page.locator(".gk-tip")).not_to_contain_text("heading")


def test_plot_on_its_own_reports_a_lost_majority_in_red(page):
    show(page, TimelinePlot, killing("a", "b", "c"))
    expect(page.locator(".gk-leader")).to_have_text("No majority", use_inner_text=True)
    for words in (".gk-leader", ".gk-result em"):
        expect(page.locator(words)).to_have_css("color", RED)


def test_health_line_of_a_dashboard_keeps_a_lost_write_and_a_violation_red(page):
    async def lose_a_write(cluster):
        for peer in cluster:
            cluster.unsynced_disk(peer, 3)
        await cluster.clock.advance(1)
        cluster.kill(*"abcde")
        cluster.restart(*"abcde")
        await cluster.clock.advance(6)

    show(page, Dashboard, lose_a_write)
    expect(page.locator("div.gk-chart")).to_be_visible()
    for words in ("lost", "was violated"):
        expect(page.locator(".gk-health [data-kind=damage]").filter(has_text=words)).to_have_css("color", RED)
