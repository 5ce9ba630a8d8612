"""Tests the thresholds at which the figure groups faults and labels outages, with scripted runs at each boundary."""

import pytest

from groupkit.timeline.content.bars.bursts import with_bursts
from groupkit.timeline.content.chart import content_of
from tests.plot.drawn import figure_shapes, labels, spans
from tests.timeline.outage_scenarios import story


def drifts(*spans, end=60):
    """Returns a run in which the clock of c is a little fast in each span."""
    steps = []
    for start, stop in spans:
        steps += [start, lambda c: c.drift("c", 1.01), stop, lambda c: c.drift("c", 1)]
    return story(*steps, end=end)


@pytest.mark.further(main=3)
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
def test_plot_groups_four_or_more_short_faults_in_quick_succession_into_one_bar(last, is_burst):
    faults = content_of(drifts((10, 11), (12, 13), (14, 15), *last), 0, 60).faults
    texts = [bar.labels[0] for bar in with_bursts(faults, 0, 60)]
    assert [text.endswith(" 4 times") for text in texts] == ([True] if is_burst else [False] * (3 + len(last)))


def test_only_an_ongoing_fault_has_an_arrowhead_and_a_since_label():
    lasting = story(50, lambda c: c.drift("c", 1.01), end=60)
    for timeline, lasts in (lasting, True), (drifts((50, 60)), False):  # the second has ended at this very moment
        shapes = figure_shapes(timeline, width=3000)
        ((_, right),), (text,) = spans(shapes, "amber"), (text for text in labels(shapes) if "clock" in text)
        assert (right > 3000, text.endswith(" since 50 s"), text.endswith(" for 10 s")) == (lasts, lasts, not lasts)


@pytest.mark.further
@pytest.mark.parametrize(("count", "labelled"), [(6, 6), (7, 1)])
def test_only_the_longest_outage_is_labelled_if_there_are_more_than_six(count, labelled):
    steps = []
    for number in range(1, count + 1):
        steps += [8 * number, lambda c: c.kill("a", "b", "c"), 8.2 * number, lambda c: c.recover()]
    timeline = story(*steps, end=63)
    texts = [text for text in labels(figure_shapes(timeline, width=3000)) if "outage" in text]
    assert len(texts) == labelled and f"outage {timeline.outages().duration.max():.1f} s" in " ".join(texts)


def test_figure_content_includes_all_outages_across_lookup_batch_sizes():
    steps = [step for number in range(65) for step in (3 + number / 8, lambda c, n=number: c.timeout_now("bc"[n % 2]))]
    timeline = story(*steps, end=12)
    for count in 16, 17, 64, 65:  # it asks for the newest 16, then for 64, and so on
        start = 3 + (65 - count) / 8
        assert len(content_of(timeline, start, timeline.end).outages) == count
