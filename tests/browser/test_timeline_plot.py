"""Tests ``TimelinePlot`` in JupyterLab on a laptop's screen, with real drags and key presses.

Several tests run cells from README.md and docs/widgets.md. The plot is compared with its traits in the kernel.
"""

import re
from pathlib import Path

import pytest
from matplotlib.image import imread
from playwright.sync_api import expect

from tests.browser.dashboards import BUSY, let_go
from tests.browser.notebook import WAIT_SECONDS

pytestmark = pytest.mark.browser

ROOT = Path(__file__).parents[2]
LAPTOP = {"width": 1366, "height": 768}
PATIENCE = WAIT_SECONDS * 1000
GUTTER, MARGINS = 74, {False: 3, True: 74}  # pixels beside the time axis; on the right, by whether the plot is wide

PAUSED = """
from groupkit import Cluster, Counter
from groupkit_widgets import TimelinePlot
cluster = Cluster(5, machine=Counter, seed=7)
cluster.clock.pause()
cluster.client(every=0.25)
await cluster.clock.advance(6)
cluster.kill(cluster.leader())
await cluster.clock.advance(14)
plot = TimelinePlot(cluster)
"""


def code_of(page, heading):
    """Returns the Python cells below a heading of the manual."""
    text = (ROOT / page).read_text(encoding="utf-8").split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"```python\n(.*?)```", text, re.DOTALL)


def on_laptop(notebook, cells, shared=True):
    """Opens the cells, and one more for ``ask``."""
    nb = notebook([*cells, ""], shared=shared)
    nb.lab.resize(LAPTOP)
    return nb


def ask(nb, expression):
    """Returns what the kernel prints for an expression. It runs no cell, so nothing scrolls."""
    return nb.page.evaluate(
        """async code => {
          const { kernel } = window.jupyterapp.shell.currentWidget.sessionContext.session;
          const { content } = await kernel.requestExecute({ code: "", user_expressions: { code } }).done;
          const answer = content.user_expressions.code;
          return answer.data?.["text/plain"] ?? answer.evalue;
        }""",
        expression,
    )


def shift_enter(nb, index):
    nb.page.locator(".jp-Notebook .jp-Cell .cm-content").nth(index).click()
    nb.page.keyboard.press("Shift+Enter")


class Plot:
    """One view of a plot on the page."""

    def __init__(self, nb, nth=0):
        self.mouse = nb.page.mouse
        self.root = nb.locator(".gk:has(> .gk-plot-panel)").nth(nth)
        self.chart = self.root.locator("div.gk-chart")
        self.heading = self.root.locator(".gk-heading")
        self.summary = self.root.locator(".gk-result > strong")

    def shows(self, start, end):
        self.root.scroll_into_view_if_needed()
        expect(self.chart).to_have_attribute("data-window", f"{start:.3f} {end:.3f}", timeout=PATIENCE)

    def axis(self):
        return tuple(map(float, self.chart.get_attribute("data-window").split()))

    def point(self, time, on_axis=False):
        self.chart.scroll_into_view_if_needed()
        box, (low, high) = self.chart.bounding_box(), self.axis()
        width = box["width"] - GUTTER - MARGINS[box["width"] >= 560]
        top, bottom = map(float, self.chart.get_attribute("data-lane").split())
        y = float(self.chart.get_attribute("data-axis")) + 10 if on_axis else (top + bottom) / 2
        return box["x"] + GUTTER + width * (time - low) / (high - low), box["y"] + y

    def drag(self, start, end, on_axis=False):
        first, last = self.point(start, on_axis), self.point(end, on_axis)
        self.mouse.move(*first)
        self.mouse.down()
        self.mouse.move(*last, steps=4)
        self.mouse.up()

    def select(self, start, end):
        """Drags over these seconds, and returns the window that the axis has then."""
        before, (low, high) = self.chart.get_attribute("data-window"), self.axis()
        self.drag(start, end)
        expect(self.chart).not_to_have_attribute("data-window", before, timeout=PATIENCE)
        assert self.axis() == pytest.approx(sorted([start, end]), abs=(high - low) / 100)
        return self.axis()

    def has_height(self, pixels):
        expect(self.root).to_have_js_property("offsetHeight", pixels, timeout=PATIENCE)


