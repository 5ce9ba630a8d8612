"""Tests all widgets in pages that imitate other front ends, and how live plots draw each kind of lasting fault."""

import pytest

import groupkit_widgets
from groupkit import Cluster, Counter, run
from groupkit.internal.colours import LIGHT
from groupkit.timeline.verbs import DESCRIPTIONS, label_of
from groupkit_widgets import Dashboard, LivePlot, Replay, Stepper
from tests.browser.widget_pages import RENDER, THEMES, UNREADABLE, opened
from tests.cluster.fault_examples import LASTING, cause

pytestmark = [pytest.mark.browser, pytest.mark.slow]

ALL_DRAWN = "theme => document.querySelector('.gk') && !document.querySelector(`.gk:not([data-theme=${theme}])`)"
HEIGHTS = "() => Object.fromEntries([...document.body.children].map((e) => [e.id, e.offsetHeight]))"
# Makes each canvas record its texts, and the colours of its bars and lines.
KEEP_DRAWN = """() => {
  const pen = CanvasRenderingContext2D.prototype;
  const kept = { fillText: (_, text) => text, fillRect: (pen) => pen.fillStyle, stroke: (pen) => pen.strokeStyle,
    fill: (pen) => `area ${pen.fillStyle}` };
  for (const [name, what] of Object.entries(kept)) {
    const draw = pen[name];
    pen[name] = function (...values) {
      (this.canvas.drawn ??= []).push((values[3] === 3 ? "bar " : "") + what(this, ...values));
      draw.apply(this, values);
    };
  }
}"""
# Makes each canvas record the texts that are clipped by its left or right edge.
KEEP_CUT = """() => {
  const pen = CanvasRenderingContext2D.prototype, draw = pen.fillText;
  pen.fillText = function (text, x, y) {
    const { actualBoundingBoxLeft: left, actualBoundingBoxRight: right } = this.measureText(text);
    const [from, to] = [x - left, x + right].map((at) => this.getTransform().transformPoint({ x: at, y }).x);
    this.canvas.cut ??= [];
    if (from < -1 || to > this.canvas.width + 1) this.canvas.cut.push(text);
    draw.call(this, text, x, y);
  };
}"""
ALL = ("logs", "timeline", "messages", "feed")


async def all_widgets():
    cluster = Cluster(5, machine=Counter)
    await cluster["a"].group.execute(Counter.Increment(1), timeout=10)
    special = {
        "Dashboard": lambda cluster: Dashboard(cluster, show=ALL),
        "Replay": lambda cluster: Replay(cluster.timeline),
        "Stepper": lambda _: Stepper(timers=2),
        "LivePlot": lambda cluster: LivePlot(cluster, lambda ax: ax.set_axis_off()),
    }
    names = [name for name in groupkit_widgets.__all__ if isinstance(getattr(groupkit_widgets, name), type)]
    names.remove("Predict")  # It consists of plain ipywidgets, which this page cannot render.
    return [await opened(name, special.get(name, getattr(groupkit_widgets, name))(cluster), cluster) for name in names]


def test_all_widgets_are_readable_in_each_theme_and_have_a_bounded_height_in_a_tall_iframe(page):
    page.set_viewport_size({"width": 900, "height": 14_000})  # as in VS Code
    page.set_content("<!DOCTYPE html><style id=theme></style>")
    for widget in run(all_widgets):
        page.evaluate(RENDER, widget)
    for (name, css), theme in zip(THEMES.items(), ["light", "dark"] * 2, strict=True):
        page.evaluate("css => { document.getElementById('theme').textContent = css; }", css)
        page.wait_for_function(ALL_DRAWN, arg=theme)
        assert page.evaluate(UNREADABLE) == [], name
    heights = page.evaluate(HEIGHTS)
    assert {name: height for name, height in heights.items() if not 40 < height < 1200} == {}
    page.set_viewport_size({"width": 900, "height": 7_000})
    assert page.evaluate(HEIGHTS) == heights


def test_dashboard_and_replay_plots_draw_each_kind_of_lasting_fault(page):
    async def after(verb):
        cluster = Cluster(3)
        await cluster.when().converged()
        cause(cluster, verb)
        args = next((row[4] for row in cluster.recorder.rows if row[1:4:2] == ("fault", verb)), ())
        await cluster.clock.advance(0.3)
        cluster.recover()
        live = await opened("live", Dashboard(cluster, show=ALL), cluster)
        return label_of(verb, args), live, await opened("film", Replay(cluster.timeline), cluster)

    page.set_viewport_size({"width": 900, "height": 1400})
    page.evaluate(KEEP_DRAWN)
    faulty, cut, down = f"bar {LIGHT.amber}", f"bar {LIGHT.quiet}", f"bar {LIGHT.idle}"
    for verb in ["heal", *LASTING]:
        label, *widgets = run(lambda verb=verb: after(verb))
        page.evaluate("() => document.body.replaceChildren()")
        for widget in widgets:
            page.evaluate(RENDER, widget)
        page.wait_for_function(ALL_DRAWN, arg="light")
        bars = {faulty} if label else {cut} if DESCRIPTIONS[verb].cuts else {down} if verb in LASTING else set()
        drawn = {
            plot: set(page.evaluate("css => document.querySelector(css).drawn", f"#{plot}-canvas"))
            for plot in ("live .gk-spacetime", "live .gk-timeline", "film .gk-timeline")
        }
        messages = drawn.pop("live .gk-spacetime")
        if bars == {down}:
            assert LIGHT.idle in messages, "a cross and a dotted line"
        else:
            assert messages & {faulty, cut, down} == bars, verb
        assert not label or f"a: {label}" in messages, verb
        for plot, painted in drawn.items():
            has_cut_link = any(text.endswith("cut") for text in painted)  # Its bar is blue, like the handle.
            assert (f"area {LIGHT.amber}" in painted or has_cut_link) == bool(bars), (verb, plot)


def test_ring_labels_are_not_clipped_in_a_narrow_dashboard_of_25_peers(page):
    async def ring(seed):
        cluster = Cluster(25, machine=Counter, seed=seed)
        await cluster["a"].group.execute(Counter.Increment(1234), timeout=10)
        await cluster.when().converged()
        return await opened("live", Dashboard(cluster, show="ring"), cluster)

    widgets = [run(lambda seed=seed: ring(seed)) for seed in range(8)]  # the labels are next to the leader
    page.evaluate(KEEP_CUT)
    for width in (360, 420):
        page.set_viewport_size({"width": width, "height": 635})
        for widget in widgets:
            page.evaluate("() => document.body.replaceChildren()")
            page.evaluate(RENDER, widget)
            cut = page.wait_for_function("() => document.querySelector('.gk-ring canvas')?.cut")
            assert cut.json_value() == [], width
