"""Tests ipywidgets that control a cluster in JupyterLab, with and without subshells, and on ipykernel 6."""

import json
import sys

import pytest

from tests.browser.notebook import PANEL
from tests.front_end import other_ipykernel

pytestmark = pytest.mark.browser

SETUP = """
import ipykernel, matplotlib.pyplot as plt
from ipywidgets import Button, FloatSlider, IntSlider, Label, VBox, interact, interactive_output
from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard, LivePlot, bind
from groupkit_widgets.bindings.updater import WidgetUpdater
cluster = Cluster(5, machine=Counter, seed=7, pace=5)
leader = await cluster.when().leader_elected()
group, subshells = cluster[leader].group, set()
Dashboard(cluster, show="ring")
"""
WIDGETS = """
@interact(loss=FloatSlider(max=0.5))
def _(loss):
    cluster.link("a", "b").loss = loss
    subshells.add(get_ipython().get_parent()["header"].get("subshell_id"))
    print("link", cluster.link("a", "b").loss)

def show(size):
    plot = LivePlot(group.when().committed(), lambda ax: ax.set_axis_off(), figsize=(1, 0.3))
    display(bind(Label(), cluster, lambda status: f"shown {size}"), plot if size else VBox([plot]))

size, kill = IntSlider(max=1, description="size"), Button(description="Kill and write")
size.observe(lambda _: group.execute(Counter.Increment(1)), "value")
kill.on_click(lambda _: (cluster.kill(leader), group.execute(Counter.Increment(1))))
written = bind(Label(), group, lambda status: f"written {status.committed}")
VBox([size, kill, written, interactive_output(show, {"size": size})])
"""
WAIT = """
fig, ax = plt.subplots(figsize=(1, 1))
print("waiting")
ax.set_title(await cluster.when().leader_changed());
"""
LOOK = "print(ipykernel.version_info[0], any(subshells), len(WidgetUpdater.active))"


def use_ipykernel(nb, version, folder):
    spec = nb.lab.server.home / "data" / "kernels" / "older" / "kernel.json"
    spec.parent.mkdir(parents=True, exist_ok=True)
    argv = [sys.executable, "-m", "ipykernel_launcher", "-f", "{connection_file}"]
    about = {"argv": argv, "display_name": "older", "language": "python", "env": other_ipykernel(version, folder)}
    spec.write_text(json.dumps(about), encoding="utf-8")
    nb.page.evaluate("() => window.jupyterapp.serviceManager.kernelspecs.refreshSpecs()")
    nb.page.evaluate(f"() => {PANEL}.sessionContext.changeKernel({{ name: 'older' }}).then(() => null)")
    nb.wait_open()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("older", "subshells"),
    [
        ("", "perCommTarget"),
        pytest.param("", "disabled", marks=pytest.mark.long),
        pytest.param("6.31.0", "perCommTarget", marks=pytest.mark.registry),  # it has no subshells
    ],
)
def test_slider_moves_reach_the_cluster_between_cells_and_while_a_cell_awaits(notebook, tmp_path, older, subshells):
    nb = notebook([SETUP, WIDGETS, WAIT, LOOK])
    if older:
        use_ipykernel(nb, older, tmp_path)
    nb.page.evaluate(f"how => {{ {PANEL}.sessionContext.session.kernel.commsOverSubshells = how; }}", subshells)
    nb.run_cell(0)
    nb.run_cell(1)
    for move in range(1, 6):
        if move == 3:
            nb.run_cell(2, wait=False)
            nb.wait_output(2, "waiting")
        nb.drag("loss", move / 5)
        nb.wait_output(1, f"link 0.{move}")
        nb.drag("size", move % 2)
        nb.wait_output(1, rf"written {move}\s+shown {move % 2}")
    nb.page.wait_for_function(f"() => {PANEL}.sessionContext.session.kernel.status === 'busy'")
    nb.click("Kill and write")
    nb.wait_output(1, "called by a widget, has failed: Offline")
    nb.wait_done()
    nb.run_cell(3)
    assert nb.outputs()[3] == ("6 False 3" if older else f"7 {subshells != 'disabled'} 3")
    nb.save()
    pictures = [sum("image/png" in one.get("data", ()) for one in cell.outputs) for cell in nb.saved().cells]
    assert pictures == [0, 1, 1, 0] and len(nb.saved().cells[1].outputs) == 4


