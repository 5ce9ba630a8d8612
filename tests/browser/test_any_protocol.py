"""Tests that the widgets draw a protocol whichever standard attributes it has, and that they report their own bugs."""

import json
from concurrent.futures import ThreadPoolExecutor
from functools import partial

import pytest
from playwright.sync_api import expect

from groupkit import run
from groupkit_widgets import Dashboard, TimelinePlot
from tests.seeds import seeds
from tests.widgets.dashboard.odd_protocols import SUBSETS, odd_protocol, updates_of

pytestmark = pytest.mark.browser

WIDGETS = [partial(Dashboard, show=("logs", "timeline", "messages", "feed")), TimelinePlot]
LOAD = """async ([code, css]) => {
  window.widget = (await import(URL.createObjectURL(new Blob([code], { type: "text/javascript" })))).default;
  document.head.appendChild(document.createElement("style")).textContent = css;
}"""
# Replaces the previous widget, and returns the page's text once the last update is drawn or an error is shown.
SHOW = """async (json) => {
  const [state, updates] = JSON.parse(json);
  window.closeWidget?.();
  const listeners = [];
  const model = { get: (name) => state[name], off() {}, send() {},
    on: (name, listener) => name === "msg:custom" && listeners.push(listener) };
  window.closeWidget = await widget.render({ model, el: document.body });
  for (const update of updates) for (const listener of listeners) listener(update);
  const finished = ".gk:not([data-state=empty]), .gk-page-error";
  while (!document.querySelector(finished)) await new Promise(requestAnimationFrame);
  return document.body.innerText;
}"""


def record(node, make_widget):
    """Returns a widget's code, its other traits, and its updates."""

    async def main():
        widget, updates = await updates_of(node, make_widget)
        state = widget.get_state()
        widget.close()
        return [state.pop("_esm"), state.pop("_css")], state, updates

    with ThreadPoolExecutor() as pool:  # Playwright has an event loop on this thread
        return pool.submit(run, main).result()


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(6))
def test_widgets_draw_every_subset_of_the_standard_attributes(page, seed):
    errors = []
    page.on("pageerror", lambda error: errors.append(error.stack))
    page.evaluate(LOAD, record(odd_protocol((), 0), Dashboard)[0])
    for number, names in enumerate(SUBSETS):
        # The widgets take turns at two variants of the protocol. The seeds 0 and 1 together cover every pairing.
        variants = (seed, seed ^ 1) if number % 2 else (seed ^ 1, seed)
        for make_widget, variant in zip(WIDGETS, variants, strict=True):
            _, state, updates = record(odd_protocol(names, variant), make_widget)
            text = page.evaluate(SHOW, json.dumps([state, updates]))
            wrong = [word for word in ("error occurred", "undefined", "NaN", "null") if word in text]
            assert not errors and not wrong, (names, variant, text)


def test_error_in_the_page_is_reported_without_blaming_the_kernel(page):
    for make_widget in WIDGETS:
        # The page fails before it has a state, while it reads the rows, or while it draws.
        for damage in ({"base": None}, {"rows": [[0, "wires", None, 5]]}, {"rows": [[0, "health", None, None]]}):
            code, state, (first, *_) = record(odd_protocol((), 0), make_widget)
            page.evaluate(LOAD, code)
            page.evaluate(SHOW, json.dumps([state, [first | damage]]))
            expect(page.locator(".gk-page-error")).to_contain_text("bug in groupkit")
            expect(page.locator(".gk")).to_have_css("opacity", "1")
            assert "TypeError" in page.inner_text("body") and "kernel" not in page.inner_text("body")
