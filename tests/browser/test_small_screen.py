"""A lesson on a laptop: all that it speaks of is in view, and what is shown and saved is true."""

import pytest

from tests.browser.dashboards import BUILD, wait_attribute
from tests.browser.notebook import PANEL

pytestmark = [pytest.mark.browser, pytest.mark.slow]

LAPTOP = {"width": 1366, "height": 635 - 24}  # the JupyterLab of the tests has no status bar
IN_VIEW = """css => {
  const box = document.querySelector(css)?.getBoundingClientRect();
  const view = document.querySelector(".jp-Notebook").getBoundingClientRect();
  return box?.height > 100 && box.top >= view.top - 1 && box.bottom <= view.bottom + 1;
}"""
CELLS = [
    BUILD.replace('"feed"', '"logs"'),
    "import ipywidgets\ndisplay(Dashboard(cluster, show='commits'), ipywidgets.Label('mine'))",
    "await cluster.clock.advance(60)",
    "from groupkit_widgets import Replay\nawait cluster.close()\nReplay(cluster.timeline)",
    "pass\n" * 12,
]


def test_a_lesson_on_a_laptop(notebook):
    nb = notebook(CELLS, shared=True)
    nb.page.set_viewport_size(LAPTOP)
    nb.page.evaluate("() => localStorage.clear()")  # so the tour takes room, too
    nb.run_cell(0)
    nb.page.wait_for_function(IN_VIEW, arg=".gk-side .gk-logs")
    nb.locator("[data-peer=d]").click(button="right")
    nb.click("Slow its clock")
    nb.run_cell(1)
    nb.page.locator(".widget-label", has_text="mine").wait_for()
    nb.page.wait_for_function(IN_VIEW, arg=".gk-side .gk-commits")
    nb.locator("[data-peer=d]").click(button="right")
    nb.click("Let its clock run at normal speed")

    nb.click("Pause")
    for peer in "bcd":  # d leads: a write in its log would never be given up
        nb.click_on(f"[data-peer={peer}]")
        wait_attribute(nb, f"[data-peer={peer}]", "data-role", "down")
    nb.click("Write")
    nb.wait_text(".gk-answer", "the write waits")
    nb.save()
    first, second = (cell.outputs[1].data["text/plain"] for cell in nb.saved().cells[:2])
    assert (first.count("down"), second.count("down")) == (0, 3)
    nb.run_cell(2)
    nb.page.wait_for_function("() => document.querySelector('.gk-answer').textContent === ''")

    nb.page.evaluate(f"() => {{ {PANEL}.content.activeCellIndex = 3; }}")
    nb.command("notebook:run-cell-and-select-next")
    nb.page.locator(".gk-side").wait_for(state="detached")
    nb.page.wait_for_function(IN_VIEW, arg=".gk-replay")
