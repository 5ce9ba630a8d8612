"""Implements ``Situation.past()``, which searches for a Raft history that leads from empty logs to the given logs.

A log is a tuple of the terms of its entries. Voters compare logs by ``end(log)``, which is the last term followed by
the length. A *history* has one ``Turn`` for each term that had a leader, which records who was elected by whom, and all
logs at the end of the term. Section numbers refer to the Raft paper.

How it works
------------
The search goes backwards, one term at a time. Its state consists of one *set* per peer, which contains the logs that
the peer may have at the end of the term being examined. Initially, each set contains only the peer's given log, or all
logs if that log is unknown. To step back over a term, the search chooses the leader, the leader's log and the voters,
and then computes the sets before the term:

- The leader had the same log, without the entries of this term.
- If a peer's set contains a prefix of the leader's log, the peer could have received that prefix during this term.
  Before the term, it may therefore have had any log that does not start with that prefix.
- Each voter had a log that was not more up to date than the leader's (5.4.1).

A term may also have had no leader. A history exists if the search can step back over term 1 without any set becoming
empty. The logs are numbered from the least to the most up to date, and each set is stored as a bitmask with one bit per
log.

Commit indexes
--------------
An index is committed in a term if the leader replicates an entry from that same term, at that index or a later
one, to a majority. That entry can never be overwritten, so it appears in the given logs. The search runs once for each
choice of such entries, and keeps only the states in which a majority has the entry at the end of its term. Heartbeats
can then spread the commit index to every peer that has the entries.

Vanished entries
----------------
The first search considers only prefixes of the given logs, which produces the simplest history. But a history may
require *vanished* entries, which were later overwritten and are not in any of the given logs. A "no" therefore requires
a second search, in which each prefix may be followed by a *tail* of vanished entries.

A tail is represented by its last entry alone, and permits everything that any such sequence of entries could permit.
This is an over-approximation, so if only the second search succeeds, the question remains undecided.
"""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import accumulate, combinations, product
from operator import or_
from typing import Final, NamedTuple

from groupkit.internal.wording import listed
from groupkit.situation.terms import VOTING_RULE, Log, OutOfTime, Turn, common, end, log_text, voters_of

Sets = tuple[int, ...]  # for each peer, the bitmask of the logs that it may have
LATER_TERMS: Final = 2  # if the current term is not given, a "no" covers this many terms after the newest entry


class Question(NamedTuple):
    """The logs that the search has to reach, and the constraints on them.

    A log of None can be any log. ``terms`` maps each peer to its current term, or is None if the terms are unknown.
    """

    logs: Mapping[str, Log | None]
    terms: Mapping[str, int] | None
    leader: str | None
    committed: Mapping[str, int] = {}  # commit indexes that are not 0
    first: int = 1  # the index of the first entry in ``logs``, used only in messages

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
    """A term that had a leader: the leader's position in the list of peers, and its log and all sets at the end."""

    term: int
    leader: int
    log: Log
    sets: Sets


def past(question: Question, seconds: float) -> list[Turn] | str | None:
    """Searches for a history that leads to the logs in ``question``.

    Returns the history if the answer is "yes", a string with the reason if it is "no", and None if it is undecided.
    Raises ``OutOfTime`` after ``seconds`` of CPU time. The caller must already have checked the logs with
    ``terms.contradiction``.
    """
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
    """Yields each combination of commits that would explain the given commit indexes.

    A combination maps a term to the log that the leader of that term replicates to a majority.
    """
    logs = [log for log in question.logs.values() if log]
    stored = {log[:size] for log in logs for size in range(1, len(log) + 1)}
    on_majority = [one for one in stored if 2 * sum(log[: len(one)] == one for log in logs) > len(question.logs)]
    needs = {  # pairs of a commit index and the last term in which its peer could have learned of it
        (index, question.terms[name] if question.terms else question.last) for name, index in question.committed.items()
    }
    options = []  # for each need that is not implied by another, the logs that could be committed to meet it
    for index, latest in sorted(needs):
        if not any(other >= index and term <= latest for other, term in needs - {(index, latest)}):
            fitting = [log for log in sorted(on_majority, key=len) if len(log) >= index and log[-1] <= latest]
            options.append([log for log in fitting if len(log) == index or log[-2] != log[-1]])  # one for each term
    for choice in product(*options):
        yield {log[-1]: log for log in sorted(choice, key=len)}


