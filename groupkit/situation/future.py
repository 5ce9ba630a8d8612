"""Finds all logs with which a Raft peer can still be elected, given the current logs of all peers.

``Situation.entries`` and ``Situation.overwrite`` use the result: an entry is safe if and only if all these logs contain
it.

It is not enough to check who can win now. A leader can overwrite a voter's entries with older ones, after which that
voter accepts a candidate that it would refuse at present.

How it works
------------
A log is a tuple of the terms of its entries. Voters compare logs by ``end(log)``, which is the last term followed by
the length. The algorithm uses these terms:

- A ``Turn`` is one whole term: an election, and the logs at the end of the term. A *path* is a list of turns.
- A peer *accepts* a log if it would vote for a candidate with that log. A log *wins* if a majority accepts it.
- One log is *better* than another if it is more up to date.
- A leader *cuts* a follower's log by sending only the first entry that the follower lacks, which removes all later
  entries. For example, a leader with (1, 1, 3) cuts (1, 4, 4) to (1, 1).

Consider a log ``target`` that cannot win now. Until it can, every elected leader has a better log. The *stem* of a
better log is its longest prefix that is not better than ``target``. For the target (1, 2), the stem of (1, 1, 3) is
(1, 1), and the stem of (1, 4) is (1,). There are two cases:

- All logs that can win have the same stem. Any log that they overwrite then receives that stem and at least one more
  entry. This makes it better than ``target``, so ``target`` never gains a vote.
- Two logs that can win have different stems. Then ``target`` can win too. One of the two, the *cutter*, replaces the
  entries of the other with a prefix of its own log. In the example, (1, 1, 3) cuts (1, 4) to (1, 1), which accepts
  (1, 2). The cutter can do the same to any peer, once the other log has overwritten that peer.

The most up-to-date log, ``best``, can always win. Let ``other`` be the most up-to-date of the better logs whose stem
differs from that of ``best``. Then ``target`` can win if and only if ``other`` exists and can win. In the example,
``best`` is (1, 4) and ``other`` is (1, 1, 3). The algorithm recursively asks the same question about ``other``, and
terminates because the log gets better with each call.

A current leader that cannot win another election may still change logs during its own term. Its possible moves are
tried one by one.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import product

from groupkit.situation.terms import Log, Logs, OutOfTime, Turn, common, end, has


def later_leaders(
    logs: Logs, terms: Mapping[str, int], leader: str | None, peers: Sequence[str], seconds: float
) -> list[list[Turn]]:
    """Returns a path for each log with which a peer can be the leader, with the shortest paths first.

    The leader of a path's last turn has that log. ``terms`` maps each peer to its current term. Only the peers in
    ``peers`` can vote, lead or receive entries, and they must form a majority of the peers in ``logs``. If several of
    them could play the same role, the path uses the one that comes first in ``peers``.

    Raises ``OutOfTime`` after ``seconds`` of CPU time.
    """
    until, present = time.process_time() + seconds, max(terms.values())
    now, paths = _LogsAfter(logs, peers, present), dict[Log, list[Turn]]()
    # New elections can start from the current logs, or from the logs after any remaining move of the current leader.
    starting_points: list[Iterator[_LogsAfter]] = [iter([now])]
    if leader is not None:
        if terms[leader] == present:
            paths[logs[leader]] = [Turn(present, leader, (), logs)]
        if not now.wins(logs[leader]):  # otherwise, it could make the same moves after being re-elected
            starting_points.append(_remaining_moves_of_leader(now, leader, terms))
    for moments in starting_points:
        for moment in moments:
            if time.process_time() > until:
                raise OutOfTime
            for log in dict.fromkeys(moment.logs[name] for name in peers):
                if log not in paths and (ready := moment.after_making_electable(log)):
                    paths[log] = ready.elect(log).turns
    return sorted(paths.values(), key=len)


class _LogsAfter:
    """The logs after a sequence of ``turns``, also called a *moment*. ``term`` is the highest term so far."""

    def __init__(self, logs: Logs, peers: Sequence[str], term: int, turns: Sequence[Turn] = ()) -> None:
        self.logs, self.peers, self.term, self.turns = logs, peers, term, list(turns)

    def after(self, turn: Turn) -> _LogsAfter:
        return _LogsAfter(turn.logs, self.peers, max(self.term, turn.term), [*self.turns, turn])

    def voters(self, log: Log) -> tuple[str, ...]:
        return tuple(name for name in self.peers if end(self.logs[name]) <= end(log))

    def missing_votes(self, log: Log) -> int:
        return len(self.logs) // 2 + 1 - len(self.voters(log))

    def wins(self, log: Log) -> bool:
        return self.missing_votes(log) <= 0

    def holder(self, log: Log) -> str:
        return next(name for name in self.peers if self.logs[name] == log)

    def elect(self, log: Log, cuts: Collection[str] = (), appends: bool = False) -> _LogsAfter:
        """Returns the moment after a term in which the peer with this log is elected and cuts the logs of ``cuts``.

        If ``appends`` is true, the leader also appends an entry to its own log.
        """
        leader, term = self.holder(log), self.term + 1
        changed = {name: _cut(self.logs[name], log) for name in cuts} | {leader: (*log, term) if appends else log}
        return self.after(Turn(term, leader, self.voters(log), {**self.logs, **changed}))

    def after_making_electable(self, target: Log) -> _LogsAfter | None:
        """Returns a moment, now or later, at which the log ``target`` can win an election, or None if there is none."""
        if self.wins(target):
            return self
        best, *better = self._better_than(target)
        other = next((log for log in better if _stem(log, target) != _stem(best, target)), None)
        ready = None if other is None else self.after_making_electable(other)
        return ready and ready._gain_votes(target)

    def _better_than(self, target: Log) -> list[Log]:
        """Returns the logs that are more up to date than ``target``, the best first."""
        return sorted({self.logs[name] for name in self.peers if end(self.logs[name]) > end(target)}, key=end)[::-1]

    def _gain_votes(self, target: Log) -> _LogsAfter:
        """Returns a moment, at most three terms later, at which ``target`` can win.

        The caller ensures that two logs with different stems can win now.
        """
        missing, accepting = self.missing_votes(target), self.voters(target)
        if missing <= 0:
            return self
        refusing = [name for name in self.peers if name not in accepting]
        electable = [log for log in self._better_than(target) if self.wins(log)]
        # For each log that can win: the refusing peers that would accept ``target`` once its leader has cut their logs.
        gains = {
            log: [name for name in refusing if end(_cut(self.logs[name], log)) <= end(target)] for log in electable
        }
        for cutter in electable:
            if len(gains[cutter]) >= missing:
                return self.elect(cutter, gains[cutter][:missing])
        # No leader can gain enough votes for ``target`` directly, so ``other`` first overwrites more peers, and
        # ``cutter`` then cuts their logs. For example, with the target (1, 2), the cutter (1, 1, 3) cannot cut a second
        # peer that also has (1, 1, 3). But ``other`` can overwrite that peer with (1, 4), which is then cut to (1, 1).
        # The peer ``keeper`` is not overwritten, because it holds the cutter's log and leads the last term.
        cutter, other = next((one, two) for one, two in product(electable, electable) if self.holder(two) in gains[one])
        keeper, direct = self.holder(cutter), gains[cutter]
        overwritten = [name for name in refusing if name not in direct and name != keeper][: missing - len(direct)]
        moment = self.elect(other, overwritten)
        if not moment.wins(cutter):  # the overwritten peers now refuse the cutter, so it must append an entry first
            moment = self.elect(cutter, appends=True).elect(other, overwritten)
        return moment.elect(moment.logs[keeper], [*direct, *overwritten])


def _stem(log: Log, target: Log) -> Log:
    """Returns the longest prefix of ``log`` that is not more up to date than ``target``."""
    limit = end(target)
    for length, term in enumerate(log, 1):
        if (term, length) > limit:
            return log[: length - 1]
    return log


def _cut(log: Log, leaders: Log) -> Log:
    """Returns ``log`` after it has received the first entry that it lacks from ``leaders``, which is a leader's log."""
    same = common(log, leaders)
    return leaders[: same + 1] if same < len(leaders) else log