def explain_outage(nb, plot):
    """Clicks on the outage, steps through its card, and watches its replay until the election is under way."""
    dashboard = nb.page.locator(".gk-side > .gk")
    ring = dashboard.locator(".gk-ring")
    ring_box = ring.bounding_box()
    plot.mouse.click(*plot.point(float(ask(nb, "float(live_plot.timeline.outages().start.iloc[0])")) + 0.5))
    expect(dashboard).to_have_attribute("data-state", "past", timeout=PATIENCE)
    expect(dashboard.locator(".gk-leader")).to_contain_text("no majority")
    chosen = float(ask(nb, "live_plot.time"))
    assert float(dashboard.get_attribute("data-now")) == chosen

    card, steps = dashboard.locator(".gk-card"), dashboard.locator(".gk-card-steps > button")
    expect(steps.first).to_have_attribute("aria-current", "step", timeout=PATIENCE)
    expect(plot.root.locator(".gk-card")).to_be_hidden()
    expect(dashboard.locator("div.gk-chart")).to_be_hidden()
    explained = ask(nb, f"cluster.timeline.explain(at={chosen})")
    assert all(text in explained for text in card.locator("strong, b").all_inner_texts())
    assert ring.bounding_box() == ring_box

    for step in steps.all()[1:]:
        nb.page.keyboard.press("ArrowDown")
        expect(step).to_have_attribute("aria-current", "step", timeout=PATIENCE)
    expect(dashboard.locator(".gk-leader")).to_contain_text("leads")
    expect(plot.root).to_have_attribute("data-now", dashboard.get_attribute("data-now"), timeout=PATIENCE)
    steps.first.click()
    expect(steps.first).to_have_attribute("aria-current", "step", timeout=PATIENCE)
    chosen = float(dashboard.get_attribute("data-now"))

    card.get_by_role("button", name="Watch").click()
    expect(dashboard.locator(".gk-badge")).to_have_text("Replay", timeout=PATIENCE)
    dashboard.get_by_role("button", name="Pause").click()
    expect(dashboard.locator("[data-do=pause]")).to_have_text("Play", timeout=PATIENCE)
    assert ring.bounding_box() == ring_box
    caption = dashboard.locator(".gk-change")
    while steps.last.get_attribute("aria-current") != "step":
        skipped = caption.inner_text()
        dashboard.get_by_role("button", name="Next").click()
        expect(caption).not_to_have_text(skipped, timeout=PATIENCE)
    expect(caption).to_contain_text("vote")
    expect(plot.root).to_have_attribute("data-now", dashboard.get_attribute("data-now"), timeout=PATIENCE)
    assert float(plot.root.get_attribute("data-now")) > chosen == float(ask(nb, "live_plot.time"))

    dashboard.get_by_text("Back to now").click()
    expect(dashboard).to_have_attribute("data-state", "waiting", timeout=PATIENCE)
    expect(plot.root).to_have_attribute("data-state", "waiting", timeout=PATIENCE)


