"""``PrivateNameGuard``: protects a feature, such as a hint, that relies on a private API of Python or of a library.

If that API has been removed or changed, the feature is disabled with a single warning, and the run continues.
docs/contributing/borrowed-internals.md lists the private names that groupkit uses.
"""

from __future__ import annotations

import sys
from types import TracebackType

from groupkit.internal.warning_types import CompatibilityWarning, warn_without_raising


class PrivateNameGuard:
    """Guards a feature that uses the internals of ``library``, which is a module name or "Python".

    ``loss`` describes the consequence of losing the feature, for use in the warning. When used as a context manager,
    the guard suppresses any ``Exception`` and marks the feature as lost.
    """

    def __init__(self, library: str, loss: str) -> None:
        self._library, self._loss = library, loss
        self.lost = ""  # why the feature was lost, or "" if it has not been

    def needs(self, owner: object, *names: str) -> bool:
        """Returns whether ``owner`` has all of these attributes. If it does not, marks the feature as lost."""
        missing = [name for name in names if not hasattr(owner, name)]
        if missing:
            self.lose(f"{missing[0]} is gone")
        return not missing

    def lose(self, reason: str) -> None:
        """Marks the feature as lost, and warns the first time. Does not raise, even if warnings are errors."""
        if not self.lost:
            self.lost = reason
            warn_without_raising(self.text(), CompatibilityWarning)

    def text(self, loss: str = "") -> str:
        """Returns the warning message. Pass ``loss`` to describe a different consequence, for example in an error."""
        version = getattr(sys.modules.get(self._library), "__version__", "")
        library = f"Python {sys.version.split()[0]}" if self._library == "Python" else f"{self._library} {version}"
        return (
            f"groupkit does not fully work with {library.strip()} ({self.lost}): {loss or self._loss}. Upgrade "
            f"groupkit, or use an earlier version of {self._library}"
        )

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: object, error: BaseException | None, traceback: TracebackType | None) -> bool:
        if isinstance(error, Exception):
            self.lose(f"{type(error).__name__}: {error}")
        return isinstance(error, Exception)
