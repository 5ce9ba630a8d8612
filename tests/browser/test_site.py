"""Tests that the documentation site builds without warnings, and that groupkit runs in it under Pyodide."""

import functools
import http.server
import json
import re
import subprocess
import sys
import threading
from pathlib import Path

import browser  # docs/site/browser.py
import pytest

from tests.notebooks.hurry import hurry

pytestmark = [pytest.mark.long, pytest.mark.browser, pytest.mark.registry]

ROOT = Path(__file__).parents[2]
LESSON = "01_first_group.ipynb"
LOADING = 180_000  # milliseconds; a busy computer needs long to start Python in a browser
LED = ".gk[data-leader]:not([data-leader=''])"
CELLS = [
    "from groupkit import Cluster, Counter\nfrom groupkit_widgets import Dashboard, TimelinePlot\n"
    "cluster = Cluster(5, machine=Counter, seed=7, pace=4, autopause=True)\nDashboard(cluster)",
    "first = await cluster.when().leader_elected()\nprint(first, 'then', await cluster.when().leader_changed())",
    "from groupkit_lessons.first_group import Lesson\nLesson()\nawait cluster.clock.sleep(1)\nTimelinePlot(cluster)",
]
DISK_CELL = """from groupkit import Cluster, Counter, SqliteLog
totals = []
for is_closed in (True, False):
    cluster = Cluster(3, machine=Counter, seed=1, pace=20, storage=lambda name: SqliteLog(f"{name}.db"))
    totals.append((await cluster["a"].group.execute(Counter.Increment(1))).result)
    if is_closed:
        cluster.close()
totals"""


def build(folder, *tags):
    """Sphinx, as ``dev.py docs`` runs it, with one lesson."""
    options = ["--fail-on-warning", "--quiet", "--conf-dir", "docs/site", "--doctree-dir", folder / "doctrees"]
    command = [sys.executable, "-m", "sphinx", *options, "--tag=quick", *tags, ".", folder / "site"]
    done = subprocess.run([*map(str, command)], cwd=ROOT, capture_output=True, text=True, timeout=900)
    assert done.returncode == 0, done.stderr
    return folder / "site"


class Quiet(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *args):
        pass


def test_documentation_site_builds_is_searchable_and_runs_groupkit_in_the_browser(page, tmp_path, monkeypatch):
    """These checks share one test because building the site takes most of the time."""
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path / "ipython"))
    hurry(tmp_path / "ipython")
    reason = browser.why_no_pyodide()
    site = build(tmp_path, *([] if reason else ["--tag=lite"]))
    check_pages(site)
    if reason:
        pytest.skip(f"the site was built, but without Pyodide nothing runs in the browser: {reason}")
    handler = functools.partial(Quiet, directory=str(site))
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        address = f"http://127.0.0.1:{server.server_port}"
        check_search(page, address)
        check_lesson(page, address, site)
        check_first_page(page, address)
        check_jupyterlite(page, address, site)
        check_disks_in_jupyterlite(page, address, site)
        server.shutdown()


def check_pages(site):
    lesson = (site / "notebooks" / "01_first_group.html").read_text(encoding="utf-8")
    assert lesson.index('<div class="gk-run">') > lesson.rindex("<summary>Answer"), "a replay would answer questions"
    assert "IntSlider(value" not in lesson and "VBox(children" not in lesson
    answers = re.findall(r'<details class="gk-folded">.*?</details>', lesson, flags=re.DOTALL)
    assert any('class="gk-snapshot"' in answer for answer in answers), "a snapshot is folded with its answer"
    quickstart = (site / "docs" / "quickstart.html").read_text(encoding="utf-8")
    assert "reference/groups.html#groupkit.Group.execute" in quickstart
    gallery = (site / "docs" / "gallery.html").read_text(encoding="utf-8")
    assert gallery.count('href="../_images/') == gallery.count('src="../_images/') > 0
    for path in site.rglob("*.html"):
        loaded = re.findall(r'<(?:script|link|img)[^>]+(?:src|href)="(https?:[^"]+)', path.read_text(encoding="utf-8"))
        assert not loaded, f"{path.name} loads {loaded} from elsewhere"


