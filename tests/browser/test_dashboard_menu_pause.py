"""Tests that an open message menu pauses the clock, and that the clock resumes if the output or the page goes away."""

import pytest

from tests.browser.dashboards import SLOW, led_dashboard, wait_attribute

pytestmark = pytest.mark.browser

STATE = "print(cluster.clock.paused)"
AGAIN = "from groupkit_widgets import Topology\nTopology(cluster)"
ON = "while cluster.clock.paused: await asyncio.sleep(0.05)\nprint('goes on')"


def with_an_open_menu(notebook, *cells):
    """Return a notebook whose dashboard has the menu of a message in flight open."""
    nb = led_dashboard(notebook, SLOW, "import asyncio\ncluster.clock.resume()", STATE, ON, *cells)
    open_again(nb)
    return nb


def open_again(nb):
    nb.run_cell(1)
    number = nb.outputs()[1]
    nb.run_cell(2)
    wait_attribute(nb, ".gk", "data-state", "live")
    open_message_menu(nb, number)


def open_message_menu(nb, number):
    nb.locator(f"[data-message='{number}']").dispatch_event("click")
    nb.wait_text(".gk-menu-title", f"message {number}")
    wait_attribute(nb, ".gk", "data-state", "paused")


def wait_until_resumed(nb):
    nb.run_cell(4)
    nb.wait_output(4, "goes on")


def test_clock_paused_by_a_message_menu_resumes_when_the_cell_is_cleared_or_rerun(notebook):
    nb = with_an_open_menu(notebook, AGAIN)
    nb.page.evaluate("() => { window.jupyterapp.shell.currentWidget.content.activeCellIndex = 0; }")
    nb.command("notebook:clear-cell-output")
    wait_until_resumed(nb)
    for _ in range(2):
        nb.run_cell(5)
        nb.locator(".gk [data-message]").first.dispatch_event("click")
        nb.wait_text(".gk-menu-title", "the clock is paused while this menu is open")
        wait_attribute(nb, ".gk", "data-state", "paused")
    nb.run_cell(5)
    wait_until_resumed(nb)


@pytest.mark.parametrize("hangs", [False, True])  # The kernel takes several seconds to notice that a page hangs.
def test_clock_paused_by_a_message_menu_obeys_cells_and_resumes_if_the_browser_stops_responding(notebook, hangs):
    nb = with_an_open_menu(notebook, "cluster.clock.pause()")
    nb.run_cell(2)
    nb.locator(".gk-menu").wait_for(state="detached")
    wait_attribute(nb, ".gk", "data-state", "live")

    open_again(nb)
    nb.run_cell(5)
    nb.locator(".gk-menu button").first.press("Escape")
    nb.locator(".gk-menu").wait_for(state="detached")
    nb.run_cell(3)
    assert nb.outputs()[3] == "True"
    wait_attribute(nb, ".gk", "data-state", "paused")
    assert nb.text("[data-do='pause']") == "Play"
    if not hangs:
        return

    open_again(nb)
    nb.page.evaluate("() => { for (let id = setInterval(() => null); id > 0; id--) clearInterval(id); }")
    wait_attribute(nb, ".gk", "data-state", "live")
    wait_until_resumed(nb)
