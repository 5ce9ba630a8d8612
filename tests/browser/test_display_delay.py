"""Measures the delay between a state change in the kernel and its display in Chromium.

A plain ipywidgets ``HTML`` widget serves as the baseline.
"""

import json
import statistics

import pytest

from tests.browser.dashboards import PLOTS, led_dashboard

pytestmark = pytest.mark.browser

ALLOWED = 500  # limit for the median in ms; the target is 100, but the test must also pass on a busy computer
BARE = 20  # on a slow computer, the limit is this multiple of the plain widget's delay
TIMES = 5
SIGN = """
import asyncio, time, ipywidgets
loop, signed, happened = asyncio.get_running_loop(), [], []
sign = ipywidgets.HTML("<b class='sign'>0</b>")
def change():
    signed.append(time.time() * 1000)
    sign.value = f"<b class='sign'>{len(signed)}</b>"
def happen():
    happened.append(time.time() * 1000)
    cluster.kill("a") if len(happened) % 2 else cluster.restart("a")
sign
"""
# Schedules the change for after the cell has ended, at varying offsets between two frames.
HAPPENS = "later = loop.call_later({after} + 0.0137 * len(happened) % 0.05, {what})"
# The wall time of the frame that shows each change: what is written to the page is painted with the next frame.
WATCH = """() => {
  const watch = (element, what, looks) => {
    const shown = [];
    let was = what();
    new MutationObserver(() => {
      if (what() === was) return;
      was = what();
      requestAnimationFrame(() => shown.push(performance.timeOrigin + performance.now()));
    }).observe(element, looks);
    return shown;
  };
  const peer = document.querySelector("[data-peer=a]");
  const sign = document.querySelector(".sign").closest(".jp-OutputArea-output");
  window.shown = watch(peer, () => peer.dataset.role === "down", { attributes: true });
  window.signed = watch(sign, () => sign.textContent, { childList: true, characterData: true, subtree: true });
}"""


def test_median_delay_from_a_kill_or_restart_to_its_display_is_within_the_limit(notebook, record_property):
    cells = [HAPPENS.format(after=0.3, what=what) for what in ("happen", "change")]
    nb = led_dashboard(notebook, SIGN, *cells, "print([happened, signed])", build=PLOTS)
    nb.run_cell(1)
    nb.wait_text(".sign", "0")
    nb.page.evaluate(WATCH)
    for number in range(TIMES):  # one at a time, so that no change is hidden by the next
        for cell, seen in ((2, "shown"), (3, "signed")):
            nb.run_cell(cell)
            nb.page.wait_for_function("([seen, count]) => window[seen].length >= count", arg=[seen, number + 1])
    nb.run_cell(4)
    happened, signed = json.loads(nb.outputs()[4])
    delays, bare = taken(happened, nb.page.evaluate("window.shown")), taken(signed, nb.page.evaluate("window.signed"))
    given = f"median {statistics.median(delays):.0f} ms, most {delays[-1]:.0f} ms, least {delays[0]:.0f} ms"
    given += f"; of the bare widget {statistics.median(bare):.0f} ms"
    print(given)
    record_property("delay", given)
    assert statistics.median(delays) < max(ALLOWED, BARE * statistics.median(bare)), given


def taken(happened, shown):
    """Return the sorted delays in milliseconds."""
    assert len(shown) == len(happened) == TIMES
    return sorted(after - before for before, after in zip(happened, shown))
