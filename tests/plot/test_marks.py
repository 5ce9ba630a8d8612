"""Tests how the figure marks a violation and compares a fork with its original, and how its alt text describes a run.

The expected values come from hand-written runs, and from the DataFrames of the original run.
"""

import re

import pytest
from matplotlib.figure import Figure
from matplotlib.text import Text

from groupkit import Cluster, Counter, Timeline, fork, replay
from groupkit.pictures.static import still
from groupkit.plot.alt_text import alternative
from groupkit.timeline.content.chart import content_of
from tests.helpers import virtual
from tests.timeline.conftest import Story


def texts(timeline):
    ax = timeline.plot(ax=Figure(figsize=(14, 5)))
    ax.figure.draw_without_rendering()
    return [text.get_text() for text in ax.artists[0].findobj(Text)]


async def crashed(load):
    cluster = Cluster(3, machine=Counter, seed=7)
    leader = await cluster.when().leader_elected()
    peer = next(peer for peer in cluster if peer.id != leader)
    if load == "client":
        cluster.client()
    for turn in range(20):
        if turn == 10:
            cluster.kill(leader)
        if load == "loop":
            await peer.group.execute(Counter.Increment(1))
        await cluster.clock.advance(0.3)
    await cluster.clock.advance(3)
    return cluster.timeline, leader


@pytest.mark.slow
@pytest.mark.parametrize("load", ["loop", "client"])
@virtual
async def test_plot_of_a_fork_shows_the_original_and_notes_if_requests_keep_their_recorded_times(load, tmp_path):
    original, leader = await crashed(load)
    other = fork(original, without="all")
    await other.clock.advance(original.end - other.clock.now)
    other.timeline.save(tmp_path / "fork.jsonl.gz")
    for timeline in (other.timeline, Timeline.load(tmp_path / "fork.jsonl.gz"), replay(other.timeline).timeline):
        shown = texts(timeline)
        assert "original" in shown and "faults" not in shown and any(one.startswith(f"{leader} down") for one in shown)
        assert any("keep their old times" in text and "client()" in text for text in shown) == (load == "loop")
        assert ("the recorded requests end" in shown) == (load == "loop")
    assert "original" not in texts(original) + texts(fork(original).timeline)

    marks = content_of(timeline, 0, timeline.end).marks
    assert [mark.start for mark in marks] == [original.commands()["submitted"].max()] * (load == "loop")
    (outage,) = original.outages().itertuples()
    assert f"outage {outage.duration:.1f} s" in shown and "outage" not in shown, "only the original has one"


@pytest.mark.further
def test_violation_is_marked_in_the_figure_and_in_its_alt_text():
    story = Story("abc").everybody(1, "a").at(4.0).row("violation", "b", "Election Safety", (), ("a", "b"), 0, 1)
    story.at(6.0).fault("restart", "c", "wipe").at(9.0)
    assert {"Election Safety violated", "c restarts with an empty disk"} <= set(texts(story.timeline))
    figure = Figure()
    story.timeline.plot(ax=figure)
    words = alternative(figure)
    assert "From 0 to 9 s: a leads term 1. At 4 s: Election Safety violated by a and b." in words
    assert re.search("<desc>(.*)</desc>", still(story.timeline))[1] == words
    figure.axes[0].clear()
    assert alternative(figure) == ""


@pytest.mark.further
def test_alt_text_of_a_window_says_if_a_duration_includes_time_outside_the_window():
    story, figure = Story("abc", rules={"pre_vote": False}).everybody(1, "a"), Figure()
    story.at(1.0).state("a", "follower", 1).at(6.0).everybody(2, "a").at(9.0)
    story.timeline.plot(ax=figure, start=2, end=4)
    assert "rules off: pre_vote." in alternative(figure)
    assert "From 2 to 4 s: outage 5.0 s in all: " in alternative(figure)
    story.timeline.plot(ax=Figure(), around=9.0004)  # A time just after the end of the run is accepted.
