"""Tests that widgets are restored after a page reload. A reload takes seconds, so one notebook covers all cases."""

import pytest

from tests.browser.dashboards import BUILD, PLOTS, SLOW, WAIT

pytestmark = [pytest.mark.browser, pytest.mark.slow]

SHOW = 'Dashboard(cluster, show="feed")'
CELLS = [
    BUILD.replace(SHOW, f"{SLOW}\n{SHOW}").replace("cluster", "paused"),
    BUILD.replace("cluster", "faulty").replace("seed=7", "seed=7, pace=float('inf')"),
    BUILD.replace("cluster", "ended"),
    "from groupkit_widgets import Replay\nawait ended.close()\nReplay(ended.timeline)",
    PLOTS,
    WAIT,
    "paused.clock.paused, str(await cluster.when().leader_elected())",
]
PAUSED, FAULTY, ENDED, REPLAY, LIVE, WAITING, LAST = range(7)


def shown(nb, number, css=".gk[data-term='1']"):
    """Wait for `css` in one cell, and scroll to it, because a widget is not updated while it is out of view."""
    cell = nb.page.locator(f".jp-Cell[data-windowed-list-index='{number}']")  # Earlier cells may be attached later.
    nb.page.wait_for_function(
        "([cell, css]) => { cell.scrollIntoView({ block: 'end' }); return cell.querySelector(css); }",
        arg=[cell.element_handle(), css],
    )
    return cell.locator(css).first


def test_dashboards_and_replays_are_restored_after_a_reload_even_while_a_cell_awaits(notebook):
    nb = notebook(CELLS, shared=True)
    for number in range(WAITING):
        nb.run_cell(number)
    shown(nb, ENDED, ".gk[data-state=ended]")
    faulty = shown(nb, FAULTY)
    faulty.locator("[data-do=more]").click()
    faulty.get_by_role("menuitem", name="Random faults").click()
    faulty.locator("[data-do=seed]").fill("5")
    faulty.locator("[data-do=random-faults]").click()
    shown(nb, FAULTY, "[data-do=random-faults][aria-checked=true]")
    first = shown(nb, LIVE).get_attribute("data-leader")
    nb.run_cell(WAITING, wait=False)
    nb.wait_output(WAITING, "waiting")
    shown(nb, PAUSED, "[data-message]").dispatch_event("click")
    shown(nb, PAUSED, ".gk-menu")

    nb.reload()

    shown(nb, LIVE, f"[data-peer={first}][data-role=leader]").click()
    shown(nb, PAUSED, ".gk[data-state=paused]")  # losing the menu must not undo the user's own pause
    shown(nb, FAULTY).locator("[data-do=more]").click()
    faulty.get_by_role("menuitem", name="Random faults").click()
    shown(nb, FAULTY, "[data-do=random-faults][aria-checked=true]")
    assert faulty.locator("[data-do=seed]").input_value() == "5"
    faulty.locator("[data-do=more]").click()
    faulty.get_by_text("Copy as cell").click()
    assert "faulty.random_faults(5)" in faulty.locator(".gk-script").input_value()
    shown(nb, ENDED, ".gk[data-state=ended][data-term='1']")
    shown(nb, REPLAY, ".gk-replay[data-state] .gk-timeline").press("End")
    shown(nb, REPLAY, f".gk-replay[data-leader={first}]")
    second = shown(nb, LIVE, f".gk:not([data-leader={first}], [data-leader=''])").get_attribute("data-leader")
    shown(nb, LIVE, f".gk-timeline[data-leaderships^='{first}:1 ']")
    nb.run_cell(LAST)
    assert nb.outputs()[LAST] == f"(True, '{second}')"
