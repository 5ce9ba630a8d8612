"""Compares the five checkers of Raft's safety properties on the same histories.

The expected verdicts follow from figure 3 of the Raft paper. Where a checker is expected to be silent, the reason is
under "Five safety checkers" in docs/contributing/design.md. ``safety_checkers.py`` explains the notation.
"""

from itertools import product
from random import Random

import pytest

from tests.safety_checkers import CHECKERS
from tests.seeds import seeds

ELECTION, MACHINE, COMPLETENESS = ALL = "Election Safety", "State Machine Safety", "Leader Completeness"
STORED = ["a leader 1 1x 0", "b follower 1 1x 0"]
COMMITTED = [*STORED, "a leader 1 1x 1"]
FORGOTTEN = [*COMMITTED, "a restarts"]
ON_ALL_PEERS = [*COMMITTED, "c follower 1 1x 0"]

SAFE = {
    "a new leader has the commit": [*FORGOTTEN, "b leader 2 1x 0"],
    "an uncommitted entry is replaced": ["a leader 1 1x 0", "b leader 2 2y 0", "a follower 2 2y 0", "b leader 2 2y 1"],
    "an old leader lacks a later commit": ["a leader 1 - 0", "b leader 2 2y 0", "c follower 2 2y 0", "b leader 2 2y 1"],
    "late votes elect an old leader": ["b leader 2 2y 0", "c follower 2 2y 0", "b leader 2 2y 1", "a leader 1 - 0"],
    "a wiped follower catches up": [*ON_ALL_PEERS, "c wiped", "c follower 1 1x 1"],
}

# The last step of each history violates the property. The third item lists the checkers that do not report it.
UNSAFE = {
    "two leaders": (ELECTION, ["a leader 1 - 0", "b leader 1 - 0"], ""),
    "two leaders in turn": (ELECTION, ["a leader 1 - 0", "a restarts", "b leader 1 - 0"], "functions"),
    "two leaders after a wipe": (ELECTION, ["a leader 1 - 0", "c wiped", "b leader 1 - 0"], ""),
    "the first leader was wiped": (ELECTION, ["a leader 1 - 0", "a wiped", "b leader 1 - 0"], "functions cluster"),
    "a leader lacks a commit": (COMPLETENESS, [*COMMITTED, "c leader 2 - 0"], ""),
    "a leader lacks a late commit": (COMPLETENESS, [*STORED, "c leader 2 - 0", "a leader 1 1x 1"], ""),
    "a leader lacks a forgotten commit": (COMPLETENESS, [*FORGOTTEN, "c leader 2 - 0"], "functions"),
    "a leader lacks a wiped commit": (COMPLETENESS, [*COMMITTED, "a wiped", "c leader 2 - 0"], "functions cluster"),
    "a wiped leader wins its term again": (
        COMPLETENESS,
        [*COMMITTED, "a wiped", "a leader 1 - 0"],
        "functions cluster",
    ),
    "a second leader lacks a commit of its term": (COMPLETENESS, [*COMMITTED, "c leader 1 - 0"], "built-in"),
    "a leader drops a forgotten commit": (
        COMPLETENESS,
        [*FORGOTTEN, "b leader 2 1x 0", "b leader 2 - 0"],
        "functions cluster built-in",
    ),
    "an entry is committed again in a lower term": (
        COMPLETENESS,
        [*STORED, "b leader 3 1x 1", "a leader 1 1x 1", "a restarts", "c leader 2 - 0"],
        "functions cluster grader built-in",
    ),
    "two commands are committed": (MACHINE, [*COMMITTED, "c follower 1 1y 1"], ""),
    "two terms are committed": (MACHINE, [*COMMITTED, "c follower 2 2x 1"], ""),
    "a forgotten commit is contradicted": (MACHINE, [*FORGOTTEN, "c follower 2 2y 1"], "functions"),
    "a wiped commit is contradicted": (MACHINE, [*ON_ALL_PEERS, "a wiped", "a follower 2 2y 1"], "functions cluster"),
    "a peer replaces its commit": (MACHINE, [*COMMITTED, "a follower 2 2y 1"], "functions built-in"),
    "a peer replaces a commit in the middle of its log": (
        MACHINE,
        [*COMMITTED, "b follower 1 1x,1z 1", "b follower 1 1y,1z 1"],
        "built-in",
    ),
    "a minority commits": (MACHINE, ["a leader 1 1x 1"], "functions cluster search built-in"),
    "a commit index exceeds the log": (MACHINE, ["a follower 1 - 1"], "functions cluster search"),
    "a commit index decreases": (MACHINE, [*COMMITTED, "a leader 1 1x 0"], "functions cluster search grader"),
}


@pytest.mark.parametrize("name", SAFE)
def test_no_checker_reports_a_safe_history(name):
    assert {checker: play(SAFE[name], ALL) for checker, play in CHECKERS.items()} == dict.fromkeys(CHECKERS)


@pytest.mark.parametrize("name", UNSAFE)
def test_checkers_report_the_violating_step_except_for_their_documented_differences(name):
    violated, history, silent = UNSAFE[name]
    expected = {checker: None if checker in silent.split() else len(history) - 1 for checker in CHECKERS}
    assert {checker: play(history, [violated]) for checker, play in CHECKERS.items()} == expected


def random_history(random):
    """Returns a history in which any peer can win any election, and the number of its first unsafe step, or None."""
    history, logs, leaders, committed, term = [], {peer: [] for peer in "abc"}, {}, [], 1

    def add(peer, role, commit_index=0):
        history.append(f"{peer} {role} {term} {','.join(logs[peer]) or '-'} {commit_index}")

    for command in "xyz":
        term += random.random() < 0.8
        leader, *followers = random.sample("abc", random.randint(1, 3))
        add(leader, "leader")
        if leaders.setdefault(term, leader) != leader or logs[leader][: len(committed)] != committed:
            return history, len(history) - 1
        logs[leader] = [*logs[leader], f"{term}{command}"]
        add(leader, "leader")
        for follower in followers:
            logs[follower] = logs[leader]
            add(follower, "follower")
        if followers and random.random() < 0.8:
            committed = logs[leader]
            add(leader, "leader", len(committed))
        history.append(f"{leader} restarts")
    return history, None


@pytest.mark.further
@pytest.mark.parametrize("seed", seeds(1))
def test_checkers_with_a_memory_agree_on_random_elections(seed):
    random = Random(seed)
    cases = [random_history(random) for _ in range(30)]
    assert {unsafe_step is None for _, unsafe_step in cases} == {True, False}
    for (history, unsafe_step), checker in product(cases, ["cluster", "search", "grader", "built-in"]):
        assert CHECKERS[checker](history, ALL) == unsafe_step, (checker, history)
