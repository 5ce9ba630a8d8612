"""Tests zooming the dashboard's chart with the mouse and keyboard in JupyterLab.

The expected times follow from the scenario: a run of 600 s in which the leader is killed at 100 s and at 300 s.
"""

import pytest

from tests.browser.dashboards import BUILD, led_dashboard, value, wait_attribute, x_of

pytestmark = pytest.mark.browser

CHART = ".gk-timeline"
PAUSED = BUILD.replace('Dashboard(cluster, show="feed")', 'cluster.clock.pause()\nDashboard(cluster, show="timeline")')
LONG = """
cluster.client(every=0.5)
for time in (100, 300):
    await cluster.clock.advance(time - cluster.clock.now)
    cluster.kill(cluster.leader())
await cluster.clock.advance(300)
"""


def numbers(nb, name):
    return [float(number) for number in value(nb, CHART, f"data-{name}").split()]


def wait_window(nb, low, high):
    wait_attribute(nb, CHART, "data-window", f"{low:.3f} {high:.3f}")


def wait_shown(nb, low, high):
    script = "([low, high]) => (now => low < now && now < high)(document.querySelector('.gk').dataset.now)"
    nb.page.wait_for_function(script, arg=[low, high])


def wait_close_up(nb, time):
    nb.wait_text(".gk-close-up", "^8 min ago Leader . killed: .+ elected after")
    low, high = numbers(nb, "window")
    assert low < time and time + 2 < high < time + 10


def test_chart_of_the_whole_run_ends_at_the_present_and_zoom_lasts_until_dismissed_or_the_cluster_changes(notebook):
    nb = led_dashboard(notebook, LONG, "cluster.recover()", build=PAUSED)
    nb.wait_text(".gk-heading strong", "^. elected in term 1")
    nb.run_cell(1)
    for is_opened_late in (False, True):
        if is_opened_late:  # This page gets only the end of the run and an outline of the rest, as after a reload.
            nb.set_source(0, 'Dashboard(cluster, show="timeline")')
            nb.run_cell(0)
        wait_attribute(nb, ".gk", "data-now", "600.000000")
        nb.click("Whole run")
        wait_window(nb, 0, 600)
    nb.wait_text(".gk-heading strong", r"2 outages, .* s in all$")
    assert value(nb, CHART, "aria-description").count("outage") == 2
    chart, mouse = nb.locator(CHART), nb.page.mouse
    chart.scroll_into_view_if_needed()

    acts = [lambda: nb.click("Back to now"), lambda: nb.click("Whole run"), lambda: nb.run_cell(2)]
    for act in acts:
        nb.click("Zoom")
        wait_close_up(nb, 100)
        assert value(nb, ".gk", "data-state") == "paused", "the ring stays in the present"
        act()
        wait_window(nb, 0, 600)

    chart.scroll_into_view_if_needed()
    box = chart.bounding_box()
    mouse.click(x_of(box, 101 / 600), box["y"] + numbers(nb, "lane")[0] + 5)  # on the first band
    nb.wait_text(".gk-card-cause", "^The leader . was killed")
    wait_shown(nb, 100, 103)
    nb.click_on("[data-do=zoom-card]")
    wait_close_up(nb, 100)
    chart.press("Escape")
    wait_window(nb, 0, 600)

    box = chart.bounding_box()
    mouse.move(box["x"] + box["width"] - 15, box["y"] + box["height"] - 8)  # the handle
    mouse.down()
    mouse.move(x_of(box, 2 / 3), box["y"] + 30, steps=3)
    wait_shown(nb, 395, 405)
    assert value(nb, f"{CHART} .gk-tip", "data-open") == "no", "the tooltip would cover the line"
    mouse.up()
    chart.press("PageUp")
    wait_shown(nb, 300, 303)
    nb.wait_text(".gk-health[data-level=stopped]", "No leader")
    chart.press("+")
    nb.wait_text(".gk-close-up", "^5 min ago .*elected")  # the age of the crash at 300 s
    assert int(numbers(nb, "window")[0]) == 152
    chart.press("End")
    wait_window(nb, 0, 600)
    wait_attribute(nb, ".gk", "data-state", "paused")
