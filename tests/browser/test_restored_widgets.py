"""Tests that widgets come back after a reload or a reopened tab, including those in cells outside the window."""

import re

import nbformat
import pytest

from tests.browser.first_lesson import hurried
from tests.browser.front_ends import FullWindowing, Seven
from tests.browser.lab import KERNELSPEC, Lab
from tests.browser.notebook import PANEL, WAIT_SECONDS

pytestmark = [pytest.mark.browser, pytest.mark.slow]

SETUP = """
from ipywidgets import HBox
from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard, LivePlot, TimelinePlot
cluster = Cluster(3, machine=Counter, seed=1)
cluster.clock.pause()
await cluster.clock.advance(3)
"""
CLOSED = "old = Cluster(5, seed=2)\ndisplay(Dashboard(old))\nawait old.close()"
LIVE_PLOT = "LivePlot(cluster, lambda ax: ax.set_title(str(cluster.leader())), figsize=(2, 1))"
FAILOVER = "cluster.kill(cluster.leader())\nawait cluster.clock.advance(5)"
TEXT = ["# Text\n\n" + "A sentence that takes up space. " * 60] * 5  # These cells are taller than the window.
DOCKED = ".gk-side .gk[data-leader]:not([inert])"

# Forces orders of events that otherwise occur only on a busy computer. Each is enabled by a key in `sessionStorage`.
DELAYS = """{
  const later = setTimeout.bind(window);
  const block = (milliseconds) => { for (const end = performance.now() + milliseconds; performance.now() < end; ); };

  // JupyterLab attaches the cells outside the window when the page is idle.
  const whenIdle = requestIdleCallback.bind(window);
  window.requestIdleCallback = (work, options) => whenIdle(function attempt(deadline) {
    if (sessionStorage.lateCells) later(() => whenIdle(attempt, options), 50);
    else work(deadline);
  }, options);

  // ipywidgets polls for a model for two seconds. Its first pause is stretched until the models have arrived.
  const pauses = [];
  window.setTimeout = (work, milliseconds, ...rest) => {
    const isPause = sessionStorage.missedModels && milliseconds === 100 && new Error().stack.includes("get_model");
    return isPause ? pauses.push(work) : later(work, milliseconds, ...rest);
  };

  // anywidget allows a module two seconds to load.
  const createObjectURL = URL.createObjectURL;
  URL.createObjectURL = (blob) => {
    if (blob.type === "text/javascript") {
      if (sessionStorage.slowModule || pauses.length) block(2200);
      for (const key of ["slowModule", "missedModels"]) delete sessionStorage[key];
      for (const resume of pauses.splice(0)) later(resume);
    }
    return createObjectURL(blob);
  };

  // Records what a reader sees in the meantime.
  window.seen = new Set();
  setInterval(() => {
    if (document.querySelector(".gk-side .gk[data-state=ended]")) seen.add("an ended cluster in the side panel");
    for (const advice of document.querySelectorAll(".gk-run")) {
      const seemsMissing = advice.closest(".jp-OutputArea").textContent.includes("model not found");
      if (advice.checkVisibility() && !seemsMissing) seen.add("the advice to run all cells");
    }
  }, 50);
}"""
# For each output of a widget, whether ipywidgets has rendered it, and groupkit's widgets in it have their data.
ALIVE = f"""() => {PANEL}.content.widgets.flatMap((cell) =>
  (cell.model.outputs?.toJSON() ?? []).flatMap((output, index) => {{
    if (!output.data?.["application/vnd.jupyter.widget-view+json"]) return [];
    const view = cell.outputArea.widgets[index]?.node.querySelector(".jp-OutputArea-output > *");
    return Boolean(view?.childNodes.length) && !view.querySelector(".gk-waiting, .gk[hidden]");
  }}))"""
CELLS_IN_VIEW = f"""() => {{
  const view = {PANEL}.content.outerNode.getBoundingClientRect();
  const boxes = {PANEL}.content.widgets.map((cell) => cell.node.getBoundingClientRect());
  return boxes.flatMap((box, index) => (box.height && box.bottom > view.top && box.top < view.bottom ? [index] : []));
}}"""
IS_IN_VIEW = f"index => ({CELLS_IN_VIEW})().includes(index)"
SCROLL_UNTIL_IN_VIEW = f"""index => {{
  {PANEL}.content.scrollToItem(index).catch(() => null);
  return ({IS_IN_VIEW})(index);
}}"""


