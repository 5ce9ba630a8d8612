"""Tests the static images that widgets leave in a batch run, for exports to PDF and Word.

A real kernel receives the same sequence of requests as from nbconvert, Quarto 1.x or Voila. A PNG is compared with the
SVG in the same output, whose size and colours are read from its source.
"""

import base64
import io
import os
import random
import re
import sys
from contextlib import contextmanager
from xml.etree import ElementTree

import pytest
from nbclient import NotebookClient
from nbformat.v4 import new_code_cell, new_notebook
from PIL import Image

from groupkit.internal.colours import LIGHT
from groupkit.pictures.shapes import palette
from groupkit.pictures.static.static_frame import document
from groupkit_widgets import exports
from tests.front_end import front_end

SETUP = """
import groupkit_widgets
from groupkit import Cluster, Counter
from groupkit_widgets import *

cluster = Cluster(3, machine=Counter, seed=7)
cluster.clock.pause()
await cluster.clock.advance(3)
"""
COUNT_DRAWINGS = """
import resvg_py
from unittest.mock import Mock
draw = resvg_py.svg_to_bytes = Mock(wraps=resvg_py.svg_to_bytes)
"""
CLEAN_UP = """
for value in list(globals().values()):
    if isinstance(value, Cluster):
        await value.close()
%reset -f
"""
WIDGETS = [
    *[f"{name}(cluster)" for name in ("Dashboard", "TimelinePlot", "Topology", "CommitPlot", "Leadership", "Logs")],
    "Feed(cluster)",
    "Controls(cluster)",
    "Replay(cluster.timeline)",
    "Stepper()",
]


@contextmanager
def batch_runner(folder):
    client = NotebookClient(
        new_notebook(), timeout=300, startup_timeout=300, iopub_timeout=300, shutdown_kernel="immediate"
    )
    client.reset_execution_trackers()
    with client.setup_kernel(env={**os.environ, "IPYTHONDIR": str(folder)}):
        yield client


@pytest.fixture(scope="module")
def runner(tmp_path_factory):
    with batch_runner(tmp_path_factory.mktemp("kernel")) as client:
        yield client


@pytest.fixture
def client(runner):
    """A batch runner with an empty notebook. The tests share its kernel, which is cleaned up as Quarto does it."""
    runner.nb = new_notebook()
    runner.reset_execution_trackers()
    yield runner
    run(runner, CLEAN_UP, store_history=False)


def run(client, code, **options):
    """Appends a cell to the notebook, executes it and returns it."""
    client.nb.cells.append(new_code_cell(code))
    return client.execute_cell(client.nb.cells[-1], len(client.nb.cells) - 1, **options)


def image_output(cell):
    (data,) = [output.data for output in cell.outputs if "text/html" in output.get("data", {})]
    return data


def svg_in(data):
    return base64.b64decode(re.search(r'svg\+xml;base64,([^"]*)', data["text/html"])[1]).decode()


def opened(png):
    return Image.open(io.BytesIO(base64.b64decode(png)))


def printed_inches(image):
    return [pixels / dpi for pixels, dpi in zip(image.size, image.info["dpi"], strict=True)]


@pytest.mark.parametrize("seed", range(3))
def test_png_has_the_size_and_the_light_colours_of_the_svg(seed):
    rng = random.Random(seed)
    width, height = rng.randint(40, 120), rng.randint(40, 120)
    name, colour = rng.choice([item for item in palette(LIGHT).items() if re.fullmatch(r"#\w{6}", item[1])])
    square = f'<rect class="fill-{name}" width="20" height="20"/>'
    image = opened(exports.as_png(document([square], width, height, "<a & b>")))
    assert printed_inches(image) == pytest.approx([width / 96, height / 96], abs=0.01)
    assert image.getpixel((5, 5)) == (*bytes.fromhex(colour[1:]), 255)
    assert image.getpixel((50, 50)) == (255, 255, 255, 255)


@pytest.mark.parametrize("weight", [400, 700])
def test_png_shows_text(weight):
    text = f'<text class="fill-ink" y="15" font-weight="{weight}">a leads</text>'
    darkest, _ = opened(exports.as_png(document([text], 60, 20, ""))).convert("L").getextrema()
    assert darkest < 100


def test_failed_conversion_keeps_the_output_and_reports_the_error():
    output = exports.with_png({"text/plain": "3 peers", "text/html": "<img>"}, "not an SVG")
    assert output["text/html"] == "<img>" and "image/png" not in output
    assert re.match(r"3 peers\nThis widget could not be converted to an image \(\w+Error: ", output["text/plain"])


