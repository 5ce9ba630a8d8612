"""Tests the dashboard's layout, colours and feed in JupyterLab. Positions and colours are measured in the page."""

import re

import pytest

from tests.browser.dashboards import BUILD, PLOTS, led_dashboard, let_go, paused_dashboard, wait_attribute

pytestmark = pytest.mark.browser

LONG = """
from groupkit import Cluster, Rules
from groupkit_widgets import CommitPlot, Dashboard
names = ["frankfurt-datacenter-1", "frankfurt-datacenter-2", "singapore-replica-of-the-west", "b", "x" * 40]
cluster = Cluster(names, seed=7, rules=Rules().without("one_vote_a_term"))
await cluster.clock.advance(2.5)
Dashboard(cluster, show=("logs", "commits", "feed"))
"""
FREEZE = """
import asyncio, pathlib
print("waiting", flush=True)
while not pathlib.Path("go").exists(): await asyncio.sleep(0.01)
pathlib.Path("go").unlink()
cluster.freeze("a")
"""
ALONE = "cluster.clock.pause()\nCommitPlot(cluster)"
# Whether the ring's canvas has been redrawn at the current size of its box.
DRAWN = """() => {
  const ring = document.querySelector('.gk-ring');
  return ring && ring.querySelector('canvas')?.width === Math.round(ring.clientWidth * devicePixelRatio);
}"""
# The class names of elements that overflow the widget on the left or right.
OUTSIDE = """picture => {
  const box = picture.getBoundingClientRect();
  return [...picture.querySelectorAll('*')].filter(e => {
    const { left, right, width } = e.getBoundingClientRect();
    return width && !e.closest('.gk-alt, .gk-menu') && (left < box.left - 1 || right > box.right + 1);
  }).map(e => e.className);
}"""


def ring_box_and_height(nb):
    """Return the bounding box of the ring and the height of the whole dashboard."""
    return nb.locator(".gk-ring").bounding_box(), nb.locator(".gk").first.bounding_box()["height"]


def test_dashboard_layout_does_not_shift_when_buttons_appear_or_the_past_is_shown(notebook):
    nb = paused_dashboard(notebook, build=PLOTS)
    size = nb.page.viewport_size
    nb.command("application:toggle-left-area")
    try:
        for width in (760, 1280):
            nb.lab.resize({"width": width, "height": 1300})
            nb.page.wait_for_function(DRAWN)
            before = ring_box_and_height(nb)
            nb.locator("[data-bond='a-b']").press("Enter")
            nb.locator("[data-do='recover']").wait_for()
            nb.locator("[data-peer='c']").click(modifiers=["Shift"])
            nb.locator("[data-do='split']").wait_for()
            assert ring_box_and_height(nb) == before
            nb.locator(".gk-timeline").press("ArrowLeft")
            wait_attribute(nb, ".gk", "data-state", "past")
            assert ring_box_and_height(nb) == before and nb.locator(".gk-leader").first.is_visible()
            nb.click("Back to now")
            nb.locator("[data-peer='c']").click(modifiers=["Shift"])
            nb.click("Recover")
            nb.locator("[data-do='recover']").wait_for(state="hidden")
    finally:
        nb.command("application:toggle-left-area")
        nb.lab.resize(size)


def test_rules_off_notice_and_all_peers_up_text_are_grey_while_no_leader_is_coloured(notebook):
    build = BUILD.replace("Counter\n", "Counter, Rules\n").replace(
        "seed=7", "seed=7, rules=Rules().without('pre_vote')"
    )
    restart = "cluster.clock.pause()\ncluster.kill('d')\ncluster.restart('d');"  # the leader
    nb = led_dashboard(notebook, restart, build=build)
    nb.wait_text(".gk-off", r"^rules off: pre_vote \(every election timeout starts a new term\)$")
    nb.run_cell(1)
    nb.wait_text(".gk-health[data-level=stopped]", "No leader all 5 up")

    def is_grey(css):
        colours = nb.locator(css).evaluate("e => [getComputedStyle(e).color, getComputedStyle(e).backgroundColor]")
        channels = [sorted(map(int, re.findall(r"\d+", colour)[:3])) for colour in colours]
        return all(high - low < 25 for low, _, high in channels)

    assert [is_grey(css) for css in (".gk-leader", ".gk-trouble", ".gk-off")] == [False, True, True]


