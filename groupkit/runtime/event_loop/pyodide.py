"""Support for Python in a browser (Pyodide).

Threads are not available there, so a second event loop has to run in the same thread as the one that is already
running.
"""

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
    """Lets another event loop run in this thread, while the tasks of the running loop wait for the block to end.

    Pyodide patches ``time.sleep`` to run the outer loop's tasks, so the unpatched function is used inside the block.
    """
    sleep, time.sleep = time.sleep, unwrap(time.sleep)
    try:
        with asyncio_internals.no_running_loop():
            yield
    finally:
        time.sleep = sleep
