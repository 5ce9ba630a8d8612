"""Tests the Slow motion switch and its captions in JupyterLab, and that the dashboard's controls stay in place.

The lecture is read from docs/lectures.md.
"""

import re
from pathlib import Path

import pytest

from tests.browser.dashboards import (
    BUILD,
    LEADER,
    copied,
    led_dashboard,
    toggle_full_screen,
    value,
    wait_attribute,
    x_of,
)
from tests.browser.notebook import PANEL

pytestmark = pytest.mark.browser

SWITCH = "[data-do=slow-motion]"
PAUSED = BUILD.replace("await", "cluster.clock.pause()\nawait").replace(', show="feed"', "")
KEEP_SENTENCES = """(band) => {
  window.said = "";
  new MutationObserver(() => (window.said += band.textContent)).observe(band, { childList: true });
}"""
HURRY = """
from unittest.mock import patch
from groupkit_widgets.dashboard import slow_motion
from groupkit_widgets.dashboard.scenes import countdown, reading, scene
def scale(module, name, factor): patch.object(module, name, getattr(module, name) * factor).start()
scale(scene, "FLIGHT_WALL_SECONDS", 1 / {0})
scale(countdown, "COUNTDOWN_WALL_SECONDS", 1 / {0})
scale(reading, "WORDS_PER_SECOND", {0})
scale(reading, "MARGIN_SECONDS", 1 / {0})
scale(slow_motion, "TICK_WALL_SECONDS", 1 / {0})
"""
# A hurried caption lasts for about half a second, and a busy page can go for longer without drawing. With this code,
# the clock nearly stops at each caption until REPORT_CAPTIONS tells the kernel that the page has drawn it.
WAIT_FOR_PAGE = """
import comm
drawn = {"caption": ""}
comm.get_comm_manager().register_target("drawn", lambda _, message: drawn.update(message["content"]["data"]))

class WaitingTimer(reading.ReadingTimer):
    def count(self, seconds):
        super().count(seconds if self._text == drawn["caption"] else 0)

    def pace(self, scene):
        return super().pace(scene) / (1 if self._text == drawn["caption"] else 10_000)

slow_motion.ReadingTimer = WaitingTimer
"""
REPORT_CAPTIONS = f"""(band) => {{
  const report = () => {PANEL}.sessionContext.session.kernel.createComm("drawn").open({{ caption: band.textContent }});
  new MutationObserver(report).observe(band, {{ childList: true }});
}}"""
# Counts the frames of the browser in which the buttons of the past and of the present are seen together.
COUNT_UNDRAWN = """() => {
  window.undrawn = 0;
  const isSeen = (name) => document.querySelector(`[data-do=${name}]`)?.checkVisibility({ opacityProperty: true });
  const look = () => {
    window.undrawn += Boolean(isSeen("live") && isSeen("next-change"));
    if (!document.querySelector(".gk[data-theme]")) requestAnimationFrame(look);
  };
  look();
}"""


def test_slow_motion_slows_a_write_from_a_cell_without_changing_the_clock_pace(notebook):
    write = 'await cluster["d"].group.execute(Counter.Increment(3))\ncluster.clock.pace'
    nb = led_dashboard(notebook, write)
    assert value(nb, SWITCH, "aria-checked") == "false"
    nb.click_on(SWITCH)
    wait_attribute(nb, SWITCH, "aria-checked", "true")
    nb.run_cell(1, wait=False)
    nb.wait_text(".gk-speed", "100× slower")
    nb.wait_text(".gk-change", r"\+3 is committed")
    assert nb.locator("[data-do=pace]").input_value() == "1"
    nb.wait_output(1, "1.0")
    nb.click_on(SWITCH)
    nb.wait_text(".gk-shared", r"its counter \(3 at log index 1\)")


def test_slow_motion_captions_are_visible_while_the_pointer_rests_on_the_killed_leader(notebook):
    nb = led_dashboard(notebook)
    nb.click_on(SWITCH)
    wait_attribute(nb, SWITCH, "aria-checked", "true")
    nb.locator("[data-peer=d]").hover()
    nb.wait_text(".gk-hint", "d: click to kill")
    nb.locator("[data-peer=d]").click()
    nb.wait_text(".gk-change", "No heartbeats come")
    assert nb.locator(".gk-change").evaluate("line => line.checkVisibility({ opacityProperty: true })")


def lecture_cell():
    """The cell of the manual's lecture."""
    manual = (Path(__file__).parents[2] / "docs" / "lectures.md").read_text(encoding="utf-8")
    return re.search(r"A lecture with two leaders.*?```python\n(.*?)```", manual, re.DOTALL)[1]


def draw_loop_around(nb, names):
    boxes = [nb.locator(f"[data-peer={name}]").bounding_box() for name in names]
    left, right = min(box["x"] for box in boxes) - 4, max(box["x"] + 0.7 * box["width"] for box in boxes)
    top, bottom = min(box["y"] for box in boxes), max(box["y"] + box["height"] for box in boxes)
    mouse = nb.page.mouse
    mouse.move(left, bottom)
    mouse.down()
    for x, y in ((left, top), (right, top), (right, bottom), (left, bottom)):
        mouse.move(x, y, steps=3)
    mouse.up()