@pytest.fixture(scope="module")
def started(request, playwright, tmp_path_factory):
    with request.param(tmp_path_factory.mktemp("restored"), playwright) as lab:
        lab.page.set_viewport_size({"width": 1366, "height": 768})
        lab.page.add_init_script(DELAYS)
        lab.page.on("dialog", lambda dialog: dialog.accept())  # The page may have saved a newer static image.
        yield lab


@pytest.fixture
def lab(started):
    yield started
    started.page.evaluate("sessionStorage.clear()")
    started.shut()


def in_front_ends(*kinds):
    return pytest.mark.parametrize("started", kinds, indirect=True, scope="module")


def opened(lab, name, cells):
    """Write a notebook and open it. A cell that begins with "# " is Markdown."""
    new = nbformat.v4
    cells = [(new.new_markdown_cell if text.startswith("# ") else new.new_code_cell)(text.strip()) for text in cells]
    nbformat.write(new.new_notebook(cells=cells, metadata={"kernelspec": KERNELSPEC}), lab.root / name)
    return lab.open(name)


def run(nb, *indexes):
    for index in indexes:
        nb.run_cell(index)


def scroll_to(nb, index):
    nb.page.evaluate(f"index => {{ {PANEL}.content.activeCellIndex = index; }}", index)
    nb.page.evaluate(f"index => {PANEL}.content.scrollToItem(index, 'start').catch(() => null)", index)


def wait_until_alive(nb, count):
    condition = f"count => ({ALIVE})().filter(Boolean).length === count"
    nb.page.wait_for_function(condition, arg=count, polling=250, timeout=count * WAIT_SECONDS * 1000)


def images(cells):
    """Return the static images in a notebook's cells, keyed by the ids of their widgets."""
    pages = [
        "".join(output.get("data", {}).get("text/html", "")) for cell in cells for output in cell.get("outputs", [])
    ]
    return {found[1]: page for page in pages if (found := re.match(r'<div data-gk-still="(\w+)"', page))}


def wait_for_new_images(nb, old):
    """Wait until the notebook has none of the images in ``old``, and check that its file then has newer ones."""
    nb.page.wait_for_function(
        f"""old => {PANEL}.content.model.toJSON().cells.flatMap((cell) => cell.outputs ?? [])
          .every((output) => !old.includes([output.data?.["text/html"]].flat().join("")))""",
        arg=list(old.values()),
        polling=200,
    )
    nb.save()
    saved = images(nb.saved().cells)
    assert all(saved[widget] != image for widget, image in old.items())


@pytest.mark.slow(ci=2)
@in_front_ends(Lab, FullWindowing, Seven)
def test_widgets_below_the_window_come_alive_and_the_newest_dashboard_docks_after_a_reload(lab):
    nb = opened(lab, "below.ipynb", [SETUP, CLOSED, *TEXT, "TimelinePlot(cluster)", "Dashboard(cluster)"])
    run(nb, 0, 1, 7, 8)
    nb.page.locator(DOCKED).wait_for()
    scroll_to(nb, 1)
    nb.page.evaluate("sessionStorage.lateCells = sessionStorage.missedModels = true")

    nb.reload()

    scroll_to(nb, 1)
    nb.page.locator(".jp-Cell .gk[data-state=ended]").wait_for()
    nb.page.evaluate("delete sessionStorage.lateCells")
    nb.page.locator(DOCKED).wait_for()
    wait_until_alive(nb, 3)
    assert nb.page.locator(f"{DOCKED} button.gk-peer").count() == 3
    assert max(nb.page.evaluate(CELLS_IN_VIEW)) < 7
    assert any("model not found" in line for line in lab.console), "ipywidgets was meant to miss the models"
    assert nb.page.evaluate("[...seen]") == []


