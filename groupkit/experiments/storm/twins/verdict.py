"""Decides whether a difference between a state machine and its twin is a failure, and finds its cause.

Both questions are answered by running the trial again with one thing changed:

- In a *control* run, the twin is not disturbed, so any difference cannot be due to a restart or a snapshot. If a result
  differs, ``apply`` is not deterministic. If an answer differs, the query may be deliberately random, and its answers
  are not compared.
- In a *repair* run, some of the original's attributes are copied to the twin after each disturbance. A minimal set of
  attributes that makes the difference disappear is reported as the cause.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

from groupkit.experiments.storm.twins.pair import Difference, Kind, MakeMachine, Pair, Played
from groupkit.experiments.storm.twins.trials import Trial

# In one attempt, the probability that a random answer differs in the trial but agrees in the control is at most 1/4.
# With 15 attempts, such an answer is mistaken for a failure less than once in a billion times.
ATTEMPTS: Final = 15


@dataclass(frozen=True)
class Finding:
    """A failure at the last step of ``trial``."""

    trial: Trial
    difference: Difference
    by_disturbance: bool = False  # The difference appears whenever the twin is disturbed, and never otherwise.
    attributes: tuple[str, ...] = ()  # The attributes that cause the difference, if they are known.


def find_failure(make: MakeMachine, trial: Trial) -> Finding | None:
    """Runs ``trial``, and returns its failure together with the cause, or None if it passes."""
    difference = certain_difference(make, trial, Pair(make, trial).play())
    if difference is None:
        return None
    return with_cause(make, Finding(trial.up_to(difference.place), difference))


def certain_difference(make: MakeMachine, trial: Trial, played: Played) -> Difference | None:
    """Returns the difference in ``played`` that fails the trial, or None if there is none.

    Answers that differ only by chance do not fail the trial.
    """
    if played.fatal is not None:
        return played.fatal

    suspects = list(played.answers.values())
    attempt = 0
    while suspects:
        first, *suspects = suspects
        if _needs_disturbance(make, trial, first):
            return first

        # Hundreds of answers may be random. A single rerun of the whole trial eliminates most of them in one go.
        attempt += 1
        control = Pair(make, trial, attempt=attempt, disturb=False).play()
        random_queries = trial.queries_at(control.answers)
        suspects = [suspect for suspect in suspects if random_queries.isdisjoint(trial.queries_at([suspect.place]))]
        if suspects:
            again = Pair(make, trial, attempt=attempt).play()
            suspects = [suspect for suspect in suspects if suspect.place in again.answers]
    return None


def with_cause(make: MakeMachine, finding: Finding) -> Finding:
    """Returns ``finding`` with ``by_disturbance`` and ``attributes`` filled in.

    Its difference must be one that ``certain_difference`` has confirmed.
    """
    trial, difference = finding.trial, finding.difference
    if difference.kind is not Kind.ANSWER and not _needs_disturbance(make, trial, difference):
        return finding
    return replace(finding, by_disturbance=True, attributes=_attributes_to_repair(make, trial, difference))


def _needs_disturbance(make: MakeMachine, trial: Trial, difference: Difference) -> bool:
    """Whether ``difference`` appears in every attempt of the trial, and in none of the control runs."""
    trial = trial.up_to(difference.place)
    if trial.disturbance is None:
        return False

    for attempt in range(ATTEMPTS):
        if _shows(Pair(make, trial, attempt=attempt, disturb=False), difference):
            return False
        if not _shows(Pair(make, trial, attempt=attempt), difference):
            return False
    return True


def _attributes_to_repair(make: MakeMachine, trial: Trial, difference: Difference) -> tuple[str, ...]:
    """Returns a minimal set of attributes whose repair removes ``difference``, or () if no repair helps."""
    needed = sorted(Pair(make, trial).play().attributes)
    for name in needed:
        if not _shows(Pair(make, trial, repaired=[name]), difference):
            return (name,)

    if _shows(Pair(make, trial, repaired=needed), difference):
        return ()
    for name in tuple(needed):
        others = [other for other in needed if other != name]
        if not _shows(Pair(make, trial, repaired=others), difference):
            needed = others
    return tuple(needed)


def _shows(pair: Pair, difference: Difference) -> bool:
    """Runs a trial that ends at the step of ``difference``. Returns whether it differs there, or fails earlier."""
    played = pair.play()
    return played.fatal is not None or difference.place in played.answers