def test_long_peer_names_do_not_overflow_the_dashboard_and_a_standalone_plot_uses_the_full_width(notebook):
    nb = paused_dashboard(notebook, ALONE, build=LONG)
    nb.wait_text(".gk-off", "^rules off: one_vote_a_term ")
    assert nb.locator(".gk").first.evaluate(OUTSIDE) == []
    for select in nb.locator(".gk-feed-panel select").all():
        assert select.bounding_box()["y"] == nb.locator(".gk-feed-panel select").first.bounding_box()["y"]
    nb.run_cell(1)
    nb.locator(".gk").last.scroll_into_view_if_needed()
    nb.locator(".gk-badge[data-state='paused']").last.wait_for()
    alone, plot = nb.locator(".gk").last, nb.locator(".gk-plot").last
    assert plot.bounding_box()["width"] > 0.9 * alone.bounding_box()["width"], "a dashboard's columns are not for it"


def test_dashboard_event_list_keeps_its_keyboard_focus_when_new_events_arrive(notebook):
    """New events are inserted at the top. On a busy computer, these can include a stall of the kernel."""
    nb = led_dashboard(notebook, FREEZE)
    nb.run_cell(1, wait=False)
    nb.wait_output(1, "waiting")
    focused = nb.locator(".gk-sentences li:focus")
    nb.locator(".gk-sentences").press("ArrowDown")
    newest = focused.get_attribute("data-key")
    focused.press("ArrowDown")
    time, key = focused.get_attribute("data-time"), focused.get_attribute("data-key")
    assert focused.evaluate("item => item.previousElementSibling.dataset.key") == newest
    let_go(nb)
    nb.wait_text(".gk-sentences li", "a was frozen")
    assert focused.get_attribute("data-key") == key
    focused.press("Enter")
    wait_attribute(nb, ".gk", "data-now", f"{float(time):.6f}")
    focused.press("Escape")
    wait_attribute(nb, ".gk", "data-state", "live")


def test_single_peer_is_centred_in_the_ring(notebook):
    nb = paused_dashboard(notebook, build=BUILD.replace("Cluster(5", "Cluster(1"))
    ring, peer = nb.locator(".gk-ring").first.bounding_box(), nb.locator("[data-peer='a']").first.bounding_box()
    for start, size in (("x", "width"), ("y", "height")):
        assert abs(ring[start] + ring[size] / 2 - peer[start] - peer[size] / 2) < 20


def test_dashboard_event_list_groups_client_writes_so_that_the_election_stays_listed(notebook):
    build = (
        "from groupkit import Cluster, Counter\nfrom groupkit_widgets import Dashboard\n"
        "cluster = Cluster(3, machine=Counter, seed=7)\n"
        "cluster.client()\nawait cluster.clock.advance(30)\nDashboard(cluster, show='feed')"
    )
    later = "cluster.clock.pace = 20\nawait cluster.clock.sleep(100)\ncluster.clock.pause()"
    nb = notebook([build, later], shared=True)
    for cell, seconds in enumerate([r"3\d", r"1\d\d"]):
        nb.run_cell(cell)
        nb.wait_text(".gk-sentences b", rf"^×\d+ until {seconds}\b")
        assert nb.locator(".gk-sentences li").filter(has_text="leads term 1").count() == 1


TWO_LEADERS = """
from groupkit import schedules
from groupkit_widgets import Dashboard
played = await schedules.own_term_before_change.play()
Dashboard(played.cluster, show=("ring", "logs"))
"""


def test_ring_leaves_two_rows_of_warnings_uncovered_and_a_clock_at_max_runs_with_one_click(notebook):
    nb = notebook([TWO_LEADERS], shared=True)
    nb.lab.resize({"width": 900, "height": 900})
    nb.run_cell(0)
    nb.wait_text(".gk-warning", "own_term_before_change")
    warning, ring = (nb.locator(css).bounding_box() for css in (".gk-warning", ".gk-ring"))
    assert warning["height"] >= 26 and warning["y"] + warning["height"] <= ring["y"]

    nb.click("Recover")
    nb.wait_text(".gk-badge", "Clock is")
    nb.click("Run 80 s")
    nb.wait_text(".gk-leader", "a leads term 3")
