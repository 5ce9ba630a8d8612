"""Tests in JupyterLab that the strip and the way back stay in place, and that a loading ring is covered."""

import pytest
from playwright.sync_api import expect

from tests.browser.lecture import CELLS, PATIENCE, Lecture

pytestmark = pytest.mark.browser

# The page gets only the newest rows, and the kernel never sends older ones.
WITHOUT_OLDER_ROWS = """
from unittest.mock import patch
from groupkit_widgets.dashboard import queries, updates
patch.object(updates, "ROWS_AT_START", 5).start()
patch.dict(queries.QUERIES, past=lambda query: iter([])).start()
"""


def test_strip_and_way_back_stay_in_place_and_the_ring_is_covered_while_the_past_loads(notebook):
    lecture = Lecture(notebook([WITHOUT_OLDER_ROWS + CELLS[0], CELLS[1]], shared=True))
    lecture.talk(70)
    dashboard, plot = lecture.both

    def boxes(css):
        for widget in lecture.both:
            widget.locator(css).wait_for()
        return [widget.locator(css).bounding_box() for widget in lecture.both]

    strips = boxes(".gk-strip")
    dashboard.locator("[data-view=whole]").click()
    plot.locator("[data-view=now]").click()
    expect(dashboard.locator("[data-shows=whole]")).to_be_visible(timeout=PATIENCE)
    assert boxes(".gk-strip") == strips

    lecture.click_strip(plot, 40)
    buttons = boxes("[data-do=live]")
    lecture.run("plot.window = (30, 50)")
    expect(plot.locator("[data-do=live]")).to_have_text("Clear window", timeout=PATIENCE)
    assert (boxes(".gk-strip"), boxes("[data-do=live]")) == (strips, buttons)

    ring = dashboard.locator(".gk-ring > canvas")
    dashboard.locator(".gk-timeline").press("Home")
    expect(ring).to_have_css("opacity", "0", timeout=PATIENCE)
    dashboard.get_by_text("Back to now").click()
    expect(ring).to_have_css("opacity", "1", timeout=PATIENCE)
