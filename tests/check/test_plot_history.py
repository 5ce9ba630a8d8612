"""Tests that ``plot_history`` draws the operations of a history without a verdict, by inspecting its artists."""

import io
import re
from random import Random

import matplotlib.pyplot as plt
import pytest

from groupkit.check import Operation, RegisterModel, linearizable, plot_history
from tests.check.drawn import drawn_labels, drawn_spans
from tests.seeds import seeds

pytestmark = pytest.mark.further


def test_plot_history_draws_each_operation_as_a_bar_from_its_call_to_its_return():
    stale = [Operation("ann", 0, 3, ("write", 1)), Operation("bob", 4, 7, ("read",), None)]
    ax = plot_history(iter(stale))
    assert drawn_spans(ax) == [(0, 3), (4, 7)]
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


@pytest.fixture
def ax():
    """A plot with three bars, which are about 3, 30 and 600 points wide."""
    ax = plot_history([Operation(f"c{end}", 0, end, ("write", end)) for end in (5, 50, 1000)])
    yield ax
    plt.close(ax.figure)


def test_plot_history_draws_a_label_only_if_its_bar_is_wide_enough(ax):
    assert drawn_labels(ax) == ["write 50", "write 1000"]


@pytest.mark.parametrize("limits", [(0, 20), (20, 0)])
def test_hidden_bar_label_appears_after_zooming_in(ax, limits):
    ax.set_xlim(limits)
    assert drawn_labels(ax) == ["write 5", "write 50", "write 1000"]


def test_zooming_draws_no_label_of_a_bar_that_is_out_of_view(ax):
    ax.set_xlim(100, 110)
    assert drawn_labels(ax) == ["write 1000"]


def short_calls(random, count, clients=5):
    """Returns writes that are short compared with the whole history. No two of them overlap."""
    calls, now = [], 0.0
    for number in range(count):
        start = now + random.choice([0.001, 0.01, 60])
        now = start + random.choice([0, 0.001, 0.005])
        calls.append(Operation(number % clients, start, now, ("write", number)))
    return calls


@pytest.mark.parametrize("seed", seeds(2))
def test_every_plot_draws_each_bar_with_the_true_length_of_its_call(seed):
    calls = short_calls(Random(seed), 8)
    stale = Operation("reader", calls[-1].ret + 0.001, calls[-1].ret + 0.002, ("read",), 0)
    passed, failed = linearizable(calls, RegisterModel), linearizable([*calls, stale], RegisterModel)
    for ax, shown in (plot_history(calls), calls), (passed.plot(), calls), (failed.plot(), [*calls, stale]):
        assert drawn_spans(ax) == [pytest.approx((call.call, call.ret), abs=1e-9) for call in shown]
        plt.close(ax.figure)

    boxes = re.findall(r'<rect x="([-\d.]+)" y="[^"]+" width="([\d.]+)"', failed._repr_html_())
    assert len(boxes) == 9 and all(0 < float(width) <= 0.2 for _, width in boxes)


def test_call_without_a_duration_is_visible():
    ax = plot_history([Operation("a", time, time, ("write", 1)) for time in (0, 500, 1000)])
    ax.figure.canvas.draw()
    pixels, (x, y) = ax.figure.canvas.buffer_rgba(), ax.transData.transform((500, 0))
    row = pixels.shape[0] - int(y)
    assert min(pixels[row, int(x) + step, 0] for step in (-1, 0, 1)) < 200 < pixels[row, int(x) + 4, 0]
    plt.close(ax.figure)


def test_zooming_keeps_the_size_of_the_figure():
    calls = [Operation(number % 5, number, number + 0.5, ("write", number)) for number in range(200)]
    ax = plot_history(calls)
    ax.set_xlim(0, 10)
    assert ax.figure.get_tightbbox().width <= ax.figure.get_figwidth()
    plt.close(ax.figure)


@pytest.mark.parametrize("clients", [200, 600])
def test_many_clients_fit_into_20_inches_and_their_names_do_not_overlap(clients):
    ax = plot_history(short_calls(Random(1), clients, clients))
    ax.figure.draw_without_rendering()
    names = ax.get_yticklabels()
    first, second = (ax.transData.transform((0, tick))[1] for tick in ax.get_yticks()[:2])
    assert ax.figure.get_figheight() <= 20 and len(names) >= 200
    assert names[0].get_fontsize() * ax.figure.dpi / 72 <= first - second
    plt.close(ax.figure)


def test_figure_is_only_as_tall_as_its_rows_need(ax):
    assert ax.figure.get_figheight() == pytest.approx(3.1)


def test_plot_of_a_pass_marks_when_each_call_took_effect_and_fades_no_label():
    history = [Operation("ann", 0, 3, ("write", 1)), Operation("bob", 4, 7, ("read",), 1)]
    ax = linearizable(history, RegisterModel).plot()
    (marks,) = (line for line in ax.lines if line.get_marker() == "^")
    first, second = marks.get_xdata()
    assert 0 <= first <= 3 and 4 <= second <= 7

    picture = io.StringIO()
    with plt.rc_context({"svg.fonttype": "none"}):
        ax.figure.savefig(picture, format="svg")
    (label,) = (line for line in picture.getvalue().splitlines() if "> write 1" in line)
    assert "opacity" not in label
    plt.close(ax.figure)


def test_names_of_very_many_clients_stay_readable():
    ax = plot_history([Operation(f"c{number}", number, number + 1, ("read",)) for number in range(600)])
    assert min(label.get_fontsize() for label in ax.get_yticklabels()) >= 5
    plt.close(ax.figure)