def check_search(page, address):
    for words, where in {"leader_changed": "reference", "network partition": "guide", "split brain": "09_"}.items():
        page.goto(f"{address}/search.html?q={words}")
        page.locator(f"#search-results a[href*='{where}']").first.wait_for()
        assert not page.locator("#search-results a[href*='answers.html']").count()


def check_lesson(page, address, site):
    """The first two snapshots show the cluster before and after its election."""
    page.goto(f"{address}/notebooks/01_first_group.html")
    before, after = page.locator(".gk-snapshot").all()[:2]
    page.locator(".gk-folded > summary").first.click()
    for snapshot in (before, after):
        snapshot.scroll_into_view_if_needed()
        snapshot.locator(".gk [data-peer=a]").first.wait_for(state="attached")  # its buttons are hidden
    assert after.locator(LED).count() and not before.locator(LED).count()
    assert page.locator(f"a[href='../lite/lab/index.html?path={LESSON}']").count() == 1
    assert not {"answers.md", "groupkit_lessons"} & {path.name for path in (site / "lite" / "files").iterdir()}


def check_first_page(page, address):
    page.goto(address)
    page.locator(".try-it progress").wait_for()
    page.locator(".try-it").scroll_into_view_if_needed()  # a dashboard is drawn only while it is in view
    leader = page.locator(LED).first
    leader.wait_for(timeout=LOADING)
    name = leader.get_attribute("data-leader")
    page.locator(f".try-it [data-peer={name}]").click()
    page.locator(f"{LED}:not([data-leader={name}])").first.wait_for(timeout=LOADING)


def run_in_jupyterlite(page, address, site, name, sources):
    """Replaces the cells of a lesson, opens it with a new kernel, and starts all cells."""
    cells = [{"cell_type": "code", "id": f"cell-{n}", "source": text} for n, text in enumerate(sources)]
    cells = [{**cell, "metadata": {}, "outputs": [], "execution_count": None} for cell in cells]
    lesson = site / "lite" / "files" / name
    notebook = {**json.loads(lesson.read_text(encoding="utf-8")), "cells": cells}
    lesson.write_text(json.dumps(notebook), encoding="utf-8")
    page.goto(f"{address}/lite/lab/index.html?path={name}")
    # The page first restores the tabs of the earlier notebooks.
    page.locator("#jp-main-statusbar", has_text=name).filter(has_text="Idle").wait_for(timeout=LOADING)
    page.locator(".jp-CodeCell .cm-content:visible").first.click(timeout=LOADING)  # Cells run before that may be lost.
    for _ in sources:
        page.keyboard.press("Shift+Enter")


def check_disks_in_jupyterlite(page, address, site):
    """Each kernel adds 1 on the same disks twice. It closes only the first cluster, and ends with the page."""
    lessons = sorted(path.name for path in (site / "lite" / "files").glob("0[23]*.ipynb"))
    for name, totals in zip(lessons, ["[1, 2]", "[3, 4]"], strict=True):
        run_in_jupyterlite(page, address, site, name, [DISK_CELL])
        # JupyterLab adds the element before it draws the text.
        output = page.locator(".jp-OutputArea-output:visible", has_text=re.compile(r"\S")).first
        assert output.inner_text(timeout=LOADING).strip() == totals


def check_jupyterlite(page, address, site):
    """A click kills the leader while a cell awaits the next one. Afterwards, the widgets wait in the present."""
    run_in_jupyterlite(page, address, site, LESSON, CELLS)
    leader = page.locator(f".gk-side {LED}").first
    leader.wait_for(timeout=LOADING)
    name = leader.get_attribute("data-leader")
    page.locator(f".gk-side .gk [data-peer={name}]").first.click()
    page.locator(".jp-OutputArea pre", has_text=f"{name} then ").wait_for(timeout=LOADING)
    plot = page.locator(".jp-CodeCell").nth(2).locator(".gk")
    plot.get_by_text("Download PNG").wait_for(timeout=LOADING)
    page.locator(".gk-side").get_by_text("Run 5 s").wait_for(timeout=LOADING)
    assert "Back to now" not in plot.inner_text()
