"""Tests that both plots of a failed check show the failed request and the requests that conflict with it.

The histories are generated, and resemble those of a cluster with five clients and weak reads. The conflicting requests
are taken from the printed report. Text is measured with matplotlib's font, and not with the plot's own estimate.
"""

import random
import re
from dataclasses import dataclass, replace
from functools import cache
from itertools import combinations
from xml.etree import ElementTree

import matplotlib.pyplot as plt
import pytest
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.colors import to_hex
from matplotlib.figure import Figure
from matplotlib.font_manager import FontProperties
from matplotlib.textpath import text_to_path
from matplotlib.transforms import Bbox

from groupkit.check import KeyValueModel, Operation, RegisterModel, linearizable, plot_history
from groupkit.check.picture import RED
from tests.check.drawn import drawn_labels
from tests.check.histories import answered
from tests.seeds import seeds

PIXELS = 490  # the width of a cell's output beside the panel
MIN_FONT_PIXELS = 8


@cache
def stale_read(seed):
    """Returns the failed check of a history with short calls, a few timeouts and one stale read."""
    draw = random.Random(seed)
    while True:
        calls = []
        for client in "abcde":
            time = draw.random() / 2
            while time < 3:
                old, new = draw.randrange(5), draw.randrange(5)
                request = draw.choice([("read",), ("write", new), ("cas", old, new)])
                end = time + (1e-9 if request == ("read",) else draw.uniform(0.02, 0.07))
                calls.append((client, time, None if draw.random() < 0.04 else end, request, (time + end) / 2))
                time = end + draw.random() / 2
        history = answered(calls, RegisterModel())
        read = draw.choice([one for one in history if one.input == ("read",) and one.ret and one.call > 1])
        stale = replace(read, output=draw.randrange(5))
        result = linearizable([stale if one is read else one for one in history], RegisterModel)
        if result.failed and conflicting(result):
            return result


def conflicting(result):
    return [result.prefix[int(number) - 1] for number in re.findall(r"(?m)^ +(\d+) .*conflicts with", str(result))]


@dataclass
class Shown:
    """What a plot shows, in the pixels of an image that is ``PIXELS`` wide."""

    bars: list  # of (box, whether it is red)
    labels: list  # of (box, text)
    pointers: list  # the boxes of the lines from bars to their labels
    frame: Bbox
    font_size: float


def in_html(result):
    svg = ElementTree.fromstring(re.search("<svg.*</svg>", result._repr_html_(), re.DOTALL)[0])
    left, top, width, height = map(float, svg.get("viewBox").split())
    scale, size = PIXELS / width, float(svg.get("font-size"))
    shown = Shown([], [], [], Bbox.from_bounds(left * scale, top * scale, PIXELS, height * scale), size * scale)

    def box(*bounds):
        return Bbox.from_bounds(*(scale * float(number) for number in bounds))

    for group in svg.findall("g"):
        rect = group.find("rect")
        shown.bars.append((box(*map(rect.get, ("x", "y", "width", "height"))), rect.get("stroke") == RED))
        for path in group.findall("path"):
            if line := re.fullmatch(r"M(\S+) (\S+)V(\S+)", path.get("d")):
                x, *ys = map(float, line.groups())
                shown.pointers.append(box(x, min(ys), 0, max(ys) - min(ys)))
        boxes = []
        for text in group.findall("text"):
            font = FontProperties(family="DejaVu Sans", size=size, weight=text.get("font-weight"))
            length, _, _ = text_to_path.get_text_width_height_descent(text.text, font, ismath=False)
            start = float(text.get("x")) - (length if text.get("text-anchor") == "end" else 0)
            boxes.append(box(start, float(text.get("y")) - 0.8 * size, length, size))
        if boxes:
            shown.labels.append((Bbox.union(boxes), " ".join(text.text for text in group.findall("text"))))
    return shown


