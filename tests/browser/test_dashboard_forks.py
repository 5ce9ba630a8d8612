"""Tests forking a run from the dashboard, and the keyboard focus of its controls, in JupyterLab.

The expected values follow from the scenario in ``CRASH``: 90 writes, and a kill of d at 6 s.
"""

import pytest

from tests.browser.dashboards import BUSY, from_menu, let_go, value, wait_attribute, x_of
from tests.browser.notebook import PANEL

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
    """Drag the time handle from the present back to about 3 s."""
    nb.locator(".gk-timeline").scroll_into_view_if_needed()
    box, mouse = nb.locator(".gk-timeline").bounding_box(), nb.page.mouse
    mouse.move(box["x"] + box["width"] - 10, box["y"] + box["height"] - 8)
    mouse.down()
    mouse.move(x_of(box, 0.28), box["y"] + box["height"] / 2, steps=4)
    mouse.up()
    nb.page.wait_for_function("() => Number(document.querySelector('.gk')?.dataset.now) < 5.9")


def wait_saved(nb, text):
    """Wait until the outputs that would be saved with the first cell contain this text."""
    outputs = f"JSON.stringify({PANEL}.content.widgets[0].model.outputs.toJSON())"
    nb.page.wait_for_function(f"text => {outputs}.includes(text)", arg=text)


def focused(nb):
    return nb.page.evaluate("document.activeElement.textContent")


def test_next_change_key_pauses_at_a_commit_and_focus_moves_to_play_when_a_focused_button_disappears(notebook):
    nb = notebook([CRASH], shared=True)
    nb.run_cell(0)
    nb.wait_text(".gk-leader", "term 2")  # the chart cannot rewind before its first update
    nb.locator(".gk-timeline").press("ArrowLeft")
    nb.locator("[data-do=live]").wait_for()  # unlike click(), press() does not wait for the button
    nb.locator("[data-do=live]").press("Enter")
    wait_attribute(nb, ".gk", "data-state", "paused")
    assert focused(nb) == "Play"
    nb.locator("[data-do=recover]").press("Enter")
    nb.wait_text(".gk-change", "^d was restarted$")
    assert focused(nb) == "Play"
    nb.locator("[data-do=write]").press("Enter")
    nb.page.keyboard.press("n")
    nb.wait_text(".gk-change", "^[+]1 is committed: index 91, term 2$")
    assert value(nb, ".gk", "data-state") == "paused"
    from_menu(nb, "Keep writing")
    nb.locator("[data-do=more]").press("Enter")
    assert focused(nb) == "Step"
    nb.page.keyboard.press("Escape")
    assert focused(nb) == "⋯"
    nb.click("Play")
    nb.locator(".gk-client[aria-label^='client at']").wait_for(state="attached")
    from_menu(nb, "Keep writing")
    nb.locator(".gk-client[hidden]").wait_for(state="attached")


def test_clicking_a_fault_in_the_chart_offers_to_fork_the_run_without_that_fault(notebook):
    nb = notebook([CRASH], shared=True)
    nb.run_cell(0)
    wait_attribute(nb, "[data-peer=d]", "data-role", "down")
    nb.locator(".gk-timeline").scroll_into_view_if_needed()
    box = nb.locator(".gk-timeline").bounding_box()
    x, y = x_of(box, 0.7), box["y"] + box["height"] - 28
    nb.page.mouse.move(x, y)
    nb.wait_text(".gk-timeline .gk-tip", "d down.* Click to")
    tip = nb.locator(".gk-timeline .gk-tip").bounding_box()
    assert tip["y"] + tip["height"] < y - 8
    nb.page.mouse.click(x, y)
    nb.click("Without this")
    nb.wait_text(".gk-origin", "without the kill of d at 6 s")
    assert value(nb, ".gk", "data-now") == "6.000000" and value(nb, "[data-peer=d]", "data-role") == "leader"
    nb.click("Back to the original")
    wait_attribute(nb, "[data-peer=d]", "data-role", "down")
    nb.locator(".gk-timeline").press("m")
    assert focused(nb) == "Without this"


SIX_EXPERIMENTS = """
from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard
cluster = Cluster(5, machine=Counter, seed=7, autopause=True, pace=100)
cluster.client(every=0.2)
await cluster.clock.advance(20)
experiments = [("cut", "a", "b"), ("kill", "d"), ("recover",), ("cut", "a", "b"), ("heal",), ("drift", "a", 1.1)]
for verb, *arguments in experiments:
    await cluster.clock.settle()
    getattr(cluster, verb)(*arguments)
await cluster.clock.settle()
run = cluster.timeline
kill = run.faults().query("verb == 'kill'").iloc[0]
print((kill.start + kill.end) / 2 / run.end)
Dashboard(cluster)
"""
# It prints the heading that the DataFrames of the original and of an equal fork call for.
EXPECTED_HEADING = """
from groupkit import fork
other = fork(run, without=kill)
await other.clock.advance(run.end - kill.time)
new, old = (one.entries().query("command != 'BLANK'")["committed"].count() for one in (other.timeline, run))
assert other.timeline.outages().empty
print(f"Without the kill of d: no outage instead of {run.outages().duration.sum():.1f} s; {new - old} more commits")
"""


