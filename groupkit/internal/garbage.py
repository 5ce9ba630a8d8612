"""Pauses the garbage collector, or runs it less often, while a call builds something large."""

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


@contextmanager
def less_garbage_collection() -> Iterator[None]:
    """Raises the garbage collector's first threshold to at least 10,000 objects for the duration of the block.

    Frequent collections would achieve little: a run keeps most of its objects alive, and few are in reference cycles.
    Unlike ``collector_paused``, this still frees those cycles, so the block can run users' code for a long time.
    """
    before = gc.get_threshold()
    youngest, *older = before
    if youngest:  # 0 means that the user has disabled garbage collection.
        gc.set_threshold(max(youngest, 10_000), *older)
    try:
        yield
    finally:
        gc.set_threshold(*before)