def in_axes(ax):
    renderer = FigureCanvasAgg(ax.figure).get_renderer()
    ax.figure.draw(renderer)
    scale = PIXELS / ax.figure.bbox.width

    def box(extent):
        return Bbox.from_extents(*(scale * number for number in (extent.xmin, extent.ymin, extent.xmax, extent.ymax)))

    for text in (ax.title, ax.xaxis.label):
        assert contains(ax.figure.bbox, text.get_window_extent(renderer)), text
    texts = [text for text in ax.texts if text.get_clip_box().bounds == ax.bbox.bounds]  # the others are in their bars
    segments = [segment for lines in ax.collections for segment in lines.get_segments()]
    return Shown(
        bars=[(box(bar.get_window_extent()), to_hex(bar.get_edgecolor()) == RED) for bar in ax.patches],
        labels=[(box(text.get_window_extent(renderer)).padded(-2, -0.5), text.get_text()) for text in texts],
        pointers=[box(Bbox(ax.transData.transform(segment))) for segment in segments],
        frame=box(ax.bbox),
        font_size=min(text.get_fontsize() for text in texts) * ax.figure.dpi / 72 * scale,
    )


def in_new_figure(result):
    ax = result.plot()
    plt.close(ax.figure)
    return in_axes(ax)


def in_own_axes(result):
    return in_axes(result.plot(Figure(figsize=(PIXELS / 100, 5), dpi=100, layout="constrained").subplots()))


def contains(outer, inner):
    return all(outer.padded(1).contains(x, y) for x, y in inner.corners())


def letters(text):
    return "".join(text.split())


def assert_shows_the_conflict(shown, result):
    culprits = sorted([*conflicting(result), result.failed], key=result.prefix.index)
    red = [box for box, is_red in shown.bars if is_red]
    assert len(red) == len(culprits) and all(contains(shown.frame, bar) for bar in red)
    for operation, bar in zip(culprits, red):
        wanted = letters(("✗" if operation is result.failed else "") + operation.summary())
        reach = [bar, *(pointer for pointer in shown.pointers if pointer.padded(1).overlaps(bar))]
        near = [text for box, text in shown.labels if any(box.padded(7, 0).overlaps(one) for one in reach)]
        assert wanted in map(letters, near)

    for (one, text), (other, other_text) in combinations(shown.labels, 2):
        assert not one.overlaps(other), (text, other_text)
    for label, text in shown.labels:
        assert contains(shown.frame, label), text
        assert not any(label.overlaps(pointer) for pointer in shown.pointers), text
        assert all(contains(bar, label) for bar, _ in shown.bars if bar.overlaps(label)), text
    assert Bbox.union(red).width > 0.8 * shown.frame.width


@pytest.mark.slow(main=3)
@pytest.mark.parametrize("seed", seeds(30))
def test_html_of_a_counterexample_labels_the_conflict_in_full_and_fits_its_axis_to_it(seed):
    shown = in_html(stale_read(seed))
    assert_shows_the_conflict(shown, stale_read(seed))
    assert shown.font_size >= MIN_FONT_PIXELS


@pytest.mark.slow(ci=3)
@pytest.mark.parametrize("seed", seeds(30))
@pytest.mark.parametrize("show", [in_new_figure, in_own_axes])
def test_plot_of_a_counterexample_labels_the_conflict_in_full_and_fits_its_axis_to_it(show, seed):
    shown = show(stale_read(seed))
    assert_shows_the_conflict(shown, stale_read(seed))
    assert shown.font_size >= MIN_FONT_PIXELS


@pytest.mark.further
@pytest.mark.parametrize("show", [in_html, in_new_figure])
@pytest.mark.parametrize("letter", "Wi0")
def test_counterexample_wraps_labels_that_are_wider_than_the_plot(show, letter):
    key, old, new = letter * 36, letter * 35 + "1", letter * 35 + "2"
    history = [
        Operation("a", 0, 0.01, ("put", key, old)),
        Operation("a", 1, 1.01, ("put", key, new)),
        Operation("a", 2, 2.01, ("get", key), old),
    ]
    result = linearizable(history, KeyValueModel)
    assert_shows_the_conflict(show(result), result)


OLD, NEW = Operation("a", 10, 11, ("write", 1)), Operation("a", 12, 13, ("write", 2))
STALE = Operation("b", 14, 15, ("read",), 1)


def legends(result):
    ax = result.plot(Figure().subplots())
    return "".join(re.findall("<small>(.*?)</small>", result._repr_html_())), f"{ax.get_xlabel()} {ax.get_title()}"


