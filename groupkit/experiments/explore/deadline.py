"""Ends a computation after some time, even inside a user's function that never returns."""

from __future__ import annotations

import threading
from typing import Final

from groupkit.runtime.asyncio_internals import raise_in_thread

GRACE_SECONDS: Final = 0.5  # that a search may take longer, since it polls the clock itself


class TooLate(BaseException):
    """Raised in the thread that computes when its ``Deadline`` has passed. ``except Exception`` does not catch it."""


class Deadline:
    """``with Deadline(seconds):`` raises ``TooLate`` inside the block, once, after ``seconds + GRACE_SECONDS``.

    It works in every thread and on every system with threads, so not in the browser. Functions of C that compute for
    long, such as ``sum(range(10**12))``, cannot be interrupted."""

    def __init__(self, seconds: float) -> None:
        self._thread = threading.get_ident()
        self._timer = threading.Timer(min(seconds + GRACE_SECONDS, threading.TIMEOUT_MAX), self._raise)
        self._timer.daemon = True
        self._lock = threading.Lock()
        self._over = False

    def _raise(self) -> None:
        with self._lock:
            if not self._over:
                raise_in_thread(self._thread, TooLate)

    def __enter__(self) -> None:
        try:
            self._timer.start()
        except RuntimeError:  # there are no threads
            pass
        except BaseException:  # an interrupt: no block follows, and ``TooLate`` would hit other code
            self.__exit__()
            raise

    def __exit__(self, *error: object) -> None:
        # An exception that was set a moment ago arrives in the call of ``cancel`` at the latest. Do not take it back:
        # after that, Python 3.11 hangs in the next function that a debugger or a profiler traces.
        with self._lock:
            self._over = True
        self._timer.cancel()
