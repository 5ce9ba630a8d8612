"""Tests that no lesson hangs or raises if a reader reruns cells, interrupts them, or clicks as the text suggests.

For this, each lesson runs in a real kernel. Another test
checks that each section starts a slide when a lesson is exported.

Each line of a lesson's file in ``clicks/`` has a regular expression for an instruction in the text (in lower case), and
the reader's action, which uses the functions of ``reader.py``. The actions are never undone.
"""

import json
import re
from queue import Empty

import nbformat
import pytest
from jupyter_client.manager import run_kernel

from tests.notebooks.hurry import hurry
from tests.notebooks.lesson_cells import HERE, LESSONS

TIMEOUT = 180  # seconds; the slowest cell needs a few


class Notebook:
    """Runs cells with their ids, as JupyterLab does, and collects unexpected exceptions in ``errors``."""

    def __init__(self, client):
        self.client, self.errors = client, []

    def execute(self, code, **metadata):
        content = {"code": code, "silent": False, "stop_on_error": False}
        request = self.client.session.msg("execute_request", content, metadata=metadata)
        self.client.shell_channel.send(request)
        while (reply := self.client.get_shell_msg(timeout=TIMEOUT))["parent_header"]["msg_id"] != request["msg_id"]:
            pass
        return reply["content"]

    def reader(self, code):
        reply = self.execute(f"exec({code!r}, vars(__import__('reader')))")
        assert reply["status"] == "ok", f"{code}: {reply.get('evalue')}"

    def run(self, cell, when, allowed=None):
        """Runs a cell, and returns whether it finished without an exception."""
        try:
            reply = self.execute(cell.source, cellId=cell.id)
        except Empty:
            raise AssertionError("\n\n".join([*self.errors, f"This cell hangs {when}:\n{cell.source}"])) from None
        if (
            reply["status"] != "ok"
            and reply["ename"] != allowed
            and "raises-exception" not in cell.metadata.get("tags", ())
        ):
            self.errors.append(f"This cell raises {reply['ename']}({reply['evalue']!r}) {when}:\n{cell.source}")
        return reply["status"] == "ok"


def clicks_of(path):
    """Returns (instruction, action) for each click that is simulated in a lesson."""
    file = HERE / "clicks" / f"{path.stem}.txt"
    return [line.split("  =>  ") for line in file.read_text(encoding="utf-8").splitlines()] if file.exists() else []


def suggested_clicks(path, cell):
    return [click for words, click in clicks_of(path) if re.search(words, " ".join(cell.source.lower().split()))]


@pytest.mark.slow
@pytest.mark.parametrize("path", LESSONS, ids=lambda path: path.stem)
def test_lesson_neither_hangs_nor_raises_after_reruns_interrupts_and_suggested_clicks(
    path, tmp_path, monkeypatch, request
):
    monkeypatch.setenv("IPYTHONDIR", str(tmp_path / "ipython"))
    hurry(tmp_path / "ipython")
    (tmp_path / "reader.py").write_bytes(request.path.with_name("reader.py").read_bytes())
    with run_kernel(cwd=tmp_path, startup_timeout=TIMEOUT) as client:
        notebook, above, clicks = Notebook(client), None, []
        for cell in nbformat.read(path, as_version=4).cells:
            if cell.cell_type == "markdown":
                clicks += suggested_clicks(path, cell)
                for click in suggested_clicks(path, cell):
                    notebook.reader(click)
                    notebook.run(above, f"after {click}")
                continue
            notebook.reader("; ".join([*clicks, "stop_at_fault(True)"]))
            ended = notebook.run(cell, f"after {clicks}" if clicks else "at its first run", allowed="CancelledError")
            notebook.reader("stop_at_fault(False)")
            if not ended:
                notebook.execute("await cluster.clock.advance(5)")  # The fault takes effect while the reader hesitates.
                notebook.run(cell, "after the stop button")
            notebook.run(cell, "at its second run")
            above, clicks = cell, clicks if "Dashboard(" in cell.source else []  # A task may start with a dashboard.
    if notebook.errors:
        pytest.fail("\n\n".join(notebook.errors), pytrace=False)


@pytest.mark.parametrize("path", LESSONS, ids=lambda path: path.stem)
@pytest.mark.further(main=2)
def test_each_simulated_click_is_suggested_by_its_lesson(path):
    texts = [cell for cell in nbformat.read(path, as_version=4).cells if cell.cell_type == "markdown"]
    assert {click for cell in texts for click in suggested_clicks(path, cell)} == {
        click for _, click in clicks_of(path)
    }


@pytest.mark.parametrize("path", LESSONS, ids=lambda path: path.stem)
@pytest.mark.further(main=2)
def test_each_section_of_a_lesson_starts_a_slide(path):
    cells = json.loads(path.read_bytes())["cells"]
    texts = [cell["source"] for cell in cells if cell["cell_type"] == "markdown"]
    sections = [line for text in texts for line in text if line.startswith("## ")]
    slides = [cell["source"][0] for cell in cells if cell["metadata"].get("slideshow") == {"slide_type": "slide"}]
    assert sections and slides == [texts[0][0], *sections]
