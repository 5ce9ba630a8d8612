"""Tests membership changes in the dashboard: adding peers, changing the voters, and clicking after a peer has left."""

import pytest

from tests.browser.dashboards import choose, led_dashboard, wait_attribute

pytestmark = pytest.mark.browser

JOINT = """
cluster.clock.pause()
changed = cluster["a"].group.when().voters_changed()
change = cluster["a"].group.change_voters(add=["f"], remove=["e"])
while not changed.done(): await cluster.clock.step()
"""


def test_peer_menu_adds_peers_and_voters_and_the_dashboard_shows_joint_consensus(notebook):
    nb = led_dashboard(notebook, JOINT, "cluster.clock.resume()\nawait change")
    nb.locator("[data-peer='a']").first.click(button="right")
    choose(nb, "Add a peer")
    wait_attribute(nb, "[data-peer='f']", "data-role", "observer")
    nb.run_cell(1)
    nb.wait_text(".gk-hint", "needs a majority of abcde and of abcdf")
    nb.run_cell(2)
    nb.wait_text(".gk-sentences li", "the voters are a b c d f now")
    wait_attribute(nb, "[data-peer='e']", "data-role", "observer")
    nb.locator("[data-peer='e']").first.click(button="right")
    choose(nb, "Add to voters")
    nb.wait_text(".gk-sentences li", "the voters are a b c d e f now")


@pytest.mark.further
def test_click_kills_the_right_peer_after_another_peer_has_left_the_group(notebook):
    nb = led_dashboard(notebook, "await cluster['b'].group.leave()", "print(*[p.id for p in cluster if not p.alive])")
    nb.run_cell(1)
    nb.locator("[data-peer=b], [data-bond*=b]").first.wait_for(state="detached")
    for name, down in (("c", "c"), ("e", "c e")):
        nb.click_on(f"[data-peer={name}]")
        wait_attribute(nb, f"[data-peer={name}]", "data-role", "down")
        nb.run_cell(2)
        assert nb.outputs()[2] == down
