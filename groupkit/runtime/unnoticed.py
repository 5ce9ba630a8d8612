"""Errors that no ``await`` has raised, and violations that no test has read. Neither may pass in silence."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, Final

_errors: ContextVar[list[PendingError] | None] = ContextVar("groupkit_pending_errors", default=None)


class PendingError:
    """An error for whoever awaits something. It is pending until it is raised: a future that has it may be dropped."""

    def __init__(self, error: BaseException) -> None:
        self._error: BaseException | None = error
        self._traceback = error.__traceback__  # it grows when the error is raised
        errors = _errors.get()
        if errors is not None:
            errors[:] = [*[other for other in errors if other.error is not None], self]

    @property
    def error(self) -> BaseException | None:
        """None if it was raised or forgotten."""
        return self._error if self._error is not None and self._error.__traceback__ is self._traceback else None

    def forget(self) -> None:
        """It was reported in another way."""
        self._error = self._traceback = None


@contextmanager
def pending_errors() -> Iterator[list[PendingError]]:
    """Collect the errors that arise inside. A block further out does not get them."""
    errors: list[PendingError] = []
    token = _errors.set(errors)
    try:
        yield errors
    finally:
        _errors.reset(token)


def raise_first(errors: Sequence[PendingError]) -> None:
    """Raise the first of these errors that is still pending."""
    for pending in errors:
        if pending.error is not None:
            raise pending.error


class UnreadViolations:
    """The first violation of each network that nobody has read since, for the pytest plugin."""

    def __init__(self) -> None:
        self._first: dict[int, tuple[list[Any], Any]] | None = None  # by the id of its list; None outside of tests

    def begin(self) -> None:
        """A test begins."""
        self._first = {}

    def added(self, violations: list[Any]) -> None:
        """The last of these is new."""
        if self._first is not None:
            self._first.setdefault(id(violations), (violations, violations[-1]))

    def read(self, violations: list[Any]) -> None:
        """All of these are known."""
        if self._first is not None:
            self._first.pop(id(violations), None)

    def end(self) -> list[Any]:
        """The test ends. Returns what it has not read."""
        first, self._first = self._first or {}, None
        return [violation for _, violation in first.values()]


unread_violations: Final = UnreadViolations()
