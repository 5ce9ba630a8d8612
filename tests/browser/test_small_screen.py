"""Tests that the dashboard's panels stay in view on a laptop's screen. The positions are measured in the page."""

import pytest

from tests.browser.dashboards import BUILD, from_menu, open_drawer, wait_attribute
from tests.browser.notebook import PANEL

pytestmark = [pytest.mark.browser, pytest.mark.slow]

LAPTOP = {"width": 1366, "height": 635 - 24}  # the JupyterLab of the tests has no status bar
IN_VIEW = """css => {
  const box = document.querySelector(css)?.getBoundingClientRect();
  const view = document.querySelector(".jp-Notebook")?.getBoundingClientRect();
  return box?.height > 100 && box.top >= view?.top - 1 && box.bottom <= view.bottom + 1;
}"""
CELLS = [
    BUILD.replace('"feed"', '"logs"'),
    "import ipywidgets\ndisplay(Dashboard(cluster, show='commits'), ipywidgets.Label('mine'))",
    "await cluster.clock.advance(60)",
    "from groupkit_widgets import Replay\nawait cluster.close()\nReplay(cluster.timeline)",
    "pass\n" * 12,
]


def test_lesson_widgets_stay_in_view_on_a_laptop_and_saved_outputs_match_their_dashboards(notebook):
    nb = notebook(CELLS, shared=True)
    nb.lab.resize(LAPTOP)
    nb.page.evaluate("() => localStorage.clear()")
    nb.run_cell(0)
    nb.page.wait_for_function(IN_VIEW, arg=".gk-side .gk-logs")
    nb.locator("[data-peer=d]").click(button="right")
    nb.click("Other actions")
    nb.click("Slow clock")
    nb.run_cell(1)
    nb.page.locator(".widget-label", has_text="mine").wait_for()
    nb.page.wait_for_function(IN_VIEW, arg=".gk-side .gk-timeline")
    nb.locator("[data-peer=d]").click(button="right")
    nb.click("Restore clock speed")

    nb.click("Pause")
    for peer in "bcd":  # d leads: a write in its log would never be given up
        nb.click_on(f"[data-peer={peer}]")
        wait_attribute(nb, f"[data-peer={peer}]", "data-role", "down")
    nb.click("Write")
    nb.locator(".gk-health p[title$='; 1 write waits']").wait_for()
    nb.screenshot("obstacle", ".jp-NotebookPanel")
    nb.save()
    first, second = (cell.outputs[1].data["text/plain"] for cell in nb.saved().cells[:2])
    assert (first.count("down"), second.count("down")) == (0, 3)
    nb.run_cell(2)
    nb.locator(".gk-health p[title$='until one of them restarts']").wait_for()  # the write was given up

    nb.page.evaluate(f"() => {{ {PANEL}.content.activeCellIndex = 3; }}")
    nb.command("notebook:run-cell-and-select-next")
    nb.page.locator(".gk-side").wait_for(state="detached")
    nb.page.wait_for_function(IN_VIEW, arg=".gk-replay")


# Whether the top and bottom of each of these elements are uncovered.
SEEN = """selectors => selectors.every((css) => {
  const element = document.querySelector(css);
  if (!element) return false;
  const { left, width, top, bottom } = element.getBoundingClientRect();
  return [top + 2, bottom - 2].every((y) => element.contains(document.elementFromPoint(left + width / 2, y)));
})"""


@pytest.mark.parametrize("peers", [3, 15])
def test_chart_and_health_line_fit_a_laptop_screen_without_covering_the_ring(notebook, peers):
    build = BUILD.replace("Cluster(5", f"Cluster({peers}").replace('"feed"', '"timeline"')
    nb = notebook([build, "for peer in list(cluster)[1:]: cluster.kill(peer)"], shared=True)
    nb.lab.resize(LAPTOP)
    nb.page.evaluate("() => localStorage.clear()")
    nb.run_all()
    nb.wait_text(".gk-health", "No majority .* are down")
    nb.page.wait_for_function(SEEN, arg=[".gk-ring", ".gk-timeline", ".gk-heading"])
    reason, ring = (nb.locator(css).bounding_box() for css in (".gk-health p", ".gk-ring"))
    assert reason["y"] + reason["height"] <= ring["y"] + 1


@pytest.mark.parametrize("peers, width, side", [(5, 1366, True), (25, 1366, True), (5, 1920, True), (5, 1366, False)])
def test_selected_dashboard_panel_scrolls_into_view_together_with_the_ring(notebook, peers, width, side):
    nb = notebook(
        [CELLS[0].replace("Cluster(5", f"Cluster({peers}").replace("\nDash", "\ncluster.clock.pause()\nDash")],
        shared=True,
    )
    nb.lab.resize({**LAPTOP, "width": width})
    nb.page.evaluate("side => localStorage.setItem('groupkit.side', side)", side)
    nb.run_cell(0)
    for name in ("feed", "timeline", "spacetime", "timeline"):
        nb.click_on(f"[data-panel={name}]")
        nb.page.wait_for_function(SEEN, arg=[".gk-tabs", ".gk-ring", f".gk-{name}-panel"])
    ring = nb.locator(".gk-ring").bounding_box()
    open_drawer(nb)
    nb.page.wait_for_function(SEEN, arg=[".gk-ring", ".gk-drawer .gk-row"])
    assert nb.locator(".gk-ring").bounding_box()["height"] == pytest.approx(ring["height"], abs=2)
    from_menu(nb, "Legend")
    nb.page.wait_for_function(SEEN, arg=[".gk-legend li"])
    from_menu(nb, "Legend")
    nb.page.locator(".gk-timeline-panel").scroll_into_view_if_needed()
    nb.click_on("[data-panel=timeline]")
    nb.locator(".gk-timeline").wait_for(state="hidden")
