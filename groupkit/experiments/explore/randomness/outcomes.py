"""Runs one event of a search with each result of its random calls, and merges equal outcomes.

A *draw* is one call to ``self.random`` in a handler. A run of the event is determined by its *choices*, which give the
index of the result for each draw, and are stored in ``Action.draws``. The first run chooses 0 for every draw. Then, for
each draw of a run, further runs keep the choices before that draw and try each of its other results. Those runs may
make further draws, which are handled in the same way.

A draw with too many results, such as a float, is *sampled*: only a low and a high result are tried. If the two differ
only in the duration of a timer, the search does not branch, because a timer may expire at any point anyway. The two
durations become the timer's bounds. ``Samples`` tracks the sampled draws, in order to warn about those that may affect
more than a timeout.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final

from groupkit.experiments.explore.models.model import Action, StepOutcome
from groupkit.experiments.explore.randomness.draws import Script
from groupkit.experiments.explore.randomness.samples import EventRun, Samples

MAX_RESULTS_NAMED: Final = 8  # the maximum number of results that a step's sentence lists


def all_outcomes(action: Action, run: Callable[[Action], EventRun], samples: Samples) -> dict[Action, StepOutcome]:
    """Returns the distinct outcomes of an event, each keyed by ``action`` with the choices that lead to it.

    If there is only one outcome, its key is ``action`` itself. ``run`` runs the event once. It returns the outcome, and
    a ``Script`` that lists the draws (or None if the handler made none).
    """
    first, script = run(action)
    if script is None:
        return {action: first}
    by_effects: dict[Any, tuple[Action, StepOutcome]] = {}
    runs: list[tuple[tuple[int, ...], StepOutcome, Script]] = [((), first, script)]
    for forced, outcome, script in runs:  # the list grows during the loop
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
                # A single sample cannot be compared with anything, so assume that it affects more than a timeout.
                samples.add(draw.sampled, decides=draw.result_count == 1)
                # Two samples can agree even though a value between them behaves differently. Probing for such a value
                # can lead to a warning, but adds no outcome.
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
    """Merges two sets of timers. A timer that is in both gets bounds that cover both of its ranges."""
    both = {timer: (*timers.get(timer, ()), *other.get(timer, ())) for timer in {**timers, **other}}
    return {timer: (min(seconds), max(seconds)) for timer, seconds in both.items()}
