"""Runs one event with each result of its draws, and keeps the outcomes that differ."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from groupkit.experiments.explore.models.model import Action, StepOutcome
from groupkit.experiments.explore.randomness.draws import Script
from groupkit.experiments.explore.randomness.samples import EventRun, Samples

SHOWN: Final = 8  # results that a step names


def all_outcomes(action: Action, run: Callable[[Action], EventRun], samples: Samples) -> dict[Action, StepOutcome]:
    """Returns the different outcomes of an event, each under ``action`` with the draws that lead to it.

    If there is only one, its key is ``action`` without draws. The first run takes the first result of every draw. For
    each draw of a run, further runs take each of its other results. These may draw again, and are treated alike.
    """
    first, script = run(action)
    if script is None:
        return {action: first}
    different: dict[Any, tuple[Action, StepOutcome]] = {}
    runs: list[tuple[tuple[int, ...], StepOutcome, Script]] = [((), first, script)]
    for given, outcome, script in runs:  # grows while it is read
        draws = (*given, *[0] * (len(script.draws) - len(given)))
        timers = outcome.timers
        for place, draw in list(enumerate(script.draws))[len(given) :]:
            for result in range(1, draw.tried):
                chosen = (*draws[:place], result)
                other, other_script = run(action._replace(draws=chosen))
                if draw.sampled and samples.is_timeout(draw, (outcome, script), (other, other_script)):
                    timers = _widened(timers, other.timers)  # a timer may run out at any moment anyway
                elif other_script is not None:
                    runs.append((chosen, other, other_script))
            if draw.sampled:
                samples.add(draw.sampled, decides=draw.tried == 1)
                samples.probe(draw, outcome, action._replace(draws=draws[:place]), run)
        drawn = ", ".join(script.shown[:SHOWN]) + (", ..." if len(script.shown) > SHOWN else "")
        key = outcome.state, tuple(outcome.sent), tuple(outcome.calls), outcome.error
        step = action._replace(draws=draws, drawn=drawn)
        if key in different:
            earlier, same = different[key]
            step, timers = min(earlier, step, key=lambda candidate: len(candidate.draws)), _widened(timers, same.timers)
        different[key] = step, outcome._replace(timers=timers)
    if len(different) > 1:
        return dict(different.values())
    _, only = different[key]
    return {action: only}


def _widened(
    timers: Mapping[Action, tuple[float, float]], other: Mapping[Action, tuple[float, float]]
) -> dict[Action, tuple[float, float]]:
    """Returns the timers of both, each with bounds that include those of both."""
    both = {timer: (*timers.get(timer, ()), *other.get(timer, ())) for timer in {**timers, **other}}
    return {timer: (min(seconds), max(seconds)) for timer, seconds in both.items()}
