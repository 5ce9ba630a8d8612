"""Runs the races of one seed, and builds their result, a ``Storm``.

The result is always an ordinary run of one race's plan: the first race that failed, or else the race with the most
responses. In the second case, ``Storm.further`` holds the counts of the other races.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from groupkit.experiments.explore.models.global_state import Outside
from groupkit.experiments.storm.activity_counts import Reached, reached_by
from groupkit.experiments.storm.clocks import StormClocks
from groupkit.experiments.storm.plan import MakeValue, NodePlan
from groupkit.experiments.storm.play import Storm, play
from groupkit.experiments.storm.races.race import Race
from groupkit.experiments.storm.races.race_plan import LATENCY, VERBS, RacePlan
from groupkit.experiments.storm.races.workload import NextRequest, RaceWorkload
from groupkit.experiments.storm.shrink import Outcome
from groupkit.internal.signal_errors import check_signals
from groupkit.runtime.diagnostics.pending_errors import pending_errors
from groupkit.runtime.diagnostics.seed_run import in_storm
from groupkit.runtime.event_loop.runner import run
from groupkit.sim.world import Seeds

RACES_PER_SEED: Final = 12  # together, they cost about as much as one deep storm


class RaceResult(NamedTuple):
    """The outcome of one race. ``harm`` is "" if it passed."""

    plan: RacePlan
    harm: str
    reached: Reached


def play_races(usual: NodePlan, allowed: Sequence[str], make_request: MakeValue | None, clocks: StormClocks) -> Storm:
    """Runs the races on the nodes and invariants of ``usual``, the plan of the ordinary storm for the same seed.

    ``allowed`` lists the kinds of fault. Raises ``TypeError`` if an invariant keeps state in a global variable.
    """
    empty = empty_plan(replace(usual, app_time=clocks.app_time()), allowed)
    global_state = Outside(empty.invariants, variables=True)
    workload = None
    if make_request is not None:
        random = Seeds(empty.seed).stream("race requests")
        workload = RaceWorkload(make_request, empty.invariants, random, clocks.timestamps)

    passed: list[RaceResult] = []
    for number in range(1, RACES_PER_SEED + 1):
        check_signals()
        next_request = None if workload is None else workload.for_next_race()
        race = run(_run_race, replace(empty, race=number), next_request, seed=empty.seed)
        _check_unchanged(global_state)
        if race.harm:
            return _play_failed(race, clocks)
        passed.append(race)

    busiest = max(passed, key=lambda race: (race.reached.answered, race.reached.asked))
    result = clocks.play(busiest.plan, play)
    _check_unchanged(global_state)
    if not result:  # This run continues for a few seconds after the race, so it can still fail.
        return result
    return replace(result, further=tuple(race.reached for race in passed if race is not busiest))


def empty_plan(usual: NodePlan, allowed: Sequence[str]) -> RacePlan:
    """Returns a plan without actions, whose ``kinds`` are the faults in ``allowed`` that races can use."""
    kinds = [kind for kind in VERBS if kind in allowed]
    if "restarts" in kinds and "crash" in kinds:
        kinds.remove("crash")
    return replace(RacePlan(**vars(usual)), latency=(LATENCY, LATENCY), kinds=tuple(kinds), actions=(), settled=None)


async def _run_race(empty: RacePlan, next_request: NextRequest | None) -> RaceResult:
    in_storm.set(True)
    with pending_errors():
        race = Race(empty, next_request)
        race.run()
        plan = race.plan()
        # The race holds messages instead of injecting faults, so only its plan shows how many faults that amounts to.
        faults = sum(action.verb in VERBS.values() for action in plan.actions)
        return RaceResult(plan, race.harm, reached_by(race.cluster, plan)._replace(faults=faults))


def _play_failed(race: RaceResult, clocks: StormClocks) -> Storm:
    """Returns the run of a failed race's plan. The result is a failure even if that run passes."""
    result = clocks.play(race.plan, play)
    if result:
        return replace(result, harm=race.harm, repeats=False, note=Outcome.NOT_REPEATED.value)
    return result


def _check_unchanged(global_state: Outside) -> None:
    name = global_state.changed()
    if name:
        raise TypeError(
            f"with races=True, an invariant must not keep state in {name}, because one race would affect the next. "
            "Keep the state in an object with a __call__ method: each race gets its own copy"
        )
