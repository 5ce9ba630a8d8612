"""Generates fewer and simpler rounds, for the first stage of shrinking a failed deep storm.

Removing individual actions is not enough for a deep storm. It shifts the next election, so that later faults hit the
wrong peer or come at the wrong time. A round, in contrast, chooses its target and timing afresh in each run. This stage
therefore tries variations of the rounds, and ``shrink.py`` keeps those that still fail with fewer actions.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import fields, replace
from random import Random
from typing import Final

from groupkit.experiments.storm.deep.rounds import Round

FEW_ROUNDS: Final = 6  # enough to trigger most bugs
PLAIN: Final = Round(0)
TACTICS: Final = [field.name for field in fields(Round) if field.name != "seed"]


def simpler_rounds(rounds: Sequence[Round], random: Random) -> list[Round]:
    """Returns a random variation of ``rounds`` that probably needs fewer actions."""
    result = list(rounds)
    way = random.random()
    if way < (0.7 if len(result) > FEW_ROUNDS else 0.1):  # the cause is usually in the last rounds
        result = result[-random.randint(2, max(FEW_ROUNDS, len(result) * 2 // 3)) :]
    elif way < 0.4 and len(result) > 1:
        del result[random.randrange(len(result))]
    elif way < 0.7:
        place = random.randrange(len(result))
        result[place] = _without(result[place], _used_tactic(result[place : place + 1], random), random)
    else:
        tactic = _used_tactic(result, random)
        result = [_without(one, tactic, random) for one in result]
    if random.random() < 0.7:  # the nodes' timers are random, so the same tactics often need several tries
        place = random.randrange(len(result))
        result[place] = replace(result[place], seed=random.getrandbits(32))
    return result


def _used_tactic(rounds: Sequence[Round], random: Random) -> str:
    used = [name for name in TACTICS if any(getattr(one, name) != getattr(PLAIN, name) for one in rounds)]
    return random.choice(used or TACTICS)


def _without(one: Round, tactic: str, random: Random) -> Round:
    """Returns the round ``one`` with ``tactic`` reset to its default. A burst is only shortened, possibly to 0."""
    if tactic == "burst":
        return replace(one, burst=random.randint(0, one.burst * 2 // 3))
    return replace(one, **{tactic: getattr(PLAIN, tactic)})
