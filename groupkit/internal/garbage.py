"""Pauses the garbage collector while a call builds something large."""

from __future__ import annotations

import gc
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def collector_paused() -> Iterator[None]:
    """Disables the cyclic garbage collector inside the block.

    Use this for work that creates many objects and keeps most of them. Each full collection would otherwise traverse
    the whole recording without finding anything to free.
    """
    collecting = gc.isenabled()
    try:
        gc.disable()
        yield
    finally:
        if collecting:
            gc.enable()
