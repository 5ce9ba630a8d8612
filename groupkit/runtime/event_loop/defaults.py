"""The default seed and pace of a new network, and whether code runs as a script."""

from __future__ import annotations

import math
from contextvars import ContextVar
from typing import Any

from groupkit.runtime.diagnostics import seed_run
from groupkit.runtime.notebook import interrupts

inside_run: ContextVar[int | None] = ContextVar("groupkit_run_seed", default=None)  # the seed given to run(), else None
# the list in which rerun() collects the networks that its scenario makes
reopening: ContextVar[list[Any] | None] = ContextVar("groupkit_reopening", default=None)


def in_script() -> bool:
    """Whether this code runs to its end without a user in between: outside a notebook, or in ``groupkit.run``."""
    return inside_run.get() is not None or seed_run.running is not None or not interrupts.in_notebook()


def default_seed() -> int:
    """The seed of the ``run`` around this call, or else that of the running test, or else 0."""
    if (seed := inside_run.get()) is not None:
        return seed
    return 0 if seed_run.running is None else seed_run.running.seed


def default_pace() -> float:
    """1.0 in a notebook; ``math.inf`` elsewhere and inside ``groupkit.run``."""
    return math.inf if in_script() else 1.0
