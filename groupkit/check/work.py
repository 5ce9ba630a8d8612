"""Long work of the checker: its bound on memory, and its progress."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator
from time import monotonic
from typing import Final, TypeVar

from groupkit.check.models import short_repr

T = TypeVar("T")
MAX_MEMORY: Final = 1_000_000_000  # bytes
LOOK_EVERY: Final = 0.02  # seconds; a short check never asks the system
REPORT_EVERY: Final = 5.0


class MemoryBound(MemoryError):
    """The work needs more than ``max_memory``."""


class Work:
    """One reading or one check. It is ``full`` when the process has grown by more than ``max_memory`` bytes."""

    def __init__(self, max_memory: float = MAX_MEMORY, quiet: bool = False) -> None:
        if isinstance(max_memory, bool) or not isinstance(max_memory, int | float) or not max_memory >= 1e6:
            raise ValueError(f"max_memory is a number of bytes from 1e6, such as 4e9, not {short_repr(max_memory)}")
        self.full = False
        self._most, self._quiet = max_memory, quiet
        self._began = self._looked = self._reported = monotonic()
        self._first: int | None = None

    @property
    def why(self) -> str:
        """What to say when it is full."""
        return f"needs more than {self._most / 1e6:,.0f} MB of memory; max_memory= (--max-memory) raises this bound"

    def look(self, doing: str, count: int) -> None:
        """Called often. ``doing`` is a text for standard error, with a place for ``count``."""
        now = monotonic()
        if now - self._looked < LOOK_EVERY:
            return
        self._looked, used = now, _memory()
        self._first = self._first or used
        self.full = used - self._first > self._most
        if now - self._reported >= REPORT_EVERY and not self._quiet:
            self._reported = now
            print(f"{doing.format(count)} in {now - self._began:.0f} s", file=sys.stderr, flush=True)

    def through(self, items: Iterable[T], doing: str) -> Iterator[T]:
        """The items, or ``MemoryBound`` before their end."""
        for count, item in enumerate(items, 1):
            if not count % 256:
                self.look(doing, count)
                if self.full:
                    raise MemoryBound(f"the history {self.why}")
            yield item


def _memory() -> int:
    """The bytes that this process uses; in a browser, an estimate."""
    try:
        import psutil
    except ImportError:
        return 100 * sys.getallocatedblocks()
    return int(psutil.Process().memory_info().rss)
