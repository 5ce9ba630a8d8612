"""A peer's menu shows Raft's variables, and follows the run while it is open.

The expected values were worked out with the rules in figure 2 of the Raft paper.
"""

import pytest
from playwright.sync_api import expect

from tests.browser.notebook import WAIT_SECONDS

REPAIR = """
from groupkit import Cluster, Situation
from groupkit_widgets import Dashboard
cluster = Cluster(Situation(["1 1 3 3", "1 1 2", "1 1 3 3"], leader="a", term=4), latency=0.005)
cluster.clock.pause()
await cluster.clock.advance(0.0025)
Dashboard(cluster, show=("logs", "timeline"))
"""


@pytest.mark.browser
def test_open_peer_menu_follows_a_log_repair_and_omits_follower_indexes_in_the_past(notebook):
    nb = notebook([REPAIR, "await cluster.clock.advance(0.02)"], shared=True)
    nb.run_cell(0)
    leader = nb.locator("[data-peer=a][data-role=leader]")
    leader.click(button="right")
    nb.wait_text(".gk-variables", "^currentTerm4votedForacommitIndex0lastApplied0$")
    nb.wait_text(".gk-followers", "b50c50$")

    nb.run_cell(1)
    nb.wait_text(".gk-followers", "b30c54$")
    expect(nb.locator(".gk-logs[aria-label*='b: nextIndex 3, matchIndex 0']")).to_be_visible(
        timeout=WAIT_SECONDS * 1000
    )

    before = nb.locator(".gk").get_attribute("data-now")
    nb.click("Step")
    expect(nb.locator(".gk")).not_to_have_attribute("data-now", before, timeout=WAIT_SECONDS * 1000)
    assert nb.locator(".gk-followers").is_visible()
    nb.page.keyboard.press("Escape")
    assert nb.locator(".gk-menu").count() == 0
    nb.locator("[role=slider]").first.press("Shift+ArrowLeft")
    nb.locator(".gk-controls[data-shows=past]").wait_for()
    leader.click(button="right")
    nb.wait_text(".gk-variables", "^currentTerm4votedForacommitIndex0$")
    assert nb.locator(".gk-followers").count() == 0
