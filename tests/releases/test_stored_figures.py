"""Pickled figures of old releases open, and are laid out as they were. ``tests/data/write_figures.py`` wrote them."""

import json

import matplotlib
import pytest

from tests.data.write_figures import RELEASES, facts_of, folder_of

STORED = {release: json.loads((folder_of(release) / "facts.json").read_text(encoding="utf-8")) for release in RELEASES}


@pytest.mark.slow
@pytest.mark.parametrize("release", RELEASES)
@pytest.mark.parametrize("name", STORED[RELEASES[0]]["figures"])
def test_a_pickled_figure_is_drawn_zoomed_and_cleared(release, name):
    if matplotlib.__version__ != STORED[release]["matplotlib"]:
        pytest.skip("matplotlib opens only its own pickles")
    assert without_in_all(facts_of(release, name)) == without_in_all(STORED[release]["figures"][name])


def without_in_all(facts):
    """Undoes a corrected label: since 0.16, the length of an outage or a wait that a figure cuts has "in all"."""
    return json.loads(json.dumps(facts).replace(" in all", ""))
