"""Tests that the labels of a violation's space-time diagram cover neither each other nor the red line.

The positions are measured by matplotlib after it has laid out the finished figure.
"""

from itertools import combinations

import pytest
from matplotlib.colors import same_color

from groupkit import Cluster, Counter, plot, run, schedules
from groupkit.internal.colours import LIGHT
from tests.helpers import virtual

# The schedules that end in a violation, with labels that a reader needs to understand it.
NEEDED = {
    "joint_consensus": ["+10", "+100", "committed"],
    "one_vote_a_term": ["leader", "leader"],
    "matched_before_ack": ["+1 and 2 more", "+10 and 2 more", "committed"],
    "higher_term_steps_down": ["leader", "leader", "cut: a–b"],
    "votes_persisted": ["leader"],
    "log_up_to_date": ["+1", "committed"],
    "own_term_commit": ["+100", "unknown", "unknown"],
    "log_matching": ["+10", "committed", "committed"],
    "conflicts_removed": ["+1", "+10", "committed", "committed"],
    "commit_bounded": ["+1", "+10", "committed", "committed"],
    "stale_ignored": ["+10", "write discarded"],
    "applied_once": ["+1"],
    "one_change_at_a_time": ["+10", "+100"],
    "own_term_before_change": ["+10", "+100"],
}


def diagram_of(rule):
    ax = run(schedules.ALL[rule].play).cluster.violations[0].plot()
    ax.figure.draw_without_rendering()
    return ax


@pytest.mark.slow(ci=4)
@pytest.mark.parametrize("rule", NEEDED)
def test_labels_of_a_violation_do_not_overlap_and_are_not_struck_through(rule):
    ax = diagram_of(rule)
    labels = [(label, label.get_window_extent()) for label in ax.texts]
    assert [(one, other) for (one, box), (other, next_box) in combinations(labels, 2) if box.overlaps(next_box)] == []

    (red_line,) = [line for line in ax.lines if same_color(line.get_color(), LIGHT.red)]
    for label, box in labels:
        if box.overlaps(red_line.get_window_extent()):  # Only a label with an opaque background may be in front of it.
            assert label.zorder > red_line.zorder and label.get_bbox_patch().get_facecolor()[3] == 1, label

    texts = [label.get_text() for label in ax.texts]
    assert [text for text in NEEDED[rule] if texts.count(text) < NEEDED[rule].count(text)] == []


@pytest.mark.further
def test_request_is_labelled_above_its_mark_and_the_response_below_both_to_the_left():
    ax = diagram_of("log_up_to_date")

    def box_and_mark(text):
        (label,) = [label for label in ax.texts if label.get_text() == text]
        return label.get_window_extent(), ax.transData.transform(label.xy)

    request, (x, y) = box_and_mark("+1")
    assert x - 10 < request.x1 < x and y < request.y0 < y + 15
    response, (x, y) = box_and_mark("committed")
    assert x - 10 < response.x1 < x and y - 15 < response.y1 < y


@pytest.mark.further
def test_only_the_label_of_a_failed_request_is_slate():
    colours = {label.get_text(): label.get_color() for label in diagram_of("stale_ignored").texts}
    assert (colours["+10"], colours["committed"], colours["write discarded"]) == (LIGHT.ink, LIGHT.ink, LIGHT.slate)


@pytest.mark.further
@pytest.mark.parametrize(
    ("peers", "writes", "is_labelled"), [(12, 1, True), (13, 1, False), (3, 20, True), (3, 21, False)]
)
@virtual
async def test_requests_are_labelled_for_at_most_12_peers_and_20_answered_writes(peers, writes, is_labelled):
    cluster = Cluster(peers, machine=Counter)
    leader = cluster[await cluster.when().leader_elected()]
    start = cluster.clock.now
    for _ in range(writes):
        await cluster.clock.advance(0.05)
        await leader.group.execute(Counter.Increment(7))
    await cluster.clock.advance(0.05)

    ax = plot.spacetime(cluster.timeline, start=start, end=cluster.clock.now)
    assert any(label.get_text() == "+7" for label in ax.texts) == is_labelled
