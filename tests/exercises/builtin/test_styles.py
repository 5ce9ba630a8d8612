"""Tests that the Raft and Paxos graders accept each valid implementation style, and find common bugs in each style.

``styles.py`` implements the styles and the bugs. ``FOUND_BY`` names the run that must find each bug.
"""

import pytest

from groupkit import exercises
from tests.exercises.mutation.grading import first_failure, runs_of
from tests.exercises.styles import Paxos, Raft, made

STYLES = {
    Raft: (
        "heartbeats slow one-entry pre-vote", "", "heartbeats", "slow", "one-entry", "fast-backup", "no-op", "pre-vote",
        "nacks", "heartbeats slow one-entry fast-backup no-op pre-vote nacks",
    ),
    Paxos: (
        "nacks slow waits announces learners", "", "nacks", "slow", "waits", "announces", "learners",
        "early-value",
    ),
}  # fmt: skip
FOUND_BY = {
    Raft: {
        "votes twice": "repeated_requests",
        "compares lengths": "long_old_log",
        "compares terms": "short_log",
        "keeps votes": "one_at_a_time",
        "old votes": "slow_vote",
        "counts twice": "half",
        "half elects": "half",
        "heartbeat clears vote": "vote_and_heartbeat",
        "no timer after leading": "deposed",
        "answers lost commands": "lost_commands",
        "keeps match": "second_leadership",
        "old answers": "second_leadership",
        "follows old leaders": "old_leader",
        "fits by length": "differing_entries",
        "fits newer terms": "newer_entries",
        "cuts only older terms": "newer_entries",
        "compares commands": "same_commands",
        "cuts its log": "old_message",
        "acknowledges its length": "longer_log",
        "assumes its length": "longer_log",
        "half commits": "half_commits",
        "figure 8": "figure_8",
        "term of the last entry": "figure_8",
        "forgets term": "vote_and_crash",
        "forgets vote": "vote_and_crash",
        "forgets log": "all_crash",
    },
    Paxos: {
        **{f"{one} value": "three_turns" for one in ("greatest", "smallest", "first", "last", "most frequent", "own")},
        "reports its promise": "four_turns",
        "loses a chosen 0": "empty_values",
        "answers the last client": "same_peer",
        "lowest ballot": "three_turns",
        "keeps promises": "mixed_promises",
        "old promises": "repeated_turns",
        "promises always": "take_turns",
        "counts twice": "promised_twice",
        "accepts always": "old_proposal",
        "accepts without promise": "old_proposal",
        "counts by value": "mixed_acceptances",
        "forgets promised": "forgotten_promise",
        "forgets number": "turns_and_restarts",
        "forgets value": "restarts",
        "accepts no other value": "replaced_value",
        "keeps its first value": "replacing_turns",
        "keeps the number of an equal value": "replacing_turns",
        "restores its number": "restart_after_each_turn",
        "reopens its ballot": "only_old_answers",
    },
}
# In this style, each message that a follower accepts ends with an entry of the leader's term, so these are not bugs.
HARMLESS = {"no-op": ["acknowledges its length", "figure 8", "term of the last entry"]}
CASES = [
    pytest.param(protocol, style, id=f"{protocol.__name__} {style}", marks=[pytest.mark.long] if number else [])
    for protocol, styles in STYLES.items()
    for number, style in enumerate(styles)
]


@pytest.mark.slow
@pytest.mark.parametrize("protocol, style", CASES)
def test_each_valid_implementation_style_passes_and_reaches_every_scenario_of_the_grader(protocol, style):
    grade = (exercises.raft if protocol is Raft else exercises.paxos).check(made(protocol, style))
    assert grade and not any(part.missed for part in grade.parts), str(grade)


@pytest.mark.slow
@pytest.mark.parametrize("protocol, style", CASES)
def test_grader_finds_each_common_bug_with_the_intended_scenario_in_every_implementation_style(protocol, style):
    exercise = protocol.__name__.lower()
    runs = {run.__name__: run for run in runs_of(exercise)}
    unnoticed = [
        mistake
        for mistake, name in FOUND_BY[protocol].items()
        if not first_failure(exercise, (made(protocol, style, mistake),), [runs[name]])
    ]
    assert unnoticed == HARMLESS.get(style, []), str(unnoticed)