@in_front_ends(Lab)
def test_saved_images_follow_the_run_after_the_tab_is_reopened(lab):
    widgets = ["Dashboard(cluster)", "TimelinePlot(cluster)", LIVE_PLOT, f"HBox([{LIVE_PLOT}])"]
    nb = opened(lab, "reopened.ipynb", [SETUP, FAILOVER, *TEXT, *widgets])
    run(nb, 0, 7, 8, 9, 10)
    wait_until_alive(nb, 4)
    scroll_to(nb, 0)

    nb.reopen()

    wait_until_alive(nb, 4)
    old = images(nb.saved().cells)
    assert len(old) == 4
    nb.run_cell(1)
    wait_for_new_images(nb, old)


@in_front_ends(Lab)
def test_new_widget_does_not_reset_a_dashboard_while_a_copy_of_the_notebook_is_open_without_its_kernel(lab):
    cells = [SETUP, "Dashboard(cluster)", "TimelinePlot(cluster)"]
    copy = opened(lab, "copy.ipynb", cells)
    run(copy, 0, 1)
    copy.save()
    lab.shut()
    lab.open(copy.name).page.get_by_text("model not found").wait_for(state="attached")
    nb = opened(lab, "original.ipynb", cells)
    run(nb, 0, 1)
    dashboard = nb.page.locator(DOCKED).element_handle()

    nb.run_cell(2)

    wait_until_alive(nb, 2)
    nb.page.evaluate("new Promise((resolve) => setTimeout(resolve, 500))")  # The new widget's timers come first.
    assert dashboard.evaluate("root => root.isConnected && !root.inert")


@in_front_ends(Lab)
def test_cleared_dashboard_can_be_displayed_again_after_a_slow_start(lab):
    nb = opened(lab, "cleared.ipynb", [SETUP, "board = Dashboard(cluster)\nboard", "board"])
    run(nb, 0, 1)
    nb.page.locator(DOCKED).wait_for()
    nb.command("notebook:clear-all-cell-outputs")
    nb.page.locator(".gk-side").wait_for(state="detached")
    nb.page.evaluate("sessionStorage.slowModule = true")
    nb.reopen()
    nb.page.wait_for_function("() => !sessionStorage.slowModule")

    nb.run_cell(2)

    nb.page.locator(DOCKED).wait_for()


@in_front_ends(FullWindowing)
def test_run_all_ends_with_the_last_cell_in_view_in_full_windowing(lab):
    cells = [SETUP, "Dashboard(cluster)", *TEXT, "TimelinePlot(cluster)", *TEXT, *TEXT[:2], "Dashboard(cluster)"]
    nb = opened(lab, "run_all.ipynb", cells)
    last = len(cells) - 1
    # JupyterLab estimates the heights of cells that it has not shown, so its first scroll to the end can fall short.
    nb.page.wait_for_function(SCROLL_UNTIL_IN_VIEW, arg=last, polling=250)

    nb.run_all()

    wait_until_alive(nb, 3)
    nb.page.locator(DOCKED).wait_for()
    nb.page.wait_for_function(IS_IN_VIEW, arg=last)


@pytest.mark.long
@in_front_ends(Lab, Seven)
def test_lesson_1_survives_ten_reloads_and_five_reopened_tabs(lab):
    nb = lab.open(hurried(lab.root).name)
    nb.run_all(timeout=10 * WAIT_SECONDS)
    count = len(nb.page.evaluate(ALIVE))
    assert count > 3
    wait_until_alive(nb, count)
    newest = nb.page.locator(f"{DOCKED}:has(.gk-feed-panel:visible)").get_attribute("data-cluster")
    for turn in range(15):
        scroll_to(nb, 0)
        nb.page.evaluate("seen.clear()")
        if turn % 3 == 2 and not isinstance(lab, Seven):  # In Notebook 7, each notebook has a page of its own.
            nb.reopen()
        else:
            nb.reload()
        wait_until_alive(nb, count)
        nb.page.locator(f"{DOCKED}[data-cluster='{newest}']").wait_for()
        assert nb.page.evaluate("[...seen]") == []

    nb.save()
    *_, last = images(nb.saved().cells).items()
    nb.click_on(".gk-peer[data-role=leader] >> visible=true", nth=-1)
    nb.page.locator(f"{DOCKED} .gk-peer[data-role=down]").wait_for()
    wait_for_new_images(nb, dict([last]))
