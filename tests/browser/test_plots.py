"""Tests the ``Leadership`` and ``CommitPlot`` widgets in JupyterLab. The expected times follow from the scenarios."""

import re

import pytest
from playwright.sync_api import expect

from tests.browser.dashboards import value, wait_attribute

pytestmark = pytest.mark.browser

BUILD = """
from groupkit import Cluster, Counter
from groupkit_widgets import CommitPlot, Leadership
cluster = Cluster(3, machine=Counter, seed=7)
cluster.clock.pause()
cluster.client(every=0.25)
await cluster.clock.advance(5)
"""
CHART = ".gk-standalone > .gk-chart"


def test_leadership_widget_follows_the_cluster_and_has_a_tooltip_and_an_accessible_description(notebook):
    nb = notebook([BUILD + "Leadership(cluster)", "cluster.kill('a')\nawait cluster.clock.advance(5)"], shared=True)
    nb.run_cell(0)
    wait_attribute(nb, CHART, "data-window", "0.000 5.000")
    nb.run_cell(1)
    wait_attribute(nb, CHART, "data-window", "0.000 10.000")
    assert re.search(r"\. a: no leader from .*; down from 5.00 s\. b: ", value(nb, CHART, "aria-description"))

    top = int(value(nb, CHART, "data-lane").split()[0])
    nb.locator(CHART).hover(position={"x": nb.locator(CHART).bounding_box()["width"] - 90, "y": top + 15})
    nb.wait_text(".gk-tip", r"^At 9\.\d+ s, a: down")


@pytest.mark.parametrize("widget", ["Leadership", "CommitPlot"])
def test_plot_of_a_run_with_many_faults_can_be_navigated_from_its_summary_by_mouse_and_keys(notebook, widget):
    nb = notebook(
        [f"{BUILD}cluster.random_faults(1)\nawait cluster.clock.advance(295)\n{widget}(cluster)"], shared=True
    )
    nb.run_all()
    chart = nb.locator(CHART)
    wait_attribute(nb, CHART, "data-window", "0.000 300.000")  # the summary

    chart.click(position={"x": 90, "y": 100})
    wait_attribute(nb, CHART, "data-window", "0.000 30.000")
    expect(nb.locator(".gk-summary-hint")).to_be_hidden()
    nb.click("Clear window")
    wait_attribute(nb, CHART, "data-window", "0.000 300.000")
    strip = nb.locator(".gk-strip")
    strip.click(position={"x": strip.bounding_box()["width"] / 2, "y": 10})
    expect(chart).to_have_attribute("data-window", re.compile(r"^1[2-4]\d\.\d+ 1[5-8]\d\."), timeout=30_000)
    chart.press("End")
    wait_attribute(nb, CHART, "data-window", "0.000 300.000")

    nb.click_on("[data-view=now]")
    wait_attribute(nb, CHART, "data-window", "270.000 300.000")
    chart.press("-")
    wait_attribute(nb, CHART, "data-window", "240.000 300.000")
    nb.click("Whole run")
    expect(nb.locator(".gk-summary-hint")).to_be_visible()
