"""Tests ``bind``, ``LivePlot``, app errors and hints for stuck waits across several cells in JupyterLab."""

import pytest

pytestmark = pytest.mark.browser

SETUP = """
import asyncio, base64
from ipywidgets import Button, Label, VBox
from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard, LivePlot, bind
from groupkit_widgets.bindings.updater import WidgetUpdater
cluster = Cluster(5, machine=Counter, seed=7, pace=10)
group = cluster["b"].group
await cluster.when().converged()
"""
WIDGETS = """
draw = lambda ax: ax.bar(["b"], [group.committed()])
alone, boxed = LivePlot(group.when().committed(), draw), LivePlot(group.when().committed(), draw)
display(alone, VBox([bind(Label(), group.when(), lambda status: f"at {status.committed}"), boxed]))
"""
WRITE = "await group.execute(Counter.Increment(1));"
WATCHER = """
async def watch():
    await group.when().leader_changed()
task = asyncio.create_task(watch())
await cluster.clock.sleep(30)
"""
APP = """
@cluster.on_leader
async def job(group):
    await group.when().committed().advanced()
    raise KeyError("mine")
"""


def test_bind_and_live_plot_update_while_a_cell_awaits_are_replaced_on_rerun_and_are_saved(notebook):
    cells = [SETUP, WIDGETS, f"{WRITE} await cluster.clock.sleep(1e6)", "len(WidgetUpdater.active)", WRITE]
    nb = notebook(cells, shared=True)
    for cell in (0, 1, 1, 3):
        nb.run_cell(cell)
    nb.wait_output(3, "^3")
    for writes, cell in ((1, 2), (2, 4)):
        nb.wait_text(".widget-label", f"at {writes - 1}")
        before = nb.locator(".gk-live-plot").nth(1).get_attribute("src")
        nb.run_cell(cell, wait=False)
        nb.wait_text(".widget-label", f"at {writes}")
        now = nb.locator(f'.gk-live-plot:not([src="{before}"])').nth(1).get_attribute("src")
        if cell == 2:
            nb.interrupt()
        nb.wait_done(check=False)
        nb.save()
        saved = [output.data["image/png"] for output in nb.saved().cells[1].outputs if "image/png" in output.data]
        assert saved == [now.partition(",")[2]] * 2
        if cell == 2:
            nb.reload()


def test_wait_hints_and_app_tracebacks_appear_below_the_cells_that_they_belong_to(notebook):
    waits = ["await cluster.when().leader_changed()", "await asyncio.gather(task)"]
    nb = notebook([f"{SETUP}Dashboard(cluster, show=('ring',))", WATCHER, APP, WRITE[6:], *waits], shared=True)
    for cell in range(4):
        nb.run_cell(cell)
    assert 'raise KeyError("mine")' in nb.wait_output(2, "KeyError: 'mine'[^]*KeyError: 'mine'")
    for peer in "ced":  # the leader is the last
        nb.click_on(f"[data-peer={peer}]")
        nb.locator(f"[data-peer={peer}][data-role=down]").first.wait_for()
    for cell, what in ((4, "of the cluster"), (5, "on b")):
        nb.run_cell(cell, wait=False)
        nb.wait_output(cell, rf"Waiting for leader_changed\(\) {what}\.[^]*Cause: 3 of 5 peers are down")
        nb.interrupt()
        nb.wait_done(check=False)
    nb.save()
    notes = [sum("Stopped waiting" in str(output) for output in cell.outputs) for cell in nb.saved().cells]
    assert notes == [0, 0, 0, 0, 1, 1]


def test_error_in_a_call_posted_by_a_button_appears_below_the_cell_that_created_the_cluster(notebook):
    button = "button = Button(description='Go'); button.on_click(lambda _: cluster.post(cluster.kill, 'z')); button"
    nb = notebook([SETUP, button], shared=True)
    nb.run_all()
    nb.click("Go")
    assert "post(kill) has failed" in nb.wait_output(0, "there is no peer 'z'")
