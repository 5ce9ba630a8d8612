"""Tests the page's flow control: it acknowledges updates, and pauses drawing after a slow frame.

The test supplies the animation frames and their timestamps, so the result does not depend on the computer's speed.
"""

import pytest

from groupkit import Cluster, run
from groupkit_widgets import Topology
from groupkit_widgets.dashboard.pages import MAX_UPDATES_AHEAD
from tests.browser.widget_pages import opened

pytestmark = pytest.mark.browser

# Delivers one update per animation frame. Returns the acknowledged updates and the times at which the page drew.
PLAY = """async ([[, state, [full]], times]) => {
  const code = (await import(URL.createObjectURL(new Blob([state._esm], { type: "text/javascript" })))).default;
  const [listeners, confirmed, drawn] = [[], [], []];
  const model = { get: (name) => state[name], send: (content) => content.do === "ack" && confirmed.push(content.n),
    on: (name, listener) => name === "msg:custom" && listeners.push(listener) };
  const receive = (frame) => listeners.forEach((listener) => listener(frame));
  document.head.appendChild(document.createElement("style")).textContent = state._css;
  let next;
  const visible = new Promise((done) => { window.requestAnimationFrame = (callback) => done(next = callback); });
  const close = await code.render({ model, el: document.body });
  receive(full);
  await visible;
  for (const [place, time] of times.entries()) {
    receive({ ...full, k: "delta", n: full.n + place + 1, t: time, rows: [] });
    next(time);
    if (Number(document.querySelector(".gk").dataset.now) === time) drawn.push(time);
  }
  close();
  for (let late = 1; late <= 8; late++) receive({ ...full, k: "delta", n: full.n + times.length + late, rows: [] });
  return [confirmed, drawn];
}"""


async def paused_ring():
    cluster = Cluster(3)
    found = await opened("ring", Topology(cluster), cluster)
    found[2][0]["paused"] = True
    return found


def test_page_acknowledges_updates_before_the_kernel_blocks_and_pauses_drawing_after_a_slow_frame(page):
    quick = [1000, 1016, 1032, 1048, 1064, 1080]
    slow = [1096, 1496, 1895]  # the drawing at 1096 takes 400 ms
    stuck = [1896, 9000, 9999, 10000]
    confirmed, drawn = page.evaluate(PLAY, [run(paused_ring), [*quick, *slow, *stuck]])
    assert drawn == [1000, 1048, 1096, 1896, 10000]
    assert confirmed == list(range(1, 15, MAX_UPDATES_AHEAD // 2)), "and none after its last view has closed"
