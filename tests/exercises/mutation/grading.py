"""Lists the correct solutions to mutate, and provides a check that stops at the first failed run."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from copy import copy
from functools import wraps

from groupkit import exercises, textbook
from groupkit.exercises import Section
from tests.exercises.mutation.changes import Mutant, more_durable, mutants, small_slips
from tests.exercises.solutions import acceptor, append, commit, disk, paxos, raft, timeout, two_phase_commit, vote

SMALL = {
    "vote": [(vote.InOneLine,), (vote.StepByStep,)],
    "timeout": [(timeout.TenTimes,)],
    "append": [(append.FirstDifference,), (append.Slices,), (append.EntryByEntry,)],
    "commit": [(commit.Median,), (commit.Counted,)],
    "disk": [(disk.FigureTwo,)],
    "acceptor": [(acceptor.Usual,)],
}
RIGHT = {
    **SMALL,
    "two_phase_commit": two_phase_commit.PAIRS,
    "paxos": [(paxos.Paxos,), (paxos.Learners,), (paxos.Quiet,)],
    "raft": [(raft.Stepwise,), (raft.Server,), (textbook.Raft,)],
}


def mutants_of(exercise: str, right: tuple[type, ...]) -> list[Mutant]:
    """Returns the mutants of a solution. Identical changes within a method are numbered to make their names unique."""
    more = (more_durable, small_slips) if exercise in SMALL else (more_durable,)
    found, seen = [], Counter()
    for one in sorted([one for cls in right for one in mutants(cls, more)], key=_place):
        seen[one.name] += 1
        found.append(one if seen[one.name] == 1 else one._replace(member=f"{one.member} ({seen[one.name]})"))
    return found


def _place(mutant: Mutant) -> list[int]:
    """The line and the column of the change."""
    return [int(number) for number in mutant.change.partition(" ")[0].split(":")[1:]]


def runs_of(exercise: str) -> list:
    return [run for part in getattr(exercises, exercise)._parts for run in part.runs]


def advice_of(exercise: str) -> list:
    """The runs that only give a warning."""
    return [run for part in getattr(exercises, exercise)._advice for run in part.runs]


def first_failure(exercise: str, solution: tuple[type, ...], runs: Sequence) -> str:
    """Returns the name of the first run that fails and the reason, as in "calm: ...", or "" if no run fails."""
    begun = ["start"]

    def noted(steps):
        @wraps(steps)
        def run(trial):
            begun.append(steps.__name__)
            return steps(trial)

        return run

    whole = copy(getattr(exercises, exercise))
    whole._parts, whole._advice = [Section("all", "", [*map(noted, runs)])], ()
    whole._remarks = ()
    (part,) = whole.check(*solution).parts
    return "" if part.passed or part.missed else f"{begun[-1]}: {part.text.splitlines()[0]}"
