"""The plan of a deep storm: before its first run it has a director, and afterwards the actions that this has chosen."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace
from typing import Final

from groupkit.check import Linearizable
from groupkit.experiments.storm.actions import StormAction
from groupkit.experiments.storm.clocks import StormClocks
from groupkit.experiments.storm.deep.director import Director
from groupkit.experiments.storm.faults import ALL_KINDS
from groupkit.experiments.storm.plan import MakeValue, NodePlan, fitting_kinds, inspect_nodes
from groupkit.sim.world import Seeds

# None is constant. Messages would then arrive at the same time, and rounding errors would decide their order.
LATENCIES: Final = ((0.005, 0.0051), (0.01, 0.0102), (0.005, 0.0075), (0.01, 0.015))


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


def directed_plan(plan: NodePlan, chosen: Sequence[StormAction], now: float) -> NodePlan:
    """Returns ``plan`` with the actions that its director has chosen until the virtual time ``now``, and without it."""
    assert plan.director is not None
    last_time = max([now, *[action.time for action in chosen[-1:]]])
    length = math.ceil(last_time * 1000 + 0.5) / 1000
    kinds = tuple([kind for kind in ALL_KINDS if kind in plan.director.used])
    return replace(plan, kinds=kinds, actions=tuple(chosen), length=length, director=None)
