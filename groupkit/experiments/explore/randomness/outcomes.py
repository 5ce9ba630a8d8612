"""Runs one event with each result of its draws, and keeps the outcomes that differ."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from groupkit.experiments.explore.models.model import Action, Outcome
from groupkit.experiments.explore.randomness.draws import Script
from groupkit.experiments.explore.randomness.samples import Run, Samples

SHOWN: Final = 8  # results that a step names


def all_outcomes(action: Action, run: Callable[[Action], Run], samples: Samples) -> dict[Action, Outcome]:
    """``action`` with its draws, for each outcome; without them, if there is only one."""
    first, script = run(action)
    if script is None:
        return {action: first}
    found: dict[Any, tuple[Action, Outcome]] = {}
    runs: list[tuple[tuple[int, ...], Outcome, Script]] = [((), first, script)]
    for given, outcome, script in runs:
        draws = (*given, *[0] * (len(script.draws) - len(given)))
        timers = outcome.timers
        for place, draw in list(enumerate(script.draws))[len(given) :]:
            for result in range(1, draw.tried):
                chosen = (*draws[:place], result)
                other, its = run(action._replace(draws=chosen))
                if draw.sampled and samples.is_timeout(draw, (outcome, script), (other, its)):
                    timers = _widened(timers, other.timers)  # a timer may run out at any moment anyway
                elif its is not None:
                    runs.append((chosen, other, its))
            if draw.sampled:
                samples.add(draw.sampled, decides=draw.tried == 1)
                samples.probe(draw, outcome, action._replace(draws=draws[:place]), run)
        drawn = ", ".join(script.shown[:SHOWN]) + (", ..." if len(script.shown) > SHOWN else "")
        key = outcome.state, tuple(outcome.sent), tuple(outcome.calls), outcome.error
        step = action._replace(draws=draws, drawn=drawn)
        if key in found:
            earlier, same = found[key]
            step, timers = min(earlier, step, key=lambda one: len(one.draws)), _widened(timers, same.timers)
        found[key] = step, outcome._replace(timers=timers)
    return dict(found.values()) if len(found) > 1 else {action: found[key][1]}


def _widened(
    one: Mapping[Action, tuple[float, float]], other: Mapping[Action, tuple[float, float]]
) -> dict[Action, tuple[float, float]]:
    both = {timer: (*one.get(timer, ()), *other.get(timer, ())) for timer in {**one, **other}}
    return {timer: (min(seconds), max(seconds)) for timer, seconds in both.items()}
