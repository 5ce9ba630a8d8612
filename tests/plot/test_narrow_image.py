"""Tests the narrow image of a figure in a real kernel. An equal figure that was never displayed is the reference."""

import base64
import re
from io import BytesIO

import pytest
from PIL import Image

from tests.front_end import front_end

pytestmark = pytest.mark.further

SETUP = """
import io, threading, groupkit_widgets, matplotlib.pyplot as plt
from groupkit import Cluster, Counter, plot
cluster = Cluster(3, machine=Counter, seed=7)
cluster.clock.pause()
cluster.client(every=0.5)
await cluster.clock.advance(5)
timeline = cluster.timeline

def state(ax):
    file = io.BytesIO()
    ax.figure.savefig(file, format="png")
    return file.getvalue(), ax.get_position().bounds, ax.get_xlim(), tuple(ax.figure.get_size_inches())
"""


@pytest.fixture(scope="module")
def front(tmp_path_factory):
    with front_end(tmp_path_factory.mktemp("kernel")) as front:
        front.run(SETUP)
        yield front


def image_widths(front, code, **options):
    """Returns the widths of the images in the cell's only output."""
    [output] = front.answers(front.finish(front.start(code, **options)), "display_data", "stream", "error")
    images = re.findall('base64,([^"]+)', output["data"]["text/html"])
    return [Image.open(BytesIO(base64.b64decode(image))).width for image in images]


def test_default_figure_gets_a_narrow_image_and_is_itself_unchanged(front):
    wide, narrow = image_widths(front, "shown = timeline.plot()")
    assert wide > 780
    assert 480 < narrow < 550
    assert image_widths(front, "reference = timeline.plot()", allow_stdin=False) == [wide]  # as under nbconvert
    assert front.run("print(state(shown) == state(reference), plt.get_fignums())") == "True []"


def test_plot_of_a_few_elections_gets_a_narrow_image(front):
    wide, narrow = image_widths(front, "plot.elections(timeline);")
    assert narrow < 0.7 * wide


@pytest.mark.parametrize(
    ("suffix", "is_interactive"), [(";", False), (".figure.cannot_be_copied = threading.Lock()", True)]
)
def test_plot_of_elections_is_a_plain_image_if_it_has_no_narrow_one(front, suffix, is_interactive):
    cell = front.finish(front.start(f"plot.elections(timeline){suffix}", allow_stdin=is_interactive))
    [output] = front.answers(cell, "display_data", "stream", "error")
    assert set(output["data"]) == {"text/plain", "image/png"}


@pytest.mark.parametrize(
    "code",
    [
        "timeline.plot(figsize=(8, 4));",
        "timeline.plot().figure.set_figwidth(10)",
        "timeline.plot().figure.cannot_be_copied = threading.Lock()",
    ],
)
def test_notebook_shows_no_narrow_variant_of_a_figure_that_the_user_sized_or_that_cannot_be_copied(front, code):
    assert len(image_widths(front, code)) == 1
