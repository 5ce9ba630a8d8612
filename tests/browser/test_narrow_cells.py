"""Tests that outputs fit into the cells beside the dashboard, on a laptop's screen. The browser measures the widths."""

import pytest
from playwright.sync_api import expect

pytestmark = pytest.mark.browser

SETUP = """
from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard
cluster = Cluster(5, machine=Counter, seed=7)
cluster.clock.pause()
cluster.client(every=0.5, peer="d")
await cluster.clock.advance(4)
cluster.isolate("d")
await cluster.clock.advance(8)
timeline = cluster.timeline
Dashboard(cluster)
"""
TABLES = """
display(cluster, cluster.status(), cluster["a"].group, timeline.faults())
display(timeline.outages(), timeline.outages(clients=True), timeline.downtime(), timeline.elections())
"""
CLIPPED = "outputs => outputs.filter(one => one.scrollWidth > one.clientWidth).map(one => one.innerText)"


def test_tables_and_the_default_figure_fit_beside_the_dashboard(notebook):
    nb = notebook([SETUP, TABLES, "timeline.plot();"], shared=True)
    nb.lab.resize({"width": 1366, "height": 768})
    nb.page.evaluate("localStorage.clear()")  # On a first visit, the dashboard opens beside the cells.
    nb.run_cell(0)
    nb.page.locator(".jp-NotebookPanel[data-gk-side]").wait_for()
    nb.run_cell(1)
    tables = nb.page.locator(".jp-OutputArea-output:has(table)")
    expect(tables).to_have_count(8)
    assert tables.first.bounding_box()["width"] < 520
    assert tables.evaluate_all(CLIPPED) == []

    nb.run_cell(2)
    image = nb.page.locator(".jp-CodeCell").nth(2).locator("img:visible")
    expect(image).to_have_class("groupkit-narrow")
    assert image.evaluate("image => image.width / image.naturalWidth") > 0.9

    nb.lab.resize({"width": 2200, "height": 768})
    expect(image).not_to_have_class("groupkit-narrow")


LATE_OUTAGE = """
from groupkit import Cluster
from groupkit_widgets import TimelinePlot
cluster = Cluster(3, seed=1)
cluster.clock.pause()
await cluster.clock.advance(200)
cluster.kill("a", "b")
await cluster.clock.advance(5)
cluster.restart("a")
await cluster.clock.advance(8)
TimelinePlot(cluster, layout={"width": "490px"})
"""


def test_headline_of_the_last_change_is_shortened_rather_than_cut_off(notebook):
    nb = notebook([LATE_OUTAGE], shared=True)
    nb.run_cell(0)
    headline = nb.page.locator(".gk:has(> [data-shows=latest]) .gk-result > strong")
    expect(headline).to_contain_text("killed")
    assert headline.evaluate_all(CLIPPED) == []
