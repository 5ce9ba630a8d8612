"""Opens the saved HTML page of a run in Chromium."""

import itertools

import pytest

from groupkit import Cluster, run
from tests.browser.dashboards import x_of
from tests.browser.notebook import WAIT_SECONDS

ROOT = ".gk-replay"
WAIT = f"""new Promise((done, fail) => {{
  const began = performance.now();
  const look = () => {{
    const r = document.querySelector("{ROOT}")?.dataset;
    if (r && (CONDITION)) done();
    else if (performance.now() - began > {WAIT_SECONDS * 1000})
      fail(new Error("not reached; the page says " + JSON.stringify(r)));
    else requestAnimationFrame(look);
  }};
  look();
}})"""


def a_run(peers=5, **settings):
    async def main():
        async with Cluster(peers, **settings) as cluster:
            leader = await cluster.when().leader_elected()
            for number in range(5):
                await cluster[leader].group.execute(number)
            cluster.kill(leader)
            if len(cluster) > 1:
                await cluster.when().leader_changed()
            cluster.restart(leader)
            await cluster.clock.advance(2.0)
            return cluster.timeline

    return run(main, seed=7)


class Shown:
    """A saved page that is open in the browser. Its state is read from its data attributes."""

    def __init__(self, page):
        self.page = page

    def fact(self, name, css=ROOT):
        return self.page.locator(css).first.get_attribute(f"data-{name}")

    @property
    def now(self):
        return float(self.fact("now"))

    def until(self, condition):
        """Check a JavaScript condition on each animation frame. The page's security policy forbids ``eval``."""
        self.page.evaluate(WAIT.replace("CONDITION", condition))

    def press(self, key):
        before = self.fact("now")
        self.page.keyboard.press(key)
        return before

    def at(self, part):
        """Click the time axis at the fraction ``part`` of the run."""
        chart = self.page.locator(f"{ROOT} .gk-timeline")
        box, zoom = chart.bounding_box(), chart.evaluate("e => e.currentCSSZoom")
        self.page.mouse.click(x_of(box, part, zoom), box["y"] + box["height"] - 8)
        end = float(self.fact("end"))
        self.until(f"Math.abs(r.now - {end * part}) < {end / 50}")

    def peers(self, fact):
        marks = self.page.locator(f"{ROOT} [data-peer]").all()
        return {mark.get_attribute("data-peer"): mark.get_attribute(f"data-{fact}") for mark in marks}


@pytest.fixture
def show(chromium, tmp_path):
    console, asked, number = [], [], itertools.count()

    def show(timeline, **look):
        path = tmp_path / f"run-{next(number)}.html"
        timeline.to_html(path)
        page = chromium.new_context(**{"viewport": {"width": 1280, "height": 900}, **look}).new_page()
        page.set_default_timeout(WAIT_SECONDS * 1000)
        page.on("console", lambda message: console.append(message.text))
        page.on("pageerror", lambda error: console.append(f"uncaught: {error}"))
        page.on("request", lambda request: asked.append(request.url))
        page.goto(path.as_uri())
        shown = Shown(page)
        if look.get("java_script_enabled", True):
            page.locator(f"{ROOT}[data-state]").wait_for()
        return shown

    yield show
    for context in chromium.contexts:
        context.close()
    assert not console, "the page printed something"
    assert all(url.startswith("file:") for url in asked) and len(asked) == next(number)
