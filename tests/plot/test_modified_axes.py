"""Tests that bars and marks stay at their time and index when users modify the figure's matplotlib axes.

Positions are converted back to data coordinates, and compared with ``leadership()`` and ``committed()``.
"""

import io
import pickle
import random
import re

import numpy as np
import pytest
from matplotlib import pyplot as plt
from matplotlib.text import Text

from groupkit import plot
from tests.plot.long_runs import long_run

NO_TICKS = {"xtick.bottom": False, "ytick.left": False, "font.size": 12}  # as in seaborn's theme


def leaders_in(lanes):
    """Yields (leader, term, x, y) for each leader label of one run, in data coordinates."""
    for text in lanes.findobj(Text):
        if match := re.match(r"(\w)(?: leads term|, term) (\d+)", text.get_text()):
            middle = text.get_window_extent().get_points().mean(axis=0)
            yield match[1], int(match[2]), *lanes.axes.transData.inverted().transform(middle)


def assert_drawn_correctly(lanes, timeline):
    ax, led = lanes.axes, timeline.leadership()
    named = list(leaders_in(lanes))
    assert named
    for leader, term, time, _ in named:
        assert (leader, term) in [(row.leader, row.term) for row in led.itertuples() if row.start < time < row.end]
    drawn = [lanes.line.place.transform(piece.points) for piece in lanes.line.pieces]
    (low, high), committed = sorted(ax.get_xlim()), timeline.committed(corners=False).max(axis=1).cummax()
    for x, y in (corner for piece in drawn for corner in piece):  # The true line must pass within 4 pixels.
        first, last = sorted(ax.transData.inverted().transform([(x - 4, y), (x + 4, y)])[:, 0].clip(low, high))
        indexes = np.clip([committed.asof(first), committed.asof(last)], *sorted(ax.get_ylim()))
        lowest, highest = sorted(ax.transData.transform([(first, index) for index in indexes])[:, 1])
        assert lowest - 4 <= y <= highest + 4
    assert drawn
    assert all(label.get_window_extent().y0 >= 0 for label in ax.get_xticklabels()), "the time axis is in the figure"


MODIFICATIONS = {
    "twinx": lambda ax: ax.twinx().plot([50, 60], [0, 1]),
    "twiny": lambda ax: ax.twiny(),
    "log x": lambda ax: ax.set_xscale("log"),
    "log y": lambda ax: ax.set_yscale("log"),
    "symlog y": lambda ax: ax.set_yscale("symlog"),
    "invert x": lambda ax: ax.invert_xaxis(),
    "invert y": lambda ax: ax.invert_yaxis(),
    "zoom": lambda ax: ax.set_xlim(60, 260),
    "no legend": lambda ax: ax.get_legend().remove(),
    "resize": lambda ax: ax.figure.set_size_inches(11, 5),
}


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("seed", [0, 2, *(pytest.param(n, marks=pytest.mark.slow) for n in (1, *range(3, 20)))])
def test_bars_and_commit_line_stay_correct_after_the_axes_are_rescaled_inverted_or_twinned(seed):
    timeline, _ = long_run(1)
    habits = [list(MODIFICATIONS)[seed // 2], *random.Random(seed).sample(list(MODIFICATIONS), 2)]
    with plt.rc_context(NO_TICKS if seed % 3 == 0 else {}):
        ax = timeline.plot(closeups=seed % 2 == 0)
        for habit in dict.fromkeys(habits):
            MODIFICATIONS[habit](ax)
        title = ax.set_title("One failover")
        ax.figure.draw_without_rendering()
    assert_drawn_correctly(ax.artists[0], timeline)
    twins = [other for other in ax.figure.axes if not other.artists]
    assert all(other.bbox.bounds == pytest.approx(ax.bbox.bounds) for other in twins)
    assert title.get_window_extent().y0 >= max(text.get_window_extent().y1 for text in ax.artists[0].findobj(Text))


@pytest.mark.slow
def test_second_run_can_be_plotted_in_the_same_axes_a_twin_or_an_inset():
    (one, _), (other, _) = long_run(1), long_run(5)
    for where in (lambda ax: ax, lambda ax: ax.twinx(), lambda ax: ax.inset_axes((0.1, 0.2, 0.7, 0.8))):
        ax = plot.committed(one, figsize=(11, 7))
        second = plot.committed(other, ax=where(ax))
        ax.figure.draw_without_rendering()
        assert_drawn_correctly(ax.artists[0], one)
        assert_drawn_correctly(second.findobj(type(ax.artists[0]))[-1], other)
        assert second in ax.child_axes or ax.lines[0].get_color() != second.lines[-1].get_color()


@pytest.mark.slow
def test_secondary_xaxis_and_axline_are_positioned_correctly_on_the_figure():
    timeline, _ = long_run(1)
    ax = timeline.plot()
    minutes = ax.secondary_xaxis("top", functions=(lambda seconds: seconds / 60, lambda minutes: minutes * 60))
    line = ax.axline((0, 0), slope=0.5)
    ax.figure.draw_without_rendering()
    for minute in (1, 2, 4):
        assert minutes.transData.transform((minute, 0))[0] == pytest.approx(ax.transData.transform((60 * minute, 0))[0])
    ends = (line.get_transform() - ax.transData).transform(line.get_xydata())
    assert ends[:, 1] == pytest.approx(ends[:, 0] / 2, abs=1e-6)


@pytest.mark.further
def test_leadership_plots_with_a_shared_y_axis_draw_each_bar_in_the_row_of_its_peer():
    _, sides = plt.subplots(2, sharey=True, figsize=(12, 7))
    for ax, seed in zip(sides, (1, 2)):
        plot.leadership(long_run(seed)[0], ax=ax)
    sides[0].figure.draw_without_rendering()
    rows = [label.get_text() for label in sides[0].get_yticklabels()]
    bars = [bar for ax in sides for bar in leaders_in(ax.artists[0])]
    assert len(bars) == 7 and all(rows[round(y)] == leader for leader, _, _, y in bars)


@pytest.mark.further
def test_default_legend_is_hidden_and_a_users_legend_lists_only_their_lines():
    ax = long_run(1)[0].plot()
    assert not ax.get_legend().get_visible()
    ax.get_legend().set_visible(True)
    assert len(ax.get_legend().get_texts()) == len(ax.get_legend().legend_handles) == 5
    ax.axvline(40)
    assert [line.get_color() for line in ax.legend(["crash"]).get_lines()] == [ax.lines[-1].get_color()]


@pytest.mark.further
def test_legend_of_a_dataframe_plotted_on_the_figure_lists_only_its_columns():
    timeline, _ = long_run(1)
    frame = timeline.committed()
    legend = frame.plot(ax=timeline.plot(closeups=False)).get_legend()
    assert legend.get_visible() and [text.get_text() for text in legend.get_texts()] == list(frame.columns)


@pytest.mark.slow
def test_figure_with_close_ups_can_be_pickled_cleared_and_drawn_again():
    timeline, _ = long_run(1)
    ax, _, _ = pickle.loads(pickle.dumps(timeline.plot().figure)).axes
    ax.figure.savefig(io.BytesIO(), format="pdf", bbox_inches="tight")
    ax.figure.draw_without_rendering()
    assert_drawn_correctly(ax.artists[0], timeline)
    ax.clear()
    timeline.plot(ax=ax).figure.draw_without_rendering()
    assert_drawn_correctly(ax.artists[0], timeline)
