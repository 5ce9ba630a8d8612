"""Collects the violations that a test has not read, so that the pytest plugin can fail the test for them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

if TYPE_CHECKING:
    from groupkit.sim.recorder import Recorder


class UnreadViolations:
    """Collects the violations that the running test has not read, keeping the first for each property and network."""

    def __init__(self) -> None:
        # Keyed by the id of a network's list of violations. Each value holds that list, so that its id cannot be
        # reused, and the first unread violation of each property. None outside tests.
        self._first: dict[int, tuple[list[Any], dict[str, Any]]] | None = None

    def begin(self) -> None:
        """Starts collecting for a new test."""
        self._first = {}

    def added(self, violations: list[Any]) -> None:
        """Records that a new violation has been appended to a network's list of ``violations``."""
        if self._first is not None:
            _, by_property = self._first.setdefault(id(violations), (violations, {}))
            by_property.setdefault(violations[-1].property, violations[-1])

    def read(self, violations: list[Any]) -> None:
        """Records that the test has read all of a network's ``violations``."""
        if self._first is not None:
            self._first.pop(id(violations), None)

    def read_recording(self, recorder: Recorder) -> None:
        """Records that the test has read the violations that ``recorder`` holds."""
        for _, by_property in (self._first or {}).values():
            for name in [name for name, violation in by_property.items() if violation.recorder is recorder]:
                del by_property[name]

    def end(self) -> list[Any]:
        """Stops collecting, and returns the violations that the test has not read."""
        first, self._first = self._first or {}, None
        return [violation for _, by_property in first.values() for violation in by_property.values()]


unread_violations: Final = UnreadViolations()
