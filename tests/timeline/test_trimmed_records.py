"""Tests the summary that the recorder keeps of the rows that it drops, against the complete hand-written run."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import pandas as pd
import pytest

from groupkit import plot
from groupkit.plot import log_chart
from groupkit.sim.recorder import Recorder
from groupkit.timeline.analysis.links import Links
from groupkit.timeline.analysis.state import summarise
from groupkit.timeline.timeline import Timeline

Make = Callable[..., Any]


def trimmed(s: Any, gone: int) -> Timeline:
    """Returns the story's timeline with its first ``gone`` rows replaced by a summary, as the recorder would do."""
    old, rows = s.recorder.rows[:gone], s.recorder.rows[gone:]
    kept = summarise(old, s.peers, rows[0][0])
    recorder = Recorder(s.recorder.now, s.recorder.meta)
    recorder.rows = kept + rows
    recorder.dropped_rows = gone - len(kept)
    return Timeline(recorder)


def test_trimming_a_recording_preserves_the_latest_state_of_each_peer(story: Make) -> None:
    s = story("ab").everybody(1, "a").row("bond", "a", "b", True, "").row("online", "a", True)
    s.at(1.0).put("a", 1, (1, "x"), (1, "y")).committed(1, "a").committed(2, "a")
    s.fault("kill", "b").state("b", "down", 1).fault("kill", "a").fault("restart", "a")
    assert summarise(s.recorder.rows, "ab", 5.0) == [
        (5.0, "log", "a", 3, (), 1, 2),
        (5.0, "committed", "a", 2),
        (5.0, "state", "a", "leader", 1, "a"),
        (5.0, "state", "b", "down", 1, None),
        (5.0, "online", "a", True),
        (5.0, "bond", "a", "b", True, ""),
        (5.0, "fault", "b", "kill", ()),
    ]
    assert summarise([], "ab", 5.0) == []


def test_trimming_a_recording_preserves_the_latest_link_and_clock_settings(story: Make) -> None:
    s = story("abc").fault("link", "a", "b", "latency", (0.1, 0.2)).fault("link", "a", "b", "loss", 0.5)
    s.fault("drift", "b", 2.0).fault("drift", "c", 2.0).fault("set_latency", None, 0.3, 0.4)
    s.fault("link", "c", "a", "latency", (0.5, 0.5)).fault("drift", "c", 1.0)
    s.fault("link", "b", "c", "reorder", 0.5).fault("link", "b", "c", "reorder", 0.0)
    assert summarise(s.recorder.rows, "abc", 5.0) == [
        (5.0, "fault", "b", "drift", (2.0,)),
        (5.0, "fault", None, "set_latency", (0.3, 0.4)),
        (5.0, "fault", "a", "link", ("b", "loss", 0.5)),
        (5.0, "fault", "c", "link", ("a", "latency", (0.5, 0.5))),
    ]


def test_trimming_a_recording_preserves_the_remaining_cuts_of_a_partly_healed_partition(story: Make) -> None:
    s = story("abcd").fault("partition", None, ("a", "b"), ("c", "d")).fault("heal", "a", "c").fault("heal", "b", "d")
    s.fault("cut", "d", "b", "one way")
    after = Links("abcd")
    for row in summarise(s.recorder.rows, "abcd", 5.0):
        after.take(row)
    assert sorted(after.cut) == [("a", "d"), ("b", "c"), ("c", "b"), ("d", "a"), ("d", "b")]


@pytest.mark.further(main=1)
@pytest.mark.parametrize("share", [0.2, 0.4, 0.55, 0.7, 0.9])
def test_dataframes_of_a_trimmed_recording_agree_with_those_of_the_whole_run(run: Make, share: float) -> None:
    s = run(list("abcde"), 20.0)
    whole, rest = s.timeline, trimmed(s, int(len(s.recorder.rows) * share))
    rest = rest.between(rest.start)
    for name in ("committed", "log"):
        there = getattr(rest, name)(corners=False)
        assert there.index[0] == rest.start > 0.0
        expected = getattr(whole, name)(corners=False)
        pd.testing.assert_frame_equal(there.iloc[1:], expected[expected.index > rest.start])
    now, then = rest.roles(), whole.roles()
    later = then[then["start"] > rest.start].reset_index(drop=True)
    pd.testing.assert_frame_equal(now[now["start"] > rest.start].reset_index(drop=True), later)


@pytest.mark.slow
def test_plots_of_a_trimmed_recording_say_that_the_oldest_rows_were_dropped(run: Make) -> None:
    from matplotlib import pyplot as plt
    from matplotlib.text import Text

    s = run(list("abc"), 10.0)
    rest = trimmed(s, len(s.recorder.rows) // 2)
    for name in sorted(set(plot.__all__) - {"cdf", "heatmap", "values", "faults"}):  # those need other arguments
        ax = getattr(plot, name)(rest)
        ax.figure.canvas.draw()
        assert any("The recorder dropped the oldest" in text.get_text() for text in ax.findobj(Text))
        plt.close(ax.figure)
    with pytest.raises(ValueError, match="outside the run"):
        log_chart.logs(rest, at=0.0)
