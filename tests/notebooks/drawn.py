"""Reads what the lessons display, and the shapes of their pictures."""

import pytest

from groupkit.pictures.shapes import Label
from groupkit.pictures.svg import text_width
from groupkit_lessons.picture import WIDTH
from groupkit_widgets import predict

VIEW = "application/vnd.jupyter.widget-view+json"


@pytest.fixture(name="displayed")
def displayed_outputs(monkeypatch):
    """Each output that has been displayed, with the options of that call."""
    outputs = []
    monkeypatch.setattr("IPython.display.display", lambda output, **options: outputs.append((output, options)))
    monkeypatch.setattr(predict, "_guesses", {})
    return outputs


def labels_of(shapes):
    return [shape for shape in shapes if isinstance(shape, Label)]


def assert_text_fits(picture):
    for label in labels_of(picture.shapes):
        width = 0.9 * text_width(label.text, label.size)  # The estimate is generous.
        left = label.x - width * {"left": 0, "center": 0.5, "right": 1}[label.align]
        assert 0 <= left <= WIDTH - width and label.size / 2 <= label.y <= picture.height - label.size / 2, label
