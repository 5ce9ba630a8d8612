"""Tests the side panel in JupyterLab: where dashboards appear, keyboard handling, and reopening a saved notebook."""

import pytest

from tests.browser.dashboards import BUILD, LEADER, PLOTS, from_menu, paused, value, wait_attribute
from tests.browser.notebook import PANEL

pytestmark = pytest.mark.browser

PICTURES = paused(BUILD).replace('"feed"', '"logs"').replace("import Dashboard", "import Dashboard, Logs, Replay")
# The location and state of each dashboard, such as "side live".
PLACES = """() => [...document.querySelectorAll(".gk")].map((one) =>
  `${one.closest(".gk-side") ? "side" : "cell"} ${one.dataset.state}`).join(", ")"""
COUNTING = "n = globals().get('n', 0) + 1; n"


def wait_for_placement(nb, *places):
    nb.page.wait_for_function(f"wanted => ({PLACES})() === wanted", arg=", ".join(places))


def first_visit(notebook, *cells, build=BUILD):
    """Open a notebook without a stored side panel preference, and show its dashboard."""
    nb = notebook([build, *cells], shared=True)
    nb.page.evaluate("() => localStorage.removeItem('groupkit.side')")
    nb.run_cell(0)
    nb.wait_text(LEADER, "term 1")
    return nb


def active_cell(nb):
    return nb.page.evaluate(f"() => {PANEL}.content.activeCellIndex")


def test_side_panel_can_be_resized_holds_the_newest_dashboard_and_closes_with_its_cluster(notebook):
    nb = first_visit(notebook, "Dashboard(cluster, show='ring')", "await cluster.close()", build=paused(PLOTS))
    wait_for_placement(nb, "side paused")
    nb.run_cell(0)
    wait_for_placement(nb, "side paused")

    side, edge = nb.page.locator(".gk-side"), nb.page.locator(".gk-edge")
    before = side.bounding_box()
    nb.page.mouse.move(before["x"] + 3, before["y"] + 100)
    nb.page.mouse.down()
    nb.page.mouse.move(before["x"] - 57, before["y"] + 100, steps=3)
    nb.page.mouse.up()
    assert side.bounding_box()["width"] == pytest.approx(before["width"] + 60, abs=5)
    edge.press("ArrowRight")
    assert side.bounding_box()["width"] < before["width"] + 55
    edge.dblclick()
    assert side.bounding_box()["width"] == before["width"]

    from_menu(nb, "Show in its cell")
    wait_for_placement(nb, "cell paused")
    nb.run_cell(0)
    wait_for_placement(nb, "cell paused")
    nb.click_on("[data-do=to-side]")
    wait_for_placement(nb, "side paused")

    nb.run_cell(1)  # the newest dashboard takes the panel, and the other one is reduced to a button
    wait_for_placement(nb, "side paused")
    nb.click_on("[data-do=to-side] >> visible=true")
    nb.locator(".gk-logs-panel").first.wait_for()

    nb.command("notebook:toggle-virtual-scrollbar")
    minimap = nb.page.locator(".jp-WindowedPanel-scrollbar").bounding_box()
    assert minimap["x"] + minimap["width"] == pytest.approx(side.bounding_box()["x"], abs=2)
    nb.command("notebook:toggle-virtual-scrollbar")

    size = nb.page.viewport_size
    try:
        nb.lab.resize({"width": 900, "height": 700})  # with the file browser, 572 pixels are left
        wait_for_placement(nb, "cell paused", "cell paused")
    finally:
        nb.lab.resize(size)
    wait_for_placement(nb, "side paused")

    nb.run_cell(2)
    wait_for_placement(nb, "cell ended")
    assert nb.locator(".gk-badge").first.inner_text() == "ended: the cluster was closed"


