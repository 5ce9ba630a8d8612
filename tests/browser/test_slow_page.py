"""Tests widgets on a page that is so slow that anywidget times out, and a dashboard whose kernel does not respond."""

import pytest

from tests.browser.dashboards import BUILD, LEADER, paused, wait_attribute

pytestmark = [pytest.mark.browser, pytest.mark.slow]

# Each module of a widget takes 2.2 s to load, until `beQuick` is called.
SLOW = """() => {
  const usual = URL.createObjectURL;
  window.beQuick = () => (URL.createObjectURL = usual);
  URL.createObjectURL = (blob) => {
    for (const end = performance.now() + 2200; blob.type === "text/javascript" && performance.now() < end; );
    return usual(blob);
  };
}"""
CELLS = [
    paused(BUILD),
    "from groupkit_widgets import LivePlot\nplot = LivePlot(cluster, lambda ax: ax.plot([1, 2]), figsize=(2, 1))\nplot",
    "plot.error = 'a changed trait'",
    "from groupkit_widgets import Replay\nReplay(cluster.timeline)",
    "from groupkit_widgets import Stepper\nStepper(timers=1)",
]


def test_widgets_recover_when_their_modules_load_too_slowly_for_anywidget(notebook):
    nb = notebook(CELLS, shared=True)
    nb.page.evaluate("() => localStorage.setItem('groupkit.side', true)")
    nb.page.evaluate(SLOW)
    try:
        nb.run_cell(0)
        nb.wait_text(LEADER, "term 1")
        nb.page.locator(".gk-side [data-peer=a]").click()
        wait_attribute(nb, "[data-peer=a]", "data-role", "down")
        nb.run_cell(1)
        nb.locator(".gk-live-plot[src]").wait_for()
        nb.run_cell(2)
        nb.wait_output(1, "a changed trait")
        nb.run_cell(3)
        nb.locator(".gk-replay").scroll_into_view_if_needed()
        nb.locator(".gk-replay[data-state]").wait_for()
        nb.run_cell(4)
        nb.page.locator(".gk-side .gk-choice").first.click()
        nb.page.locator(".gk-stepper[data-place='1']").wait_for()
    finally:
        nb.page.evaluate("() => { beQuick(); }")


def test_dashboard_suggests_rerunning_the_cell_if_an_idle_kernel_does_not_respond(notebook):
    nb = notebook([BUILD.replace("Dashboard(cl", "deaf = Dashboard(cl") + "deaf.send = lambda _: None\ndeaf"], True)
    nb.run_cell(0)
    nb.wait_text(".gk-waiting", "Run this cell again")


def test_dashboard_shows_the_error_with_which_the_kernel_responds(notebook):
    cell = BUILD.replace("Dashboard(cl", "broken = Dashboard(cl") + "broken._open_page = lambda _: 1 / 0\nbroken"
    nb = notebook([cell], True)
    nb.run_cell(0)
    nb.wait_text(".gk-waiting", "cannot be shown. ZeroDivisionError: division by zero")
