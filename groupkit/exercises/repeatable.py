"""Ensures that the same code gets the same mark, even if it uses real random numbers or the real clock.

A solution that refers to a module such as ``random`` or ``time`` is not necessarily nondeterministic: the line may
never run, or may only print something. So each test of such a solution is executed twice, and the solution fails for
this reason only if the two executions differ.
"""

from __future__ import annotations

import random
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any, Final

from groupkit.experiments.explore.models.global_state import functions_of
from groupkit.internal.bases import GroupkitError
from groupkit.nodes.class_checks import NONDETERMINISTIC_MODULES, modules_used

WAYS_OUT: Final = NONDETERMINISTIC_MODULES | dict.fromkeys(
    ["numpy", "os", "uuid"], NONDETERMINISTIC_MODULES["random"]
)  # module name -> what to use instead


class NotRepeated(GroupkitError):
    """Two executions of a test with the same seed differed. The message tells the student what to use instead."""


def suspicion(solution: Sequence[Any]) -> str:
    """Describes possible sources of nondeterminism in a solution's classes and the functions that they call.

    Returns "" if none are found.
    """
    uses = [
        f"{function.__qualname__.rpartition('<locals>.')[2]} uses {used}: use {WAYS_OUT[module]}"
        for function in functions_of(solution)
        if not str(function.__module__).startswith("groupkit.")
        for used, module in modules_used(function).items()
        if module in WAYS_OUT
    ]
    return "; ".join(dict.fromkeys(uses))


@contextmanager
def seeded(seed: int) -> Iterator[None]:
    """Seeds the global ``random`` module for the duration of the block, and restores its state afterwards."""
    state = random.getstate()
    random.seed(seed)
    try:
        yield
    finally:
        random.setstate(state)