def test_readme_cells_run_and_clicking_the_outage_in_their_plot_opens_its_explanation(notebook):
    first, *cells = code_of("README.md", "A first cell")
    fast = first.replace("seed=7", "seed=7, pace=5")
    later = "cluster.kill(cluster.leader())\nawait cluster.clock.advance(8)"
    nb = on_laptop(notebook, [fast, *cells, later], shared=False)
    nb.page.evaluate("localStorage.clear()")  # As on a first visit, the dashboard stands beside the cells.
    shift_enter(nb, 0)
    nb.wait_text(".gk-badge", r"Clock is\swaiting")
    shift_enter(nb, 1)
    nb.wait_output(1, "new leader: a")
    nb.run_cell(2)

    shift_enter(nb, 3)
    plot = Plot(nb)
    plot.has_height(460)
    expect(plot.root).to_be_in_viewport(ratio=0.99, timeout=PATIENCE)
    nb.wait_done()
    nb.run_cell(4)
    nb.run_cell(5)
    nb.wait_output(5, "counter: 1056")
    nb.wait_text(".gk-badge", r"Clock is\swaiting")
    end = float(ask(nb, "cluster.clock.now")) - 0.5
    start = float(ask(nb, "float(cluster.timeline.outages().start.iloc[-1])")) - 2
    ask(nb, f"setattr(live_plot, 'window', {(start, end)})")
    plot.root.scroll_into_view_if_needed()
    plot.shows(start, end)
    expect(plot.summary).to_contain_text(re.compile(r" s .*: .*(after|outage of) [\d.]+ s"))
    expect(plot.summary).to_contain_text("split")
    expect(plot.root.locator(".gk-leader")).to_be_hidden()
    assert plot.root.bounding_box()["width"] < 520

    explain_outage(nb, plot)
    plot.shows(start, end)

    plot.mouse.click(*plot.point(float(ask(nb, "float(live_plot.timeline.outages().start.iloc[0])")) + 0.5))
    nb.page.locator(".gk-side [data-do=live]").click()
    plot.shows(start, end)
    assert ask(nb, "live_plot.window, live_plot.time") == f"({(start, end)}, inf)"

    window = plot.select(start + 1, start + 7)
    shift_enter(nb, 6)
    nb.locator("img:not([data-gk-still] img)").nth(1).wait_for()
    assert eval(ask(nb, "committed.index[[0, -1]].tolist()")) == pytest.approx(window, abs=0.001)

    shift_enter(nb, 7)
    answer = Plot(nb, 1).summary
    expect(answer).to_contain_text("Without the kill of d: no outage instead of 2.3 s", timeout=PATIENCE)
    expect(answer).to_be_in_viewport(timeout=PATIENCE)

    nb.run_cell(8)
    plot.root.scroll_into_view_if_needed()
    plot.shows(*window)
    expect(plot.heading).to_contain_text(re.compile("Later: 1 fault, [12] elections? ›"), timeout=PATIENCE)


def test_timeline_plot_gestures_and_keys_stay_in_sync_with_its_traits(notebook):
    nb = on_laptop(notebook, [PAUSED + "plot", BUSY])
    nb.run_cell(0)
    plot = Plot(nb)
    plot.shows(0, 20)
    expect(plot.root.locator(".gk-health")).to_contain_text(re.compile("leads term 2"), use_inner_text=True)
    expect(plot.root.locator(".gk-plot-foot")).to_contain_text("Click an outage")

    plot.root.locator(".gk-help").click()
    expect(plot.root.locator(".gk-legend li").first).to_be_in_viewport(timeout=PATIENCE)
    expect(plot.chart).to_be_in_viewport(ratio=0.99)
    plot.root.locator(".gk-help").click()

    window = plot.select(12, 4)
    assert ask(nb, "plot.window, plot.time") == f"({window}, inf)"
    plot.drag(11, 7, on_axis=True)
    nb.wait_text(".gk-heading p", r"At [\d.]+ s: No leader")
    assert float(ask(nb, "plot.time")) == pytest.approx(7, abs=0.05) and plot.axis() == window
    nb.click("Back to now")
    nb.wait_text(".gk-heading p", r"writes? w(as|ere) committed|No acknowledged write")
    assert ask(nb, "plot.window, plot.time") == f"({window}, inf)"

    ask(nb, "setattr(plot, 'window', (4, 12))")
    plot.shows(4, 12)
    for key, ends in [("+", (6, 10)), ("Shift+ArrowRight", (7, 11)), ("-", (5, 13)), ("0", (0, 20)), ("+", (10, 20))]:
        plot.chart.press(key)
        plot.shows(*ends)
    assert ask(nb, "plot.window") == "(-10.0, inf)"
    nb.wait_text(".gk-clock", "at 20.0 s")
    expect(plot.root.locator(".gk-plot-foot > span")).to_have_text("Double-click to reset")

    plot.drag(19, 15, on_axis=True)
    plot.mouse.dblclick(*plot.point(12))
    plot.shows(0, 20)
    assert ask(nb, "plot.window, plot.time") == "((0.0, inf), inf)"

    plot.mouse.click(*plot.point(15))  # beside the outage
    assert ask(nb, "plot.window, plot.time") == "((0.0, inf), inf)"
    plot.mouse.click(*plot.point(7))  # on the outage
    expect(plot.summary).to_contain_text("elected after", timeout=PATIENCE)
    nb.wait_text(".gk-heading p", r"At [\d.]+ s: No leader")
    assert float(ask(nb, "plot.time")) == pytest.approx(7, abs=0.1)
    assert ask(nb, "plot.window") == repr(plot.axis()) and plot.axis()[0] < 6 < 8 < plot.axis()[1] < 12

    # There is no dashboard, so the card appears below the plot.
    last_step = plot.root.locator(".gk-card-steps > button").last
    expect(last_step).to_be_in_viewport(timeout=PATIENCE)
    last_step.click()
    nb.wait_text(".gk-heading p", r"At [\d.]+ s: . leads")
    nb.page.keyboard.press("Escape")
    plot.has_height(460)
    plot.shows(0, 20)
    assert ask(nb, "plot.window, plot.time") == "((0.0, inf), inf)"

    ask(nb, "setattr(plot, 'window', (60, 70)), setattr(plot, 'title', '<b>$1 or $2</b>')")
    plot.shows(60, 70)
    expect(plot.summary).to_contain_text("still to come")
    expect(plot.root.locator(".gk-plot-title")).to_have_text("<b>$1 or $2</b>")
    nb.click("Clear window")
    plot.shows(0, 20)

    for height in 600, 400:
        ask(nb, f"setattr(plot.layout, 'height', '{height}px')")
        plot.has_height(height)
    ask(nb, "setattr(plot.layout, 'height', '50px')")
    expect(plot.root).not_to_have_js_property("offsetHeight", 400, timeout=PATIENCE)
    assert 200 < plot.root.bounding_box()["height"] == plot.root.locator("..").bounding_box()["height"]

    # The page does not wait for a busy kernel, which gets the last selection in the end.
    nb.run_cell(1, wait=False)
    nb.wait_output(1, "busy")
    plot.select(2, 18)
    window = plot.select(5, 9)
    let_go(nb)
    nb.wait_done()
    assert ask(nb, "plot.window") == repr(window) and plot.axis() == window


