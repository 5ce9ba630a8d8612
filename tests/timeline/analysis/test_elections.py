"""Tests how elections, their votes and their outcomes are derived from hand-written rows."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from groupkit.timeline.analysis.period_log import FAILED
from groupkit.timeline.analysis.periods import periods_of

Make = Callable[..., Any]


def elections(s: Any, end: float) -> list[tuple[Any, ...]]:
    return [(e.peer, e.term, e.pre, e.start, e.end, e.outcome) for e in periods_of(s.recorder).elections(end)]


def test_successful_pre_vote_and_the_following_election_both_count_as_won(story: Make) -> None:
    s = story("abc").at(1.0).row("election", "a", 1, True, "knows no leader").state("a", "candidate", 0)
    s.row("vote", "b", "a", 1, True, True, "").at(1.1).row("election", "a", 1, False, "a majority").state(
        "a", "candidate", 1
    )
    s.row("vote", "b", "a", 1, False, True, "").row("vote", "c", "a", 1, False, False, "it voted for c")
    s.at(1.2).state("a", "leader", 1, "a")
    assert elections(s, 2.0) == [("a", 1, True, 1.0, 1.1, "won"), ("a", 1, False, 1.1, 1.2, "won")]
    history = periods_of(s.recorder)
    _, real = history.elections(2.0)
    assert (real.votes_for, real.votes_against, real.reason) == (2, 1, "a majority")
    assert history.candidacies[1].answers == {"a": True, "b": True, "c": False}


def test_election_is_lost_if_another_peer_leads_voters_refuse_or_the_candidate_crashes(story: Make) -> None:
    s = story("abc").at(1.0)
    for peer in "abc":
        s.row("election", peer, 2, False, "").state(peer, "candidate", 2)
    s.at(1.1).state("a", "follower", 2, "c").at(1.2).row("defeated", "b", 2, False, ["a", "c"])
    s.at(1.3).state("c", "down", 2)
    assert [(e[0], e[4], e[5]) for e in elections(s, 2.0)] == [
        ("a", 1.1, "lost"),
        ("b", 1.2, "lost"),
        ("c", 1.3, "lost"),
    ]


def test_election_times_out_when_the_next_one_starts_and_the_last_one_stays_open(story: Make) -> None:
    s = story("ab").at(1.0).row("election", "a", 1, False, "").state("a", "candidate", 1)
    s.at(2.0).row("election", "a", 2, True, "the election before it had no winner")
    s.at(3.0).row("election", "a", 2, True, "the election before it had no winner")
    assert elections(s, 4.0) == [
        ("a", 1, False, 1.0, 2.0, "timed out"),
        ("a", 2, True, 2.0, 3.0, "timed out"),
        ("a", 2, True, 3.0, 4.0, "open"),
    ]


def test_election_counts_each_voter_once_and_ignores_abstentions(story: Make) -> None:
    s = story("abcd").at(1.0).row("election", "a", 1, False, "")
    for granted in (False, True, True):
        s.row("vote", "b", "a", 1, False, granted, "")
    s.row("vote", "c", "a", 1, False, False, ("catching_up",))
    s.row("vote", "d", "a", 1, True, True, "")  # a pre-vote, which belongs to a different round
    (only,) = periods_of(s.recorder).elections(2.0)
    assert (only.votes_for, only.votes_against) == (2, 0)


def test_vote_cast_after_an_election_was_won_still_counts_for_that_election(story: Make) -> None:
    s = story("abc").at(1.0).row("election", "a", 1, False, "").at(1.1).state("a", "leader", 1, "a")
    s.at(1.2).row("vote", "c", "a", 1, False, True, "")
    (only,) = periods_of(s.recorder).elections(2.0)
    assert (only.votes_for, only.outcome, only.end) == (2, "won", 1.1)


def failed(s: Any) -> list[tuple[float, float]]:
    return [(band.start, band.end) for band in periods_of(s.recorder).bands(FAILED, s.t)]


def test_term_is_marked_as_a_failed_election_only_if_no_candidate_wins_it(story: Make) -> None:
    s = story("abc").at(1.0).row("election", "a", 1, False, "").at(1.1).row("election", "b", 1, False, "")
    s.at(1.2).row("defeated", "a", 1, False, ["b", "c"])
    assert failed(s) == [(1.0, 1.2)]
    s.at(1.3).state("b", "leader", 1, "b").at(2.0)
    assert failed(s) == [], "b has won it"
    s.row("election", "a", 2, False, "").at(3.0).row("election", "a", 3, False, "").at(4.0).state("a", "leader", 3, "a")
    assert failed(s.at(5.0)) == [(2.0, 3.0)], "nobody has won term 2"


def test_pre_vote_is_marked_as_a_failed_election_only_while_there_is_no_leader(story: Make) -> None:
    s = story("abc").at(1.0).row("election", "a", 1, True, "").at(2.0).row("election", "a", 1, True, "")
    s.at(3.0).state("b", "leader", 4, "b").at(4.0).row("election", "a", 1, True, "")
    s.at(5.0).row("election", "a", 1, True, "").at(6.0).state("b", "down", 4).at(7.0).state("a", "follower", 4)
    assert failed(s.at(8.0)) == [(1.0, 2.0), (2.0, 3.0), (6.0, 7.0)]


def test_empty_recording_has_no_elections(story: Make) -> None:
    assert periods_of(story().recorder).elections(1.0) == []


def test_election_that_another_candidate_won_is_not_marked_as_failed(story: Make) -> None:
    """The loser may give up before or after the winner becomes the leader."""
    for gives_up in (1.05, 1.2):
        s = story("abc").at(1.0)
        for peer in "ab":
            s.row("election", peer, 1, False, "").state(peer, "candidate", 1)
        for time, peer, role in sorted([(1.1, "a", "leader"), (gives_up, "b", "follower")]):
            s.at(time).state(peer, role, 1, "a" if time >= 1.1 else None)
        assert failed(s.at(2.0)) == [], gives_up
