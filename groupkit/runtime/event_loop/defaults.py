"""Chooses the default seed and pace of a new network, and detects whether code runs as a script or in a notebook."""

from __future__ import annotations

import math
from contextvars import ContextVar
from typing import Any

from groupkit.internal.printing import silenced
from groupkit.runtime.diagnostics import seed_run
from groupkit.runtime.notebook import interrupts

# The seed of the enclosing ``groupkit.run`` call or sweep run, or None if there is none.
run_seed: ContextVar[int | None] = ContextVar("groupkit_run_seed", default=None)
# The list in which ``rerun`` collects the networks that its scenario creates. None outside ``rerun``.
rerun_networks: ContextVar[list[Any] | None] = ContextVar("groupkit_reopening", default=None)


def in_script() -> bool:
    """Whether this code runs to completion without user interaction.

    This is true outside notebooks, inside ``groupkit.run``, and in a test that has the ``seeds`` mark.
    """
    return run_seed.get() is not None or seed_run.running is not None or not interrupts.in_notebook()


def is_interactive() -> bool:
    """Whether the caller runs in a notebook, and not in a storm, a sweep, a search, a check or ``groupkit.run``."""
    return interrupts.jupyter_shell() is not None and not (in_script() or silenced() or seed_run.in_storm.get())


def default_seed() -> int:
    """Returns the seed of the enclosing ``run``, or else the seed of the running test, or else 0."""
    if (seed := run_seed.get()) is not None:
        return seed
    return 0 if seed_run.running is None else seed_run.running.seed


def default_pace() -> float:
    """Returns the default pace of a new network: ``math.inf`` if ``in_script()``, and otherwise 1.0 (real time)."""
    return math.inf if in_script() else 1.0