@pytest.mark.parametrize("reloads", [False, True])
def test_timeline_plot_stays_linked_to_a_slider_while_a_cell_awaits_across_views_and_after_a_reload(notebook, reloads):
    (watch,) = code_of("docs/widgets.md", "Watch a run")
    (slider,) = code_of("docs/widgets.md", "Link it to other widgets")
    waits = "import asyncio\nprint('waiting')\nwhile live_plot.window[0] < 12: await asyncio.sleep(0.05)"
    advance = "cluster.clock.pause()\nawait cluster.clock.advance(15)"
    nb = on_laptop(notebook, [watch, advance, slider, waits, "live_plot"])
    for index in range(3):
        nb.run_cell(index)
    plot = Plot(nb)
    plot.shows(0, 20)

    nb.run_cell(3, wait=False)
    nb.wait_output(3, "waiting")
    start, end = plot.select(5, 16)
    nb.wait_text(".widget-readout", f"{start:.2f} – {end:.2f}")
    nb.wait_text(".widget-output table", "cut off|isolated")

    track = nb.locator(".noUi-base")
    nb.locator(".noUi-handle").first.hover()
    box = track.bounding_box()
    plot.mouse.down()
    plot.mouse.move(box["x"] + 0.7 * box["width"], box["y"], steps=3)
    plot.mouse.up()
    nb.wait_done()
    nb.wait_text(".widget-readout", r"^1[34]\.")
    window = eval(ask(nb, "live_plot.window"))
    plot.shows(*window)

    nb.run_cell(4)
    twin = Plot(nb, 1)
    twin.shows(*window)
    ask(nb, "setattr(live_plot, 'window', (2, 18)), setattr(live_plot, 'time', 7)")
    twin.shows(2, 18)
    window = twin.select(4, 12)
    plot.shows(*window)

    if reloads:
        nb.reload()
        plot.shows(*window)
    expect(plot.chart).to_have_attribute("aria-valuenow", "7.0")
    window = plot.select(5, 10)
    assert ask(nb, "slider.value, live_plot.time") == f"({window}, 7.0)"