@pytest.mark.further
@pytest.mark.parametrize(
    ("history", "symbols"),
    [
        ([OLD], {"▲"}),
        ([STALE], set()),
        ([OLD, NEW, STALE], {"▲", "red outline"}),
        ([OLD, NEW, STALE, Operation("c", 12, None, ("write", 3))], {"▲", "red outline", "dashed"}),
        ([OLD, NEW, STALE, Operation("c", 0, None, ("write", 3))], {"▲", "red outline", "1 more request is not"}),
    ],
)
def test_legend_of_a_result_names_only_the_symbols_that_are_drawn(history, symbols):
    for legend in legends(linearizable(history, RegisterModel)):
        assert set(re.findall(r"▲|red outline|dashed|\d+ more requests? \w+ not", legend)) == symbols


@pytest.mark.further
@pytest.mark.parametrize("show", [in_html, in_new_figure])
def test_counterexample_puts_a_label_inside_its_bar_if_it_fits(show):
    shown = show(linearizable([OLD, NEW, replace(STALE, ret=16)], RegisterModel))
    assert len(shown.labels) == 3 and shown.font_size > 9
    assert all(contains(bar, label) for (bar, _), (label, _) in zip(shown.bars, shown.labels))


@pytest.mark.further
@pytest.mark.parametrize("seed", seeds(2))
def test_counterexample_fades_all_requests_but_the_failed_one_and_those_that_conflict_with_it(seed):
    result = stale_read(seed)
    culprits = sorted(one.summary() for one in [*conflicting(result), result.failed])
    ax = result.plot(Figure().subplots())
    assert sorted(text.get_text().strip(" ✗") for text in ax.texts if text.get_alpha() is None) == culprits
    assert result._repr_html_().count("<g>") == len(culprits)


def test_plot_history_has_no_legend_if_all_requests_have_returned():
    assert plot_history([OLD], Figure().subplots()).get_xlabel() == "time"


def test_counterexample_omits_earlier_requests_and_cuts_those_that_reach_into_the_conflict():
    earlier = [Operation("c", 0, 1, ("write", 7)), Operation("c", 2, 10.5, ("write", 8))]
    result = linearizable([*earlier, OLD, NEW, STALE], RegisterModel)
    shown = in_html(result)
    assert_shows_the_conflict(shown, result)
    (cut, _), (old, _), *_ = shown.bars
    assert len(shown.bars) == 4 and shown.frame.x0 < cut.x0 < old.x0 < cut.x1 < old.x1


@pytest.mark.parametrize(("count", "label_count"), [(6, 6), (7, 5)])
def test_counterexample_labels_all_requests_only_if_there_are_at_most_six(count, label_count):
    crowded = [Operation("c", 12 + step / 10, 12.01 + step / 10, ("read",), 1) for step in range(count - 3)]
    result = linearizable([OLD, NEW, STALE, *crowded], RegisterModel)
    shown = in_html(result)
    assert_shows_the_conflict(shown, result)
    assert len(shown.labels) == label_count


def test_html_of_a_result_shortens_a_label_that_fits_neither_inside_nor_beside_its_bar():
    writes = [Operation("a", time, time + 1, ("write", 10**12)) for time in range(7)]
    shown = in_html(linearizable(writes, RegisterModel))
    assert [text for _, text in shown.labels] == ["write 1…"] * 7
    assert all(contains(bar, label) for (bar, _), (label, _) in zip(shown.bars, shown.labels))


def test_counterexample_without_a_known_conflict_is_not_stretched_by_an_old_pending_request():
    reads = [Operation("a", 1000 + time, 1000.5 + time, ("read",), None) for time in range(40)]
    history = [Operation("c", 0, None, ("write", 3)), *reads, Operation("b", 1040, 1040, ("read",), 9)]
    shown = in_html(linearizable(history, RegisterModel))
    assert "✗ read -> 9" in [text for _, text in shown.labels]
    assert Bbox.union([bar for bar, _ in shown.bars if bar.width < 20]).width > 0.8 * PIXELS


@pytest.mark.further
def test_plot_of_a_counterexample_labels_another_request_once_zooming_makes_room_for_its_whole_label():
    others = [Operation("c", 12 + step / 10, 12.09 + step / 10, ("read",), 1) for step in range(4)]
    ax = linearizable([OLD, NEW, STALE, *others], RegisterModel).plot(Figure().subplots())
    before = drawn_labels(ax).count("read -> 1")
    ax.set_xlim(12.1, 12.19)
    assert drawn_labels(ax).count("read -> 1") == before + 1
