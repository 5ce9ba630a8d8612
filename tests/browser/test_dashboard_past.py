"""Tests rewinding a dashboard, including to times that a newly loaded page must first request from the kernel."""

import pytest

from tests.browser.dashboards import (
    BUSY,
    LEADER,
    PLOTS,
    copied,
    keep_busy,
    led_dashboard,
    let_go,
    value,
    wait_attribute,
)
from tests.page import modules

pytestmark = pytest.mark.browser

LONG = """
cluster.clock.pace = float("inf")
group = cluster["a"].group
for n in range(700): await group.execute(Counter.Increment(n))
print(len(cluster.recorder.rows), len(cluster.recorder.messages))
cluster.clock.pace = 1.0
print(len(cluster.recorder.rows), len(cluster.recorder.messages))
"""

# The kernel sends a second full update (for example, after a slow cell) while the page is waiting for older rows.
TWICE = """async (source) => {
  const { Store } = await import(`${source}/run/store.js`);
  const sent = [];
  const store = new Store({ on() {}, send: (message) => sent.push(message) });
  const everything = (since, now) => ({
    k: "full", n: 1, t: now, pace: 1, paused: true, ended: "", faults: null, script: [], since, oldest: 0, mail: 0,
    meta: { peers: ["a"], has: [], latency: [0.1, 0.1], latencies: {}, places: [] }, base: { a: {} }, wires: [],
    rows: [], msgs: [], late: [], fates: [], says: [],
  });
  store.receive(everything(5, 10));
  store.shown.rewind(0);
  store.receive(everything(20, 30));
  store.tryAnotherFuture(); // while the pictures still show 20 s
  const { page, id } = sent.findLast((message) => message.do === "past");
  store.receive({ k: "past", page, id, last: true, since: 0, base: { a: {} }, wires: [], rows: [], says: [] });
  const asked = sent.filter((message) => message.do === "past").map(({ time, until }) => [time, until]);
  return [asked, store.viewTime, sent.find((message) => message.do === "fork").time];
}"""


def test_rewound_dashboard_requests_old_events_again_after_a_full_update_and_forks_at_the_chosen_time(page):
    assert page.evaluate(TWICE, modules(page)) == [[[0, 5], [0, 20]], 0, 0]


@pytest.mark.slow
def test_dashboard_opened_after_a_long_run_rewinds_to_the_start_once_the_busy_kernel_is_free(notebook):
    nb = led_dashboard(notebook, LONG, BUSY, build=PLOTS)
    nb.run_cell(1)
    nb.locator(".gk-timeline").press("Home")
    wait_attribute(nb, ".gk", "data-now", "0.000000")
    nb.set_source(0, PLOTS.splitlines()[-1])
    nb.run_cell(0)
    nb.wait_text(LEADER, "term [0-9]+")
    keep_busy(nb, 2)
    nb.locator(".gk-timeline").press("Home")
    nb.wait_text(".gk-badge", "no response from the kernel yet, older events load later")
    let_go(nb)
    wait_attribute(nb, ".gk", "data-now", "0.000000")
    assert nb.text(LEADER) == "No leader yet"
    for _ in range(30):
        nb.page.keyboard.press("ArrowRight")
    nb.wait_text(LEADER, "term 1")
    nb.locator(".gk-timeline").press("End")
    wait_attribute(nb, ".gk", "data-state", "live")
    assert value(nb, ".gk", "data-term") == "1"


def test_clicking_a_peer_in_the_past_kills_nothing_and_offers_to_return_or_fork(notebook):
    build = PLOTS.replace("cluster", "group")  # the name of the variable is in the copied code
    nb = led_dashboard(
        notebook, "Dashboard(group)", "print(*(peer.id for peer in group if not peer.alive))", build=build
    )
    nb.locator(".gk-timeline").press("Home")
    wait_attribute(nb, ".gk", "data-state", "past")
    assert nb.text(LEADER) == "No leader yet"
    nb.wait_text(".gk-badge", "past: 0.00 s")
    nb.click("Back to now")
    nb.wait_text(LEADER, "term 1")
    nb.page.keyboard.press("ArrowLeft")  # the timeline does not have the focus
    wait_attribute(nb, ".gk", "data-state", "past")
    peer = "[data-peer=a]"
    nb.click_on(peer)
    nb.wait_text(".gk-menu-title", "This is the past, .* s: it cannot be changed.")
    nb.page.keyboard.press("Escape")
    nb.click("Back to now")
    wait_attribute(nb, ".gk", "data-state", "live")
    nb.locator(".gk-timeline").press("ArrowLeft")
    wait_attribute(nb, ".gk", "data-state", "past")
    assert nb.locator(".gk-controls button:visible").all_inner_texts() == [
        "Play",
        "Watch",
        "Try another future",
        "⋯",
    ]
    nb.click_on(peer)
    nb.locator(".gk-menu button").filter(has_text="Try another future").click()
    nb.wait_text(".gk-origin", "A fork at")
    text = copied(nb)
    assert "other = fork(again.timeline, " in text
    nb.click("Back to the original")  # the text loses the focus, and the button stays below the mouse
    nb.wait_text(".gk-origin", "This is the original")
    nb.set_source(1, text)
    nb.run_cell(1)
    nb.locator(".gk").last.scroll_into_view_if_needed()
    nb.wait_text(".gk[data-state=paused] .gk-origin", "A fork at")
    nb.run_cell(2)
    assert nb.outputs()[2] == "", "nobody was killed"
