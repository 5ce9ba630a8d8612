"""Tests how often a dashboard is updated and redrawn when it is paused, out of view, or set to reduced motion."""

import pytest

from tests.browser.dashboards import LEADER, led_dashboard, let_go, wait_attribute
from tests.browser.notebook import PANEL

pytestmark = pytest.mark.browser


def test_kernel_stops_sending_updates_while_the_clock_is_paused_or_the_dashboard_is_out_of_view(notebook):
    nb = led_dashboard(
        notebook,
        "import asyncio, gc\nfrom groupkit_widgets.dashboard.live_widget import LiveWidget\n"
        "picture = next(o for o in gc.get_objects() if issubclass(type(o), LiveWidget) and o.comm)",
        "\n".join(f"# {n}" for n in range(120)),
        "before = picture._pages.last_sent\nawait asyncio.sleep(1)\nprint(picture._pages.last_sent - before)",
        # The page reports to the kernel when the picture comes into view or leaves it.
        "while not picture._pages.any_visible(): await asyncio.sleep(0.01)\n"
        "before = picture._pages.last_sent\nwhile picture._pages.last_sent < before + 5: await asyncio.sleep(0.01)",
        "while picture._pages.any_visible() or picture._next_tick: await asyncio.sleep(0.01)",
    )
    nb.run_cell(1)
    nb.click("Pause")
    wait_attribute(nb, ".gk", "data-state", "paused")
    assert sent_in_a_second(nb) <= 1  # running a cell causes an update, which closes any open card
    nb.click("Play")
    wait_attribute(nb, ".gk", "data-state", "live")
    nb.lab.resize({"width": 1280, "height": 4000})
    nb.run_cell(4, wait=False)  # waits for five updates
    # JupyterLab scrolls to the running cell, so keep scrolling the dashboard back into view.
    nb.page.wait_for_function(f"() => {{ document.querySelector('.gk')?.scrollIntoView(); return !{PANEL}.running; }}")
    nb.wait_done()
    nb.lab.resize({"width": 1280, "height": 900})
    nb.page.wait_for_function(  # scroll repeatedly, because the notebook is resized later than the page
        "() => { document.querySelectorAll('.jp-Cell')[3]?.scrollIntoView({block: 'end'});"
        " return document.querySelector('.gk')?.getBoundingClientRect().bottom < 0; }"
    )
    nb.run_cell(5)  # waits until the kernel knows that the dashboard is out of view
    assert sent_in_a_second(nb) == 0


def sent_in_a_second(nb):
    nb.run_cell(3)
    return int(nb.outputs()[3])


HELD_UP = """
import asyncio, pathlib, time
print("held up", flush=True)
while not pathlib.Path("go").exists():
    time.sleep(0.32)  # longer than the pump ever sleeps, so each time is a stall
    await asyncio.sleep(0.08)
pathlib.Path("go").unlink()
print(sum(row[1] == "stall" for row in cluster.recorder.rows))
"""


def test_reduced_motion_preference_limits_ring_redraws_to_five_per_second(notebook):
    """The limit also holds while the kernel stalls repeatedly, as it does on a busy computer."""
    nb = led_dashboard(notebook, HELD_UP)
    try:
        nb.page.emulate_media(reduced_motion="reduce")
        # The widget polls the preference a few times per second.
        assert any(min(gaps(nb, 8)) > 190 for _ in range(50))
        nb.run_cell(1, wait=False)
        nb.wait_output(1, "held up")
        assert min(gaps(nb, 10)) > 190
        let_go(nb)
        nb.wait_done()
        assert int(nb.outputs()[1].split()[-1]) > 3
        nb.click_on("[data-role=leader]")
        nb.wait_text(LEADER, "term [2-9]")
    finally:
        nb.page.emulate_media(reduced_motion="no-preference")
    # The normal rate of up to 20 redraws per second soon returns.
    assert any(min(gaps(nb, 8)) < 150 for _ in range(50))


def test_hiding_and_showing_the_browser_tab_does_not_duplicate_the_animation_loop(notebook):
    nb = led_dashboard(notebook)
    asked = nb.page.evaluate(
        "() => new Promise(done => {"
        " let away = false; Object.defineProperty(document, 'hidden', { get: () => away, configurable: true });"
        " for (let turn = 0; turn < 20; turn++) {"
        "  away = !away; document.dispatchEvent(new Event('visibilitychange')); }"
        " delete document.hidden;"
        " const counts = new Map(), own = requestAnimationFrame;"
        " window.requestAnimationFrame = (draw) => { const now = document.timeline.currentTime;"
        "  counts.set(now, (counts.get(now) ?? 0) + 1);"
        "  if (counts.size > 10) { window.requestAnimationFrame = own; done([...counts.values()].slice(1, 10)); }"
        "  return own(draw); }; })"
    )
    assert min(asked) == 1, "one frame asks for the next; others in the page may ask now and then"


def gaps(nb, count):
    """Return ``count`` intervals between consecutive redraws of the ring, in milliseconds."""
    return nb.page.evaluate(
        "count => new Promise(done => { const times = [], own = CanvasRenderingContext2D.prototype.clearRect;"
        " CanvasRenderingContext2D.prototype.clearRect = function (...a) {"
        "  if (this.canvas.className === 'gk-ring-canvas') times.push(document.timeline.currentTime);"
        "  if (times.length > count) { CanvasRenderingContext2D.prototype.clearRect = own;"
        "   done(times.slice(1).map((time, place) => time - times[place])); }"
        "  return own.apply(this, a); }; })",
        count,
    )
