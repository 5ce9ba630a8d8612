"""The plan of a deep storm: before its first run it has a director, and afterwards the actions that this has chosen."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace
from itertools import islice
from typing import Final

from groupkit.check import Linearizable
from groupkit.experiments.storm.actions import StormAction
from groupkit.experiments.storm.clocks import StormClocks
from groupkit.experiments.storm.deep.director import Director
from groupkit.experiments.storm.deep.echoes import EchoRun, echo_rounds
from groupkit.experiments.storm.deep.rounds import Round, draw_rounds
from groupkit.experiments.storm.faults import ALL_KINDS
from groupkit.experiments.storm.plan import MakeValue, NodePlan, fitting_kinds, inspect_nodes
from groupkit.sim.world import Seeds

# None is constant. Messages would then arrive at the same time, and rounding errors would decide their order.
LATENCIES: Final = ((0.005, 0.0051), (0.01, 0.0102), (0.005, 0.0075), (0.01, 0.015))
ECHO_SHARE: Final = 0.25  # of the seeds add a run with the tactics of ``echoes.py``
LASTING_SHARE: Final = 0.15  # of the seeds add a run whose last fault stays
QUICK_SECONDS: Final = 2.0  # faults that end earlier may have met no timer, so every seed adds that run


def deep_plan(
    usual: NodePlan, kinds: Sequence[str], seconds: float | None, requests: MakeValue | None, clocks: StormClocks
) -> NodePlan:
    """Returns the plan of a deep storm with the nodes and checks of ``usual``, an ordinary plan of the same seed."""
    with_leader = bool(inspect_nodes(usual.peers, usual.node).electing)
    latency = Seeds(usual.seed).stream("deep latency").choice(LATENCIES)
    model = next((check.model for check in usual.invariants if isinstance(check, Linearizable)), None)
    director = Director(
        usual.seed, fitting_kinds(kinds, with_leader), latency, seconds, requests, model, clocks.timestamps
    )
    options = usual.options + ("" if seconds is None else f", seconds={seconds!r}") + ", deep=True"
    return replace(usual, latency=latency, kinds=(), actions=(), options=options, deep=True, director=director)


def director_of_extra_run(last: Director, length: float) -> Director | None:
    """Returns a new director for the run after that of ``last``, or None if the seed has no extra run."""
    director = replace(last)
    return director if prepare_extra_run(director, length) else None


def prepare_extra_run(director: Director, length: float) -> bool:
    """Sets ``director`` up for the extra run of its seed, if it has one. ``length`` is that of its first run.

    Such a run costs too much for every seed. The one with a lasting fault is for protocols that answer at once and
    replicate later, as gossip does: their rounds end before a timer does, and a later write repairs a lost one.
    """
    director.runs_before, director.spent_before = director.runs_before + 1, 0.0
    random = director.stream("deep extra")
    draw = random.random()
    if length < QUICK_SECONDS or draw < LASTING_SHARE:
        drawn = list(islice(draw_rounds(random), random.randint(1, 3)))
        last = Round(random.getrandbits(32), random.choice(("partition", "silence", "crash", "freeze")), burst=2)
        director.rounds, director.rest = [*drawn, last], round(random.uniform(0.5, 15), 3)
    elif draw < LASTING_SHARE + ECHO_SHARE:
        director.rounds, director.run_class = echo_rounds(random), EchoRun
    return director.rounds is not None


def directed_plan(plan: NodePlan, chosen: Sequence[StormAction], now: float) -> NodePlan:
    """Returns ``plan`` with the actions that its director has chosen until the virtual time ``now``, and without it."""
    assert plan.director is not None
    last_time = max([now, *[action.time for action in chosen[-1:]]])
    length = math.ceil(last_time * 1000 + 0.5) / 1000
    kinds = tuple([kind for kind in ALL_KINDS if kind in plan.director.used])
    return replace(plan, kinds=kinds, actions=tuple(chosen), length=length, director=None)
