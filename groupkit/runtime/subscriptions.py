"""The futures and iterators that wait for one kind of change."""

from __future__ import annotations

import heapq
import weakref
from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from groupkit.runtime.futures import Wait

if TYPE_CHECKING:
    from groupkit.runtime.pump import Pump


NOT_YET: Final = object()
Check = Callable[..., Any]  # called with the change; returns the result of the future, or NOT_YET


class Topic:
    """The futures that wait for one kind of change."""

    __slots__ = ("_most", "waits")

    def __init__(self) -> None:
        self.waits: list[tuple[weakref.ref[Wait[Any]], Check]] = []
        self._most = 64  # with more than these, forget those that nobody holds any more

    def add(self, wait: Wait[Any], check: Check) -> None:
        """Resolve ``wait`` at the first change for which ``check(*change)`` returns a result."""
        self.waits.append((weakref.ref(wait), check))
        if len(self.waits) > self._most:
            self.waits = [entry for entry in self.waits if _pending(entry[0])]
            self._most = 2 * len(self.waits) + 64

    def notify(self, *change: Any) -> None:
        """A change: resolve the futures that waited for it."""
        if not self.waits:
            return
        kept = []
        for entry in self.waits:
            wait = entry[0]()
            if wait is None or wait.done():
                continue
            result = entry[1](*change)
            if result is NOT_YET:
                kept.append(entry)
            else:
                wait.resolve(result)
        self.waits = kept

    def fail(self, error: BaseException) -> None:
        """There will be no more changes: all futures raise ``error``."""
        waits, self.waits = self.waits, []
        _fail_all([ref for ref, _ in waits], error)


class PositionTopic(Topic):
    """The futures and iterators that wait for a position in the log: the committed index, or the last entry."""

    __slots__ = ("_most_targets", "_serial", "streams", "targets")

    def __init__(self) -> None:
        super().__init__()
        self.streams: list[weakref.ref[Stream]] = []
        self.targets: list[tuple[int, int, weakref.ref[Wait[Any]]]] = []  # a heap: the nearest first
        self._most_targets = 64
        self._serial = 0

    def __bool__(self) -> bool:
        """Whether anybody waits."""
        return bool(self.targets or self.waits or self.streams)

    def add_target(self, index: int, wait: Wait[Any]) -> None:
        """Resolve ``wait`` when the position is at least ``index``."""
        self._serial += 1
        heapq.heappush(self.targets, (index, self._serial, weakref.ref(wait)))
        if len(self.targets) > self._most_targets:
            self.targets = [entry for entry in self.targets if _pending(entry[2])]
            heapq.heapify(self.targets)
            self._most_targets = 2 * len(self.targets) + 64

    def add_stream(self, stream: Stream) -> None:
        """Hand every position from now on to ``stream``."""
        self.streams.append(weakref.ref(stream))

    def moved(self, position: Any, index: int, back: bool) -> None:
        """The position has changed. ``back``: the committed index has fallen, or log entries were removed."""
        while self.targets and self.targets[0][0] <= index:
            wait = heapq.heappop(self.targets)[2]()
            if wait is not None:
                wait.resolve(position)
        self.notify(position, back)
        for ref in list(self.streams):
            stream = ref()
            if stream is None:
                self.streams.remove(ref)
            else:
                stream.push(position)

    def fail(self, error: BaseException) -> None:
        """There will be no more changes."""
        super().fail(error)
        targets, self.targets = self.targets, []
        _fail_all([*(ref for _, _, ref in targets), *self.streams], error)


def _fail_all(refs: list[weakref.ref[Any]], error: BaseException) -> None:
    for ref in refs:
        waiting = ref()
        if waiting is not None:
            waiting.fail(error)


def _pending(ref: weakref.ref[Wait[Any]]) -> bool:
    wait = ref()
    return wait is not None and not wait.done()


class Stream:
    """The iterator behind ``async for value in watcher``: every change since it was made, in order.

    ``last``: the value at that moment, if a value that equals the one before is to be left out.
    """

    def __init__(self, pump: Pump, what: str, last: Any = None) -> None:
        self._pump = pump
        self._what = what
        self._last = last
        self._values: deque[Any] = deque()
        self._wait: Wait[None] | None = None
        self._error: BaseException | None = None

    def push(self, value: Any) -> None:
        """Add a value."""
        if self._last is not None:
            if value == self._last:
                return
            self._last = value
        self._values.append(value)
        if self._wait is not None:
            self._wait.resolve(None)

    def fail(self, error: BaseException) -> None:
        """There will be no more values: raise ``error`` after the last one."""
        self._error = error
        if self._wait is not None:
            self._wait.resolve(None)

    def __aiter__(self) -> Stream:
        return self

    def __repr__(self) -> str:
        return f"<async for over {self._what}: {len(self._values)} not taken yet>"

    async def __anext__(self) -> Any:
        while not self._values:
            if self._error is not None:
                raise self._error
            self._wait = Wait(self._pump, self._what)
            await self._wait
        return self._values.popleft()
