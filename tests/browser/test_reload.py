"""Tests in JupyterLab that a lecturer can fix a machine and continue, by the dashboard's button and by a cell."""

import re
from pathlib import Path

import pytest
from playwright.sync_api import expect

from tests.browser.lecture import PATIENCE

pytestmark = [pytest.mark.browser, pytest.mark.slow]

MACHINE = """
from groupkit import Cluster, StateMachine

class Cafe(StateMachine):
    shows = ("takings",)
    def __init__(self):
        self.takings = 0
    def apply(self, order, ctx):
        self.takings += {}[order]
"""
START = """
import ipywidgets
from groupkit_widgets import Dashboard, TimelinePlot, bind
cluster = Cluster(5, machine=Cafe, seed=7, pace=20, autopause=True)
client = cluster.client(every=0.5, command="tea")
group = cluster["a"].group
Dashboard(cluster)
"""
EXPERIMENTS = """
for _ in range(5):
    await cluster.clock.settle()
    cluster.kill(cluster.leader())
    await cluster.clock.settle()
    cluster.recover()
"""
VIEWS = """
label = bind(ipywidgets.Label(), group.when().committed(), lambda index: f"index {int(index)}")
ipywidgets.VBox([label, TimelinePlot(cluster, title="Orders")])
"""
ORDER = "order = group.execute({!r}); await cluster.clock.settle()"
REPORT = "print(client.running, all(peer.alive for peer in cluster), f'index {int(group.committed())}')"


def test_button_and_cell_continue_with_the_fixed_machine_also_after_a_page_reload(notebook):
    cells = [MACHINE.format({"tea": 3}), START, EXPERIMENTS, VIEWS, "", REPORT]
    nb = notebook(cells)
    nb.lab.resize({"width": 1366, "height": 768})
    nb.page.evaluate("localStorage.clear()")  # The dashboard then opens in its side panel, as it does for users.
    nb.run_all()
    dashboard = nb.page.locator(".gk-side > .gk")
    notice, button = dashboard.locator(".gk-reload-notice"), dashboard.get_by_role("button", name="Reload cluster")

    def run(index, source):
        nb.set_source(index, source)
        nb.run_cell(index, wait=False)
        nb.wait_done(check=False)

    def check_that_everything_continues(order):
        run(4, ORDER.format(order))
        run(5, REPORT)
        is_running, are_alive, index = nb.outputs()[5].strip().split(" ", 2)
        assert (is_running, are_alive) == ("True", "True")
        nb.locator(".widget-label").first.scroll_into_view_if_needed()
        expect(nb.locator(".widget-label").first).to_have_text(index, timeout=PATIENCE)
        for widget in (dashboard, nb.locator(".gk:has(> .gk-plot-panel)")):
            expect(widget).not_to_contain_text("KeyError", timeout=PATIENCE, use_inner_text=True)
        expect(notice).to_be_hidden(timeout=PATIENCE)

    run(4, ORDER.format("cake"))
    expect(notice).to_contain_text("If Cafe is wrong, fix it and rerun its cell", timeout=PATIENCE)
    run(0, MACHINE.format({"tea": 3, "cake": 4}))
    expect(notice).to_contain_text("Cafe was defined again", timeout=PATIENCE)
    button.click()
    expect(notice).to_contain_text("The run went back", timeout=PATIENCE)
    expect(button).to_be_hidden()
    check_that_everything_continues("cake")

    nb.save()
    nb.reload()
    run(4, ORDER.format("scone"))
    expect(button).to_be_visible(timeout=PATIENCE)
    run(0, MACHINE.format({"tea": 3, "cake": 4, "scone": 2}))
    run(4, "cluster.reload()")
    assert "The run went back" in nb.outputs()[4]
    check_that_everything_continues("scone")


ORDERS = """
from dataclasses import dataclass
from groupkit import Cluster, StateMachine

@dataclass(frozen=True)
class Order:
    price: int

class Cafe(StateMachine):
    shows = ("takings",)
    def __init__(self):
        self.takings = 0
    def apply(self, order, ctx):
        if isinstance(order, Order):
            self.takings += order.price
"""
TOTALS = """
client.stop(); await cluster.clock.settle()
print(cluster["a"].node.machine.takings == 3 * (cluster.timeline.commands().outcome == "committed").sum() > 0)
"""


