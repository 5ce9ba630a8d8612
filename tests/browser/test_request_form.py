"""Tests the form behind *Write* and *Read* in JupyterLab, and the *Heal* button."""

import pytest
from playwright.sync_api import expect

from tests.browser.dashboards import choose, copied, toggle_full_screen, wait_attribute
from tests.widgets.dashboard.copies import calls_in

pytestmark = pytest.mark.browser

SEATS = """
from dataclasses import dataclass
from groupkit import Cluster, StateMachine
from groupkit_widgets import Dashboard

@dataclass(frozen=True)
class Book:
    seat: int
    who: str

class Seats(StateMachine):
    commands = Book
    def __init__(self): self.seats = {}
    def apply(self, book, ctx): return self.seats.setdefault(book.seat, book.who)
    def query(self, seat): return self.seats.get(seat)

cluster = Cluster(5, machine=Seats, seed=7, autopause=True)
await cluster.clock.advance(5)
cluster.partition({"b"})
cluster.kill("e")
Dashboard(cluster)
"""
LINES = ".gk-form-lines"


def test_viewer_types_a_write_and_a_stale_read_and_heals_the_partition_in_full_screen(notebook):
    nb = notebook([SEATS], shared=True)
    nb.run_cell(0)
    keyboard = nb.page.keyboard
    toggle_full_screen(nb)

    nb.click_on("[data-do=write]")
    expect(nb.locator("[name=seat]")).to_be_focused()
    keyboard.type("one")
    keyboard.press("Tab")
    keyboard.type("<b>Ann M.\n")  # Outside the form, "n", " " and "." are shortcuts.
    nb.wait_text(LINES, "Not sent: seat must be a whole number, not 'one'")
    expect(nb.locator("[name=seat]")).to_be_focused()
    keyboard.type("1\n")
    nb.wait_text(LINES, r"at d → '<b>Ann M\.' \(index 1\)")

    nb.locator("[data-peer=b]").click(button="right")
    choose(nb, "Weak read")
    expect(nb.locator("[name=seat]")).to_be_focused()
    keyboard.type("1\n")
    nb.wait_text(LINES, "weak read 1 at b → None")
    assert nb.locator(".gk").evaluate("root => root.scrollHeight - root.clientHeight") == 0

    nb.click_on("[data-do=heal]")
    wait_attribute(nb, "[data-peer=b]", "data-committed", "1")
    expect(nb.locator("[data-peer=e]")).to_have_attribute("data-role", "down")
    assert calls_in(copied(nb)) == [
        "again.partition(['b'])",
        "again.kill('e')",
        "again['d'].group.execute(Book(seat=1, who='<b>Ann M.'))",
        "again['b'].group.query(1, 'weak')",
        "again.heal()",
    ]
    toggle_full_screen(nb)


STORE = """
from groupkit import Cluster, KeyValue
from groupkit_widgets import Dashboard

cluster = Cluster(3, machine=KeyValue, seed=7, autopause=True)
await cluster.clock.advance(5)
await cluster["a"].group.execute_many([KeyValue.Put(f"key {number}", number) for number in range(40)])
Dashboard(cluster)
"""
PHONE_WRITES = "[one.input[2] for one in cluster.history() if one.input[:2] == ('put', 'phone')]"


def test_form_sends_the_typed_text_once_and_shows_long_results_and_refusals(notebook):
    nb = notebook([STORE, "cluster.kill('a', 'b', 'c')\n" + PHONE_WRITES], shared=True)
    nb.run_cell(0)
    nb.click_on("[data-do=more]")
    nb.click("Type a request…")
    nb.locator("[name=key]").fill("phone")
    nb.locator("[name=value]").fill("+4912345")
    nb.locator("[data-do=send]").dblclick()
    nb.wait_text(LINES, r"committed \(index 41\)")

    nb.locator("[data-do=mode]").select_option("strong")
    nb.locator("[data-do=kind]").select_option(label="Items")
    nb.click_on("[data-do=send]")
    nb.wait_text(LINES, "'key 0': 0, .*…")
    nb.click_on("[data-do=show-all]")
    nb.wait_text(LINES, r"'key 39': 39, 'phone': '\+4912345'}")
    nb.click("Show less")
    expect(nb.locator(LINES)).not_to_contain_text("key 39")

    nb.run_cell(1)
    assert nb.outputs()[1] == "['+4912345']"
    nb.click_on("[data-do=send]")
    nb.wait_text(LINES, "Not sent: every peer is down: restart one first")
