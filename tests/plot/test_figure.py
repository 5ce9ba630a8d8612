"""Tests that the labels in the figures of generated runs do not overlap, and agree with the timeline's DataFrames."""

import re
from itertools import combinations

import pytest
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure
from matplotlib.text import Text

from groupkit import plot
from groupkit.timeline.content.times import duration_text, length_text
from tests.plot.generated_runs import generated

SEEDS = [0, 1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 8))]


def labels_of(draw, timeline, size):
    """Draws a plot, and returns its (text, bounding box) pairs, its axes and its figure."""
    figure = Figure(figsize=size, dpi=100, layout="constrained")
    ax = draw(timeline, ax=figure)
    FigureCanvasAgg(figure).draw()
    texts = [*ax.artists[0].findobj(Text), *ax.get_xticklabels(), *ax.get_yticklabels(), ax.yaxis.label]
    return [(text.get_text(), text.get_window_extent()) for text in texts if text.get_text()], ax, figure


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_no_label_overlaps_another_or_leaves_the_figure(seed):
    other = (plot.leadership, plot.roles)[seed % 2]
    for draw, size in ((plot.committed, (3.2, 2.4)), (plot.committed, (6 + seed, 3.6)), (other, (3.2 + seed, 3))):
        labels, _, figure = labels_of(draw, generated(seed), size)
        assert len(labels) > 5
        assert [text for text, box in labels if figure.bbox.count_contains(box.corners()) < 4] == []
        touching = [(a, b) for (a, one), (b, two) in combinations(labels, 2) if one.padded(-1).overlaps(two.padded(-1))]
        assert touching == []


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("seed", SEEDS)
def test_every_number_in_a_figure_label_matches_the_dataframes(seed):
    timeline = generated(seed)
    led, roles, committed = timeline.leadership(), timeline.roles(), timeline.committed(corners=False)
    labels, ax, _ = labels_of(plot.committed, timeline, (16, 4.5))
    checked = 0
    for text, box in labels:
        time, _ = ax.transData.inverted().transform(((box.x0 + box.x1) / 2, 0))
        if match := re.match(r"(\w)(?: leads term|, term) (\d+)", text):
            now = led[(led["start"] <= time) & (time <= led["end"])]
            assert (match[1], int(match[2])) in zip(now["leader"], now["term"]), text
        elif match := re.search(r"outage ([\d.]+ m?s)", text):
            assert match[1] in map(duration_text, timeline.outages()["duration"]), text
        elif match := re.fullmatch(r"(\w(?:, \w)*) down ([\d.]+ m?s)", text):
            first, last = ax.transData.inverted().transform(box.padded(12).get_points())[:, 0]  # its bar may be shorter
            down = roles[(roles["role"] == "down") & (roles["start"] <= last) & (first < roles["end"])]
            named = down[down["peer"].isin(match[1].split(", "))]
            assert sorted(named["peer"][named["duration"].map(length_text) == match[2]]) == match[1].split(", "), text
        elif match := re.search(r"(\d+) → (\d+)", text):
            assert ((committed.shift() == int(match[1])) & (committed == int(match[2]))).any(axis=None), text
        elif match := box.x0 > ax.bbox.x1 and text.isdigit():
            highest = committed.max(axis=None)
            assert int(text) == highest if seed % 2 == 0 else (committed == int(text)).any(axis=None)
        checked += bool(match)
    assert checked >= 4