def test_text_says_how_to_install_resvg_if_it_is_missing(monkeypatch):
    monkeypatch.setitem(sys.modules, "resvg_py", None)
    output = exports.with_png({"text/plain": "3 peers", "text/html": "<img>"}, document([], 10, 10, ""))
    assert output.keys() == {"text/plain", "text/html"}
    assert re.fullmatch(r"3 peers\n.*pip install resvg-py.*", output["text/plain"], re.DOTALL)


@pytest.mark.slow
def test_each_widget_has_an_up_to_date_png_that_is_redrawn_only_after_a_change(client):
    run(client, SETUP + COUNT_DRAWINGS)
    cells = [run(client, widget) for widget in WIDGETS]
    assert run(client, "draw.call_count").outputs[0].data["text/plain"] == str(len(WIDGETS))

    before = image_output(cells[0])["image/png"]
    run(client, "%%capture\ncluster.kill('a')")  # The magic runs a nested cell, which is not stored in the history.
    assert image_output(cells[0])["image/png"] != before
    for cell in cells:
        data = image_output(cell)
        assert data["image/png"] == exports.as_png(svg_in(data)), cell.source
        svg = ElementTree.fromstring(svg_in(data))
        inches = [float(svg.get(side)) / 96 for side in ("width", "height")]
        assert printed_inches(opened(data["image/png"])) == pytest.approx(inches, abs=0.02), cell.source

    run(client, "Dashboard(cluster)")
    assert image_output(cells[0])["image/png"] == before, "an earlier dashboard shows the end of its own cell"


@pytest.mark.slow
def test_saved_widget_images_show_changes_from_later_cells_until_the_cluster_is_closed(client):
    run(client, SETUP)
    plot = run(client, "plot = LivePlot(cluster, lambda ax: ax.set_title(cluster.clock.now))\nplot")
    dashboard = run(client, "Dashboard(cluster)")
    first = image_output(plot)["image/png"]
    run(client, "cluster.kill(cluster.leader())\nawait cluster.clock.advance(5)\nawait cluster.close()")
    last = run(client, "import base64\nprint(base64.b64encode(plot.png).decode(), end='')")
    assert image_output(plot)["image/png"] == "".join(output.text for output in last.outputs) != first
    assert "at 8.00 s" in image_output(dashboard)["text/plain"]


@pytest.mark.slow
def test_quarto_can_clean_up_and_render_again_in_the_same_kernel(client):
    for _ in range(2):
        client.nb = new_notebook()
        run(client, "pass", store_history=False)
        # Quarto's clean-up deletes the variables, but the first cluster may outlive them and go on changing.
        run(client, "import sys\nfor old in vars(sys).setdefault('clusters', []): await old.clock.advance(1)")
        run(client, SETUP + "sys.clusters.append(cluster)")
        run(client, "LivePlot(cluster, lambda ax: ax.set_title(cluster.clock.now))")
        dashboard = run(client, "Dashboard(cluster)")
        saved = dict(image_output(dashboard))

        client.nb.cells.pop(0)  # This invalidates the cell numbers that nbclient has stored for each display id.
        clean_up = run(client, "cluster.kill('a')\nawait cluster.clock.advance(1)", store_history=False)
        assert not clean_up.outputs
        assert image_output(dashboard) == saved and "image/png" in saved


@pytest.mark.slow
def test_quarto_can_clean_up_while_the_last_cell_is_playing_out(client):
    run(client, SETUP)
    dashboard = run(client, "waiting = Cluster(3, autopause=True, pace=0.01)\nDashboard(waiting)")
    saved = dict(image_output(dashboard))

    client.nb.cells.pop(0)
    assert not run(client, "pass", store_history=False).outputs
    assert image_output(dashboard) == saved and "image/png" in saved


@pytest.mark.slow
def test_voila_gets_updated_images_without_a_png(tmp_path):
    with batch_runner(tmp_path) as client:  # No clean-up stops these updates, so the kernel cannot be shared.
        run(client, SETUP, store_history=False)
        dashboard = run(client, "Dashboard(cluster)", store_history=False)
        run(client, "cluster.kill('a')", store_history=False)
    data = image_output(dashboard)
    assert "a: down" in data["text/plain"] and "image/png" not in data


@pytest.mark.slow
def test_no_png_is_drawn_in_an_interactive_notebook(tmp_path):
    with front_end(tmp_path) as front:
        request = front.finish(front.start(SETUP + "Dashboard(cluster)", allow_stdin=True))
        _, image = front.answers(request, "display_data")
        assert image["data"].keys() == {"text/plain", "text/html"}
