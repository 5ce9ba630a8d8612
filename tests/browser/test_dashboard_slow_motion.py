"""The switch Slow motion in JupyterLab, and the parts of the dashboard that hold still."""

import pytest

from tests.browser.dashboards import BUILD, LEADER, led_dashboard, value, wait_attribute, x_of

pytestmark = pytest.mark.browser

SWITCH = "[data-do=slow-motion]"
PAUSED = BUILD.replace("await", "cluster.clock.pause()\nawait").replace(', show="feed"', "")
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


def test_the_switch_slows_a_write_of_a_cell_and_the_pace_stays(notebook):
    write = 'await cluster["d"].group.execute(Counter.Increment(3))\ncluster.clock.pace'
    nb = led_dashboard(notebook, write)
    assert value(nb, SWITCH, "aria-checked") == "false"
    nb.click_on(SWITCH)
    wait_attribute(nb, SWITCH, "aria-checked", "true")
    nb.run_cell(1, wait=False)
    nb.wait_text(".gk-speed", "160× slower")
    nb.wait_text(".gk-change", r"\+3 is committed")
    assert nb.locator("[data-do=pace]").input_value() == "1"
    nb.wait_output(1, "1.0")
    nb.wait_text(".gk-shared", r"its counter \(3 after 1 commit\)")


def test_the_sentences_are_seen_while_the_pointer_rests_on_the_killed_leader(notebook):
    nb = led_dashboard(notebook)
    nb.click_on(SWITCH)
    wait_attribute(nb, SWITCH, "aria-checked", "true")
    nb.locator("[data-peer=d]").hover()
    nb.wait_text(".gk-hint", "d: click to kill")
    nb.locator("[data-peer=d]").click()
    nb.wait_text(".gk-change", "No heartbeats come")
    assert nb.locator(".gk-change").evaluate("line => line.checkVisibility({ opacityProperty: true })")


def test_no_button_flashes_and_neither_buttons_nor_the_top_line_move(notebook):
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


def test_a_double_click_on_back_to_now_leaves_the_clock_paused(notebook):
    nb = led_dashboard(notebook, "cluster.clock.paused, cluster.clock.now", build=PAUSED)
    box = nb.locator(".gk-timeline").bounding_box()
    nb.page.mouse.click(x_of(box, 0.5), box["y"] + box["height"] - 8)
    wait_attribute(nb, ".gk", "data-state", "past")
    box = nb.locator("[data-do=live]").bounding_box()
    nb.page.mouse.click(box["x"] + 20, box["y"] + 10)
    nb.locator("[data-do=next-change]").wait_for()
    nb.page.mouse.down(click_count=2)
    nb.page.mouse.up(click_count=2)
    nb.run_cell(1)
    assert nb.outputs()[1] == "(True, 2.5)"