def test_linked_timeline_plots_of_closed_clusters_share_a_window_and_download_as_png(notebook):
    (compare,) = code_of("docs/widgets.md", "Compare two clusters")
    imports = "from groupkit import *\nfrom groupkit_widgets import *\nfrom ipywidgets import link\n"
    nb = on_laptop(notebook, [imports + compare])
    nb.run_cell(0)
    quick, slow = Plot(nb), Plot(nb, 1)
    quick.has_height(300)
    slow.root.scroll_into_view_if_needed()
    expect(slow.root).to_have_attribute("data-state", "ended", timeout=PATIENCE)

    window = slow.select(7, 15)
    quick.shows(*window)
    assert ask(nb, "__import__('gc').collect() * 0, quick.timeline.start") == f"(0, {window[0]})"

    with nb.page.expect_download() as download:
        quick.root.get_by_text("Download PNG").click()
    assert download.value.suggested_filename == "Election timeout 1 s.png"
    pixels, box = imread(download.value.path(), format="png"), quick.chart.bounding_box()
    assert pixels.shape[1] == 3 * (round(box["width"]) + 16) and pixels.shape[0] > 3 * box["height"]
    is_coloured = pixels[..., :3].max(axis=2) - pixels[..., :3].min(axis=2) > 0.3
    assert is_coloured.any(axis=0).mean() > 0.5, "the curve and the leaders span the picture"


def test_click_in_the_timeline_plot_summary_of_a_run_with_many_faults_sets_the_window(notebook):
    crowded = (
        PAUSED.replace("Cluster(5", "Cluster(3") + "cluster.random_faults(1)\nawait cluster.clock.advance(280)\nplot"
    )
    nb = on_laptop(notebook, [crowded])
    nb.run_cell(0)
    plot = Plot(nb)
    plot.shows(0, 300)
    expect(plot.root.locator(".gk-summary-hint")).to_be_visible()

    plot.mouse.click(*plot.point(50))
    expect(plot.root.locator(".gk-summary-hint")).to_be_hidden(timeout=PATIENCE)
    start, end = plot.axis()
    assert start < 50 < end < 80 and ask(nb, "plot.window") == repr((start, end))

    nb.click("Whole run")
    plot.shows(0, 300)
    window = plot.select(100, 130)
    assert ask(nb, "plot.window") == repr(window)


def test_run_all_does_not_scroll_to_the_plot(notebook):
    nb = notebook(["\n" * 25 + "pass" + "\n" * 25 + PAUSED + "plot", "import asyncio\nawait asyncio.Event().wait()"])
    nb.lab.resize(LAPTOP)
    nb.page.evaluate(
        """() => {
          const usual = Element.prototype.scrollIntoView;
          window.revealed = 0;
          Element.prototype.scrollIntoView = function (...options) {
            window.revealed += this.matches(".gk");
            usual.apply(this, options);
          };
        }"""
    )
    nb.run_all(wait=False)
    Plot(nb).has_height(460)
    nb.page.evaluate("new Promise(done => requestAnimationFrame(() => requestAnimationFrame(done)))")
    assert nb.page.evaluate("window.revealed") == 0


def test_rewound_plot_announces_a_new_fault_and_grows_in_presentation_mode(notebook):
    nb = on_laptop(notebook, [PAUSED + "plot"])
    nb.run_cell(0)
    plot = Plot(nb)
    plot.shows(0, 20)
    notice = plot.root.locator(".gk-news")

    plot.drag(15, 4, on_axis=True)
    expect(plot.root).to_have_attribute("data-state", "past", timeout=PATIENCE)
    expect(notice).to_be_hidden()  # The first crash came before the rewind.

    ask(nb, "cluster.kill(cluster.leader())")
    expect(notice).to_have_text(re.compile("Something new has happened. Now: no leader", re.I), timeout=PATIENCE)
    assert float(ask(nb, "plot.time")) == pytest.approx(4, abs=0.2)
    nb.click("Back to now")
    expect(notice).to_be_hidden()

    # This comes last, because a drag could begin before the plot has been redrawn at its usual size.
    nb.command("application:toggle-presentation-mode")
    try:
        expect(plot.root).to_have_css("zoom", "1.2")
        assert plot.root.bounding_box()["width"] <= plot.root.locator("..").bounding_box()["width"] + 1
    finally:
        nb.command("application:toggle-presentation-mode")
    expect(plot.root).to_have_css("zoom", "1")
