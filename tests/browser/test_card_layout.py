"""Tests that the selected step of a long card, and the ring, stay visible. The positions are measured in the page."""

import pytest
from playwright.sync_api import expect

from tests.browser.dashboards import from_menu

pytestmark = pytest.mark.browser

POWER_CUT = """
from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard
cluster = Cluster(3, machine=Counter, seed=1, pace=1)
cluster.clock.pause()
cluster.client(every=0.5)
for peer in "abc":
    cluster.at(4, "unsynced_disk", peer, 9)
    cluster.at(10, "kill", peer)
cluster.at(13, "restart", "a", True)
cluster.at(14, "restart", "c")
cluster.at(14, "set_loss", 0.5)
cluster.at(19, "set_loss", 0)
await cluster.clock.advance(28)
cluster.client(every=0.01)  # The dashboard does not hold the events of the outage after this many writes.
await cluster.clock.advance(60)
Dashboard(cluster)
"""
IS_STEP_WHOLE = """index => {
  const box = (css) => document.querySelector(css)?.getBoundingClientRect();
  const step = box(`.gk-card-steps > :nth-child(${index + 1})[aria-current=step]`);
  return step && step.top >= box(".gk-card-player").bottom - 1 && step.bottom <= box(".gk-card-body").bottom + 1;
}"""
SKIP_TO_THE_END = """() => {
  const next = document.querySelector("[data-do=next-caption]");
  if (!next.hidden) next.click();
  return next.hidden;
}"""
NOTE_HIDDEN_RING = """() => {
  window.wasRingHidden = false;
  const root = document.querySelector(".gk:has(.gk-card-body)");
  const check = () => (window.wasRingHidden ||= getComputedStyle(root.querySelector(".gk-ring > *")).opacity === "0");
  new MutationObserver(check).observe(root, { attributes: true });
}"""


@pytest.mark.slow
def test_outage_explanation_steps_fit_in_320_pixels_and_the_peer_diagram_stays_visible_after_a_replay(notebook):
    nb = notebook([POWER_CUT, "print('\\n' * 60)"])  # It is not shared, because a notebook keeps its panel's width.
    page = nb.page
    page.evaluate("() => localStorage.removeItem('groupkit.side')")
    size = page.viewport_size
    nb.lab.resize({"width": 1366, "height": 768})
    try:
        nb.run_all()
        side = page.locator(".gk-side").bounding_box()
        page.mouse.move(side["x"] + 3, side["y"] + 100)
        page.mouse.down()
        page.mouse.move(side["x"] + side["width"] - 320, side["y"] + 100, steps=3)
        page.mouse.up()
        assert page.locator(".gk-side").bounding_box()["width"] == pytest.approx(320, abs=5)
        nb.click_on("[data-do=open-card]")
        page.wait_for_function(IS_STEP_WHOLE, arg=0)
        expect(page.locator(".gk-card-cause")).to_be_in_viewport(ratio=0.99)
        count = page.locator(".gk-card-steps > button").count()
        for index in range(1, count):
            page.keyboard.press("ArrowDown")
            page.wait_for_function(IS_STEP_WHOLE, arg=index)

        page.keyboard.press("Escape")
        page.locator(".gk[data-card=false]").wait_for()  # The dashboard is not redrawn if its cell is out of view.
        from_menu(nb, "Show in its cell")
        nb.lab.resize({"width": 760, "height": 768})  # The ring is now above the card.
        nb.click_on("[data-do=open-card]")
        page.locator(".gk-card-steps > button").last.click()
        page.wait_for_function(IS_STEP_WHOLE, arg=count - 1)  # Drawing this step moves the Watch button.
        page.locator(".gk[data-time=rewound]").wait_for()
        page.locator(".gk-card").evaluate("card => card.scrollIntoView({ block: 'start' })")
        expect(page.locator(".gk-ring")).not_to_be_in_viewport(ratio=0.5)

        page.evaluate(NOTE_HIDDEN_RING)
        nb.click_on("[data-do=watch-card]")
        page.locator("[data-do=next-caption]").wait_for()
        page.wait_for_function(SKIP_TO_THE_END, polling=300)
        page.locator(".gk[data-time=rewound][data-replay=false]").wait_for()
        expect(page.locator(".gk-ring")).to_be_in_viewport(ratio=0.99)
        assert not page.evaluate("window.wasRingHidden")
    finally:
        page.evaluate("() => localStorage.removeItem('groupkit.side')")
        page.evaluate("() => localStorage.removeItem('groupkit.side-width')")
        nb.lab.resize(size)
