"""Tests that the examples in the manual run as written, and produce the output that the page shows.

Python blocks run like the cells of a notebook. A block that begins with a file name (``# bank.py``) is written to that
file instead. A ``text`` block contains the expected output of the preceding cell, and a ``console`` block contains
commands and their expected output.
"""

from __future__ import annotations

import gc
import os
import re
import subprocess
import sys
from importlib.metadata import version
from pathlib import Path
from typing import Any

import matplotlib as mpl
import matplotlib.pyplot as plt
import pytest

from groupkit import Cluster, Counter, run
from groupkit_widgets import TimelinePlot
from groupkit_widgets.dashboard import static_image
from tests.repository.cells import check_text, run_cell

pytestmark = pytest.mark.further

ROOT = Path(__file__).parents[2]
PAGES = [
    f"{name}.md"
    for name in ("apps", "disks", "guide", "histories", "machines", "members", "what-if", "when", "widgets")
]
PAGES += ["finding-mistakes.md", "logs.md", "own-exercises.md", "protocols.md", "real-systems.md", "stepper.md"]
PAGES += ["dashboard.md", "faults.md", "lectures.md", "plots.md", "quickstart.md"]
TEXTS = {page.name: page.read_text(encoding="utf-8") for page in (ROOT / "docs").glob("*.md")}
TASKS = re.findall(r"^## (.+)$", TEXTS["tasks.md"], re.MULTILINE)
README = (ROOT / "README.md").read_text(encoding="utf-8")
README_CELLS = re.findall(r"```python\n(.*?)```", README, re.DOTALL)


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Change to an empty folder, in which the examples can create files and modules."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path)
    mpl.use("agg")


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("page", PAGES)
def test_examples_of_a_manual_page_run_in_order_and_produce_the_output_shown(page: str) -> None:
    run_examples(page, 0, len(TEXTS[page]))


@pytest.mark.slow
@pytest.mark.parametrize("page", ["exercises.md", "explain.md", "explore.md", "storms.md"])
def test_examples_of_a_manual_page_with_long_searches_produce_the_output_shown(page: str) -> None:
    run_examples(page, 0, len(TEXTS[page]))


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::ResourceWarning")  # PySyncObj leaves files open
def test_examples_of_the_existing_code_page_run_with_the_documented_pysyncobj_version() -> None:
    assert f"pysyncobj=={version('pysyncobj')}" in TEXTS["existing-code.md"]
    run_examples("existing-code.md", 0, len(TEXTS["existing-code.md"]))
    gc.collect()


@pytest.mark.slow
def test_single_process_examples_of_the_sweeps_page_produce_the_output_shown() -> None:
    run_examples("sweeps.md", 0, TEXTS["sweeps.md"].index("## Use all cores"))


@pytest.mark.slow
@pytest.mark.parametrize("task", TASKS)
def test_each_section_of_the_tasks_page_runs_on_its_own(task: str) -> None:
    text = TEXTS["tasks.md"]
    start = text.index(f"## {task}\n")
    end = text.find("\n## ", start)
    run_examples("tasks.md", start, len(text) if end < 0 else end)


