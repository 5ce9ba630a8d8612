"""Tests the size, sharpness and mouse handling of widgets in full-screen mode at 1920 x 1080, measured in the page."""

import pytest
from playwright.sync_api import expect

from groupkit import Cluster, Counter, run
from groupkit_widgets import Stepper
from tests.browser.dashboards import BUILD, from_menu, wait_attribute, x_of
from tests.browser.saved_pages import a_run
from tests.browser.saved_pages import show as show
from tests.browser.widget_pages import RENDER
from tests.timeline.log_repair import repair
from tests.widgets.stepper.stepper_pages import page_of

pytestmark = pytest.mark.browser

HALL = {"width": 1920, "height": 1080}
ZOOMED = "zoom => Math.abs(document.fullscreenElement?.currentCSSZoom - zoom) < 0.01"
TYPE_SIZE = "element => parseFloat(getComputedStyle(element).fontSize) * element.currentCSSZoom"
# Whether each canvas has a pixel for each pixel of the screen.
SHARP = """() => [...document.querySelectorAll(":fullscreen canvas")].filter((canvas) => canvas.checkVisibility())
  .every((canvas) => Math.abs(canvas.width - canvas.getBoundingClientRect().width) < 3)"""
OVERFLOW = "root => [root.scrollWidth - root.clientWidth, root.scrollHeight - root.clientHeight]"
AWAITS = """
import asyncio
while cluster["c"].alive: await asyncio.sleep(0.05)
print([peer for peer in "bcde" if cluster.link("a", peer).is_cut], cluster.link("d", "e").is_cut)
"""


def middle(element):
    box = element.bounding_box()
    return box["x"] + box["width"] / 2, box["y"] + box["height"] / 2


def drag(page, first, *others):
    page.mouse.move(*first)
    page.mouse.down()
    for point in others:
        page.mouse.move(*point, steps=2)
    page.mouse.up()


def test_full_screen_dashboard_is_scaled_sharply_and_handles_the_mouse_while_a_cell_awaits(notebook):
    build = BUILD.replace('Dashboard(cluster, show="feed")', "cluster.clock.pause()\nDashboard(cluster)")
    nb = notebook([build, AWAITS], shared=True)
    page = nb.page
    page.evaluate("() => localStorage.clear()")
    nb.lab.resize({"width": 800, "height": 600})  # too narrow for the side panel
    nb.run_all(wait=False)
    from_menu(nb, "Full screen")
    page.wait_for_function(ZOOMED, arg=800 / 768)
    page.set_viewport_size(HALL)
    page.wait_for_function(ZOOMED, arg=2.5)
    page.wait_for_function(SHARP)
    assert nb.locator(".gk-health p").evaluate(TYPE_SIZE) >= 50
    assert nb.locator(".gk").evaluate(OVERFLOW) == [0, 0]
    assert nb.locator(".gk-timeline").evaluate("e => e.getBoundingClientRect().bottom") > 1000, (
        "the pane has the whole height"
    )

    x, y = middle(nb.locator("[data-peer=a]"))
    drag(page, (x - 90, y - 90), (x + 90, y - 90), (x + 90, y + 90), (x - 90, y + 90))
    nb.locator("[data-do=recover]").wait_for()
    nb.locator("[data-peer=b]").click()
    wait_attribute(nb, "[data-peer=b]", "data-role", "down")

    axis = nb.locator(".gk-timeline").bounding_box()
    y = axis["y"] + axis["height"] - 20
    drag(page, (axis["x"] + axis["width"] - 30, y), (x_of(axis, 0.4, zoom=2.5), y))
    wait_attribute(nb, ".gk", "data-state", "past")
    # The page is in the past from the first move on, and may not have drawn the last one yet.
    page.wait_for_function("now => Math.abs(document.querySelector('.gk').dataset.now - now) < 0.05", arg=0.4 * 2.5)
    nb.click("Back to now")

    from_menu(nb, "Legend")
    nb.locator(".gk-legend canvas").first.wait_for()
    page.wait_for_function(SHARP)
    x, y = middle(nb.locator("[data-peer=c]"))
    page.mouse.click(x, y, button="right")
    menu = nb.locator(".gk-menu").bounding_box()
    assert menu["x"] == pytest.approx(x + 25, abs=3) and menu["y"] < y < menu["y"] + menu["height"] <= 1080
    page.evaluate("() => document.exitFullscreen()")  # as a browser does on Escape, without passing the key on
    nb.locator(".gk-menu").wait_for(state="detached")

    from_menu(nb, "Full screen")
    page.wait_for_function(ZOOMED, arg=2.5)
    page.keyboard.press("Escape")
    page.wait_for_function("() => !document.fullscreenElement")
    assert nb.locator(".gk-health p").evaluate(TYPE_SIZE) <= 20
    nb.click_on("[data-peer=c]")
    nb.wait_done()
    assert nb.outputs()[1] == "['b', 'c', 'd', 'e'] False"


def test_a_saved_page_fits_the_full_screen(show):
    shown = show(a_run(), viewport=HALL)
    page = shown.page
    page.get_by_label("Full screen").click()
    expect(page.locator(".gk")).to_have_css("zoom", "2.5")
    shown.at(0.6)
    assert page.evaluate(SHARP)
    for part in (".gk-ring", ".gk-timeline", ".gk-logs"):
        expect(page.locator(part)).to_be_in_viewport(ratio=0.99)
    page.keyboard.press("Escape")
    expect(page.locator(".gk")).to_have_css("zoom", "1")


def test_full_screen_chart_keeps_its_height_next_to_five_logs_with_discarded_entries(show):
    async def main():
        async with Cluster(5, machine=Counter, seed=7) as cluster:
            await repair(cluster)
            return cluster.timeline

    page = show(run(main), viewport=HALL).page
    page.get_by_label("Full screen").click()
    expect(page.locator(".gk")).to_have_css("zoom", "2.5")
    page.keyboard.press("End")
    expect(page.locator(".gk-logs")).to_have_attribute("data-discarded", "a:1–2 d:1–2")
    for part in (".gk-health", ".gk-player", ".gk-ring", ".gk-timeline", ".gk-logs", ".gk-enlarge"):
        expect(page.locator(part)).to_be_in_viewport(ratio=0.99)
    assert page.locator(".gk-timeline").evaluate("chart => chart.clientHeight") >= 135


def test_full_screen_stepper_has_two_columns(page):
    stepper = Stepper(timers=2)
    page.set_viewport_size(HALL)
    page.evaluate(RENDER, ["out", stepper.get_state(), [page_of(stepper)("open")]])
    page.get_by_label("Full screen").click()
    page.wait_for_function(ZOOMED, arg=2.5)
    assert middle(page.locator(".gk-rows"))[0] < 960 < middle(page.locator(".gk-events"))[0]
    page.get_by_label("Full screen").click()
    page.wait_for_function("() => !document.fullscreenElement")