def check_band(nb):
    """Check that the whole caption is visible below the peers, even while a peer's hint is shown."""
    nb.locator("[data-peer=a]").hover()
    nb.wait_text(".gk-hint", "a: click")
    band = nb.locator(".gk-change")
    assert band.evaluate("e => e.checkVisibility({ opacityProperty: true }) && e.scrollHeight <= e.clientHeight")
    box, peers = band.bounding_box(), [peer.bounding_box() for peer in nb.locator(".gk-peer").all()]
    assert max(peer["y"] + peer["height"] for peer in peers) <= box["y"]
    assert box["y"] + box["height"] <= nb.page.evaluate("innerHeight")


# At its own speed, the lecture takes four minutes. The captions of its second half are also tested without a browser.
@pytest.mark.parametrize("haste, is_whole", [(8, False), (8, True), (1, True)])
def test_two_leaders_lecture_from_the_manual_can_be_given_with_the_mouse_in_slow_motion(notebook, haste, is_whole):
    hurry = HURRY.format(haste) + WAIT_FOR_PAGE if haste > 1 else ""
    nb = notebook([hurry + lecture_cell(), 'cluster.timeline.commands()["outcome"].tolist()'])
    nb.lab.resize({"width": 1366, "height": 635})
    nb.page.evaluate("() => localStorage.clear()")  # a first visit: with the panel beside the text
    nb.run_cell(0)
    nb.wait_text(LEADER, "d leads term 1")
    nb.locator(".gk-change").evaluate(KEEP_SENTENCES)
    if hurry:
        nb.locator(".gk-change").evaluate(REPORT_CAPTIONS)

    def hear(*parts):
        """Waits for these sentences in their order, and then for the end of the scene."""
        nb.page.wait_for_function("parts => new RegExp(parts.join('.*')).test(said)", arg=list(parts), timeout=120_000)
        nb.locator(".gk-speed:empty").wait_for(state="attached")
        check_band(nb)
        nb.page.evaluate("said = ''")

    def at(peer, item):
        # A leader's menu grows when a bond expires. At the bottom of the screen, that moves its items during the click.
        nb.wait_text(".gk-badge", r"Clock is\swaiting")
        nb.locator(f"[data-peer={peer}]").click(button="right")
        nb.locator(".gk-menu").get_by_role("menuitem", name=item, exact=True).click()

    nb.click_on("[data-do=write]")
    hear("is committed")
    nb.wait_text(".gk-change", "got the result 1")  # The last caption stays after its scene has ended.
    draw_loop_around(nb, "de")
    hear("d is cut off from a, b and c", "Two leaders")
    at("d", "Write a command here")
    hear("Only d and e have", "d cannot commit")
    nb.wait_text(".gk-cause", "A request is stuck")  # With a wide font, the health line has no room for that.

    toggle_full_screen(nb)
    at(value(nb, LEADER, "data-leader"), "Write a command here")
    hear("is committed")
    if not is_whole:
        toggle_full_screen(nb)
        return

    at("d", "Weak read")
    hear("answered 1 immediately. That was stale: . would have answered 2")
    at("d", "Strong read")
    hear("Am I still your leader", "d counts the answers", "so the read waits. d would answer 1, but . already has 2")

    rows = value(nb, ".gk-logs", "style")
    nb.click("Recover")
    # The time of the clicks decides whether a split vote skips term 2.
    nb.page.wait_for_function("() => said.includes('The waiting read at d returned 2')", timeout=120_000)
    hear("The network has healed", "d saw term", "d and e dropped the uncommitted .1 of term 1", "write failed")
    assert value(nb, ".gk-logs", "data-discarded") == "d:2–2 e:2–2" and value(nb, ".gk-logs", "style") == rows
    assert not nb.locator(".gk-cause").is_visible()

    toggle_full_screen(nb)
    reads = [line for line in copied(nb).splitlines() if ".query(" in line]
    assert reads == [f"again['d'].group.query(Counter.Value(){more})" for more in (", 'weak'", "")]
    nb.run_cell(1)
    assert nb.outputs()[1] == "['committed', 'lost', 'committed']"


def test_dashboard_buttons_neither_flash_on_load_nor_move_when_the_state_changes(notebook):
    nb = notebook([PAUSED, 'cluster.kill("b", "c")\nawait cluster.clock.advance(1)'], shared=True)
    nb.page.evaluate(COUNT_UNDRAWN)
    nb.run_cell(0)
    nb.wait_text(LEADER, "term 1")
    assert nb.page.evaluate("undrawn") == 0

    def places():
        top = nb.locator(".gk").bounding_box()["y"]
        boxes = [nb.locator(css).bounding_box() for css in (LEADER, SWITCH, "[data-do=write]", "[data-peer=a]")]
        return [(box["x"], box["y"] - top) for box in boxes]

    before = places()
    nb.run_cell(1)
    nb.wait_text(".gk-warning", "one more failure")
    nb.click("Play")
    nb.wait_text("[data-do=pause]", "Pause")
    assert places() == before


def test_a_second_click_on_back_to_now_hits_nothing_else(notebook):
    nb = led_dashboard(notebook, "cluster.clock.paused, cluster.clock.now", build=PAUSED)
    box = nb.locator(".gk-timeline").bounding_box()
    nb.page.mouse.click(x_of(box, 0.5), box["y"] + box["height"] - 8)
    wait_attribute(nb, ".gk", "data-state", "past")
    box = nb.locator("[data-do=live]").bounding_box()
    nb.page.mouse.click(box["x"] + 20, box["y"] + 10)
    nb.locator("[data-do=next-change]").wait_for()
    nb.page.mouse.down()
    nb.page.mouse.up()
    assert nb.locator(".gk-way-back:hover").bounding_box() == box
    nb.run_cell(1)
    assert nb.outputs()[1] == "(True, 2.5)"
