"""Tests that axe-core finds no serious violations in saved pages and the dashboard, and that figures have alt text."""

import subprocess
import sys
from pathlib import Path

import pytest

from groupkit import Cluster, Counter, run
from tests.browser.dashboards import PLOTS, from_menu, led_dashboard, open_drawer, wait_attribute

pytestmark = [pytest.mark.browser, pytest.mark.registry]

ROOT = Path(__file__).parents[2]
FINDINGS = """async (css) => (await axe.run(css, { resultTypes: ["violations"] })).violations
  .filter(({ impact }) => impact === "serious" || impact === "critical")
  .flatMap(({ id, nodes }) => nodes.map(({ html, failureSummary }) => `${id}: ${html} ${failureSummary}`))"""


@pytest.fixture(scope="module")
def axe():
    with (ROOT / "package-lock.json").open("rb") as lock:
        if sys.platform != "win32":  # two processes must not fill node_modules at once
            import fcntl

            fcntl.flock(lock, fcntl.LOCK_EX)
        subprocess.run([sys.executable, "-c", "import dev; raise SystemExit(dev.node('-v'))"], cwd=ROOT, check=True)
    source = (ROOT / "node_modules" / "axe-core" / "axe.min.js").read_text(encoding="utf-8")

    def findings(page, css):
        if not page.evaluate("'axe' in window"):
            page.evaluate(f"() => {{ {source} }}")
        return page.evaluate(FINDINGS, css)

    return findings


@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_saved_page_passes_accessibility_checks_and_its_timeline_announces_both_leaders(page, axe, tmp_path, scheme):
    async def main():
        async with Cluster(5, machine=Counter, quorum="bonded", seed=7) as cluster:
            leader = await cluster.when().leader_elected()
            await cluster[leader].group.execute(Counter.Increment(1))
            cluster.partition({leader, "a"})
            await cluster.clock.advance(10)
            cluster.timeline.to_html(tmp_path / "run.html", at=cluster.clock.now)
            return cluster.timeline.leadership().query("open")

    leaders = run(main)
    page.emulate_media(color_scheme=scheme)
    page.goto((tmp_path / "run.html").as_uri())
    page.locator(".gk-sentences li").first.wait_for()
    page.locator("[aria-pressed=false]").first.click()
    assert axe(page, "html") == []
    assert len(leaders) == 2
    said = page.locator(".gk-timeline").get_attribute("aria-valuetext")
    assert " and ".join(sorted(leaders["leader"])) in said, said


def press_on_timeline(nb, key):
    timeline = nb.locator(".gk-timeline").first
    timeline.wait_for()  # it is hidden for a frame after the drawer or a new theme, and `press` does not wait
    timeline.press(key)


@pytest.mark.parametrize("theme", ["light", "dark"])
def test_dashboard_passes_accessibility_checks_and_a_figure_has_alt_text(notebook, axe, theme):
    cells = "cluster.kill(cluster.leader())\nawait cluster.clock.advance(5)", "cluster.timeline.plot();"
    nb = led_dashboard(notebook, *cells, build=PLOTS)
    nb.run_cell(1)
    nb.run_cell(2)
    assert "outage" in nb.locator("img").last.get_attribute("alt")
    from_menu(nb, "Keep writing")
    nb.locator(".gk-client[aria-label^='client at ']").wait_for(state="attached")
    nb.theme(theme)
    press_on_timeline(nb, "End")
    open_drawer(nb)
    assert axe(nb.lab.page, ".jp-OutputArea") == []
    nb.click_on(".gk-drawer [data-do=close]")
    press_on_timeline(nb, "End")
    wait_attribute(nb, ".gk", "data-state", "live")
    assert axe(nb.lab.page, ".jp-OutputArea") == []
    press_on_timeline(nb, "ArrowLeft")
    wait_attribute(nb, ".gk", "data-state", "past")
    assert axe(nb.lab.page, ".jp-OutputArea") == []
