"""Make docs/screens/: pictures of notebooks in a real JupyterLab, which runs in headless Chromium.

    python docs/make_screens.py [folder]

Time passes between the cells and clicks, so the pictures differ a little each time. The script fails if a
page shows an error.
"""

import re
import sys
import tempfile
from pathlib import Path

from playwright.sync_api import sync_playwright

from tests.browser.lab import Lab
from tests.browser.notebook import Notebook
from tests.browser.shown_errors import screenshot_without_errors

DOCS = Path(__file__).parent
CELLS = [
    "from groupkit import Cluster, Counter\nfrom groupkit_widgets import Dashboard, TimelinePlot\n"
    "cluster = Cluster(5, machine=Counter, seed=7, autopause=True)\ncluster.client(every=0.2)\n"
    'group = cluster["c"].group\nDashboard(cluster)',
    "cluster.kill(cluster.leader())\nawait group.when().leader_changed()",
    "TimelinePlot(cluster)",
]


def cells_of(page: str) -> list[str]:
    """Returns the Python examples of a page."""
    return re.findall(r"```python\n(.*?)```", (DOCS / page).read_text(encoding="utf-8"), re.DOTALL)


def first_cell(page: str) -> str:
    """Returns the first Python example of a page."""
    return cells_of(page)[0]


def click(notebook: Notebook, button: str, times: int) -> None:
    """Click as slowly as a person does."""
    for _ in range(times):
        notebook.click(button)
        notebook.page.wait_for_timeout(350)


def beside_the_cells(lab: Lab, path: Path) -> None:
    """For the README: kill, await and the live plot, with the card of the outage in the dashboard's panel."""
    lab.page.set_viewport_size({"width": 1280, "height": 740})
    notebook = lab.open(lab.write("election.ipynb", CELLS))
    notebook.command("application:toggle-left-area")
    notebook.run_cell(0)
    for cell in (1, 2):
        notebook.locator(".gk[data-state=waiting]").wait_for()
        notebook.run_cell(cell)
    notebook.wait_text(".gk-result", "killed")
    notebook.click("Explain")
    notebook.locator(".gk-card-steps > button").last.click()
    lab.page.locator(".jp-Notebook .jp-Cell").nth(1).evaluate("cell => cell.scrollIntoView()")
    lab.page.wait_for_timeout(1000)  # the values of the peers arrive
    lab.page.mouse.move(0, 0)
    screenshot_without_errors(lab.page, path=path)


def own_widgets(lab: Lab, path: Path) -> None:
    """The cell of widgets.md with buttons, after some clicks."""
    lab.page.set_viewport_size({"width": 1180, "height": 900})
    (cell,) = [cell for cell in cells_of("widgets.md") if "Add 1" in cell]
    notebook = lab.open(lab.write("widgets.ipynb", [cell]))
    notebook.run_cell(0)
    notebook.wait_text(".widget-label", "leader: [abc]")
    click(notebook, "Add 1", 5)
    click(notebook, "Kill the leader", 1)
    notebook.wait_text(".widget-label", "leader: [abc]")
    click(notebook, "Add 1", 5)
    lab.page.mouse.move(0, 0)
    lab.page.wait_for_timeout(15_000)  # the plot is drawn after a pause, which is longer on a busy computer
    box = notebook.locator(".widget-vbox").bounding_box()
    assert box
    screenshot_without_errors(lab.page, path=path, clip={**box, "width": 600})


def live_plots(lab: Lab, path: Path) -> None:
    """The first cell of widgets.md, after the network has healed."""
    later = "cluster.clock.pause()\nawait cluster.clock.advance(20 - cluster.clock.now)"
    lab.page.set_viewport_size({"width": 1280, "height": 1500})
    notebook = lab.open(lab.write("plots.ipynb", [first_cell("widgets.md"), later]))
    notebook.run_all()
    lab.page.wait_for_timeout(3000)  # the last frame arrives
    screenshot_without_errors(notebook.locator(".gk"), path=path)


