"""The test that the pytest plugin is running with one of its seeds.

This is no context variable: anyio's fixtures and ``IsolatedAsyncioTestCase`` run a test in a context from before its
seed was chosen."""

from __future__ import annotations

from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, TextIO

if TYPE_CHECKING:
    from groupkit.runtime.diagnostics.pending_errors import PendingError
    from groupkit.runtime.diagnostics.seed_use import SeedUse


@dataclass
class SeedRun:
    """The run of a marked test with one seed."""

    seed: int
    warned: set[str]  # the subjects of the test's ``OversightWarning``s, with this seed or an earlier one
    raised: bool = False  # whether the test or a fixture has raised an error, also an expected one (xfail)
    errors: list[PendingError] = field(default_factory=list)  # the first that is still pending fails the test
    use: SeedUse | None = None  # how its clusters use the seed; None once two runs of the test have differed


in_storm = ContextVar("groupkit_in_storm", default=False)  # the plugin leaves its logs to the storm's report
terminal: TextIO | None = None  # for progress bars while pytest captures stderr
running: SeedRun | None = None  # None outside of tests with the mark ``seeds``
