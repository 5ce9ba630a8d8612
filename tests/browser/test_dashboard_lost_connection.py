"""Tests what a dashboard shows in JupyterLab when it loses the connection to its kernel."""

import pytest

from tests.browser.dashboards import LEADER, led_dashboard, wait_attribute

pytestmark = pytest.mark.browser
SESSION = "window.jupyterapp.shell.currentWidget.sessionContext"


def test_dashboard_reports_a_lost_connection_after_a_kernel_restart_or_shutdown(notebook):
    nb = led_dashboard(notebook)
    nb.page.evaluate(f"() => {SESSION}.restartKernel().then(() => null)")
    wait_attribute(nb, ".gk", "data-state", "ended")
    nb.wait_text(".gk .gk-badge", "connection lost: reload the page, or after a restart use Run All Above")
    assert nb.locator(".gk-controls button:visible").all_inner_texts() == ["⋯"]
    nb.run_cell(0)
    nb.wait_text(LEADER, "term 1")
    wait_attribute(nb, ".gk", "data-state", "live")

    nb.page.evaluate(f"() => {SESSION}.shutdown().then(() => null)")
    wait_attribute(nb, ".gk", "data-state", "busy")
    nb.locator(".gk button[data-do=pause]").first.click()  # the click reveals that the kernel is gone
    wait_attribute(nb, ".gk", "data-state", "ended")