def _remaining_moves_of_leader(now: _LogsAfter, leader: str, terms: Mapping[str, int]) -> Iterator[_LogsAfter]:
    """Yields the moments that a leader can still bring about in its term, if it cannot win another election.

    The relevant moves are appending an entry, and cutting followers' logs so that they become less up to date.
    """
    own, term = now.logs[leader], terms[leader]
    # Try the leader's log as it is, and also with a new entry if it has none from its own term yet. A second new entry
    # would not make any more logs less up to date, because a cut depends only on the first entry that differs.
    for log in [own] if term in own else [own, (*own, term)]:
        alike: dict[Log, list[str]] = {}  # the followers that it can make less up to date, grouped by log
        for name in now.peers:
            if terms[name] <= term and end(_cut(now.logs[name], log)) < end(now.logs[name]):
                alike.setdefault(now.logs[name], []).append(name)
        # Followers with equal logs are interchangeable, so it only matters how many of them are cut.
        for counts in product(*[range(len(names) + 1) for names in alike.values()]):
            cuts = {name: _cut(old, log) for (old, names), n in zip(alike.items(), counts) for name in names[:n]}
            yield now.after(Turn(term, leader, (), {**now.logs, leader: log, **cuts}))


def without_entry(turn: Turn, index: int, term: int, peers: Collection[str]) -> Turn:
    """Extends a turn so that its leader, which lacks the given entry, overwrites that entry on all ``peers``."""
    own = turn.logs[turn.leader]
    holders = [name for name in peers if has(turn.logs[name], index, term)]
    if any(common(turn.logs[name], own) == len(own) for name in holders):  # only a conflict removes entries (5.3)
        own = (*own, turn.term)
    return turn._replace(logs={**turn.logs, **dict.fromkeys([turn.leader, *holders], own)})
