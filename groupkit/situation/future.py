"""Searches for all logs with which a peer can still be elected. They decide the fate of every entry.

It is not enough to look at who can win now. A leader can overwrite a voter's entries with older ones, and then that
voter accepts a candidate that it refuses today. Only such a copy lets a new log win, so the search tries no other: it
goes breadth first over elections, and each leader cuts the logs of some followers back to their first conflict.
"""

from __future__ import annotations

import time
from collections.abc import Collection, Iterator, Mapping
from itertools import product

from groupkit.situation.terms import Log, Logs, OutOfTime, Turn, common, end, has, voters_of


def later_leaders(
    logs: Logs, terms: Mapping[str, int], leader: str | None, down: Collection[str], seconds: float
) -> Iterator[list[Turn]]:
    """Yields a shortest way to each log with which a peer can lead. The last turn is its election.

    Peers that are ``down`` may come back, but the others are tried first. Raises ``OutOfTime``."""
    until, present = time.process_time() + seconds, max(terms.values())
    names = sorted(logs, key=down.__contains__)
    queue: list[list[Turn]] = [[]]
    seen, found = {tuple(sorted(logs.values()))}, set()

    def add(way: list[Turn], turn: Turn, followers: Collection[str]) -> None:
        for after in _cuts(turn, followers):
            if time.process_time() > until:
                raise OutOfTime
            if (key := tuple(sorted(after.values()))) not in seen:
                seen.add(key)
                queue.append([*way, turn._replace(logs=after)])

    if leader is not None:
        own, term = logs[leader], terms[leader]
        if term == present:
            found.add(own)
            yield [Turn(term, leader, (), logs)]
        # A leader of an earlier term reaches only some peers. With an entry of its own it may win again.
        for log in [own] if term == present or term in own else [own, (*own, term)]:
            add([], Turn(term, leader, (), {**logs, leader: log}), [name for name in names if terms[name] <= term])
    for way in queue:  # grows while it is read
        now, term = way[-1].logs if way else logs, present + 1 + sum(bool(turn.voters) for turn in way)
        for log in dict.fromkeys(now[name] for name in names):
            name = next(name for name in names if now[name] == log)
            voters = sorted(voters_of(name, now), key=names.index)
            if 2 * len(voters) > len(now):
                turn = Turn(term, name, tuple(voters), now)
                if log not in found:
                    found.add(log)
                    yield [*way, turn]
                add(way, turn, names)


def _cuts(turn: Turn, followers: Collection[str]) -> Iterator[Logs]:
    """Yields the logs for each choice of followers whose logs the leader makes less up to date."""
    own = turn.logs[turn.leader]
    alike: dict[Log, list[str]] = {}  # the followers with each log that can be cut
    cut: dict[str, Log] = {}
    for name in followers:
        log = turn.logs[name]
        same = common(log, own)
        if same < len(own) and end(own[: same + 1]) < end(log):
            alike.setdefault(log, []).append(name)
            cut[name] = own[: same + 1]
    for counts in product(*[range(len(names) + 1) for names in alike.values()]):
        yield {**turn.logs, **{name: cut[name] for names, n in zip(alike.values(), counts) for name in names[:n]}}


def without_entry(turn: Turn, index: int, term: int) -> Turn:
    """Returns the turn of a leader that lacks an entry, with its log copied to all peers that have the entry."""
    own = turn.logs[turn.leader]
    holders = [name for name, log in turn.logs.items() if has(log, index, term)]
    if any(common(turn.logs[name], own) == len(own) for name in holders):  # only a conflict removes entries (5.3)
        own = (*own, turn.term)
    return turn._replace(logs={**turn.logs, **dict.fromkeys([turn.leader, *holders], own)})
