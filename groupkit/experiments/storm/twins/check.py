"""Runs all trials of a deep storm on twins of a state machine, and shrinks the first trial that fails.

See the package docstring for the terms *twin* and *trial*.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Final

from groupkit.experiments.storm.call import MAX_HASH_SEED
from groupkit.experiments.storm.left_out import with_unchecked
from groupkit.experiments.storm.play import Storm
from groupkit.experiments.storm.report import INTERRUPTED
from groupkit.experiments.storm.trace import Trace, trace_of_error
from groupkit.experiments.storm.twins.other_processes import NoProcesses, NotCompared, two_processes
from groupkit.experiments.storm.twins.pair import Difference, Kind, MakeMachine, Pair
from groupkit.experiments.storm.twins.texts import Coverage, failure_details, failure_text
from groupkit.experiments.storm.twins.trials import Step, Trial, draw_trials, hash_seed_trial
from groupkit.experiments.storm.twins.verdict import Finding, certain_difference, find_failure, with_cause
from groupkit.experiments.storm.twins.workload import Workload
from groupkit.internal.signal_errors import check_signals
from groupkit.runtime.notebook.interrupts import Interrupts, catch_interrupts
from groupkit.sim.world import Seeds

SEEDS_PER_HASH_TRIAL: Final = 10  # New processes take as long as several storms, so only some seeds start them.
MAX_SHRINKING_STEPS: Final = 100_000  # The total for all attempts. Unlike a time limit, it is the same on any computer.


def check_twins(storm: Storm, make: MakeMachine, workload: Workload, *, shrink: bool) -> Storm:
    """Runs the trials. Returns ``storm`` with the first failure or, if all pass, with what was compared."""
    answers = 0
    gaps = set(workload.gaps)
    random_queries: set[str] = set()

    for drawn in draw_trials(workload.turns, Seeds(storm.plan.seed).stream("twins")):
        check_signals()
        trial = drawn.without_queries(random_queries)
        played = Pair(make, trial).play()
        difference = certain_difference(make, trial, played)
        if difference is not None:
            return _explain(storm, make, Finding(trial.up_to(difference.place), difference), shrink=shrink)

        answers += played.equal_answers
        if played.answers:
            random_queries |= trial.queries_at(played.answers)
            gaps.add("answers that differ even between undisturbed twins")
        if played.failed_queries:
            gaps.add("queries that raise an error on both twins")
        if played.reordered_answers:
            gaps.add("the order of items within answers, which differed between the twins")

    coverage = Coverage(commands=len(workload.turns), answers=answers, gaps=frozenset(gaps))
    if storm.plan.seed % SEEDS_PER_HASH_TRIAL == 0:
        try:
            storm = _check_hash_seeds(storm, make, workload, random_queries, shrink=shrink)
            coverage = replace(coverage, hash_seeds=True)
        except NoProcesses as reason:
            coverage = replace(coverage, hash_obstacle=str(reason))
        except NotCompared as reason:
            way_round = f"To skip this comparison, use seeds that are not multiples of {SEEDS_PER_HASH_TRIAL}"
            storm = with_unchecked(storm, f"other hash seeds were not compared, since {reason}. {way_round}")
    return replace(storm, twin_coverage=coverage)


def _check_hash_seeds(
    storm: Storm, make: MakeMachine, workload: Workload, random_queries: set[str], *, shrink: bool
) -> Storm:
    """Returns ``storm``, with a failure added if the machines differ between two processes.

    Raises ``NotCompared`` if the machine cannot run in a new process.
    """
    # A small set often has the same order under two given hash seeds, so each storm uses a different pair.
    first_seed = (storm.plan.seed + 1) % MAX_HASH_SEED
    trial = hash_seed_trial(workload.turns, (first_seed, first_seed + 1)).without_queries(random_queries)

    with two_processes(make, trial.hash_seeds) as first_difference:
        difference = first_difference(trial)
        if difference is None:
            return storm

        finding, note = Finding(trial.up_to(difference.place), difference), ""
        if shrink:
            finding, note = _shrink(finding, first_difference)
    return _failed(storm, make, finding, note)


def _explain(storm: Storm, make: MakeMachine, finding: Finding, *, shrink: bool) -> Storm:
    """Returns ``storm`` with a failure that was found in this process, shrunk if requested, and with its cause."""
    if shrink:
        smaller, note = _shrink(finding, partial(_similar_difference, make, finding))

        # Shrinking ran each trial only once, so the smaller trial may have failed by chance.
        confirmed = find_failure(make, smaller.trial)
        if confirmed is not None:
            return _failed(storm, make, confirmed, note)
    return _failed(storm, make, with_cause(make, finding), note="")


def _failed(storm: Storm, make: MakeMachine, finding: Finding, note: str) -> Storm:
    trace = Trace()
    if finding.difference.error is not None:
        trace = trace_of_error(finding.difference.error, [make])
    harm, details = failure_text(make, finding), failure_details(make, finding)
    return replace(storm, harm=harm, details=details, twin_trial=finding.trial, trace=trace, note=note, compared=())


# -- shrinking


def _shrink(finding: Finding, difference_in: Callable[[Trial], Difference | None]) -> tuple[Finding, str]:
    """Removes chunks of steps, in decreasing sizes, as long as the trial still fails.

    Returns the smallest finding, and a note for the report, which is "" unless the user interrupted the shrinking.
    """
    with catch_interrupts() as interrupts:
        shrinker = _Shrinker(finding, difference_in, interrupts)
        try:
            shrinker.shrink()
        except KeyboardInterrupt:
            check_signals()
            return shrinker.best, INTERRUPTED
    return shrinker.best, ""


class _Shrinker:
    """Shrinks a failing trial. ``best`` holds the shortest one in which ``difference_in`` has found a difference."""

    def __init__(
        self, finding: Finding, difference_in: Callable[[Trial], Difference | None], interrupts: Interrupts
    ) -> None:
        self.best = finding
        self._interrupts = interrupts
        self._difference_in = difference_in
        self._budget = MAX_SHRINKING_STEPS

    @property
    def _steps(self) -> tuple[Step, ...]:
        return self.best.trial.steps

    def shrink(self) -> None:
        # Most failures do not need steps of these kinds, except possibly as the last step.
        for verb in ("clock", "election", "query", "snapshot"):
            kept = [step for step in self._steps[:-1] if step.verb != verb]
            self._try((*kept, self._steps[-1]))

        while True:
            length_before = len(self._steps)
            for power in reversed(range(length_before.bit_length())):
                self._remove_runs(2**power)
            if len(self._steps) == length_before:
                return

    def _remove_runs(self, length: int) -> None:
        """Tries removing each chunk of ``length`` consecutive steps, working backwards. The last step is kept."""
        end = len(self._steps) - 1
        while end > 0 and self._budget > 0:
            start = max(0, end - length)
            self._try(self._steps[:start] + self._steps[end:])
            end = min(start, len(self._steps) - 1)

    def _try(self, steps: tuple[Step, ...]) -> None:
        self._interrupts.check()
        self._budget -= len(steps)
        trial = replace(self.best.trial, steps=steps)
        try:
            difference = self._difference_in(trial)
        except NotCompared:  # A command depends on one that was removed, so it raises an error in both processes.
            return
        if difference is not None:
            self.best = Finding(trial.up_to(difference.place), difference)


def _similar_difference(make: MakeMachine, finding: Finding, trial: Trial) -> Difference | None:
    """Runs ``trial``, and returns a difference that resembles that of ``finding``, or None.

    Ignoring other differences keeps shrinking focused on a single bug.
    """
    wanted = finding.difference
    for difference in Pair(make, trial).play().differences:
        if difference.kind is not wanted.kind or type(difference.error) is not type(wanted.error):
            continue
        # Accept a differing answer only for the same query, because the answer to another query may be random.
        if difference.kind is not Kind.ANSWER or trial.steps[difference.place] is finding.trial.steps[-1]:
            return difference
    return None
