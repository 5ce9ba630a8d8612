"""Tests that figures pickled by earlier releases can be loaded, and keep their layout.

``tests/data/write_figures.py`` wrote the figures and the expected values in ``facts.json``.
"""

import json

import matplotlib
import pytest

from tests.data.write_figures import RELEASES, facts_of, folder_of

STORED = {release: json.loads((folder_of(release) / "facts.json").read_text(encoding="utf-8")) for release in RELEASES}

# Since 0.16, the label of an outage or a wait says "in all" if the figure shows only a part of it.
# Each item of CORRECTED_LABELS is (view, old label, new label).
STUCK = "stuck 4 s: its peer a was isolated", "stuck 4 s in all: its peer a was isolated"
FROZEN = "d frozen in office", "leader d frozen"  # reworded in 0.17
CORRECTED_LABELS = {
    "faults": [("opened", *FROZEN), ("zoomed", *FROZEN)] * 2,
    "fork": [("opened", *STUCK), ("zoomed", *STUCK)],
    "two_runs": [("opened", "outage 2.0 s", "outage 2.0 s in all"), ("opened", *FROZEN), ("zoomed", *FROZEN)],
}


@pytest.mark.slow
@pytest.mark.parametrize("release", RELEASES)
@pytest.mark.parametrize("name", STORED[RELEASES[0]]["figures"])
def test_figure_pickled_by_an_old_release_keeps_its_layout_when_drawn_zoomed_and_cleared(release, name):
    if matplotlib.__version__ != STORED[release]["matplotlib"]:
        pytest.skip("matplotlib opens only its own pickles")
    found, stored = facts_of(release, name), STORED[release]["figures"][name]
    for view, old, new in CORRECTED_LABELS.get(name, ()):
        texts = found[view]["texts"]
        texts[texts.index(new)] = old
    assert found == stored
