"""Tests the widgets in a page that imitates VS Code.

VS Code puts the outputs in one iframe, which is as tall as all cells and is not allowed to go full screen. It gives
widgets a white background, and forwards the keys that reach the iframe's window to the editor.
"""

import pytest

from groupkit import Cluster, Counter, run
from groupkit_widgets import Dashboard, Replay, Stepper
from tests.browser.widget_pages import RENDER, opened

pytestmark = pytest.mark.browser

OUTPUTS = """<!DOCTYPE html><style>body { margin: 0; color: #ccc; background: #1f1f1f }
.cell-output-ipywidget-background { background: white !important; padding: 0 8px }</style>
<script>window.keys = []; addEventListener("keydown", (event) => keys.push(event.key))</script>"""
WINDOW = """<!DOCTYPE html><iframe allow="fullscreen 'none'" style="border: 0; width: 100%; height: 9000px"></iframe>"""
BARS = 140  # pixels of the window: title, tabs, path, toolbar and status
ON_WHITE = "id => { document.getElementById(id).className = 'cell-output-ipywidget-background'; }"


async def widgets():
    cluster = Cluster(5, machine=Counter)
    cluster.kill(await cluster.when().leader_elected())
    await cluster.when().leader_changed()
    made = {"dashboard": Dashboard(cluster), "replay": Replay(cluster.timeline), "stepper": Stepper(timers=2)}
    made["logs"] = Dashboard(cluster, show=("timeline", "logs"))
    return [await opened(name, widget, cluster) for name, widget in made.items()]


@pytest.fixture
def outputs(page):
    page.set_content(WINDOW)
    frame = page.frames[1]
    frame.set_content(OUTPUTS)
    for name, state, answers in run(widgets, seed=7):
        frame.evaluate(RENDER, [name, state, answers])
        frame.evaluate(ON_WHITE, name)
    return frame


def test_dashboard_fits_a_short_vs_code_window_and_has_no_white_border(page, outputs):
    for width, name, most in [(340, "dashboard", 700 - BARS), (600, "dashboard", 700 - BARS), (600, "logs", 600)]:
        page.set_viewport_size({"width": width, "height": 700})
        outputs.locator(f"#{name}").scroll_into_view_if_needed()
        outputs.locator(f"#{name} .gk[data-theme=dark]").wait_for()
        whole, chart = (outputs.locator(f"#{name}{css}").bounding_box() for css in ("", " .gk-timeline:visible"))
        assert chart["y"] + chart["height"] <= whole["y"] + whole["height"] <= whole["y"] + most, (width, name)
    background = "element => getComputedStyle(element).backgroundColor"
    for name in ("dashboard", "replay", "stepper"):
        assert outputs.locator(f"#{name}").evaluate(background) == "rgba(0, 0, 0, 0)"
    outputs.locator("#logs").evaluate("out => out.insertAdjacentHTML('beforeend', '<p class=widget-container></p>')")
    assert outputs.locator("#logs").evaluate(background) == "rgb(255, 255, 255)", "for the black labels of ipywidgets"


def test_widgets_pass_escape_and_function_keys_to_vs_code_but_not_shift_enter_or_letters(page, outputs):
    for name in ("dashboard", "replay", "stepper"):
        outputs.locator(f"#{name} .gk").focus()
        for key in ("Escape", "F1", "F10", "Shift+Enter", "m", "F"):
            page.keyboard.press(key)
        assert outputs.evaluate("keys.splice(0)") == ["Escape", "F1", "F10"], name
        page.keyboard.press("Control+s")
        assert outputs.evaluate("keys.splice(0)") == ["Control", "s"], name
    assert outputs.get_by_label("Full screen").filter(visible=True).count() == 0
    outputs.locator("#dashboard [data-do=more]").click()
    assert "Full screen" not in outputs.locator(".gk-menu").inner_text()
    outputs.get_by_role("menuitemcheckbox", name="Legend").click()
    for reached in ([], ["Escape"]):  # the first one closes the legend
        page.keyboard.press("Escape")
        assert outputs.evaluate("keys") == reached
