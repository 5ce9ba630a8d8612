"""The folded figure in a real JupyterLab: the story stays after long pauses and a reload, and one can drag and zoom."""

import pytest

from tests.browser.dashboards import BUILD, led_dashboard, value, wait_attribute

pytestmark = pytest.mark.browser

FIGURE = ".gk-timeline"
LONG = """
cluster.client(every=0.5)
await cluster.clock.advance(100 - cluster.clock.now)
cluster.kill(cluster.leader())
await cluster.clock.advance(500)
"""


def folds(nb):
    return [tuple(map(float, fold.split(":"))) for fold in value(nb, FIGURE, "data-folds").split()]


def test_an_old_election_stays_in_the_figure_and_a_click_or_a_zoom_goes_there(notebook):
    nb = led_dashboard(notebook, LONG, build=BUILD.replace('"feed"', '"timeline"'))
    nb.run_cell(1)
    for reload in (False, True):
        if reload:
            nb.reload()
        nb.page.wait_for_function(
            "() => /:(5[5-9]|6\\d)\\d\\.\\d$/.test(document.querySelector('.gk-timeline')?.dataset.folds)"
        )
        *_, (_, before), (after, _) = folds(nb)
        assert 99 < before < 100 and 101.5 < after < 106
    nb.locator(FIGURE).scroll_into_view_if_needed()
    box, mouse, times = nb.locator(FIGURE).bounding_box(), nb.page.mouse, []
    nb.locator(FIGURE).press("Home")
    wait_attribute(nb, ".gk", "data-now", "0.000000")
    mouse.move(box["x"] + 60, box["y"] + 60)
    mouse.down()
    while not times or times[-1] < 150:
        mouse.move(box["x"] + 70 + 6 * len(times), box["y"] + 60)
        nb.page.wait_for_function("(last) => document.querySelector('.gk').dataset.now > last", arg=[0, *times][-1])
        times.append(float(value(nb, ".gk", "data-now")))
    mouse.up()
    assert sum(100 < time < 102 for time in times) >= 4, "the election is as wide as it looks"
    count = len(folds(nb))
    nb.locator(FIGURE).press("+")
    nb.page.wait_for_function(f"() => document.querySelector('.gk-timeline').dataset.folds.split(' ').length > {count}")
    assert not [fold for fold in folds(nb) if fold[0] < times[-1] < fold[1]], "a zoom opens the fold there"
