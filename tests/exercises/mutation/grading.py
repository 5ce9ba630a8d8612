"""The right solutions that are changed, and a check that ends at its first failed run."""

from __future__ import annotations

from collections.abc import Sequence
from copy import copy
from functools import wraps

from groupkit import exercises, textbook
from groupkit.exercises import Section
from tests.exercises.solutions import paxos, raft, two_phase_commit

RIGHT = {
    "two_phase_commit": two_phase_commit.PAIRS,
    "paxos": [(paxos.Paxos,), (paxos.Learners,), (paxos.Quiet,)],
    "raft": [(raft.Stepwise,), (raft.Server,), (textbook.Raft,)],
}


def runs_of(exercise: str) -> list:
    return [run for part in getattr(exercises, exercise)._parts for run in part.runs]


def first_failure(exercise: str, solution: tuple[type, ...], runs: Sequence) -> str:
    """The name of the first of these runs that fails, and why: "calm: ...". Empty if none does."""
    begun = ["start"]

    def noted(steps):
        @wraps(steps)
        def run(trial):
            begun.append(steps.__name__)
            return steps(trial)

        return run

    whole = copy(getattr(exercises, exercise))
    whole._parts = [Section("all", "", [*map(noted, runs)])]
    (part,) = whole.check(*solution).parts
    return "" if part.passed or part.missed else f"{begun[-1]}: {part.text.splitlines()[0]}"
