"""Sees to it that equal code gets equal marks, although a solution may use real random numbers or the real clock.

The names in a solution only suggest that: the line may never run, or may only print. So each run of such a solution is
made twice, and the solution fails only if the two differ.
"""

from __future__ import annotations

import random
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any, Final

from groupkit.experiments.explore.models.global_state import functions_of
from groupkit.internal.bases import GroupkitError
from groupkit.nodes.mistakes import NONDETERMINISTIC_MODULES, modules_used

WAYS_OUT: Final = NONDETERMINISTIC_MODULES | dict.fromkeys(
    ["numpy", "os", "uuid"], NONDETERMINISTIC_MODULES["random"]
)  # by module


class NotRepeated(GroupkitError):
    """Two runs of a solution with one seed have differed. The text says what to use instead."""


def suspicion(solution: Sequence[Any]) -> str:
    """Returns what may make two runs of a solution differ, in its classes or the functions that they call; or ""."""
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
    """Lets the module ``random`` begin with ``seed`` in this block, and gives it its state back afterwards."""
    state = random.getstate()
    random.seed(seed)
    try:
        yield
    finally:
        random.setstate(state)
