"""The *State* tab in JupyterLab."""

import pytest

pytestmark = pytest.mark.browser

START = """
from groupkit import Cluster, KeyValue
from groupkit_widgets import Dashboard

cluster = Cluster(3, machine=KeyValue, seed=7, autopause=True)
await cluster.clock.advance(5)
cluster["a"].group.execute(KeyValue.Put("book", {"to": "<i>Oslo</i>", "status": "new"}))
await cluster.clock.advance(1)
Dashboard(cluster)
"""
DIVERGE = """
cluster.isolate("b")
cluster["a"].group.execute(KeyValue.Put("book", {"status": "sent", "to": "<i>Oslo</i>"}))
await cluster.clock.advance(3)
"""


def test_state_tab_marks_the_field_that_differs_and_follows_a_rewind(notebook):
    nb = notebook([START, DIVERGE], shared=True)
    nb.run_cell(0)
    nb.locator("[data-panel=state]").click()
    nb.wait_text(".gk-state-panel", "3 peers agree")

    nb.run_cell(1)
    nb.wait_text(".gk-state-panel", "1 value differs · b is behind")
    assert nb.text(".gk-state-table tbody").split() == ["book.status", "sent", "new", "book.to", "<i>Oslo</i>"]
    assert nb.text(".gk-state-table [data-marked]") == "new"

    nb.locator("[data-panel=feed]").click()
    nb.locator(".gk-sentences [data-kind=fault]").click()
    nb.locator("[data-panel=state]").click()
    nb.wait_text(".gk-state-panel", "At .*: 3 peers agree")
    assert "sent" not in nb.text(".gk-state-table")
