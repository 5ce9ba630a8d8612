"""Tests that ``plot_history`` draws the operations of a history without a verdict, by inspecting its artists."""

import io
import re

import matplotlib.pyplot as plt
import pytest

from groupkit.check import Operation, RegisterModel, linearizable, plot_history

pytestmark = pytest.mark.further


def test_plot_history_draws_each_operation_as_a_bar_from_its_call_to_its_return():
    stale = [Operation("ann", 0, 3, ("write", 1)), Operation("bob", 4, 7, ("read",), None)]
    ax = plot_history(iter(stale))
    assert [(bar.get_x(), bar.get_width(), bar.get_hatch()) for bar in ax.patches] == [(0, 3, None), (4, 3, None)]
    assert [label.get_text() for label in ax.get_yticklabels()] == ["ann", "bob"]
    assert not ax.get_title() and not ax.lines and "▲" not in ax.get_xlabel()
    plt.close(ax.figure)


def test_plot_history_rejects_an_item_that_is_not_an_operation():
    with pytest.raises(TypeError, match="contains 'write'"):
        plot_history(["write"])


def test_html_time_axis_shows_unix_timestamps_without_rounding():
    html = linearizable([Operation("a", 1769860800, 1769860805.25, ("read",))], RegisterModel)._repr_html_()
    assert ">1769860800</text>" in html and ">1769860805.25</text>" in html


@pytest.mark.parametrize(
    "call, ret, labels",
    [
        (6.151873, 13.137021, ["6.15", "13.14"]),
        (6.151873, 6.163219, ["6.1519", "6.1632"]),
        (0.4, 1234.56, ["0", "1235"]),
        (2.123456, 2.123456, ["2.123"]),
    ],
)
def test_html_time_axis_has_only_the_decimals_that_its_length_needs(call, ret, labels):
    html = linearizable([Operation("a", call, ret, ("read",))], RegisterModel)._repr_html_()
    assert re.findall(r">([\d.]+)</text>", html) == labels


def drawn_labels(ax):
    """Returns the bar labels that appear when the figure is saved as SVG."""
    picture = io.StringIO()
    with plt.rc_context({"svg.fonttype": "none"}):
        ax.figure.savefig(picture, format="svg")
    return [label for label in ax.texts if f"{label.get_text()}</text>" in picture.getvalue()]


@pytest.fixture
def ax():
    """A plot with three bars, which are about 3, 7 and 600 points wide."""
    ax = plot_history([Operation(f"c{end}", 0, end, ("write", end)) for end in (1, 11, 1000)])
    yield ax
    plt.close(ax.figure)


def test_plot_history_creates_a_container_and_a_label_for_each_bar(ax):
    assert [list(container) for container in ax.containers] == [[bar] for bar in ax.patches]
    assert [list(container.datavalues) for container in ax.containers[1:]] == [[11], [1000]]
    assert [label.get_in_layout() for label in ax.texts] == [False, True, True]


def test_plot_history_draws_a_label_only_if_its_bar_is_wide_enough_for_a_letter(ax):
    assert drawn_labels(ax) == ax.texts[1:]


@pytest.mark.parametrize("limits", [(0, 20), (20, 0)])
def test_hidden_bar_label_appears_after_zooming_in(ax, limits):
    ax.set_xlim(limits)
    assert drawn_labels(ax) == list(ax.texts)


def test_hidden_bar_label_appears_if_its_clipping_is_turned_off(ax):
    ax.texts[0].set_clip_on(False)
    assert drawn_labels(ax) == list(ax.texts)
