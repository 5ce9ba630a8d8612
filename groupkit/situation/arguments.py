"""Validates the arguments of ``Situation``, and computes the initial state of each peer.

A ``Situation`` is a Raft group whose logs the user specifies, such as ``Situation(["1 1 3", "1 1", "?"])``. A log is a
tuple of the terms of its entries, or None for "?", which stands for any log. ``Situation.past()`` determines whether
the logs can arise.

An ambiguous argument is rejected. A state that is unambiguous but impossible in Raft is accepted, so that ``past()``
can answer "no". ``conflict`` returns the rule that such a state violates.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from itertools import islice
from typing import Any, Final

from groupkit.cluster.protocols.given_logs import GivenPeer
from groupkit.internal.arguments import is_whole, whole
from groupkit.plain import short_repr
from groupkit.situation.terms import GAP, MAX_TERM_OR_LENGTH, Log

Given = Mapping[str, Log | None]
MAX_FIRST_INDEX: Final = 10_000  # limits ``first=``, since each log is padded with ``first - 1`` real entries


def checked_names(logs: Given, argument: str, names: Any) -> list[str]:
    """Validates an argument that is either one peer name or several, and returns the names as a list."""
    several = isinstance(names, Iterable) and not isinstance(names, str)
    names = list(islice(names, 10 * len(logs) + 1)) if several else [names]
    if len(names) > 10 * len(logs):
        raise ValueError(f"{argument} has far more names than there are peers: list each peer at most once")
    for name in names:
        if not isinstance(name, str) or name not in logs:
            problem = f"{argument} refers to {short_repr(name)}, but the peers are {', '.join(logs)}"
            raise ValueError(problem + _why_no_name(name, logs))
    return list(names)


def _why_no_name(given: Any, logs: Given) -> str:
    """Returns a hint to append to the error for an invalid peer name, or "" if the list of peers explains enough."""
    if not isinstance(given, str):
        meant = [name for name in logs if is_whole(given) and re.findall(r"\d+", name) == [short_repr(given)]]
        return f": a name must be a string, such as {(meant or list(logs))[0]!r}, not {type(given).__name__}"
    parts = re.split(r"[,\s]+", given.strip())
    if len(parts) > 1 and all(part in logs for part in parts):
        return f": this string contains {len(parts)} names, but each name must be a separate string, as in {parts}"
    return ""


def checked_first(first: Any) -> int:
    """Returns the index at which the given logs begin."""
    if not 1 <= whole(first, "first") <= MAX_FIRST_INDEX:
        raise ValueError(
            f"first must be an index from 1 to {MAX_FIRST_INDEX}, not {short_repr(first)}: renumber the entries"
        )
    return int(first)


def checked_states(
    shown: Given, first: int, term: Any, leader: Any, down: list[str], committed: Any
) -> dict[str, GivenPeer]:
    """Returns the initial state of each peer. All logs are padded with entries of term 1 before the index ``first``."""
    logs = {name: None if log is None else (1,) * (first - 1) + log for name, log in shown.items()}
    if len(set(down)) == len(logs):
        raise ValueError("all peers are down or gone: leave at least one of them up")
    if leader is not None:
        checked_names(logs, "leader", [leader])
        if leader in down:
            raise ValueError(f"{leader} is down, so it cannot be the leader: omit leader=, and set its term with term=")
        if logs[leader] is None:
            raise ValueError(f'the log of the leader {leader} is "?": specify its entries, or omit leader=')
    terms, indexes = _terms(logs, term, leader), _committed(logs, committed, leader)
    roles = dict.fromkeys(down, "down") | {leader: "leader"}
    return {name: GivenPeer(log, terms[name], indexes[name], roles.get(name, "follower")) for name, log in logs.items()}


def _terms(logs: Given, term: Any, leader: str | None) -> dict[str, int]:
    """Returns the current term of each peer. The default is the highest term of any entry."""
    newest = max(*[max(log or [0]) for log in logs.values()], 0 if leader is None else 1)
    given = term if isinstance(term, Mapping) else {} if term is None else dict.fromkeys(logs, term)
    checked_names(logs, "term", given)
    terms = {name: whole(given.get(name, newest), "term") for name in logs}
    if (highest := max(terms.values())) > MAX_TERM_OR_LENGTH:
        raise ValueError(
            f"term must be at most {MAX_TERM_OR_LENGTH}, not {short_repr(highest)}: only the order of the terms "
            "matters, so renumber them"
        )
    if leader is not None and leader not in given and (why := _foreign_entry(logs, leader, newest)):
        raise ValueError(
            f"{why}. If {leader} was just elected, pass term={newest + 1}; if it leads an earlier term, pass "
            f"term={{{leader!r}: ...}}"
        )
    return terms


def _foreign_entry(logs: Given, leader: str, term: int) -> str:
    """Returns a message if a peer has an entry from ``term`` that the leader of that term lacks, and "" otherwise."""
    for name, log in logs.items():
        if term and (log or ()).count(term) > (logs[leader] or ()).count(term):
            return f"{leader} cannot lead term {term}: {name} has an entry of that term which {leader} lacks"
    return ""


def _committed(logs: Given, committed: Any, leader: str | None) -> dict[str, int]:
    """Returns the commit index of each peer. ``committed`` is None, a dict keyed by peer, or a single index.

    For example, ``committed=3`` applies to each peer that has the leader's first three entries. If there is no leader,
    all logs with at least three entries must agree on those entries.
    """
    if committed is not None and None in logs.values():
        raise ValueError(
            'committed= requires all logs to be known, but one of them is "?": specify its entries, or omit committed='
        )
    if committed is not None and not isinstance(committed, Mapping):
        index = whole(committed, "committed")
        prefixes = {name: log[:index] for name, log in logs.items() if log is not None and len(log) >= index}
        committed_prefixes = {prefix for name, prefix in prefixes.items() if leader is None or name == leader}
        if len(committed_prefixes) > 1:
            raise ValueError(
                f"the logs are not identical up to index {index}: specify whose entries are committed, for example "
                f"committed={{{next(iter(prefixes))!r}: {index}}}"
            )
        longest = max(logs, key=lambda name: len(logs[name] or ()))
        committed = {name: index for name, prefix in prefixes.items() if prefix in committed_prefixes}
        if not committed:  # the index is beyond the log: keep it for one peer, so that ``conflict`` reports it
            committed = {leader or longest: index}
    checked_names(logs, "committed", committed or ())
    return {name: whole((committed or {}).get(name, 0), "committed") for name in logs}


def conflict(peers: Mapping[str, GivenPeer]) -> str:
    """Returns a description of a Raft rule that these states violate, or "" if no violation is found.

    If there is a violation, ``past()`` answers "no", and starting a cluster from the situation raises ``ValueError``.
    """
    for name, (log, term, committed, _) in peers.items():
        if log and GAP in log:
            return (
                f"The log of {name} has a gap at index {log.index(GAP) + 1}. A follower takes an entry only if it has "
                "the one before (5.3)"
            )
        if log and max(log) > term:
            return (
                f"{name} has an entry of term {max(log)}, so it cannot be in term {term}. A peer takes the term of a "
                "leader before it takes its entries (5.1)"
            )
        if committed > len(log or ()):
            return (
                f"{name} cannot have committed index {short_repr(committed)}: its log ends at index {len(log or ())}. "
                "A peer commits only entries that it has, and it keeps them (5.3)"
            )
    logs = {name: peer.log for name, peer in peers.items()}
    newest = max(max(log or [0]) for log in logs.values())
    for name, peer in peers.items():
        if peer.role == "leader":
            if not peer.term:
                return f"{name} cannot lead term 0. A candidate raises its term first (5.2)"
            if why := _foreign_entry(logs, name, peer.term):
                return f"{why}. Only the leader writes the entries of a term, and it removes none (5.2, 5.3)"
            newest = max(newest, peer.term)
    if 2 * len(reached := [name for name, peer in peers.items() if peer.term >= newest]) <= len(peers):
        return (
            f"Term {newest} had a leader, so a majority is in that term or a later one (5.2). Here these are only "
            f"{len(reached)} of {len(peers)} peers"
        )
    return ""
