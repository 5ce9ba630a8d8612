"""Tests that the scripts which make the manual's images refuse a page that shows an error."""

import runpy
from concurrent.futures import ThreadPoolExecutor

import pytest

from groupkit_widgets.dashboard.queries import QUERIES
from tests.browser.shown_errors import screenshot_without_errors
from tests.repository.tree import ROOT

pytestmark = pytest.mark.browser


def test_film_starts_without_an_error_and_stops_at_the_first_one(page, monkeypatch):
    film = runpy.run_path(str(ROOT / "docs" / "make_film.py"))
    with ThreadPoolExecutor(1) as thread:
        camera = film["Camera"](page, thread)
        try:
            camera.record(4)
            monkeypatch.setitem(QUERIES, "card", lambda query: 1 / 0)
            page.get_by_role("button", name="Explain").last.click()
            with pytest.raises(RuntimeError, match="the page shows an error: ZeroDivisionError"):
                camera.record(4)
        finally:
            camera.close()


def test_screenshot_is_refused_if_a_cell_shows_an_error(notebook, tmp_path):
    nb = notebook(["print('fine')", "1 / 0"], shared=True)
    nb.run_cell(0)
    assert screenshot_without_errors(nb.locator("pre"))

    with pytest.raises(AssertionError):
        nb.run_cell(1)
    nb.wait_output(1, "ZeroDivisionError")
    with pytest.raises(RuntimeError, match="ZeroDivisionError"):
        screenshot_without_errors(nb.page, path=tmp_path / "screen.png")
    assert not list(tmp_path.iterdir())