@pytest.mark.parametrize("page", ["../README.md", "installing.md", "recording.md"])
def test_examples_of_the_readme_installing_and_recording_pages_produce_the_output_shown(
    page: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setitem(TEXTS, page, (ROOT / "docs" / page).read_text(encoding="utf-8"))
    monkeypatch.setattr("builtins.display", lambda *widgets: None, raising=False)  # as in IPython
    run_examples(page, 0, len(TEXTS[page]))


def test_readme_cell_with_the_commit_indexes_draws_a_window_shorter_than_a_second() -> None:
    """A short drag in the live plot selects a window that may contain no whole second."""
    (cell,) = [cell for cell in README_CELLS if "timeline.committed" in cell]

    async def main() -> None:
        cluster = Cluster(5, machine=Counter, seed=7)
        await cluster.clock.advance(5)
        await run_cell(cell, "README.md", {"live_plot": TimelinePlot(cluster, window=(3.51, 3.54))})

    try:
        run(main)
        spans = [line.get_xdata()[[0, -1]].tolist() for ax in plt.gcf().axes for line in ax.lines]
        assert spans == [[3.51, 3.54]] * 5
    finally:
        plt.close("all")


def test_readme_quotes_the_heading_of_its_fork(caplog: pytest.LogCaptureFixture) -> None:
    (heading,) = re.findall(r'"(Without the kill.*?)"', README)

    async def main() -> None:
        names: dict[str, Any] = {}
        for cell in README_CELLS:
            await run_cell(cell, "README.md", names)
        assert heading in static_image.picture(names["other"], ("timeline",))

    try:
        run(main)
    finally:
        plt.close("all")
    assert not caplog.text


def test_readme_links_to_every_page_of_the_manual() -> None:
    manual = README.split("\n## The manual\n")[1].split("\n## ")[0]
    pages = [page.relative_to(ROOT).as_posix() for page in [*ROOT.glob("docs/**/*.md"), *ROOT.glob("notebooks/*.md")]]
    assert [page for page in pages if f"({page})" not in manual] == []


def run_examples(page: str, start: int, end: int) -> None:
    """Run the examples in a part of the page, in a shared namespace."""
    text = TEXTS[page]
    names: dict[str, object] = {"__name__": "__main__"}
    known = set(sys.modules)

    async def main() -> None:
        shown = ""
        for block in re.compile(r"^```(\w+)\n(.*?)^```$", re.DOTALL | re.MULTILINE).finditer(text, start, end):
            kind, code = block.groups()
            if kind == "text":
                check_text(shown, code)
            elif kind == "console":
                check_console(code)
            elif file := re.match(r"# (\w+\.py)\n", code):
                Path(file[1]).write_text(code, encoding="utf-8")
            elif kind == "python":
                lines = "\n" * text.count("\n", 0, block.start(2))  # so that a traceback names the line of the page
                shown = await run_cell(lines + code, page, names)

    try:
        run(main)
    finally:
        plt.close("all")
        for name in set(sys.modules) - known:
            if (Path.cwd() / f"{name}.py").exists():
                del sys.modules[name]


def check_console(text: str) -> None:
    """Run the commands after ``$``, and compare what they print."""
    for command, printed in re.findall(r"^\$ (.+)\n((?:(?!\$ ).*\n)*)", text, re.MULTILINE):
        program, *arguments = command.split()
        given = [sys.executable, *(["-m", program] if program != "python" else []), *arguments]
        paths = os.pathsep.join([str(ROOT), str(ROOT / "widgets")])
        plugins = {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", "PYTEST_PLUGINS": "groupkit.pytest_plugin"}  # others are slow
        settings = {**os.environ, "PYTHONPATH": paths, **plugins}
        done = subprocess.run(given, env=settings, capture_output=True, text=True, encoding="utf-8", timeout=120)
        check_text(done.stdout + done.stderr, printed)


def test_documented_expression_for_replication_lag_matches_the_live_peers() -> None:
    """One peer is cut off before the first commit, and another joins late."""
    assert "timeline.status(every=None).lag" in TEXTS["recording.md"]

    async def main() -> None:
        cluster, seen = Cluster(3, machine=Counter, seed=7), {}
        cluster.isolate("c")
        cluster.client(rate=20)
        for second in range(12):
            if second == 8:
                await cluster.clock.advance(0.0001)  # later than the previous sample
                cluster.add_peer("d")
            await cluster.clock.advance(1.0001)
            indexes = {str(peer.id): peer.group.committed() for peer in cluster}
            seen[cluster.clock.now] = {peer: max(indexes.values()) - index for peer, index in indexes.items()}
        lag = cluster.timeline.status(every=None).lag
        assert {time: lag.loc[:time].iloc[-1].dropna().to_dict() for time in seen} == seen
        assert lag["c"].max() > 100

    run(main)
