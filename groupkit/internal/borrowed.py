"""``PrivateNameGuard``: guards a feature, such as a hint, that rests on a private name of Python or of a library.

When that name is gone or has changed, the feature ends with one warning, and the run goes on. The page
docs/contributing/borrowed-internals.md lists all such names.
"""

from __future__ import annotations

import sys
from types import TracebackType

from groupkit.internal.warning_types import CompatibilityWarning, warn_without_raising


class PrivateNameGuard:
    """Guards a feature that needs internals of ``library``, a module's name or "Python".

    ``loss`` says what happens without it. As a context manager the guard catches every ``Exception``, and the feature
    then counts as lost."""

    def __init__(self, library: str, loss: str) -> None:
        self._library, self._loss = library, loss
        self.lost = ""  # the reason, as soon as there is one

    def needs(self, owner: object, *names: str) -> bool:
        """Whether ``owner`` has these attributes. If not, the feature is lost."""
        missing = [name for name in names if not hasattr(owner, name)]
        if missing:
            self.lose(f"{missing[0]} is gone")
        return not missing

    def lose(self, reason: str) -> None:
        """Gives the one warning. It is never raised, also where warnings are errors."""
        if not self.lost:
            self.lost = reason
            warn_without_raising(self.text(), CompatibilityWarning)

    def text(self, loss: str = "") -> str:
        """Returns the text of the warning. ``loss`` replaces the consequence that it names, as for an error."""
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
