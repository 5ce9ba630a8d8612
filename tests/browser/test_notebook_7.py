"""Tests the dashboard in Jupyter Notebook 7. The test is skipped if the ``notebook`` package is not installed."""

import importlib.util
import re

import pytest

from tests.browser.dashboards import BUILD, LEADER, SLOW, WAIT, wait_attribute
from tests.browser.front_ends import Seven

pytestmark = [
    pytest.mark.browser,
    pytest.mark.slow,
    pytest.mark.skipif(
        importlib.util.find_spec("notebook") is None, reason="Notebook 7 is not here: pip install notebook"
    ),
]

# What Notebook 7 itself prints on every page, also without any output: its keyboard shortcuts get settings
# before they are loaded.
HARMLESS = re.compile(r"/lsp/status|uncaught: Cannot read properties of undefined \(reading 'schema'\)")


@pytest.fixture
def lab(tmp_path, playwright):
    with Seven(tmp_path, playwright) as seven:
        yield seven
        assert not seven.requests_outside
        assert not [line for line in seven.console if not HARMLESS.search(line)], "the page printed errors"


@pytest.mark.slow
@pytest.mark.parametrize("reloads", [False, True])
def test_dashboard_handles_clicks_menus_themes_and_a_reload_in_notebook_7(lab, reloads):
    nb = lab.open(lab.write("seven.ipynb", [BUILD, WAIT, SLOW, "cluster.clock.resume()", "cluster.clock.paused"]))
    nb.run_cell(0)
    nb.wait_text(LEADER, "term 1")
    nb.run_cell(1, wait=False)
    nb.wait_output(1, "waiting")
    nb.click_on("[data-role=leader]")  # while the cell awaits
    nb.wait_output(1, "leader is now")
    nb.run_cell(2)
    nb.run_cell(3)
    wait_attribute(nb, ".gk", "data-state", "live")
    number = nb.outputs()[2]
    nb.locator(f"[data-message='{number}']").dispatch_event("click")
    nb.wait_text(".gk-menu-title", f"message {number}")
    wait_attribute(nb, ".gk", "data-state", "paused")
    nb.theme("dark")
    wait_attribute(nb, ".gk", "data-theme", "dark")
    if not reloads:
        return

    nb.reload()
    nb.wait_text(LEADER, "term [2-9]")
    wait_attribute(nb, ".gk", "data-state", "live")
    nb.run_cell(4)
    assert nb.outputs()[4] == "False", "with the page its menu is gone, and the group goes on"
