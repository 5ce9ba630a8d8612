"""Tests how the ring shows places, such as datacentres. The expected latencies are those passed to the cluster."""

import pytest

from tests.browser.dashboards import choose, open_drawer, paused_dashboard, wait_attribute

pytestmark = pytest.mark.browser

BUILD = """
from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard
places = {"east": ["a", "b"], "west": ["c", "d"], "north": ["e"]}
latency = {("east", "west"): 0.040, ("east", "north"): 0.020, ("west", "north"): (0.050, 0.060)}
cluster = Cluster(5, machine=Counter, seed=7, places=places, latency=latency)
await cluster.clock.advance(3)
Dashboard(cluster)
"""


def test_ring_groups_peers_by_place_and_labels_links_with_their_latency(notebook):
    nb = paused_dashboard(notebook, "cluster.partition(set('abe'), set('cdf'))", build=BUILD)
    wait_attribute(nb, ".gk-ring", "data-places", "a b | c d | e")
    nb.locator("[data-peer=a][aria-label*='in east']").wait_for()
    for link, latency in {"a-b": "up, 10–15 ms.", "a-c": "up, 40 ms.", "d-e": "up, 50–60 ms."}.items():
        nb.locator(f"[data-bond='{link}'][data-odd=false][aria-label*='{latency}']").wait_for()

    open_drawer(nb)
    nb.locator("[data-do=latency]").fill("75")
    nb.locator("[data-bond='a-b'][data-odd=false][aria-label*='100–150 ms']").wait_for()
    nb.click_on("[data-do='latency-built']")
    nb.locator("[data-bond='a-c'][data-odd=false][aria-label*='up, 40 ms.']").wait_for()
    nb.locator("[data-do='latency-built']").wait_for(state="hidden")

    nb.locator("[data-peer='c']").first.click(button="right")
    choose(nb, "Add a peer")
    wait_attribute(nb, ".gk-ring", "data-places", "a b | c d f | e")
    nb.run_cell(1)
    wait_attribute(nb, ".gk-ring", "data-sides", "a b e | c d f")
    wait_attribute(nb, ".gk-ring", "data-places", "a b | e | c d f")
