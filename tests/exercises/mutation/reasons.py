"""Decides whether a mutant may keep full marks: it must be equivalent to its solution, or have a documented reason.

The reasons are in ``survivors/``, in one file per exercise. Each paragraph gives a reason, followed by an indented list
of the mutants that it applies to.
"""

from __future__ import annotations

from copy import deepcopy
from pathlib import Path
from random import Random
from types import SimpleNamespace

from groupkit.textbook import Raft

STATES = 3000


def reasons(exercise: str) -> dict[str, str]:
    """The reason of each mutant, by ``Mutant.name``."""
    path = Path(__file__).with_name("survivors") / f"{exercise}.txt"
    found = {}
    for paragraph in path.read_text(encoding="utf-8").split("\n\n") if path.exists() else ():
        lines = paragraph.splitlines()
        reason = " ".join(line for line in lines if not line.startswith(" "))
        found |= {line.strip(): reason for line in lines if line.startswith(" ")}
    return found


def is_equivalent(exercise: str, right: type, mutant: type) -> bool:
    """Returns whether two rules behave identically in many random states.

    The states are larger than the graders' states, and are generated without the graders' code. This works only for the
    exercises vote, append and commit.
    """
    outcome = {"vote": _vote, "append": _append, "commit": _commit}.get(exercise)
    if outcome is None:
        return False
    try:
        return all(outcome(right, Random(seed)) == outcome(mutant, Random(seed)) for seed in range(STATES))
    except Exception:
        return False


def _server(**state):
    server = SimpleNamespace(**{"id": "b", "leader": None, "committed": 0, **deepcopy(state)})
    server.term_at = lambda index: Raft.term_at(server, index)
    return server


def _log(random, terms):
    """Returns a random log of up to six entries, whose terms are drawn from ``terms``."""
    return [(term, random.choice("xy")) for term in sorted(random.choices(terms, k=random.randrange(7)))]


def _vote(rule, random):
    log, other = _log(random, range(1, 6)), _server(log=_log(random, range(1, 6)))
    own_term = random.randrange(6, 9)
    server = _server(
        log=log, term=own_term, vote=random.choice([None, None, *"abc"]), leader=random.choice([None, "c"])
    )
    server.committed = random.randint(0, len(log))
    last = len(other.log)
    return bool(rule.grants_vote(server, "a", random.randint(6, own_term), last, other.term_at(last)))


def _append(rule, random):
    common = _log(random, (1, 2))
    log, leader = common + _log(random, (3, 5)), _server(log=common + _log(random, random.choice([(2,), (4, 6)])))
    server = _server(log=log, term=7, committed=random.randint(0, len(common)))
    prev = random.randint(0, len(leader.log))
    fits = bool(rule.fits(server, prev, leader.term_at(prev)))
    if fits:
        rule.take(server, prev, leader.log[prev : random.randint(prev, len(leader.log))])
    return fits, server.log


def _commit(rule, random):
    peers = "abcdefghi"[: random.randint(2, 9)]
    log = [(1, "x"), *_log(random, range(1, 6))]
    match = {name: random.randint(0, len(log)) for name in peers} | {"b": len(log)}
    server = _server(log=log, term=log[-1][0] + random.randrange(3), match=match, peers=peers)
    server.others, server.next = peers.replace("b", ""), {name: index + 1 for name, index in match.items()}
    return max([index for index in range(1, len(log) + 1) if rule.can_commit(server, index)], default=0)
