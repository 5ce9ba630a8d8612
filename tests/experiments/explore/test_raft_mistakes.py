"""Tests that the default invariants of ``explore`` find bugs that are planted in ``textbook.Raft``.

There is one bug for each safety rule in ``groupkit.schedules`` that applies to the textbook version. Where a search
starts from a prepared situation, the correct Raft must pass from that same situation.
"""

import pytest

from groupkit import Situation, explore, schedules
from groupkit.textbook import Raft
from tests.experiments.explore import raft_mistakes as wrong

TWO_CLIENTS = {"a": "x", "b": "y"}
# By rule: the class, the situation in which the search begins (None: empty logs), and the limits.
MISTAKES = {
    "votes_persisted": (wrong.ForgetsVote, None, {"timers": 2, "crashes": 1}),
    "one_vote_a_term": (wrong.VotesTwice, None, {"timers": 2}),
    "higher_term_steps_down": (wrong.LeadsOn, None, {"timers": 3}),
    "log_up_to_date": (wrong.AnyLog, None, {"timers": 2, "requests": {"a": "x"}}),
    "conflicts_removed": (wrong.KeepsConflicts, None, {"timers": 3, "requests": TWO_CLIENTS}),
    "stale_ignored": (wrong.TakesStale, None, {"timers": 2, "requests": TWO_CLIENTS}),
    "log_matching": (wrong.AnyPrevious, {"logs": ["1", "2", "2"], "leader": "b"}, {"timers": 1}),
    "own_term_commit": (wrong.CommitsOldTerms, {"logs": ["1", "2", ""], "leader": "a", "term": 3}, {"timers": 1}),
    "matched_before_ack": (
        wrong.AcknowledgesAll,
        {"logs": ["1", "", ""], "leader": "b", "term": 2},
        {"timers": 1, "requests": {"b": "y"}},
    ),
    "commit_bounded": (
        wrong.CommitsUnmatched,
        {"logs": ["1", "2", "2"], "leader": "b", "committed": {"b": 1}},
        {"timers": 1},
    ),
}
NOT_IN_THE_TEXTBOOK = {"pre_vote", "check_quorum", "read_index", "applied_once"}
OF_MEMBERSHIP = {"one_change_at_a_time", "joint_consensus", "own_term_before_change", "newcomers_catch_up"}
NOT_FOR_SAFETY = {"timers_randomised"}


def search(node, situation, limits):
    subject = node if situation is None else Situation(**situation, node=node)
    return explore(subject, **limits, most_states=20_000, seconds=600, progress=False)


def test_every_raft_rule_has_a_planted_bug_for_explore_to_find_or_a_reason_for_having_none():
    assert sorted([*MISTAKES, *NOT_IN_THE_TEXTBOOK, *OF_MEMBERSHIP, *NOT_FOR_SAFETY]) == sorted(schedules.ALL)


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("rule", MISTAKES)
def test_default_invariants_of_explore_find_each_planted_raft_bug(rule):
    result = search(*MISTAKES[rule])
    assert result.verdict == "broken" and " does not hold: " in result.why


@pytest.mark.slow
@pytest.mark.parametrize("rule", [rule for rule, (_, situation, _) in MISTAKES.items() if situation])
def test_correct_raft_passes_explore_from_the_situations_that_expose_the_bugs(rule):
    _, situation, limits = MISTAKES[rule]
    assert search(wrong.EmptyHeartbeats if rule == "commit_bounded" else Raft, situation, limits)


@pytest.mark.slow
def test_a_random_walk_finds_an_overwritten_entry():
    result = search(*MISTAKES["stale_ignored"])
    assert "b had committed (2, 'y') at index 1, and now has (1, 'x') there" in result.why
    assert "walks of up to 120 steps found this" in result.notes[0]


@pytest.mark.slow
def test_chained_explore_searches_find_a_leader_that_counts_a_stale_acknowledgement():
    """As in the schedule ``stale_ignored``, c's reply from term 3 arrives when a leads again with a different log."""

    def keeps_its_log(nodes, messages):
        under_way = any(message.src == "c" and message.kind == "appended" for message in messages)
        return not (under_way and nodes["a"].log == [(2, 2)])

    given = Situation(["1 1", "2", "1 1"], leader="a", term=3, node=wrong.CountsStale)
    first = explore(given, timers=1, invariants=[keeps_its_log], progress=False)
    second = explore(start=first, timers=2, requests={"a": "z"}, seconds=600, progress=False)
    assert second.why.endswith("b leads in term 6 without all entries that a has committed")


@pytest.mark.slow
def test_explore_finds_a_deposed_leader_that_sends_once_more_starting_from_empty_logs():
    result = explore(wrong.LastWord, timers=2, requests=TWO_CLIENTS, seconds=600, progress=False)
    assert result.why.endswith("b had committed (2, 'y') at index 1, and now has (1, 'x') there")
