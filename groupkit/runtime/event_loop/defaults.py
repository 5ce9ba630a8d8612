"""The default seed and pace of a new network, and whether code runs as a script or in a notebook."""

from __future__ import annotations

import math
from contextvars import ContextVar
from typing import Any

from groupkit.runtime.diagnostics import seed_run
from groupkit.runtime.notebook import interrupts

# The seed of the ``groupkit.run``, or of the run of a sweep, around this code. None outside of these.
run_seed: ContextVar[int | None] = ContextVar("groupkit_run_seed", default=None)
# The list in which ``rerun`` collects the networks that its scenario makes. None outside of ``rerun``.
rerun_networks: ContextVar[list[Any] | None] = ContextVar("groupkit_reopening", default=None)


def in_script() -> bool:
    """Whether this code runs to its end without a user in between: outside a notebook, or in ``groupkit.run``."""
    return run_seed.get() is not None or seed_run.running is not None or not interrupts.in_notebook()


def default_seed() -> int:
    """Returns the seed of the ``run`` around this call, or else that of the running test, or else 0."""
    if (seed := run_seed.get()) is not None:
        return seed
    return 0 if seed_run.running is None else seed_run.running.seed


def default_pace() -> float:
    """Returns the pace of a new network: 1.0 in a notebook; ``math.inf`` elsewhere and inside ``groupkit.run``."""
    return math.inf if in_script() else 1.0