def click_on_bar(nb, share, label):
    """Click the bar with this label, at this share of the time axis. Its lane depends on the other faults."""
    box = nb.locator(".gk-timeline").bounding_box()
    for height in range(28, 120, 10):
        point = x_of(box, share), box["y"] + box["height"] - height
        nb.page.mouse.move(*point)
        nb.page.evaluate("() => new Promise((done) => requestAnimationFrame(() => requestAnimationFrame(done)))")
        if label in nb.locator(".gk-timeline .gk-tip").text_content():
            return nb.page.mouse.click(*point)
    pytest.fail(f"no bar says {label!r}")


@pytest.mark.slow
def test_without_this_and_play_answer_the_question_and_a_cell_on_the_original_is_reported(notebook):
    nb = notebook([SIX_EXPERIMENTS, "cluster.kill('a', 'b', 'c')", EXPECTED_HEADING])
    nb.page.evaluate("() => localStorage.removeItem('groupkit.side')")
    nb.run_cell(0)
    nb.run_cell(2)
    share, expected = float(nb.outputs()[0].split()[0]), nb.outputs()[2]
    nb.click("Whole run")
    wait_attribute(nb, "[data-view=whole]", "aria-pressed", "true")
    click_on_bar(nb, share, "d down")
    nb.click("Without this")
    nb.wait_text(".gk-heading", "nothing to compare yet")
    nb.click("Play")
    nb.wait_text(".gk-change", "the recording ends here")
    nb.wait_text(".gk-heading strong", expected.replace(" ", r"\s"))

    nb.run_cell(1)
    nb.wait_text("[data-do=origin]", "The original changed, not this fork")
    nb.click("Back to the original")
    wait_attribute(nb, "[data-view=whole]", "aria-pressed", "true")


SLOW_ELECTIONS = """
from groupkit import Cluster, ConsensusConfig, Counter, fork
from groupkit_widgets import Dashboard
cluster = Cluster(3, machine=Counter, seed=7, autopause=True)
await cluster.clock.advance(4)
for _ in range(12):
    await cluster["a"].group.execute(Counter.Increment(1))
config = ConsensusConfig(election_timeout=5, heartbeat_interval=0.2, election_timeout_jitter=1)
Dashboard(fork(cluster.timeline, config=config))
"""


def test_banner_of_a_fork_names_a_changed_setting_and_keeps_its_warning_in_view(notebook):
    nb = notebook([SLOW_ELECTIONS], shared=True)
    nb.run_cell(0)
    nb.wait_text("[data-do=origin]", "^A fork with heartbeat_interval=0.2 and .*: recorded request times$")
    line = nb.locator("[data-do=origin]").bounding_box()
    warning = nb.locator("[data-do=origin] > span").last.bounding_box()
    assert warning["width"] > 100 and warning["x"] + warning["width"] <= line["x"] + line["width"] + 1


@pytest.mark.slow
def test_try_another_future_creates_a_fork_that_survives_a_reload_and_leaves_the_original_unchanged(notebook):
    cells = [CRASH, "unrelated = Cluster(3)", "print(cluster.timeline.digest() == digest)", BUSY]
    nb = notebook(cells, shared=True)
    nb.run_cell(0)
    nb.run_cell(1)
    wait_attribute(nb, "[data-peer=d]", "data-role", "down")
    drag_back(nb)
    nb.run_cell(3, wait=False)  # delays the fork until a menu is open in the past
    nb.wait_output(3, "busy")
    nb.locator("[data-do=fork]").press("Enter")
    nb.click_on("[data-peer=a]")
    nb.wait_text(".gk-menu", "This is the past")
    let_go(nb)
    nb.wait_text(".gk-origin", "A fork at .* s, without the later faults.* Calls from cells change the hidden original")
    nb.wait_text(".gk-change", "the fork waits")
    assert not nb.locator(".gk-menu").count()
    nb.run_cell(1)
    assert float(value(nb, ".gk", "data-now")) < 5.9
    nb.click_on("[data-peer=a]")
    nb.wait_text(".gk-change", "the recording ends here")
    assert value(nb, ".gk", "data-now") == "12.000000" and value(nb, "[data-peer=d]", "data-role") != "down"

    nb.reload()
    wait_attribute(nb, "[data-peer=a]", "data-role", "down")
    assert int(value(nb, ".gk-timeline", "data-original")) > 50
    nb.click("Back to the original")
    wait_attribute(nb, "[data-peer=d]", "data-role", "down")
    assert value(nb, "[data-peer=a]", "data-role") != "down"
    assert value(nb, ".gk-timeline", "data-original") == ""
    wait_saved(nb, "d: down")
    nb.click("Back to the fork")
    wait_saved(nb, "a: down")
    nb.locator(".gk-timeline").press("Home")
    wait_saved(nb, "5 peers at 0.00 s")
    nb.click("Back to now")
    nb.click("Back to the original")
    nb.locator("[data-do=close-fork]").wait_for()  # press() does not wait for the button to be visible
    nb.locator("[data-do=close-fork]").press("Enter")
    nb.locator(".gk-origin").wait_for(state="hidden")
    assert focused(nb) == "Play"
    nb.run_cell(2)
    assert nb.outputs()[2] == "True"
