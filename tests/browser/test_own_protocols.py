"""Tests the dashboard of a user-defined protocol in JupyterLab."""

import pytest

from tests.browser.dashboards import value, wait_attribute

pytestmark = pytest.mark.browser

MENU = ["Kill", "Freeze", "Isolate", "Select for partition", "Other actions…"]

HEARTBEAT = """
from groupkit import Cluster, Node
from groupkit_widgets import Dashboard

class Heartbeat(Node):
    shows = ("suspects",)

    def __init__(self):
        self.suspects = set()

    def on_start(self):
        self.beat()
        for peer in self.others:
            self.after(1.5, self.suspect, peer)

    def beat(self):
        self.broadcast("alive", count=1)
        self.after(0.5, self.beat)

    def on_alive(self, sender, count):
        self.suspects.discard(sender)
        self.after(1.5, self.suspect, sender)

    def suspect(self, peer):
        self.suspects.add(peer)

cluster = Cluster(3, node=Heartbeat, seed=1)
display(Dashboard(cluster, show=("logs", "commits", "messages", "feed")))
print("waiting")
await cluster.when().holds(lambda nodes: all("b" in node.suspects for node in nodes))
print("b is suspected")
"""


def test_dashboard_of_a_custom_protocol_omits_raft_actions_and_shows_state_changes_after_a_kill(notebook):
    nb = notebook([HEARTBEAT], shared=True)
    nb.run_cell(0, wait=False)
    nb.wait_output(0, "waiting")
    peer = nb.locator("[data-peer=b]")
    peer.click(button="right")
    menu = nb.locator(".gk-menu button").all_inner_texts()
    assert menu == MENU, "nothing that only Raft has"
    nb.page.keyboard.press("Escape")
    peer.click()
    nb.wait_output(0, "b is suspected")
    nb.wait_text(".gk-sentences li", "a: suspects = {b}")
    wait_attribute(nb, "[data-peer=b]", "data-role", "down")
    assert "suspects {b}" in value(nb, "[data-peer=a]", "aria-label")
    panels = [
        name for name in ("timeline", "logs", "spacetime", "feed") if nb.locator(f".gk-{name}-panel").is_visible()
    ]
    assert panels == ["timeline", "spacetime", "feed"]


def test_dashboard_of_a_protocol_without_roles_opens_on_the_messages_tab(notebook):
    cell = "from groupkit import *\nfrom groupkit_widgets import Dashboard\nDashboard(Cluster(3, node=Node))"
    nb = notebook([cell], shared=True)
    nb.run_cell(0)
    wait_attribute(nb, ".gk", "data-open", "spacetime")
