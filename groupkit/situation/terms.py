"""A term-level view of Raft, in which a log is a tuple of terms, and the rules that depend only on the logs.

Each peer goes through the terms in increasing order, so the events of any run can be sorted by term. A whole term can
then be treated as one move, a ``Turn``: a peer is elected, appends entries, and copies a prefix of its log to each of
the other peers.

A prefix that all logs share affects neither voting nor replication. The searches therefore omit it, and count indexes
from the first entry that the user specified. Section numbers refer to the Raft paper.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from groupkit.internal.bases import GroupkitError

Log = tuple[int, ...]  # the term of each entry
Logs = Mapping[str, Log]
GAP: Final = 0  # used instead of a term if the log has no entry at this index, but has a later one
MAX_TERM_OR_LENGTH: Final = 200  # limited because an answer lists steps for every term and every entry
VOTING_RULE: Final = (
    "A peer votes only for a log that is at least as up to date as its own (Election Restriction, 5.4.1)"
)


class Turn(NamedTuple):
    """One term, and the logs at its end. If ``voters`` is empty, the leader was elected before this turn."""

    term: int
    leader: str
    voters: tuple[str, ...]
    logs: Logs
    commits: int = 0  # the index up to which the leader commits, if the question involves commit indexes


class OutOfTime(GroupkitError):
    """A search has reached its time limit."""


def end(log: Log) -> tuple[int, int]:
    """Returns the key by which voters compare logs: the last term, followed by the length (5.4.1)."""
    return (log[-1] if log else 0), len(log)


def common(one: Log, other: Log) -> int:
    """Returns the length of the longest common prefix of two logs."""
    return next((position for position, (x, y) in enumerate(zip(one, other)) if x != y), min(len(one), len(other)))


def has(log: Log, index: int, term: int) -> bool:
    """Whether the log has an entry of this term at this index."""
    return log[index - 1 : index] == (term,)


def voters_of(candidate: str, logs: Logs) -> tuple[str, ...]:
    """Returns the peers whose logs allow them to vote for the candidate, including the candidate itself."""
    return tuple(name for name, log in logs.items() if end(log) <= end(logs[candidate]))


def log_text(log: Log | None) -> str:
    """Returns a log as people write it: "1 1 3"."""
    return "?" if log is None else " ".join("_" if term == GAP else str(term) for term in log)


def contradiction(logs: Logs) -> str:
    """Returns the reason why one log, or a pair of logs, is impossible in Raft.

    Returns "" if these simple checks find nothing. A search may still show that the logs are impossible.
    """
    first_seen: dict[int, tuple[str, Log]] = {}  # term -> a peer that has entries from it, and the entries before them
    for name, log in logs.items():
        for position, term in enumerate(log):
            if position and term < log[position - 1]:
                return (
                    f"The term falls from {log[position - 1]} to {term} at index {position + 1} of {name}. A leader "
                    "has no entry of a later term than its own, so the terms in a log never fall (5.1, 5.3)"
                )
            other, before = first_seen.setdefault(term, (name, log[:position]))
            if log.index(term) == position and before != log[:position]:
                return (
                    f"{other} and {name} both have entries of term {term}, but differ before them. A term has one "
                    "leader, and a follower takes its entries only behind the same earlier ones (Log Matching, 5.3)"
                )
    return ""
