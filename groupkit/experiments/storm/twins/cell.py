"""Generates the notebook cell that reproduces a difference between the twins of a state machine.

The cell calls ``compare_twins``. Users save such cells, so that function must remain importable from this module, and
must keep its parameters.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from groupkit.codegen.source_writer import written
from groupkit.experiments.storm.script import Code
from groupkit.experiments.storm.twins.other_processes import two_processes
from groupkit.experiments.storm.twins.pair import MakeMachine
from groupkit.experiments.storm.twins.texts import failure_text
from groupkit.experiments.storm.twins.trials import MEANINGS, Step, Trial
from groupkit.experiments.storm.twins.verdict import Finding, find_failure
from groupkit.internal.printing import silence


def compare_twins(
    machine: MakeMachine, steps: Iterable[tuple[Any, ...]], *, clock_skew: float = 0.0, hash_seeds: tuple[int, ...] = ()
) -> str:
    """Runs the ``steps`` of a failed deep storm on two new machines, the original and its twin.

    Returns a description of how they differ, or "" if they do not. The twin's clock is ``clock_skew`` seconds ahead of
    the original's. If you pass two ``hash_seeds``, each machine runs in a new process with one of them.
    """
    trial = Trial(tuple(Step(*step) for step in steps), clock_skew, hash_seeds)
    verbs = ["apply", "query"] if hash_seeds else list(MEANINGS)
    for step in trial.steps:
        if step.verb not in verbs:
            raise ValueError(f"the step {step.verb!r} is not valid here; choose from {', '.join(map(repr, verbs))}")

    finding = None
    if hash_seeds:
        with two_processes(machine, hash_seeds) as first_difference:
            difference = first_difference(trial)
        if difference is not None:
            finding = Finding(trial.up_to(difference.place), difference)
    else:
        with silence(logs=True):  # The search for the cause runs the steps dozens of times.
            finding = find_failure(machine, trial)

    return "" if finding is None else failure_text(machine, finding)


def twins_code(machine: MakeMachine, trial: Trial) -> Code:
    """Returns the code that runs ``trial``, with a comment that explains each verb where it first appears."""
    lines = ["steps = ["]
    unexplained = dict(MEANINGS)
    for step in trial.steps:
        has_value = step.verb not in ("restart", "snapshot", "election")
        line = f"    {written(tuple(step) if has_value else (step.verb,))},"
        if step.verb in unexplained:
            line += f"  # {unexplained.pop(step.verb)}"
        lines.append(line)
    lines.append("]")

    arguments = [written(machine, "machine"), "steps"]
    if trial.clock_skew:
        arguments.append(f"clock_skew={trial.clock_skew!r}")
    if trial.hash_seeds:
        arguments.append(f"hash_seeds={trial.hash_seeds!r}")

    values = [compare_twins, machine, *[step.value for step in trial.steps]]
    return Code(names=["StateMachine"], values=values, lines=lines, result=f"compare_twins({', '.join(arguments)})")
