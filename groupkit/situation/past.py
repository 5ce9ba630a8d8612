"""Searches for a Raft history that leads from empty logs to given ones: ``Situation.past()``.

A log is a tuple of the terms of its entries, and ``end(log)`` is what voters compare: the last term, then the length.
A history has one ``Turn`` for each term with a leader: who was elected by whom, and all logs at the end of the term.

How it works
------------
The search goes backwards, one term a step. Its state has a *set* for each peer: the logs that the peer may have at the
end of this term. At first that is its given log. To go back over a term, it chooses the leader, its log, and voters:

- The leader had its log without the entries of this term.
- A peer whose set has a prefix of the leader's log can have received that prefix in this term. So before, it may have
  had any log that does not begin with that prefix.
- A voter had a log that was not more up to date than the leader's (5.4.1).

A term may also have had no leader. A history exists if no set is empty before term 1. The logs are numbered in the
order in which voters compare them, and a set is a bitmask with a bit for each log.

Commit indexes
--------------
An index is committed in a term whose leader gets an entry of its own, at this index or after it, to a majority. That
entry stays, so it is in the given logs. For each such entry the search runs once, and keeps only states in which a
majority has it at the end of its term. Heartbeats can then bring the commit index to each peer that has the entries.

Entries that vanished again
---------------------------
The first search uses only prefixes of the given logs, which gives the simplest history. But a history may need entries
that were overwritten later, and are in no log any more. So a "no" comes from a second search, in which each prefix may
have a *tail* of such entries. A tail is represented by one entry, its last, and allows all that any such entries could
allow. That is an over-approximation: if only the second search succeeds, the question stays open.
"""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import accumulate, combinations, product
from operator import or_
from typing import Final, NamedTuple

from groupkit.situation.terms import VOTING_RULE, Log, OutOfTime, Turn, common, end, listed, log_text, voters_of

Sets = tuple[int, ...]  # for each peer, the bitmask of the logs that it may have
LATER_TERMS: Final = 2  # if the present term is not given, a "no" covers so many terms after the newest entry


class Question(NamedTuple):
    """The logs to arrive at; None is any log. ``terms`` has the present term of each peer, or is None if unknown."""

    logs: Mapping[str, Log | None]
    terms: Mapping[str, int] | None
    leader: str | None
    committed: Mapping[str, int] = {}  # commit indexes that are not 0
    first: int = 1  # the index of the first entry of ``logs``, for texts

    @property
    def newest(self) -> int:
        """The last term that certainly had a leader."""
        led = self.terms[self.leader] if self.terms and self.leader else 0
        return max([led, *[max(log) for log in self.logs.values() if log]])

    @property
    def last(self) -> int:
        """The term up to which a "no" holds."""
        return max(self.terms.values()) if self.terms else self.newest + LATER_TERMS


class Move(NamedTuple):
    """A term with a leader: its position among the peers, its log at the end, and the sets at the end."""

    term: int
    leader: int
    log: Log
    sets: Sets


def past(question: Question, seconds: float) -> list[Turn] | str | None:
    """Returns a history that leads to the logs ("yes"), a text that says why there is none ("no"), or None (undecided).

    The caller has checked the logs with ``terms.contradiction``. Raises ``OutOfTime``."""
    until, last = time.process_time() + seconds, question.last
    farthest = last if question.terms else last + len(question.logs)
    for commits in _commits(question):
        if (turns := _Search(question, farthest, until, commits, vanished=False).turns()) is not None:
            return turns
    with_vanished = _Search(question, last, until, {}, vanished=True)
    if with_vanished.moves(last) is None:
        return with_vanished.obstacle()
    # The logs alone are not ruled out, but their commit indexes may be.
    searches = (_Search(question, last, until, commits, vanished=True) for commits in _commits(question))
    if not question.committed or any(search.moves(last) is not None for search in searches):
        return None
    indexes = listed(f"{index + question.first - 1} at {name}" for name, index in question.committed.items())
    return (
        f"No way to these logs gives the commit index {indexes}. A leader commits only when a majority takes an entry "
        "of its own term, in that term (5.4.2)"
    )


def _commits(question: Question) -> Iterator[dict[int, Log]]:
    """Yields each choice of commits that explains the commit indexes: for a term, the log that a majority gets."""
    logs = [log for log in question.logs.values() if log]
    stored = {log[:size] for log in logs for size in range(1, len(log) + 1)}
    on_majority = [one for one in stored if 2 * sum(log[: len(one)] == one for log in logs) > len(question.logs)]
    needs = {  # an index, and the last term in which its peer can have heard of it
        (index, question.terms[name] if question.terms else question.last) for name, index in question.committed.items()
    }
    options = []  # for each need that no other one implies, the logs whose commit would meet it
    for index, latest in sorted(needs):
        if not any(other >= index and term <= latest for other, term in needs - {(index, latest)}):
            fitting = [log for log in sorted(on_majority, key=len) if len(log) >= index and log[-1] <= latest]
            options.append([log for log in fitting if len(log) == index or log[-2] != log[-1]])  # one for each term
    for choice in product(*options):
        yield {log[-1]: log for log in sorted(choice, key=len)}


