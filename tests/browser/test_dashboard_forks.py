"""Try another future, by mouse, in a real JupyterLab."""

import pytest

from tests.browser.dashboards import value, wait_attribute

pytestmark = pytest.mark.browser

CRASH = """
from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard
cluster = Cluster(5, machine=Counter, seed=7)
cluster.clock.pause()
cluster.at(6, "kill", "d")
await cluster.clock.advance(3)
for _ in range(90):
    cluster["b"].group.feed(Counter.Increment(1))
    await cluster.clock.advance(0.1)
digest = cluster.timeline.digest()
Dashboard(cluster, show="timeline")
"""


def drag_back(nb):
    """From about 10 s to about 5 s."""
    nb.locator(".gk-timeline").scroll_into_view_if_needed()
    box, mouse = nb.locator(".gk-timeline").bounding_box(), nb.page.mouse
    mouse.move(box["x"] + box["width"] * 0.5, box["y"] + box["height"] / 2)
    mouse.down()
    wait_attribute(nb, ".gk", "data-state", "past")
    mouse.move(box["x"] + box["width"] * 0.28, box["y"] + box["height"] / 2, steps=4)
    mouse.up()
    nb.page.wait_for_function("() => Number(document.querySelector('.gk')?.dataset.now) < 5.9")


def test_drag_try_another_future_and_come_back(notebook):
    nb = notebook([CRASH, "unrelated = Cluster(3)", "print(cluster.timeline.digest() == digest)"], shared=True)
    nb.run_cell(0)
    nb.run_cell(1)
    wait_attribute(nb, "[data-peer=d]", "data-role", "down")
    drag_back(nb)
    nb.click("Try another future")
    nb.wait_text(".gk-origin", "A fork at .* s, without the later faults")
    nb.page.wait_for_function("() => Number(document.querySelector('.gk')?.dataset.now) > 6.1")
    assert value(nb, "[data-peer=d]", "data-role") != "down"
    nb.run_cell(1)
    nb.click_on("[data-peer=a]")
    wait_attribute(nb, "[data-peer=a]", "data-role", "down")

    nb.reload()
    wait_attribute(nb, "[data-peer=a]", "data-role", "down")
    assert int(value(nb, ".gk-timeline", "data-original")) > 50
    nb.click("Back to the original")
    wait_attribute(nb, "[data-peer=d]", "data-role", "down")
    assert value(nb, "[data-peer=a]", "data-role") != "down"
    assert value(nb, ".gk-timeline", "data-original") == "" and not nb.locator(".gk-origin").is_visible()
    nb.run_cell(2)
    assert nb.outputs()[2] == "True"
