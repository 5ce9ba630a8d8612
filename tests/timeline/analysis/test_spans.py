"""Tests the intervals of roles, leaderships, crashes and bonds that are derived from hand-written rows."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from groupkit.timeline.analysis.leaderships import LeaderSpan
from groupkit.timeline.analysis.period_log import DOWN, NO_LEADER
from groupkit.timeline.analysis.periods import Band, periods_of
from groupkit.timeline.analysis.spans import (
    BondSpan,
    RoleSpan,
    bond_spans,
    role_spans,
    union,
)

Make = Callable[..., Any]


def test_role_intervals_are_contiguous_and_are_not_split_when_only_the_leader_changes(story: Make) -> None:
    s = story("a").state("a", "follower", 0).at(1.0).state("a", "follower", 1).at(1.5).state("a", "follower", 1, "b")
    s.at(2.0).state("a", "candidate", 2).at(3.0).state("a", "leader", 2, "a").at(4.0)
    assert role_spans(s.recorder.rows, 4.0) == [
        RoleSpan("a", "follower", 0, 0.0, 1.0, False),
        RoleSpan("a", "follower", 1, 1.0, 2.0, False),
        RoleSpan("a", "candidate", 2, 2.0, 3.0, False),
        RoleSpan("a", "leader", 2, 3.0, 4.0, True),
    ]


def test_leadership_records_its_highest_number_of_followers(story: Make) -> None:
    s = story("abc").at(1.0).state("a", "leader", 1, "a").state("b", "follower", 1, "a").state("c", "follower", 1, "a")
    s.at(2.0).state("b", "down", 1).at(3.0).state("a", "follower", 2).state("c", "leader", 2, "c")
    assert periods_of(s.recorder).leaderships(5.0) == [
        LeaderSpan("a", 1, 1.0, 3.0, False, 2),
        LeaderSpan("c", 2, 3.0, 5.0, True, 0),
    ]


def test_leader_that_wins_another_term_starts_a_new_leadership(story: Make) -> None:
    s = story("a").at(1.0).state("a", "leader", 1, "a").at(2.0).state("a", "leader", 2, "a")
    assert [(r.term, r.start, r.end, r.open) for r in periods_of(s.recorder).leaderships(3.0)] == [
        (1, 1.0, 2.0, False),
        (2, 2.0, 3.0, True),
    ]


def test_term_change_while_a_peer_is_down_does_not_split_its_down_interval(story: Make) -> None:
    s = story("ab").at(1.0).state("a", "down", 1).at(2.0).state("a", "down", 2).at(3.0).state("a", "follower", 2)
    s.at(4.0).state("b", "down", 2)
    assert periods_of(s.recorder).bands(DOWN, 5.0) == [Band("a", 1.0, 3.0), Band("b", 4.0, 5.0)]


def test_no_leader_intervals_fill_the_gaps_between_leaderships(story: Make) -> None:
    s = story("abc").at(1.0).state("a", "leader", 1, "a").at(2.0).state("b", "leader", 2, "b")
    s.at(3.0).state("a", "follower", 2).at(4.0).state("b", "down", 2).at(6.0).state("c", "leader", 3, "c")
    history = periods_of(s.recorder)
    assert history.bands(NO_LEADER, 8.0) == [Band("", 0.0, 1.0), Band("", 4.0, 6.0)]
    assert history.bands(NO_LEADER, 8.0, 5.0) == [Band("", 5.0, 6.0)]
    assert periods_of(story("abc").recorder).bands(NO_LEADER, 3.0) == [Band("", 0.0, 3.0)]


def test_overlapping_and_adjacent_time_intervals_are_merged_together_with_their_labels() -> None:
    bands = [Band("a", 3.0, 5.0), Band("b", 1.0, 2.0), Band("a", 4.0, 6.0), Band("c", 6.0, 7.0)]
    assert union(bands) == [Band("b", 1.0, 2.0), Band("a, c", 3.0, 7.0)]


def test_recorded_bond_between_two_peers_lasts_only_while_both_consider_themselves_connected(story: Make) -> None:
    s = story("ab").at(1.0).row("bond", "b", "a", True, "").at(2.0).row("bond", "a", "b", True, "")
    s.at(3.0).row("bond", "b", "a", False, "missed 10 heartbeats of a").at(4.0).row("bond", "a", "b", False, "good-bye")
    s.at(5.0).row("bond", "a", "b", True, "").row("bond", "b", "a", True, "")
    assert bond_spans(s.recorder.rows, 6.0) == [
        BondSpan("a", "b", 2.0, 3.0, False, "missed 10 heartbeats of a"),
        BondSpan("a", "b", 5.0, 6.0, True, ""),
    ]