class _Search:
    """One backward search over the terms up to ``last``. Peers are identified by their position in ``question.logs``.

    ``until`` is the deadline in processor time, and ``commits`` one choice of ``_commits``. With ``vanished``, logs may
    have a tail of entries that were overwritten later.
    """

    def __init__(self, question: Question, last: int, until: float, commits: Mapping[int, Log], vanished: bool) -> None:
        self._question, self._last, self._until, self._commits = question, last, until, commits
        self._names = list(question.logs)
        self._terms = [question.terms[name] if question.terms else last for name in self._names]
        known = {log[:size] for log in question.logs.values() if log for size in range(len(log) + 1)} | {()}
        # For each term, the longest known log that ends with an entry of that term.
        self._longest = {log[-1]: log for log in sorted(known, key=len) if log}
        tails: dict[Log, list[Log]] = defaultdict(list)  # a known log -> the same with one entry that vanished again
        for term in range(1, last + 1) if vanished else ():
            # A term has one leader. So if some of its entries are known, its vanished ones can only follow these.
            # Otherwise they can follow any known log that has no later term.
            for log in [self._longest[term]] if term in self._longest else known:
                if end(log) < (term + 1, 0):
                    tails[log].append((*log, term))

        # The bitmasks. The logs are sorted, so ``2 * bit - 1`` has a log and all that come before it.
        self._logs = sorted(known.union(*tails.values()), key=lambda log: (end(log), log))
        self._bit = bit = {log: 1 << position for position, log in enumerate(self._logs)}
        self._not_ahead_of = {end(log): 2 * bit[log] - 1 for log in self._logs}  # the logs that are not more up to date
        by_term = {term: logs for (term, _), logs in self._not_ahead_of.items()}
        # For each term, the logs whose entries are all of earlier terms.
        self._older_than_term = [0, *accumulate((by_term.get(term, 0) for term in range(last + 1)), or_)]
        self._prefixes = dict.fromkeys(self._logs, 0)  # the logs with which each log begins
        self._extensions = dict.fromkeys(self._logs, 0)  # the logs that begin with each log
        for log in self._logs:
            self._check_time()
            for size in range(len(log) + 1):
                self._prefixes[log] |= bit[log[:size]]
                self._extensions[log[:size]] |= bit[log]
        # What the leader that has written the end of each log had when it was elected:
        self._elected_with = {log: [log[: log.index(log[-1])]] for log in self._logs if log}
        # A tail stands for any entries up to its term. So it may begin with each tail of an earlier term.
        for logs in tails.values():
            for position, log in enumerate(logs):
                self._prefixes[log] |= sum(map(bit.__getitem__, logs[:position]))
                self._extensions[log] = 0
                if log[-1] not in self._longest:
                    self._elected_with[log] += logs[:position]

        self._tried: set[object] = set()  # states, without the order of the peers
        self._failed: dict[int, list[int]] = defaultdict(list)  # by term: the largest sets, joined into one number
        # By term: the peers that could vote in some state. ``obstacle`` names the others.
        self._possible_voters: dict[int, set[int]] = defaultdict(set)

    def _check_time(self) -> None:
        if time.process_time() > self._until:
            raise OutOfTime

    def moves(self, last: int) -> list[Move] | None:
        """Returns moves that arrive at the logs by the term ``last``, or None."""
        anything = self._older_than_term[last + 1]
        sets = tuple(anything if log is None else self._bit[log] for log in self._question.logs.values())
        return self._back(last, sets)

    def _back(self, term: int, sets: Sets) -> list[Move] | None:
        """Returns moves after which each peer has a log of its set at the end of ``term``, or None."""
        if not term:
            return []
        self._check_time()
        leads = [name == self._question.leader for name in self._names]
        key = term, *sorted(zip(sets, self._terms, leads))
        # All sets as one bitmask. If it is a subset of one that has failed, it fails, too.
        joined = sum(logs << position * len(self._logs) for position, logs in enumerate(sets))
        failed = self._failed[term]
        if key in self._tried or any(joined & other == joined for other in failed):
            return None
        self._tried.add(key)
        for narrowed in self._committing(term, sets):
            for move, before in self._choices(term, narrowed):
                if (moves := self._back(term - 1, before)) is not None:
                    return [*moves, move] if move else moves
        failed[:] = [*[other for other in failed if joined & other != other], joined]
        return None

    def _committing(self, term: int, sets: Sets) -> Iterator[Sets]:
        """Yields the sets for each majority that can have the entry which this term commits; without one, ``sets``."""
        if term not in self._commits:
            return iter([sets])
        return _with_majority(sets, range(len(sets)), self._extensions[self._commits[term]])

    def _choices(self, term: int, sets: Sets) -> Iterator[tuple[Move | None, Sets]]:
        """Yields each way to go back over ``term``, with the sets before it. None is a term without a leader."""
        older = self._older_than_term[term]
        # ``present``: the peers that have reached this term. ``given``: its leader, if the question names one.
        present = [position for position, reached in enumerate(self._terms) if term <= reached]
        given = [p for p in present if self._names[p] == self._question.leader and self._terms[p] == term]
        # The sets before this term, if no log changes in it. An empty set (0) means that the peer must get an entry of
        # this term. Then the term needs a leader whose log has such an entry (``& ~older`` below).
        unchanged = tuple(logs & older for logs in sets)
        may_be_leaderless = all(unchanged) and not given
        if may_be_leaderless:
            yield None, unchanged
        # For a simple history, first try the leaders whose final logs have the most entries of this term.
        finals = list(self._question.logs.values())
        for leader in given or sorted(present, key=lambda position: -(finals[position] or ()).count(term)):
            for log in self._logs_in(sets[leader] if all(unchanged) else sets[leader] & ~older):
                self._check_time()
                before = list(unchanged)
                for position in present:
                    # If the peer may end with (1, 3) and the leader has (1, 3, 3), the peer can have copied (1, 3) in
                    # this term. Before, it may have had any older log that does not begin with (1, 3), such as (1, 2).
                    if copied := sets[position] & self._prefixes[log]:  # its highest bit is the longest such prefix
                        before[position] |= older & ~self._extensions[self._logs[copied.bit_length() - 1]]
                for elected in self._elected_with[log] if log[-1:] == (term,) else [log]:
                    before[leader] = self._bit[elected]
                    # A leader that allows no more than the term without a leader did need not be tried.
                    if all(before) and not (may_be_leaderless and all(x & y == x for x, y in zip(before, unchanged))):
                        for voted in self._votes(term, before, present, elected):
                            yield Move(term, leader, log, sets), voted

    def _votes(self, term: int, sets: list[int], present: list[int], elected: Log) -> Iterator[Sets]:
        """Yields the sets for each majority that can vote for a candidate with the log ``elected``."""
        may_vote = self._not_ahead_of[end(elected)]
        self._possible_voters[term].update(position for position in present if sets[position] & may_vote)
        return _with_majority(sets, present, may_vote)

    def _logs_in(self, logs: int) -> Iterator[Log]:
        """Yields the logs of a bitmask, from its lowest bit on."""
        while logs:
            yield self._logs[(logs & -logs).bit_length() - 1]
            logs &= logs - 1

    def turns(self) -> list[Turn] | None:
        """Returns a history that ends in the earliest term, or None.

        It plays the moves forwards, and picks one log from each set. A peer gets its final entries as early as it can.
        """
        lasts = range(self._question.newest, self._last + 1)
        moves = next((found for found in map(self.moves, lasts) if found is not None), None)
        if moves is None:
            return None
        turns: list[Turn] = []
        now: dict[str, Log] = dict.fromkeys(self._names, ())
        for term, leader, log, sets in moves:
            after = dict(now)
            present = {name: now[name] for name, reached in zip(self._names, self._terms) if term <= reached}
            for name, allowed in zip(self._names, sets):
                own, final = now[name], self._question.logs[name] or ()
                copies = [log[:size] for size in range(len(log), common(own, log), -1) if name in present]
                options = [option for option in (own, *copies) if allowed & self._bit[option]]
                after[name] = max(options, key=lambda option: (common(option, final), option == own, -len(option)))
            name = self._names[leader]
            now = after | {name: log}
            turns.append(Turn(term, name, voters_of(name, present), now, len(self._commits.get(term, ()))))
        return turns

    def obstacle(self) -> str:
        """Returns why there is no history: the earliest election that the search came to, and could not get past."""
        term, leader = min(term for term, failed in self._failed.items() if failed), self._question.leader
        if term in self._longest:
            log = self._elected_with[self._longest[term]][0]
        elif leader and term == self._terms[self._names.index(leader)]:
            log = self._question.logs[leader] or ()
        else:
            return f"No order of elections gives these logs. {VOTING_RULE}"
        refusing = [
            name
            for position, name in enumerate(self._names)
            if position not in self._possible_voters[term] and term <= self._terms[position]
        ]
        had = f"the log {log_text(log)}" if log else "an empty log"
        if (first := self._question.first) > 1:
            had = f"the entries {log_text(log)} from index {first}" if log else f"no entry at index {first}"
        elected = f"The leader of term {term} was elected with {had}"
        if 2 * len(refusing) < len(self._names):
            return f"{elected}, but the later terms leave no majority that can have voted for it. {VOTING_RULE}"
        return f"{elected}, but by then {listed(refusing)} must have had more up-to-date entries. {VOTING_RULE}"


def _with_majority(sets: Sequence[int], positions: Iterable[int], wanted: int) -> Iterator[Sets]:
    """Yields the sets for each choice of a majority of all peers, from ``positions``, that has a ``wanted`` log."""
    able = [position for position in positions if sets[position] & wanted]
    unsure = [position for position in able if sets[position] & ~wanted]  # the others have only wanted logs
    missing = len(sets) // 2 + 1 - (len(able) - len(unsure))
    for chosen in combinations(unsure, max(0, missing)):
        yield tuple(logs & wanted if position in chosen else logs for position, logs in enumerate(sets))
