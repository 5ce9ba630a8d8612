"""Tests the range of the commit index axis, and the arrows that mark a drop of the index, on hand-built lines."""

from random import Random

import pytest

from groupkit.pictures.figure.commit_lane import index_range
from groupkit.pictures.figure.layout import Layout
from groupkit.pictures.shapes import Area, Scale
from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.content.chart import Commits, Content, Fall


@pytest.mark.further(main=5)
@pytest.mark.parametrize("seed", range(10))
def test_index_axis_includes_the_group_line_and_both_ends_of_each_drop(seed):
    random, falls = Random(seed), []
    peers = {name: Steps([0.0], [0]) for name in "abc"}
    for time in range(1, 30):
        for name, line in peers.items():
            before = line.values[-1]
            line.put(
                time, random.randrange(before) if before and random.random() < 0.1 else before + random.randrange(50)
            )
            if line.values[-1] < before:
                falls.append(Fall(time, name, before, line.values[-1]))
    group = Steps(list(range(30)), [max(line.at(time) for line in peers.values()) for time in range(30)])
    for _ in range(30):
        start, end = sorted(random.sample(range(30), 2))
        low, high = index_range(Commits(group, peers, {}, falls), start, end)
        shown = group.values[start : end + 1]
        shown += [index for time, _, *indexes, _ in falls if start <= time <= end for index in indexes]
        assert low < min(shown) and max(shown) < high


@pytest.mark.parametrize("before, after", [(100, 0), (80, 30), (50, 40), (50, 49)])
def test_arrow_of_an_index_drop_ends_at_the_new_index_unless_it_would_be_too_short_to_see(before, after):
    line = Steps([0.0, 5.0], [before, after])
    commits = Commits(line, {"a": line}, {"a": Steps([0.0], [0])}, [Fall(5.0, "a", before, after)])
    layout = Layout(Content(None, commits, [], 10), Scale(0, 10, 0, 100), 100, lambda text, size: len(text) * size)
    (head,) = (one for one in layout.commits(Scale(0, 100, 100, 0)) if isinstance(one, Area) and one.colour == "red")
    assert head.points[-1] == pytest.approx((50, 100 - min(after, before - 7)), abs=1.01)
