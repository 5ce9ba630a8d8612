"""Raft in whole terms: logs as tuples of terms, and the rules that can be read from the logs alone.

A peer handles terms in rising order, so the events of every run can be sorted by term. A term is then one move, a
``Turn``: a peer is elected, appends entries, and copies a part of its log to each of the others.

A beginning that all logs have in common changes no vote and no copy. So the searches leave it out, and count indexes
from the first entry that is given.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple

from groupkit.internal.bases import GroupkitError

Log = tuple[int, ...]  # the term of each entry
Logs = Mapping[str, Log]
GAP: Final = 0  # in place of a term: the log has no entry at this index, but a later one
MAX_TERM_OR_LENGTH: Final = 200  # a limit, since an answer lists steps for each term and each entry
VOTING_RULE: Final = (
    "A peer votes only for a log that is at least as up to date as its own (Election Restriction, 5.4.1)"
)


class Turn(NamedTuple):
    """One term, and the logs at its end. Without ``voters``, its leader was elected before."""

    term: int
    leader: str
    voters: tuple[str, ...]
    logs: Logs
    commits: int = 0  # the index up to which the leader commits, if the question is about that


class OutOfTime(GroupkitError):
    """The seconds of a search have passed."""


def end(log: Log) -> tuple[int, int]:
    """Returns what a voter compares: the last term, and then the length (5.4.1)."""
    return (log[-1] if log else 0), len(log)


def common(one: Log, other: Log) -> int:
    """Returns the number of entries with which both logs begin."""
    return next((position for position, (x, y) in enumerate(zip(one, other)) if x != y), min(len(one), len(other)))


def has(log: Log, index: int, term: int) -> bool:
    """Whether the log has an entry of this term at this index."""
    return log[index - 1 : index] == (term,)


def voters_of(candidate: str, logs: Logs) -> tuple[str, ...]:
    """Returns the peers whose logs let them vote for the candidate, which is one of them."""
    return tuple(name for name, log in logs.items() if end(log) <= end(logs[candidate]))


def log_text(log: Log | None) -> str:
    """Returns a log as people write it: "1 1 3"."""
    return "?" if log is None else " ".join("_" if term == GAP else str(term) for term in log)


def listed(names: Iterable[str]) -> str:
    """Returns the names as text: "a, b and c"."""
    *some, last = names
    return f"{', '.join(some)} and {last}" if some else last


def contradiction(logs: Logs) -> str:
    """Returns why one log, or a pair of logs, cannot arise; "" if only a search can find that out."""
    first_seen: dict[int, tuple[str, Log]] = {}  # for each term: a peer with entries of it, and its entries before them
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