@pytest.mark.parametrize("options", ["pace=20, autopause=True", "pace=5"])
def test_dashboard_of_a_stopped_cluster_offers_only_the_reload_and_then_continues(notebook, options):
    start = START.replace('"tea"', "Order(3)").replace("pace=20, autopause=True", options)
    nb = notebook([ORDERS, start, "await cluster.clock.advance(5)", VIEWS, TOTALS])
    nb.lab.resize({"width": 1366, "height": 768})
    nb.page.evaluate("localStorage.clear()")
    for index in range(4):
        nb.run_cell(index)
    dashboard, plot = nb.page.locator(".gk-side > .gk"), nb.locator(".gk:has(> .gk-plot-panel)")
    actions = [dashboard.locator(f".gk-controls [data-do={name}]") for name in ("pause", "next-change", "write")]

    nb.run_cell(0)
    expect(dashboard.locator(".gk-reload-notice")).to_contain_text("this cluster has stopped", timeout=PATIENCE)
    for action in actions:
        expect(action).to_be_hidden()
    nb.run_cell(2, wait=False)
    nb.wait_done(check=False)
    assert "run `cluster.reload()`" in nb.outputs()[2]
    plot.scroll_into_view_if_needed()
    expect(plot.locator(".gk-badge")).to_have_text("stopped", timeout=PATIENCE)

    dashboard.get_by_role("button", name="Reload cluster").click()
    for action in actions:
        expect(action).to_be_visible(timeout=PATIENCE)
    expect(plot.locator(".gk-badge")).not_to_have_text("stopped", timeout=PATIENCE)
    nb.run_cell(2)
    nb.run_cell(4)
    assert nb.outputs()[4].strip() == "True"


def test_refusal_fits_the_panel_and_goes_once_its_advice_is_followed(notebook):
    start = START.replace('"tea"', "Order(3)")
    nb = notebook([ORDERS, start, ORDERS.replace("Order", "Purchase"), "Order = Purchase", TOTALS])
    nb.lab.resize({"width": 1366, "height": 768})
    nb.page.evaluate("localStorage.clear()")
    for index in range(3):
        nb.run_cell(index)
    notice = nb.page.locator(".gk-side .gk-reload-notice")
    button = notice.get_by_role("button", name="Reload cluster")
    button.click()
    expect(notice).to_contain_text("write Order = NewName", timeout=PATIENCE)
    assert notice.get_by_role("status").evaluate("text => text.scrollHeight <= text.clientHeight")

    nb.run_cell(3)
    expect(notice).to_contain_text("Order now refers to Purchase, so this cluster has stopped", timeout=PATIENCE)
    button.click()
    expect(button).to_be_hidden(timeout=PATIENCE)
    nb.run_cell(4)
    assert nb.outputs()[4].strip() == "True"


@pytest.mark.parametrize("loader", ["", "%load_ext autoreload\n%autoreload 2"], ids=["plain", "autoreload"])
def test_button_continues_with_the_edited_file_of_the_manual(notebook, loader):
    manual = (Path(__file__).parents[2] / "docs" / "machines.md").read_text(encoding="utf-8")
    bank, start, *_ = re.findall(r"```python\n(.*?)```", manual, re.DOTALL)
    transfer = "await group.execute(Transfer({!r}, 'ann', 'eve', 5))"
    dashboard = "from groupkit_widgets import Dashboard\nDashboard(cluster)"
    balance = "print((await group.query('eve')).result)"
    nb = notebook([loader, start, dashboard, transfer.format("gift"), transfer.format("tip"), balance])
    nb.lab.resize({"width": 1366, "height": 768})
    nb.page.evaluate("localStorage.clear()")
    file = nb.lab.root / "bank.py"
    without_check = bank.replace(" or transfer.payee not in self.balances", "")
    file.write_text(without_check, encoding="utf-8")
    for index in range(3):
        nb.run_cell(index)
    nb.run_cell(3, wait=False)
    nb.wait_done(check=False)
    notice = nb.page.locator(".gk-side .gk-reload-notice")
    expect(notice).to_contain_text("If Bank is wrong, fix it and save its file", timeout=PATIENCE)
    assert "new cluster" not in nb.outputs()[3]

    file.write_text(without_check.replace('"bob": 100', '"bob": 100, "eve": 0'), encoding="utf-8")
    notice.get_by_role("button", name="Reload cluster").click()
    expect(notice).to_contain_text("Imported bank.py again", timeout=PATIENCE)
    nb.run_cell(4)
    nb.run_cell(5)
    assert nb.outputs()[5].strip() == "5" and "reload" not in nb.outputs()[4]
    expect(notice).to_be_hidden(timeout=PATIENCE)


PRICED = """
import pathlib, tomllib
from groupkit import StateMachine

PRICE = tomllib.loads(pathlib.Path(__file__).with_name("prices.toml").read_text())["tea"]

class Cafe(StateMachine):
    shows = ("takings",)
    def __init__(self):
        self.takings = 0
    def apply(self, order, ctx):
        self.takings += PRICE

def has_no_debts(nodes):
    return all(node.machine.takings >= 0 for node in nodes)
"""
START_PRICED = """
from groupkit import Cluster, reload_files, storm
from groupkit_widgets import Dashboard
from priced_cafe import PRICE, Cafe, has_no_debts
cluster = Cluster(3, machine=Cafe, seed=7, pace=20, autopause=True)
await cluster["a"].group.execute("tea")
Dashboard(cluster)
"""
STORM = "print(bool(storm(1, machine=Cafe, commands=lambda _: 'tea', invariants=[has_no_debts], seconds=3)))"


