"""The thresholds of the chart and the figure, each at its boundary. A page and a still picture must agree there."""

import pytest

from groupkit.timeline.figure.content import content_of
from groupkit.timeline.figure.shapes import Label
from groupkit.timeline.pictures.json_data import whole_run
from tests.page import Page
from tests.timeline.pictures.test_chart import shapes_of
from tests.timeline.test_outages import story

VIEW = 0, 60, 3000, 260  # start, end, width and height


def drifts(*spans, end=60):
    """Returns a run in which the clock of c is a little fast in each span."""
    steps = []
    for start, stop in spans:
        steps += [start, lambda c: c.drift("c", 1.01), stop, lambda c: c.drift("c", 1)]
    return story(*steps, end=end)


def labels_of_faults(timeline):
    """Returns text and colour of these labels, after checking that a page has the same."""
    still = [(shape.text, shape.colour) for shape in shapes_of(timeline, *VIEW) if isinstance(shape, Label)]
    page = Page({**whole_run(timeline), "chart": VIEW}).shapes
    assert [(shape["text"], shape["colour"]) for shape in page if "text" in shape] == still
    return [(text, colour) for text, colour in still if "clock" in text or "fault" in text or "drift" in text]


@pytest.mark.parametrize(
    ("last", "is_burst"),
    [
        ([], False),
        ([(16, 17)], True),
        ([(20, 21)], True),  # after a pause of a twelfth of the time
        ([(20.125, 21)], False),
        ([(16, 21.875)], True),
        ([(16, 22)], False),  # it takes a tenth of the time
    ],
)
def test_a_burst_is_four_short_faults_with_short_pauses(last, is_burst):
    texts = [text for text, _ in labels_of_faults(drifts((10, 11), (12, 13), (14, 15), *last))]
    assert [text.endswith(" 4 times") for text in texts] == ([True] if is_burst else [False] * (3 + len(last)))


def test_a_fault_that_has_ended_at_this_moment_does_not_last():
    lasting = story(50, lambda c: c.drift("c", 1.01), end=60)
    for timeline, lasts in (lasting, True), (drifts((50, 60)), False):
        assert len(labels_of_faults(timeline)) == 1
        assert any(shape.colour == "amber" for shape in shapes_of(timeline, *VIEW)) == lasts
        page = Page({**whole_run(timeline), "chart": VIEW})
        assert any(shape["colour"] == "amber" for shape in page.shapes) == lasts


@pytest.mark.parametrize(("count", "labelled"), [(3, 3), (4, 1)])
def test_of_many_outages_only_the_longest_has_a_label(count, labelled):
    steps = []
    for number in range(1, count + 1):
        steps += [11 * number, lambda c: c.kill("a", "b", "c"), 12 * number, lambda c: c.recover()]
    timeline = story(*steps, end=60)
    labels_of_faults(timeline)
    texts = [shape.text for shape in shapes_of(timeline, *VIEW) if isinstance(shape, Label) and "outage" in shape.text]
    assert len(texts) == labelled and f"outage {timeline.outages().duration.max():.1f} s" in texts


def test_faults_without_a_row_of_their_own_are_named():
    timeline = story(10, lambda c: c.freeze("c"), 12, lambda c: c.isolate("c"), 40, lambda c: c.recover(), end=60)
    for width, text in (600, "c frozen; c isolated"), (100, "2 faults"):
        view = 0, 60, width, 100
        assert text in [shape.text for shape in shapes_of(timeline, *view) if isinstance(shape, Label)]
        assert text in [shape.get("text") for shape in Page({**whole_run(timeline), "chart": view}).shapes]


def test_the_figure_has_every_outage_however_many_there_are():
    steps = [step for number in range(65) for step in (3 + number / 8, lambda c, n=number: c.timeout_now("bc"[n % 2]))]
    timeline = story(*steps, end=12)
    for count in 16, 17, 64, 65:  # it asks for the newest 16, then for 64, and so on
        start = 3 + (65 - count) / 8
        assert len(content_of(timeline, start, timeline.end).outages) == count
