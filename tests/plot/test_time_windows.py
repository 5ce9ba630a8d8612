"""Tests the ticks, bars and marks in a time window of the figure.

The expected values come from the faults that each test injects, and from the live cluster.
"""

from itertools import pairwise, permutations, product
from random import Random

import pytest

from groupkit import Cluster, Counter, replay
from groupkit.pictures.figure.layout import Layout
from groupkit.pictures.figure.rows import merged_marks
from groupkit.pictures.shapes import Scale
from groupkit.pictures.svg import text_width
from groupkit.timeline.analysis.period_log import CUT
from groupkit.timeline.analysis.periods import periods_of
from groupkit.timeline.content.bars.bar import LEADS, MARK, VIOLATION, Bar
from groupkit.timeline.content.chart import content_of
from tests.helpers import INC, led, others, virtual


def test_time_ticks_are_inside_the_window_non_negative_and_reasonably_spaced():
    random = Random(1)
    for _ in range(100):
        length = 10 ** random.uniform(-2, 4)
        low = length * random.uniform(-0.3, 3)
        scale = Scale(low, low + length, 0, 1000)
        ticks = scale.ticks(80)
        assert len(ticks) > 2 and max(0, low) <= ticks[0] and ticks[-1] <= scale.high
        assert all(80 <= scale.apart(*pair) <= 240 for pair in pairwise(ticks))


@pytest.mark.parametrize("setting, value", [("loss", 0.25), ("latency", 0.125)])
@virtual
async def test_link_loss_or_latency_has_a_bar_in_every_window_that_it_overlaps(setting, value):
    cluster = Cluster(3)
    await cluster.clock.advance(1)
    setattr(cluster.link("a", "b"), setting, value)
    await cluster.clock.advance(2)
    for start, end in [(0, 0.5), (0, 3), (0.5, 1.5), (2, 2.5)]:
        rows = Layout(content_of(cluster.timeline, start, end), Scale(start, end, 0, 700), 300, text_width).fault_rows
        assert [(bar.subject, bar.start) for row in rows for bar in row] == [(setting, 1)] * (end > 1)


@virtual
async def test_peer_is_drawn_as_absent_only_before_it_joins_and_after_it_leaves():
    cluster, leader = await led(3)
    gone, joined_at, new = others(cluster, leader)[0], cluster.clock.now, cluster.add_peer().id
    await cluster.clock.advance(1)
    left_at = cluster.clock.now
    cluster[gone].group.leave()
    await cluster.clock.advance(1)
    absences = content_of(cluster.timeline, 0, cluster.clock.now).commits.absences
    assert set(absences) == {(new, 0, joined_at), (gone, left_at, float("inf"))}


@virtual
async def test_figure_of_a_healthy_group_has_a_leader_and_no_outages_or_stuck_clients():
    cluster = Cluster(3, machine=Counter)
    await cluster.when().converged()
    for peer in cluster:
        await peer.group.execute(INC())
        await peer.group.execute_many([INC(), INC()])
    content = content_of(cluster.timeline, 0, cluster.clock.now)
    assert not content.outages and not content.stuck and content.leaders[-1].style == LEADS


@pytest.mark.parametrize("seed", range(3))
@virtual
async def test_bars_of_cut_links_are_correct_if_the_run_was_read_incrementally(seed):
    cluster, random, cut = Cluster(3), Random(seed), []
    for _ in range(12):
        random.choice([cluster.cut, cluster.heal])(*random.sample("abc", 2))
        cut.append(any(cluster.link(*ends).is_cut for ends in permutations("abc", 2)))
        await cluster.clock.advance(1)
        periods_of(cluster.recorder)
    bands = periods_of(cluster.recorder).bands(CUT, 12)
    assert [any(band.start < second + 0.5 < band.end for band in bands) for second in range(12)] == cut
    assert content_of(cluster.timeline, 0, 12).faults == content_of(replay(cluster.timeline).timeline, 0, 12).faults


def test_merged_plot_marker_is_styled_as_a_safety_violation_if_any_of_its_events_is_one():
    for styles in product([MARK, VIOLATION], repeat=3):
        bars = [Bar("a", 1.0, 1.0, style, None, [name]) for name, style in zip("xyz", styles)]
        (mark,) = merged_marks(bars, Scale(0, 2, 0, 200))
        assert (mark.style == VIOLATION, mark.labels[0]) == (VIOLATION in styles, "x, y, z")