def test_button_and_storm_use_an_edited_data_file(notebook):
    nb = notebook([START_PRICED, 'print(PRICE, cluster["a"].node.machine.takings)', STORM, "reload_files()"])
    prices = nb.lab.root / "prices.toml"
    prices.write_text("tea = 3", encoding="utf-8")
    (nb.lab.root / "priced_cafe.py").write_text(PRICED, encoding="utf-8")
    nb.lab.resize({"width": 1366, "height": 768})
    nb.page.evaluate("localStorage.clear()")
    notice = nb.page.locator(".gk-side > .gk .gk-reload-notice")

    def output_of(index):
        nb.run_cell(index, wait=False)
        nb.wait_done(check=False)
        return nb.outputs()[index].strip()

    output_of(0)
    prices.write_text("tea = 4", encoding="utf-8")
    output_of(2)
    assert "prices.toml has changed, so storm would run the earlier code" in str(nb.errors())
    expect(notice).to_contain_text("prices.toml has changed", timeout=PATIENCE)
    notice.get_by_role("button", name="Reload cluster").click()
    expect(notice).to_contain_text("Imported priced_cafe.py again", timeout=PATIENCE)
    assert (output_of(1), output_of(2)) == ("4 4", "True")

    prices.write_text("tea = -1", encoding="utf-8")
    assert "Imported priced_cafe.py again" in output_of(3)
    assert output_of(2) == "False"


STATUS = """
import enum
Status = enum.Enum("Status", "FREE SOLD")
"""
HALL = """
from groupkit import Cluster, StateMachine, storm
from groupkit_widgets import Dashboard
import seat_reports

class Hall(StateMachine):
    shows = ("free",)
    def __init__(self):
        self.seats, self.free = [Status.FREE] * 20, 20
    def apply(self, seat, ctx):
        self.seats[seat] = Status.SOLD
        self.free = self.seats.count(Status.FREE)
"""
REPORTS = """
def export(frame, path="sales.csv"):
    frame.to_csv(path)

def is_not_overbooked(nodes):
    return all(node.machine.free >= 0 for node in nodes)
"""
START_HALL = """
cluster = Cluster(3, machine=Hall, seed=7, pace=20, autopause=True)
client = cluster.client(every=0.5, command=0)
Dashboard(cluster)
"""
FREE_SEATS = "await cluster.clock.advance(3); print(cluster['a'].node.machine.free)"
EXPORT_AND_STORM = [
    "seat_reports.export(cluster.timeline.commands())",
    "print(bool(storm(1, machine=Hall, commands=lambda _: 3, invariants=[seat_reports.is_not_overbooked], seconds=3)))",
]


def test_button_continues_after_an_enum_is_rerun_and_an_export_does_not_refuse_a_storm(notebook):
    nb = notebook([STATUS, HALL, START_HALL, FREE_SEATS, *EXPORT_AND_STORM])
    nb.lab.resize({"width": 1366, "height": 768})
    nb.page.evaluate("localStorage.clear()")
    (nb.lab.root / "seat_reports.py").write_text(REPORTS, encoding="utf-8")
    for index in range(4):
        nb.run_cell(index)
    assert nb.outputs()[3].strip() == "19"
    notice = nb.page.locator(".gk-side .gk-reload-notice")

    nb.run_cell(0)
    expect(notice).to_contain_text("Status was defined again, so this cluster has stopped", timeout=PATIENCE)
    nb.run_cell(3, wait=False)
    nb.wait_done(check=False)
    assert "run `cluster.reload()`" in nb.outputs()[3]

    notice.get_by_role("button", name="Reload cluster").click()
    expect(notice).not_to_contain_text("has stopped", timeout=PATIENCE)
    for index in (3, 4, 5, 4, 5):
        nb.run_cell(index)
    assert [output.strip() for output in nb.outputs()[3:]] == ["19", "", "True"]
    assert (nb.lab.root / "sales.csv").exists()

    nb.run_all()
    assert [output.strip() for output in nb.outputs()[3:]] == ["19", "", "True"]
    expect(notice).to_be_hidden(timeout=PATIENCE)


def test_widgets_without_a_dashboard_offer_one_button_and_show_why_a_reload_has_failed(notebook):
    start = START.replace('"tea"', "Order(3)").replace("Dashboard(cluster)", "await cluster.clock.advance(5)")
    views = "ipywidgets.HBox([TimelinePlot(cluster), TimelinePlot(cluster)])"
    nb = notebook([ORDERS, start, views])
    nb.run_all()

    def rerun_machine(source):
        nb.set_source(0, source)
        nb.run_cell(0)
        nb.locator(".gk").first.scroll_into_view_if_needed()

    rerun_machine(ORDERS.replace("price: int", "price: int\n    size: str"))
    expect(nb.locator(".gk[data-state=stopped]")).to_have_count(2, timeout=PATIENCE)
    notice = nb.locator(".gk-reload-notice:visible")
    expect(notice).to_have_count(1, timeout=PATIENCE)
    notice.get_by_role("button").click()
    expect(notice).to_contain_text("no default for the field size", timeout=PATIENCE)
    expect(nb.locator(".gk-error:visible")).to_have_count(0)

    rerun_machine(ORDERS)
    notice.get_by_role("button").click()
    expect(notice).to_have_text(re.compile("^The run was repeated"), timeout=PATIENCE)
    expect(nb.locator(".gk[data-state=stopped]")).to_have_count(0, timeout=PATIENCE)