def test_notebook_shortcuts_reach_the_selected_cell_after_a_click_in_a_widget(notebook):
    others = "display(Logs(cluster), Replay(cluster.timeline))"
    nb = first_visit(notebook, others, COUNTING, "cluster.clock.resume()", build=PICTURES)
    nb.run_cell(1)
    nb.page.wait_for_function(  # a picture has its size once it was in view
        "() => { const e = document.querySelector('.jp-Cell .gk-logs'); e?.scrollIntoView(); return e?.clientHeight; }"
    )
    spots = [".gk-side .gk-ring", ".gk-side [data-panel=logs]", ".jp-Cell .gk-logs", ".jp-Cell .gk-replay .gk-ring"]
    for number, spot in enumerate(spots, 1):
        nb.run_cell(2)
        nb.page.locator(".jp-Cell").nth(2).locator(".jp-InputPrompt").click()
        nb.page.locator(spot).first.click(position={"x": 4, "y": 4})
        assert active_cell(nb) == 2, f"a click on {spot} selects no other cell"
        nb.page.keyboard.press("Shift+Enter")
        nb.wait_output(2, f"^{2 * number}$")
        assert active_cell(nb) == 3
        nb.page.locator(spot).first.click(position={"x": 4, "y": 4})
        nb.page.keyboard.press("Escape")
        assert nb.page.evaluate("() => document.activeElement.matches('.jp-Cell.jp-mod-active')")

    nb.page.locator(spots[0]).first.click(position={"x": 4, "y": 4})
    with nb.page.expect_request(lambda request: request.method == "PUT" and "/api/contents/" in request.url):
        nb.page.keyboard.press("ControlOrMeta+s")
    assert nb.page.evaluate("() => Boolean(document.activeElement.closest('.gk'))"), "saving does not move the focus"

    # Space pauses, unless the focus was moved with Tab.
    state = lambda wanted: nb.page.locator(f".gk-side .gk[data-state={wanted}]").wait_for()  # noqa: E731
    nb.run_cell(3)
    state("live")
    follower = nb.locator("button[data-role=follower]").first.get_attribute("data-peer")
    peer = f"button[data-peer={follower}]"
    nb.click_on(peer)
    wait_attribute(nb, peer, "data-role", "down")
    nb.page.keyboard.press("Space")
    state("paused")
    assert value(nb, peer, "data-role") == "down"
    nb.locator(peer).click(button="right")
    nb.click("Select for partition")
    nb.page.keyboard.press("Escape")  # or the next keys would pick, too
    nb.page.keyboard.press("Space")
    state("live")
    nb.locator("button.gk-peer").first.focus()
    while nb.page.evaluate("() => document.activeElement.dataset.peer") != follower:
        nb.page.keyboard.press("Tab")
    nb.page.keyboard.press("Space")
    wait_attribute(nb, peer, "data-role", "follower")


def test_reopened_notebook_without_its_kernel_shows_a_static_image_of_each_widget(notebook, lab):
    box = "import ipywidgets; ipywidgets.HBox([Logs(cluster)])"
    nb = first_visit(notebook, box, "Replay(cluster.timeline)", "cluster.kill('a')", build=PICTURES)
    nb.run_cell(1)
    nb.locator(".gk-logs[data-last]").last.wait_for()
    for cell in (2, 3):
        nb.run_cell(cell)
    nb.save()
    lab.shut()
    nb = lab.open(nb.name)
    pictures = nb.page.locator("[data-gk-still] img")
    for number in range(3):
        pictures.nth(number).wait_for()
        assert pictures.nth(number).evaluate("image => image.naturalWidth") > 300
    nb.page.get_by_text("use Run All Above to start again, and run this cell.").first.wait_for()
    assert "a: down" in nb.saved().cells[0].outputs[1].data["text/plain"], "as it was after the last cell"
    assert not nb.page.get_by_text("Error displaying widget").locator("visible=true").count()
    nb.run_cell(0)
    nb.wait_text(LEADER, "term 1")
    pictures.first.wait_for(state="hidden")


def test_each_notebook_has_its_own_side_panel(notebook):
    first_visit(notebook)
    second = notebook([BUILD])
    second.page.evaluate("() => localStorage.removeItem('groupkit.side')")
    second.run_cell(0)
    second.page.locator(".gk-side .gk[data-state=live] >> visible=true").wait_for()
    assert second.page.locator(".gk-side .gk").count() == 2


def test_side_panel_names_its_cluster_when_there_are_several(notebook):
    nb = first_visit(notebook, "shop = Cluster(3, seed=1)\nDashboard(shop)", "shop.add_peer();")
    assert not nb.page.locator(".gk-cluster-name").is_visible()
    nb.run_cell(1)
    nb.page.locator(".gk-side .gk-cluster-name", has_text="shop: 3 peers, seed 1").wait_for()
    nb.run_cell(2)
    nb.page.locator(".gk-side .gk-cluster-name", has_text="shop: 4 peers, seed 1").wait_for()
