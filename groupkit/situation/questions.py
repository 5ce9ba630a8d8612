"""Generates random logs that can arise in Raft, for the quiz questions of ``Situation.random``.

A log is a tuple of the terms of its entries. A *trap* is a property of the logs that tends to mislead students:

- "longest": a peer with the longest log cannot win an election.
- "shorter": a peer can win, although it would lose if voters compared only the lengths of the logs.
- "majority": an entry is stored on a majority, and yet a peer that lacks it can win.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from random import Random
from typing import Final

from groupkit.situation.terms import Log, Logs, common, has, voters_of

TRAPS: Final = ("longest", "shorter", "majority")


def random_logs(random: Random, names: Sequence[str]) -> dict[str, Log]:
    """Returns the logs after a few random terms, in which each leader appends entries and replicates to some peers."""
    logs: dict[str, Log] = dict.fromkeys(names, ())
    for term in range(1, random.randint(3, 5) + 1):
        leader = random.choice([name for name in names if 2 * len(voters_of(name, logs)) > len(names)])
        own = logs[leader] = logs[leader] + (term,) * random.choice((1, 1, 2))
        # The probability that a follower receives entries. It is high in term 1, so that most logs start the same way.
        share = 0.9 if term == 1 else random.choice((0.1, 0.3, 0.6))
        for name in names:
            if name != leader and random.random() < share:
                logs[name] = own[: random.randint(common(logs[name], own) + 1, len(own))]
    return logs


def has_trap(trap: str, logs: Logs) -> bool:
    """Whether the logs contain this kind of trap. The module docstring describes the kinds."""
    half, lengths = len(logs) / 2, [len(log) for log in logs.values()]
    winners = {log for name, log in logs.items() if len(voters_of(name, logs)) > half}
    if trap == "longest":
        return any(len(log) == max(lengths) and log not in winners for log in logs.values())
    if trap == "shorter":
        return any(sum(length <= len(log) for length in lengths) <= half for log in winners)
    copies = Counter(entry for log in logs.values() for entry in enumerate(log, 1))
    return any(count > half and not has(log, *entry) for entry, count in copies.items() for log in winners)