LABORATORY = """
lab = Cluster(5, machine=Counter, seed=7, pace=2)
for peer in lab:
    lab.client(every=0.2, peer=peer)
Dashboard(lab, show=("ring",))
"""
SLIDERS = """
from ipywidgets import interact

@interact(loss=(0.0, 0.9), latency=(10, 500, 10))
def network(loss=0.0, latency=10):
    lab.set_loss(loss)
    lab.set_latency(latency / 1000)

LivePlot(lab, lambda ax: lab.timeline.last(30).committed(every=0.5).plot(ax=ax))
"""
WAIT_FOR_NO_LEADER = """
await lab.when().leader_elected()
await lab.when().holds(lambda nodes: all(node.role != "leader" for node in nodes))
print("No leader. Now lower the loss.")
print(await lab.when().leader_elected(), "leads now")
"""


@pytest.mark.slow
@pytest.mark.parametrize("loses_packets", [False, True])
def test_live_plot_keeps_drawing_and_a_packet_loss_slider_makes_the_cluster_lose_its_leader(notebook, loses_packets):
    imports = "from groupkit import Cluster, Counter\nfrom groupkit_widgets import Dashboard, LivePlot, bind"
    label = "from ipywidgets import Label\nbind(Label(), lab, lambda status: f'leader: {status.leader}.')"
    nb = notebook([imports, LABORATORY, label, SLIDERS, WAIT_FOR_NO_LEADER if loses_packets else ""], shared=True)
    nb.lab.resize({"width": 1366, "height": 635})
    nb.page.evaluate("localStorage.removeItem('groupkit.side')")
    nb.run_all(wait=False)
    nb.wait_text(".widget-label", r"leader: .\.")
    nb.drag("latency", 0.1)
    plot = nb.locator(".gk-live-plot")
    plot.scroll_into_view_if_needed()
    for _ in range(4):  # more pictures than a plot draws without a page
        nb.locator(f'.gk-live-plot:not([src="{plot.get_attribute("src")}"])').wait_for()
    if loses_packets:
        nb.drag("loss", 1)
        nb.wait_output(4, "Now lower the loss")
        nb.drag("loss", 0)
        nb.wait_output(4, "leads now")
    nb.wait_done()


TASK = """
import asyncio, groupkit
from ipywidgets import Button, Output, VBox

async def steps():
    print("below the cell")
    with out:
        await asyncio.sleep(0)
        raise ValueError("inside the output")

button, out = Button(description="Go"), Output()
button.on_click(lambda _: asyncio.create_task(steps()))
VBox([button, out])
"""


def test_the_output_of_a_task_that_a_button_starts_is_shown(notebook):
    nb = notebook([TASK, "1"], shared=True)
    nb.run_all()
    nb.click("Go")
    nb.wait_output(0, "below the cell", timeout=20)
    nb.wait_text(".widget-output", "ValueError: inside the output", timeout=20)


INTERACT_WITH_PLOT = """
from ipywidgets import interact
from groupkit import Cluster, Counter
from groupkit_widgets import TimelinePlot
cluster = Cluster(3, machine=Counter, seed=7)
cluster.clock.pause()
await cluster.clock.advance(9)

@interact(end=(5, 8))
def show(end=5):
    display(TimelinePlot(cluster, window=(0, end), title=f"Up to {end} s"))
"""


def test_a_timeline_plot_inside_interact_is_saved_once(notebook):
    nb = notebook([INTERACT_WITH_PLOT], shared=True)
    nb.run_all()
    outputs = f"{PANEL}.content.model.cells.get(0).outputs.toJSON()"
    for end in 5, 8:
        nb.drag("end", (end - 5) / 3)
        nb.wait_text(".gk-plot-title", f"Up to {end} s")
        nb.page.wait_for_function(f"() => JSON.stringify({outputs}).includes('Up to {end} s')")

    assert nb.locator("[data-gk-still]:visible").count() == 0
    nb.save()
    _, picture = nb.saved().cells[0].outputs
    assert picture.data["text/plain"].startswith("Up to 8 s") and "image/svg+xml;base64" in picture.data["text/html"]
