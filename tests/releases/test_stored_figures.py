"""Pickled figures of 0.13.0 open, and are laid out again as they were. ``tests/data/write_figures.py`` wrote them."""

import json

import matplotlib
import pytest

from tests.data.write_figures import FOLDER, facts_of

STORED = json.loads((FOLDER / "facts.json").read_text(encoding="utf-8"))


@pytest.mark.slow
@pytest.mark.skipif(matplotlib.__version__ != STORED["matplotlib"], reason="matplotlib opens only its own pickles")
@pytest.mark.parametrize("name", STORED["figures"])
def test_a_pickled_figure_is_drawn_zoomed_and_cleared(name):
    assert facts_of(name) == STORED["figures"][name]
