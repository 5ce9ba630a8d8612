"""Compares the main button and the status chip with the clock itself, in JupyterLab.

Each state lasts until the test ends it. To find out whether the clock moves, a probe in the kernel compares its time
before and after a number of turns of the event loop, or waits for it to change.
"""

import pytest
from playwright.sync_api import expect

from tests.browser.dashboards import BUSY, let_go, wait_attribute

pytestmark = pytest.mark.browser

BUILD = """
import asyncio, math, ipywidgets
from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard
from groupkit_widgets.dashboard import clock_actions

cluster = Cluster(3, machine=Counter, seed=7, autopause={autopause})
await cluster.clock.advance(5)
cluster.clock.pace = {pace}
clock_actions.TIMEOUTS_PER_RUN = 1e7  # so that Run lasts
tasks = []

async def watch(moves, answer):
    before = cluster.clock.now
    for _ in range(10**9 if moves else 500):
        await asyncio.sleep(0.01 if moves else 0)
        if cluster.clock.now != before: break
    probes[moves].description = f"{{answer}}: {{cluster.clock.now != before}}"

def probe(button):
    number = len(tasks)
    tasks.append(asyncio.ensure_future(watch(button is probes[True], number)))

probes = {{moves: ipywidgets.Button(description=f"probe {{moves}}") for moves in (True, False)}}
for moves, button in probes.items():
    button.add_class(f"probe-{{moves}}").on_click(probe)
stop = ipywidgets.Button(description="End the cell")
stop.on_click(lambda _: wait.cancel())
ipywidgets.VBox([ipywidgets.HBox([*probes.values(), stop]), Dashboard(cluster, show="feed")])
"""
UNTIL_STOPPED = """
wait = {}
print("begun")
try: await wait
except asyncio.CancelledError: pass
"""
SKIP_A_MINUTE = "() => { const now = performance.now.bind(performance); performance.now = () => now() + 60_000; }"
BUTTON = "[data-do=pause]"


class Controls:
    def __init__(self, nb):
        self.nb, self.probes = nb, 0

    def check(self, label, states, *, moves, is_enabled=True):
        nb = self.nb
        nb.locator(", ".join(f".gk[data-state={state}]" for state in states.split())).wait_for()
        expect(nb.locator(BUTTON)).to_contain_text(label)
        expect(nb.locator(BUTTON)).to_be_enabled(enabled=is_enabled)
        nb.click_on(f".probe-{moves}")
        nb.wait_text(f".probe-{moves}", f"^{self.probes}: {moves}$")
        self.probes += 1

    def begin(self, index):
        self.nb.run_cell(index, wait=False)
        self.nb.wait_output(index, "begun")

    def end(self):
        self.nb.click("End the cell")
        self.nb.wait_done()


@pytest.mark.slow
@pytest.mark.parametrize(("autopause", "pace"), [(True, "1"), (False, "math.inf"), (False, "1"), (True, "math.inf")])
def test_main_button_agrees_with_the_clock_during_a_wait_an_advance_and_run(notebook, autopause, pace):
    cells = [UNTIL_STOPPED.format(f"cluster.clock.{method}(1e8)") for method in ("sleep", "advance")]
    nb = notebook([BUILD.format(autopause=autopause, pace=pace), *cells])
    nb.run_cell(0)
    controls = Controls(nb)

    if autopause or pace != "1":
        controls.check("Run", "waiting", moves=False)
        expect(nb.locator("[data-do=step]")).to_be_visible()
        nb.click_on(BUTTON)
    controls.check("Pause", "live skipped", moves=True)
    nb.click_on(BUTTON)
    controls.check("Play", "paused", moves=False)

    controls.begin(2)  # An advance also moves a paused clock.
    controls.check("Pause", "advancing", moves=True, is_enabled=False)
    expect(nb.locator("[data-do=step]")).to_be_hidden()
    nb.wait_text(".gk-badge", "A cell advances")
    controls.end()
    controls.check("Play", "paused", moves=False)

    controls.begin(1)
    controls.check("Play", "paused", moves=False)
    nb.click_on(BUTTON)
    controls.check("Pause", "live skipped", moves=True)
    nb.click_on(BUTTON)
    controls.check("Play", "paused", moves=False)
    nb.click_on(BUTTON)
    controls.end()

    controls.begin(2)
    controls.check("Pause", "advancing", moves=True, is_enabled=False)
    controls.end()


def test_click_after_a_long_rest_waits_for_the_kernel_without_calling_it_gone(notebook):
    nb = notebook([BUILD.format(autopause=True, pace=1), BUSY])
    nb.run_cell(0)
    wait_attribute(nb, ".gk", "data-state", "waiting")
    nb.run_cell(1, wait=False)
    nb.wait_output(1, "busy")
    nb.page.evaluate(SKIP_A_MINUTE)
    try:
        nb.click_on("[data-do=write]")
        nb.wait_text(".gk-badge", "^waiting for the kernel$")
        nb.page.evaluate(SKIP_A_MINUTE)
        nb.wait_text(".gk-badge", "kernel busy or gone")
    finally:
        nb.page.evaluate("delete performance.now")
        let_go(nb)