def dashboard(lab: Lab, path: Path) -> None:
    """The first cell of dashboard.md, after a failover."""
    failover = (
        "cluster.clock.pause()\nawait cluster.clock.advance(5)\n"
        "cluster.kill(cluster.leader())\nawait cluster.clock.advance(7)"
    )
    lab.page.set_viewport_size({"width": 1500, "height": 760})
    notebook = lab.open(lab.write("dashboard.ipynb", [first_cell("dashboard.md"), failover]))
    notebook.run_all()
    picture = notebook.locator(".gk[data-leader]:not([data-leader=''])")
    picture.wait_for()
    lab.page.wait_for_timeout(3000)  # the last frame arrives
    screenshot_without_errors(picture, path=path)


def quickstart(lab: Lab, path: Path) -> None:
    """The cells of quickstart.md, up to its first failover."""
    cells = cells_of("quickstart.md")
    last = next(index for index, cell in enumerate(cells) if "leader_changed()" in cell)
    lab.page.set_viewport_size({"width": 1500, "height": 760})
    notebook = lab.open(lab.write("quickstart.ipynb", cells[: last + 1]))
    notebook.run_all()
    notebook.wait_text(".gk-health", "d is down")
    picture = notebook.locator(".gk[data-state=waiting]")
    picture.wait_for()
    lab.page.wait_for_timeout(3000)  # the last frame arrives
    screenshot_without_errors(picture, path=path)


def machine(lab: Lab, path: Path) -> None:
    """The bank of machines.md, with a different transfer on each side of a partition."""
    partition = """
from groupkit import Cluster
from groupkit_widgets import Dashboard

cluster = Cluster(5, machine=Bank, seed=7, autopause=True)
await cluster.clock.advance(5)
old, other, *majority = sorted(cluster, key=lambda peer: peer.id != cluster.leader())
await old.group.execute(Transfer("gift", "bob", "ann", 10))
await cluster.clock.advance(1)
cluster.partition({old.id, other.id})
await old.group.feed(Transfer("food", "ann", "bob", 60))
await cluster.clock.advance(5)
await majority[0].group.execute(Transfer("rent", "ann", "bob", 70))
await cluster.clock.advance(2)
Dashboard(cluster, show="state")
"""
    lab.page.set_viewport_size({"width": 1500, "height": 680})
    notebook = lab.open(lab.write("machine.ipynb", [first_cell("machines.md"), partition]))
    notebook.run_all()
    notebook.wait_text(".gk-state-panel", "values differ")
    screenshot_without_errors(notebook.locator(".gk[data-state=waiting]"), path=path)


def stepper(lab: Lab, path: Path) -> None:
    """The first cell of stepper.md, after the election of one leader."""
    steps = '_.take("the election timeout runs out at a", "a -> b", "b -> a");'
    lab.page.set_viewport_size({"width": 1500, "height": 760})
    notebook = lab.open(lab.write("stepper.ipynb", [first_cell("stepper.md"), steps]))
    notebook.run_all()
    notebook.wait_text(".gk-stepper", "vote granted")
    lab.page.wait_for_timeout(1000)
    screenshot_without_errors(notebook.locator(".gk-stepper"), path=path)


def main(folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory() as root, sync_playwright() as playwright, Lab(Path(root), playwright) as lab:
        beside_the_cells(lab, folder / "notebook.png")
        lab.shut()
        own_widgets(lab, folder / "widgets.png")
        lab.shut()
        live_plots(lab, folder / "live-plots.png")
        lab.shut()
        dashboard(lab, folder / "dashboard.png")
        lab.shut()
        quickstart(lab, folder / "quickstart.png")
        lab.shut()
        machine(lab, folder / "machine.png")
        lab.shut()
        stepper(lab, folder / "stepper.png")


if __name__ == "__main__":
    main(Path(sys.argv[1]) if len(sys.argv) > 1 else DOCS / "screens")
