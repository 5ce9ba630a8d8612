"""Decides whether a difference between a state machine and its twin is a failure, and finds its cause.

Both questions are answered by playing the trial again, with one thing changed:

- In a *control*, the twin is not disturbed. What differs there is not the fault of a restart or of a snapshot. For a
  result, it means that ``apply`` is not deterministic. A query may be random, so its answer is then not compared.
- In a *repair*, the twin gets copies of some attributes of the original after each disturbance. The fewest attributes
  that end the difference are its cause.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Final

from groupkit.experiments.storm.twins.pair import Difference, Kind, MakeMachine, Pair, Played
from groupkit.experiments.storm.twins.trials import Trial

# In one attempt, a random answer differs in the trial and agrees in the control with a probability of at most 1/4.
# So it is taken for a failure less than once in a billion times.
ATTEMPTS: Final = 15


@dataclass(frozen=True)
class Finding:
    """A failure at the last step of ``trial``."""

    trial: Trial
    difference: Difference
    by_disturbance: bool = False  # It shows whenever the twin is disturbed, and never otherwise.
    attributes: tuple[str, ...] = ()  # Those from which it comes, if they are known.


def find_failure(make: MakeMachine, trial: Trial) -> Finding | None:
    """Plays ``trial``, and returns its failure with the cause, or None."""
    difference = certain_difference(make, trial, Pair(make, trial).play())
    if difference is None:
        return None
    return with_cause(make, Finding(trial.up_to(difference.place), difference))


def certain_difference(make: MakeMachine, trial: Trial, played: Played) -> Difference | None:
    """Returns the difference in ``played`` that fails the trial, or None if only answers differ, and by chance."""
    if played.fatal is not None:
        return played.fatal

    suspects = list(played.answers.values())
    attempt = 0
    while suspects:
        first, *suspects = suspects
        if _needs_disturbance(make, trial, first):
            return first

        # Hundreds of answers may be random. One attempt of the whole trial rules out most of them together.
        attempt += 1
        control = Pair(make, trial, attempt=attempt, disturb=False).play()
        random_queries = trial.queries_at(control.answers)
        suspects = [suspect for suspect in suspects if random_queries.isdisjoint(trial.queries_at([suspect.place]))]
        if suspects:
            again = Pair(make, trial, attempt=attempt).play()
            suspects = [suspect for suspect in suspects if suspect.place in again.answers]
    return None


def with_cause(make: MakeMachine, finding: Finding) -> Finding:
    """Returns ``finding`` with ``by_disturbance`` and ``attributes``. Its difference must be a certain one."""
    trial, difference = finding.trial, finding.difference
    if difference.kind is not Kind.ANSWER and not _needs_disturbance(make, trial, difference):
        return finding
    return replace(finding, by_disturbance=True, attributes=_attributes_to_repair(make, trial, difference))


def _needs_disturbance(make: MakeMachine, trial: Trial, difference: Difference) -> bool:
    """Whether ``difference`` shows in each attempt of the trial, and in no control."""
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
    """Returns attributes whose repair ends ``difference``, each of which is needed; or none if no repair helps."""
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
    """Plays a trial that ends at the step of ``difference``. Returns whether it differs there, or fails earlier."""
    played = pair.play()
    return played.fatal is not None or difference.place in played.answers
