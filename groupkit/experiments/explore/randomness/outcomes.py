"""Runs one event of a search with each result of its random calls, and merges the equal outcomes.

A *draw* is one call of ``self.random`` in a handler. A run of the event is given by its *choices*: for each draw, the
index of the result. ``Action.draws`` stores them. The first run chooses 0 everywhere. For each draw of a run, further
runs keep the choices before it, and take each other result. They may draw again, and are treated alike.

A draw with too many results, such as a float, is *sampled*: only a low and a high result are tried. If these change
only the length of a timer, the search does not branch, since a timer may run out at any moment anyway. The timer gets
both lengths as its bounds. ``Samples`` notes the sampled draws, to warn of those that may decide more.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from groupkit.experiments.explore.models.model import Action, StepOutcome
from groupkit.experiments.explore.randomness.draws import Script
from groupkit.experiments.explore.randomness.samples import EventRun, Samples

MAX_RESULTS_NAMED: Final = 8  # in the sentence of a step


def all_outcomes(action: Action, run: Callable[[Action], EventRun], samples: Samples) -> dict[Action, StepOutcome]:
    """Returns the different outcomes of an event, each under ``action`` with the choices that lead to it.

    If there is only one, its key is ``action`` itself. ``run`` runs the event once. It returns the outcome, and a
    ``Script`` that lists the draws, or None if the handler made none.
    """
    first, script = run(action)
    if script is None:
        return {action: first}
    by_effects: dict[Any, tuple[Action, StepOutcome]] = {}
    runs: list[tuple[tuple[int, ...], StepOutcome, Script]] = [((), first, script)]
    for forced, outcome, script in runs:  # grows while it is read
        choices = forced + (0,) * (len(script.draws) - len(forced))  # after the forced choices, a run chooses 0
        timers = outcome.timers
        for position in range(len(forced), len(script.draws)):
            draw = script.draws[position]
            for result in range(1, draw.result_count):
                other_choices = (*choices[:position], result)
                other, other_script = run(action._replace(draws=other_choices))
                if draw.sampled and samples.is_timeout(draw, (outcome, script), (other, other_script)):
                    timers = _widened(timers, other.timers)
                elif other_script is not None:
                    runs.append((other_choices, other, other_script))
            if draw.sampled:
                # A single sample has none to compare with, so it must be assumed to decide more than a timeout.
                samples.add(draw.sampled, decides=draw.result_count == 1)
                # Two samples can agree although a result between them differs. That only leads to a warning.
                samples.probe(draw, outcome, action._replace(draws=choices[:position]), run)
        step = action._replace(draws=choices, drawn=_results_text(script))
        effects = outcome.state, tuple(outcome.sent), tuple(outcome.calls), outcome.error
        if effects in by_effects:
            earlier_step, earlier_outcome = by_effects[effects]
            timers = _widened(timers, earlier_outcome.timers)
            if len(earlier_step.draws) <= len(choices):  # fewer draws make a shorter sentence
                step = earlier_step
        by_effects[effects] = step, outcome._replace(timers=timers)
    if len(by_effects) > 1:
        return dict(by_effects.values())
    [(_, only_outcome)] = by_effects.values()
    return {action: only_outcome}


def _results_text(script: Script) -> str:
    """Returns what the draws of a run have returned, such as "0.25, 'b'"."""
    text = ", ".join(script.result_texts[:MAX_RESULTS_NAMED])
    return f"{text}, ..." if len(script.result_texts) > MAX_RESULTS_NAMED else text


def _widened(
    timers: Mapping[Action, tuple[float, float]], other: Mapping[Action, tuple[float, float]]
) -> dict[Action, tuple[float, float]]:
    """Returns the timers of both, each with bounds that include those of both."""
    both = {timer: (*timers.get(timer, ()), *other.get(timer, ())) for timer in {**timers, **other}}
    return {timer: (min(seconds), max(seconds)) for timer, seconds in both.items()}
