"""Tests in JupyterLab that widgets show users' text and events accurately, and do not misinterpret input."""

import pytest
from playwright.sync_api import expect

from tests.browser.dashboards import led_dashboard, open_drawer, paused_dashboard, wait_attribute
from tests.browser.notebook import PANEL
from tests.browser.sent_actions import ANSWERED, DRAWN, LISTEN, actions_sent

pytestmark = pytest.mark.browser

DEBT = "owes $50 but may owe at most $0"
DOLLARS = f"""
import ipywidgets
from groupkit import Cluster, Node
from groupkit_widgets import Dashboard, Feed, Replay, Stepper
class Shop(Node):
    shows = ("debt",)
    def on_start(self):
        self.debt = {DEBT!r}
        print(self.debt)
cluster = Cluster(2, node=Shop)
await cluster.clock.advance(1)
cluster.clock.pause()
display(ipywidgets.HTML("<p class='formula'>$x$</p>"))
display(Dashboard(cluster, show="feed"), Feed(cluster), Replay(cluster.timeline), Stepper(Shop, peers=2))
"""
WRITES = """
from groupkit import Cluster, Register
from groupkit_widgets import Dashboard
cluster = Cluster(3, machine=Register, seed=7)
cluster.clock.pause()
await cluster.clock.advance(4)
for n in (1, 2, 3, 1): cluster["a"].group.execute(Register.Write({"x": n}))
Dashboard(cluster, show="feed")
"""


def test_dollar_signs_in_widgets_are_not_typeset_as_a_formula(notebook):
    nb = notebook([DOLLARS], shared=True)
    nb.run_cell(0)
    expect(nb.locator(".gk")).to_have_count(4, timeout=60_000)
    for widget in nb.locator(".gk").all():
        widget.scroll_into_view_if_needed()
        expect(widget).to_contain_text(DEBT)
    nb.page.evaluate(f"() => {PANEL}.content.rendermime.latexTypesetter.typeset({PANEL}.node)")
    nb.locator(".formula mjx-container").wait_for(state="attached")
    assert nb.locator(".gk mjx-container").count() == 0


def test_dashboard_event_list_keeps_full_commands_repeated_lines_and_its_filter_when_a_peer_is_added(notebook):
    nb = led_dashboard(notebook, "cluster.freeze('a')\ncluster.add_peer()", build=WRITES)
    nb.locator("[aria-label='Filter by peer']").select_option("a")
    nb.run_cell(1)
    nb.wait_text(".gk-what", "a was frozen")
    writes = [f"a receives ={{'x': {n}}} from a client" for n in (1, 3, 2, 1)]
    assert nb.locator(".gk-what").all_text_contents()[:5] == ["a was frozen", *writes]


def test_cause_of_an_outage_stays_visible_when_the_logs_tab_is_selected(notebook):
    nb = paused_dashboard(notebook, "cluster.kill(cluster.leader())\nawait cluster.clock.advance(9)")
    nb.run_cell(1)
    nb.click_on("[data-panel=timeline]")
    nb.wait_text(".gk-heading strong", "^Leader . killed: .+ elected after")
    assert not nb.locator(".gk-cause").is_visible()
    nb.click_on("[data-panel=logs]")
    nb.wait_text(".gk-cause", "^Outage of .*: the leader . was killed$")
    expect(nb.locator(".gk-cause")).to_be_in_viewport(ratio=0.9)


def test_empty_or_negative_latency_field_is_reset_and_sends_no_request(notebook):
    nb = paused_dashboard(notebook)
    open_drawer(nb)
    nb.page.evaluate(LISTEN)
    for name, text, before in (("low", "", "10"), ("high", "", "15"), ("high", "-3", "15")):
        field = nb.locator(f"[data-do=latency-{name}]")
        field.fill(text)
        field.press("Tab")
        assert actions_sent(nb.page) == "" and field.input_value() == before


def test_dashboard_reloads_its_run_when_displayed_again_after_its_output_was_cleared(notebook):
    nb = led_dashboard(notebook, "board", build=WRITES.replace("\nDashboard(", "\nboard = Dashboard(") + "board")
    nb.command("notebook:clear-all-cell-outputs")
    nb.page.evaluate("() => new Promise((done) => setTimeout(done, 2500))")  # this timer ends after the page's own
    nb.run_cell(1)
    nb.wait_text(".gk-what", "a receives")
    nb.click_on("[data-peer=b]")
    wait_attribute(nb, "[data-peer=b]", "data-role", "down")


def test_stepper_ends_at_the_last_of_several_quickly_selected_steps(notebook):
    build = "from groupkit_widgets import Stepper\ns = Stepper(timers=2)\nfor _ in range(7): s.take(s.choices[0])\ns"
    nb = notebook([build], shared=True)
    nb.run_cell(0)
    wait_attribute(nb, ".gk-stepper", "data-place", 7)
    three_up = "(list) => [6, 5, 4].map((at) => (list.selectedIndex = at) && list.dispatchEvent(new Event('change')))"
    nb.locator(".gk-stepper select").evaluate(three_up)
    nb.page.evaluate(ANSWERED)
    nb.page.evaluate(DRAWN)
    wait_attribute(nb, ".gk-stepper", "data-place", 4)
