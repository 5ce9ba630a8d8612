"""The test that the pytest plugin is running with one of its seeds.

This is no context variable: anyio's fixtures and ``IsolatedAsyncioTestCase`` run a test in a context from before its
seed was chosen."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from groupkit.runtime.diagnostics.pending_errors import PendingError


@dataclass
class SeedRun:
    """The run of a marked test with one seed."""

    seed: int
    warned: bool  # with this seed or an earlier one
    raised: bool = False  # by the test or its fixtures; a failure may be expected (xfail)
    errors: list[PendingError] = field(default_factory=list)


running: SeedRun | None = None
