"""Tests the card that explains an outage in a saved page. The copied text is compared with ``Timeline.explain``."""

from concurrent.futures import ThreadPoolExecutor

import pytest
from playwright.sync_api import expect

from groupkit import Cluster, Counter, run
from tests.browser.dashboards import x_of
from tests.browser.notebook import WAIT_SECONDS

pytestmark = pytest.mark.browser

PATIENCE = WAIT_SECONDS * 1000


async def two_failovers():
    cluster = Cluster([f"<u>{name}" for name in "abcde"], machine=Counter, seed=7)
    cluster.client(every=0.5)
    for _ in range(2):
        await cluster.clock.advance(10)
        cluster.kill(cluster.leader())
    await cluster.clock.advance(10)
    return cluster.timeline


def test_clicking_an_outage_in_a_saved_page_opens_an_explanation_whose_steps_rewind_the_replay(page, tmp_path):
    with ThreadPoolExecutor() as pool:  # Playwright has an event loop on this thread.
        timeline = pool.submit(run, two_failovers).result()
    timeline.to_html(tmp_path / "run.html")
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    page.goto((tmp_path / "run.html").as_uri())
    chart, card = page.locator(".gk-timeline[data-window]"), page.locator(".gk-card")
    steps, leader = card.locator(".gk-card-steps > button"), page.locator(".gk-leader")

    box = chart.bounding_box()
    page.mouse.click(x_of(box, 11 / 30), box["y"] + 30)
    expect(steps.first).to_have_attribute("aria-current", "step", timeout=PATIENCE)
    expect(leader).to_have_text("No leader")
    assert chart.is_hidden() and not card.get_by_role("button", name="Watch").count()
    assert "<u>" in card.inner_text() and not card.locator("u").count()

    for step in steps.all()[1:]:
        page.keyboard.press("ArrowRight")
        expect(step).to_have_attribute("aria-current", "step", timeout=PATIENCE)
    expect(leader).to_have_attribute("data-leader", timeline.leadership()["leader"].iloc[1])
    steps.first.click()
    expect(leader).to_have_text("No leader", timeout=PATIENCE)

    card.get_by_text("Later ›").click()
    card.get_by_text("Copy as Markdown").click()
    card.get_by_text("Copied").wait_for()
    assert page.evaluate("navigator.clipboard.readText()") == timeline.explain(at=21).to_markdown()

    page.keyboard.press("Escape")
    chart.wait_for()
    page.keyboard.press("Home")
    page.get_by_role("button", name="Explain").click()
    expect(card.locator(".gk-card-when")).to_contain_text("20.00", timeout=PATIENCE)
    card.get_by_text("Zoom").click()
    expect(page.locator(".gk-close-up")).to_contain_text("Close-up: 1", timeout=PATIENCE)