class _Search:
    """One backward search over the terms up to ``last``. Peers are identified by their position in ``question.logs``.

    ``until`` is the deadline in CPU time, and ``commits`` is one of the combinations that ``_commits`` yields. If
    ``vanished`` is true, logs may end with a tail of entries that were later overwritten.
    """

    def __init__(self, question: Question, last: int, until: float, commits: Mapping[int, Log], vanished: bool) -> None:
        self._question, self._last, self._until, self._commits = question, last, until, commits
        self._names = list(question.logs)
        self._terms = [question.terms[name] if question.terms else last for name in self._names]
        known = {log[:size] for log in question.logs.values() if log for size in range(len(log) + 1)} | {()}
        # For each term, the longest known log that ends with an entry of that term.
        self._longest = {log[-1]: log for log in sorted(known, key=len) if log}
        tails: dict[Log, list[Log]] = defaultdict(list)  # a known log -> that log plus one vanished entry
        for term in range(1, last + 1) if vanished else ():
            # A term has only one leader. If some of its entries are known, its vanished entries must therefore follow
            # them. Otherwise, they can follow any known log that has no entry from a later term.
            for log in [self._longest[term]] if term in self._longest else known:
                if end(log) < (term + 1, 0):
                    tails[log].append((*log, term))

        # Build the bitmasks. The logs are sorted, so the mask ``2 * bit - 1`` contains a log and all logs before it.
        self._logs = sorted(known.union(*tails.values()), key=lambda log: (end(log), log))
        self._bit = bit = {log: 1 << position for position, log in enumerate(self._logs)}
        self._not_ahead_of = {end(log): 2 * bit[log] - 1 for log in self._logs}  # the logs that are not more up to date
        by_term = {term: logs for (term, _), logs in self._not_ahead_of.items()}
        # For each term, the logs whose entries are all of earlier terms.
        self._older_than_term = [0, *accumulate((by_term.get(term, 0) for term in range(last + 1)), or_)]
        self._prefixes = dict.fromkeys(self._logs, 0)  # log -> the mask of its prefixes
        self._extensions = dict.fromkeys(self._logs, 0)  # log -> the mask of the logs that start with it
        for log in self._logs:
            self._check_time()
            for size in range(len(log) + 1):
                self._prefixes[log] |= bit[log[:size]]
                self._extensions[log[:size]] |= bit[log]
        # For each log: the logs with which the leader that wrote its last entry could have been elected.
        self._elected_with = {log: [log[: log.index(log[-1])]] for log in self._logs if log}
        # A tail represents any entries up to its term, so it may start with any tail from an earlier term.
        for logs in tails.values():
            for position, log in enumerate(logs):
                self._prefixes[log] |= sum(map(bit.__getitem__, logs[:position]))
                self._extensions[log] = 0
                if log[-1] not in self._longest:
                    self._elected_with[log] += logs[:position]

        self._tried: set[object] = set()  # visited states, ignoring the order of the peers
        # by term: the maximal failed sets, each packed into one int
        self._failed: dict[int, list[int]] = defaultdict(list)
        # By term: the peers that could vote in at least one state. ``obstacle`` reports the other peers.
        self._possible_voters: dict[int, set[int]] = defaultdict(set)

    def _check_time(self) -> None:
        if time.process_time() > self._until:
            raise OutOfTime

    def moves(self, last: int) -> list[Move] | None:
        """Returns moves that produce the given logs by the end of term ``last``, or None."""
        anything = self._older_than_term[last + 1]
        sets = tuple(anything if log is None else self._bit[log] for log in self._question.logs.values())
        return self._back(last, sets)

    def _back(self, term: int, sets: Sets) -> list[Move] | None:
        """Returns moves after which each peer has a log from its set at the end of ``term``, or None."""
        if not term:
            return []
        self._check_time()
        leads = [name == self._question.leader for name in self._names]
        key = term, *sorted(zip(sets, self._terms, leads))
        # Pack all sets into one bitmask. If it is a subset of a mask that has already failed, it must fail too.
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
        """Yields the sets, narrowed for each majority that could store the entry that is committed in this term.

        If nothing has to be committed in this term, yields ``sets`` unchanged.
        """
        if term not in self._commits:
            return iter([sets])
        return _with_majority(sets, range(len(sets)), self._extensions[self._commits[term]])

    def _choices(self, term: int, sets: Sets) -> Iterator[tuple[Move | None, Sets]]:
        """Yields each way to step back over ``term``, as a move and the sets before the term.

        The move is None if the term had no leader.
        """
        older = self._older_than_term[term]
        # ``present`` holds the peers that have reached this term. ``given`` holds its leader, if the question names
        # one.
        present = [position for position, reached in enumerate(self._terms) if term <= reached]
        given = [p for p in present if self._names[p] == self._question.leader and self._terms[p] == term]
        # The sets before this term, assuming that no log changes during it. An empty set (0) means that the peer must
        # receive an entry from this term. The term then needs a leader whose log has such an entry (``& ~older``
        # below).
        unchanged = tuple(logs & older for logs in sets)
        may_be_leaderless = all(unchanged) and not given
        if may_be_leaderless:
            yield None, unchanged
        # To keep the history simple, first try the leaders whose final logs have the most entries from this term.
        finals = list(self._question.logs.values())
        for leader in given or sorted(present, key=lambda position: -(finals[position] or ()).count(term)):
            for log in self._logs_in(sets[leader] if all(unchanged) else sets[leader] & ~older):
                self._check_time()
                before = list(unchanged)
                for position in present:
                    # If the peer may end with (1, 3) and the leader has (1, 3, 3), the peer could have copied (1, 3) in
                    # this term. Before that, it may have had any older log that does not start with (1, 3), such as
                    # (1, 2).
                    if copied := sets[position] & self._prefixes[log]:  # its highest bit is the longest such prefix
                        before[position] |= older & ~self._extensions[self._logs[copied.bit_length() - 1]]
                for elected in self._elected_with[log] if log[-1:] == (term,) else [log]:
                    before[leader] = self._bit[elected]
                    # Skip a leader that allows nothing beyond what the leaderless term has already allowed.
                    if all(before) and not (may_be_leaderless and all(x & y == x for x, y in zip(before, unchanged))):
                        for voted in self._votes(term, before, present, elected):
                            yield Move(term, leader, log, sets), voted

    def _votes(self, term: int, sets: list[int], present: list[int], elected: Log) -> Iterator[Sets]:
        """Yields the sets for each majority that can vote for a candidate with the log ``elected``."""
        may_vote = self._not_ahead_of[end(elected)]
        self._possible_voters[term].update(position for position in present if sets[position] & may_vote)
        return _with_majority(sets, present, may_vote)

    def _logs_in(self, logs: int) -> Iterator[Log]:
        """Yields the logs in a bitmask, starting with the lowest bit."""
        while logs:
            yield self._logs[(logs & -logs).bit_length() - 1]
            logs &= logs - 1

    def turns(self) -> list[Turn] | None:
        """Returns a history that ends in the earliest possible term, or None.

        It replays the moves forwards, and picks one log from each set. Each peer receives its final entries as early as
        possible.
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
        """Explains why no history exists, by describing the earliest election that the search could not get past."""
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
    """Yields the sets once for each majority that could have a log in ``wanted``, narrowing its members' sets to match.

    The members are chosen from ``positions``, but must form a majority of all peers.
    """
    able = [position for position in positions if sets[position] & wanted]
    unsure = [position for position in able if sets[position] & ~wanted]  # the others have only wanted logs
    missing = len(sets) // 2 + 1 - (len(able) - len(unsure))
    for chosen in combinations(unsure, max(0, missing)):
        yield tuple(logs & wanted if position in chosen else logs for position, logs in enumerate(sets))
