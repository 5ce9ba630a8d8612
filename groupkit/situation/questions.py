"""Random logs that Raft can arrive at, for ``Situation.random``."""

from __future__ import annotations

from collections.abc import Sequence
from random import Random

from groupkit.situation.terms import Log, common, voters_of


def random_logs(random: Random, names: Sequence[str]) -> dict[str, Log]:
    """Returns the logs after some terms. Each leader appends entries, and reaches some of the others."""
    logs: dict[str, Log] = dict.fromkeys(names, ())
    for term in range(1, random.randint(3, 5) + 1):
        leader = random.choice([name for name in names if 2 * len(voters_of(name, logs)) > len(names)])
        own = logs[leader] = logs[leader] + (term,) * random.choice((1, 1, 2))
        share = 0.9 if term == 1 else random.choice((0.1, 0.3, 0.6))
        for name in names:
            if name != leader and random.random() < share:
                logs[name] = own[: random.randint(common(logs[name], own) + 1, len(own))]
    return logs
