"""What a dashboard says when it cannot reach its kernel."""

import pytest

from tests.browser.dashboards import LEADER, led_dashboard, wait_attribute

pytestmark = pytest.mark.browser
SESSION = "window.jupyterapp.shell.currentWidget.sessionContext"


def test_after_a_restart_or_a_shutdown_it_says_that_the_connection_is_lost(notebook):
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
    nb.locator(".gk button[data-do=pause]").first.click()  # a click finds out
    wait_attribute(nb, ".gk", "data-state", "ended")
