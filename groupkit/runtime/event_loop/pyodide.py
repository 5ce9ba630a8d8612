"""Python in a browser (Pyodide), where no thread can be started: an event loop inside the running one."""

from __future__ import annotations

import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from inspect import unwrap
from typing import Final

from groupkit.runtime import asyncio_internals

IN_BROWSER: Final = sys.platform == "emscripten"


@contextmanager
def suspend_running_loop() -> Iterator[None]:
    """Lets another event loop run in this thread, although one runs already. Its tasks wait meanwhile.

    Pyodide patches ``time.sleep`` so that it runs the outer loop's tasks. So the unpatched one is used meanwhile."""
    sleep, time.sleep = time.sleep, unwrap(time.sleep)
    try:
        with asyncio_internals.no_running_loop():
            yield
    finally:
        time.sleep = sleep
