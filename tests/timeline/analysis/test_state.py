"""Tests ``Steps``, and the commit indexes and logs that are reconstructed from hand-written rows."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from groupkit import Timeline
from groupkit.timeline.analysis.state import committed_steps, entries_at, log_steps
from groupkit.timeline.analysis.steps import Steps
from groupkit.timeline.content.chart import Fall, content_of

Make = Callable[..., Any]


def test_step_line_holds_its_value_until_the_next_change() -> None:
    line = Steps([0.0], [0])
    for time, value in [(1.0, 1), (2.0, 1), (3.0, 4)]:
        line.put(time, value)
    assert line == Steps([0.0, 1.0, 3.0], [0, 1, 4])
    assert [line.at(t) for t in (-1.0, 0.5, 1.0, 2.9, 3.0, 9.0)] == [0, 0, 1, 1, 4, 4]


def test_step_line_keeps_the_last_of_several_changes_at_the_same_time() -> None:
    line = Steps([0.0], [0])
    for value in (1, 2, 3):
        line.put(1.0, value)
    assert line == Steps([0.0, 1.0], [0, 3])
    line.put(1.0, 0)
    assert line == Steps([0.0], [0])


def test_step_line_keeps_a_decrease_that_is_followed_by_an_increase_at_the_same_time() -> None:
    line = Steps([0.0], [0])
    for time, value in [(1.0, 5), (2.0, 2), (2.0, 5), (2.0, 7)]:
        line.put(time, value)
    assert line.values == [0, 5, 2, 7]
    assert line.times[2] == 2.0
    assert 2.0 < line.times[3] < 2.000001


def test_commit_index_that_resets_to_0_on_restart_is_not_reported_as_reverted(story: Make) -> None:
    s = story("ab").everybody(1, "a").at(1.0).committed(5)
    s.at(2.0).state("b", "down", 1)
    s.at(3.0).row("committed", "b", 0).state("b", "follower", 1)  # The simulator records the index first.
    s.at(4.0).committed(6)
    lines = committed_steps(s.recorder.rows, "ab")
    assert lines["b"] == Steps([0.0, 1.0, 3.0, 4.0], [0, 5, 0, 6])
    assert content_of(Timeline(s.recorder), 0.0, 10.0).commits.falls == []
    s.at(5.0).committed(4, "b")
    assert content_of(Timeline(s.recorder), 0.0, 10.0).commits.falls == [Fall(5.0, "b", 6, 4)]


def logs_at(s: Any, time: float) -> dict[str, list[Any]]:
    """Returns each peer's log at ``time`` as a list of entries."""
    logs = entries_at(s.recorder.rows, s.peers, time)
    return {peer: [log.entry(index) for index in range(1, log.last + 1)] for peer, log in logs.items()}


def test_reconstructed_log_follows_appends_and_truncations_and_survives_a_crash(story: Make) -> None:
    s = story("a").at(1.0).put("a", 1, (1, "x"), (1, "y"), (1, "z"))
    s.at(2.0).fault("kill", "a").state("a", "down", 1)
    s.at(3.0).put("a", 2, (2, "w"))
    lines = log_steps(s.recorder.rows, "a")
    assert lines["a"] == Steps([0.0, 1.0, 3.0], [0, 3, 2])
    assert log_steps(s.recorder.rows, "a", terms=True)["a"] == Steps([0.0, 1.0, 3.0], [0, 1, 2])
    assert logs_at(s, 2.5)["a"] == [(1, "x", None), (1, "y", None), (1, "z", None)]
    assert logs_at(s, 3.0)["a"] == [(1, "x", None), (2, "w", None)]


def test_reconstructed_log_has_none_for_entries_that_the_recorder_dropped(story: Make) -> None:
    s = story("ab").at(1.0).row("log", "a", 4, ((2, "x", None),), 2, 4).row("log", "b", 6, (), 2, 5)
    logs = logs_at(s, 1.0)
    assert logs["a"] == [None, None, None, (2, "x", None)]
    assert logs["b"] == [None] * 5
