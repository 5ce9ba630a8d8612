"""Follows a value of a running simulation: its next change, every change, or only the latest one."""

from __future__ import annotations

import weakref
from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Generic, TypeVar

from groupkit.runtime.futures import PassiveWait, Stream, Wait
from groupkit.runtime.handles import Handle

if TYPE_CHECKING:
    from groupkit.runtime.pump import Pump

T = TypeVar("T")


@dataclass(slots=True, eq=False)
class Source(Generic[T]):
    """A value that changes. ``read`` returns it. ``mark`` is quicker, and its result differs if the value may differ.
    ``gone`` returns an error if the value has ended before the simulation has."""

    pump: Pump
    name: str
    read: Callable[[], T]
    mark: Callable[[], object]
    gone: Callable[[], BaseException | None] = lambda: None

    def next_change(self, wait: Wait[T]) -> Wait[T]:
        """Resolve ``wait`` with the next value that differs from the present one."""
        _Subscription(self, wait.resolve, wait.fail)
        return wait

    def every_change(self) -> AsyncIterator[T]:
        """All values from now on, in order."""
        stream = Stream(self.pump, f"the next change of {self.name}")
        _Subscription(self, stream.push, stream.fail)
        return stream


class _Subscription:
    """Calls ``changed(value)`` and at last ``ended(error)``. These are methods of one object, which is not kept alive.
    It stops when that object is gone, or is a future that is done."""

    def __init__(
        self,
        source: Source[Any],
        changed: Callable[[Any], None] | None,
        ended: Callable[[BaseException], None],
    ) -> None:
        self._source = source
        self._changed = None if changed is None else weakref.WeakMethod(changed)
        self._ended = weakref.WeakMethod(ended)
        self._mark, self._value = source.mark(), source.read()
        source.pump.world.watchers[self] = None

    def look(self) -> None:
        source = self._source
        ended: Any = self._ended()
        if ended is None or (isinstance(ended.__self__, Wait) and ended.__self__.done()):
            source.pump.world.watchers.pop(self, None)
        elif (error := source.gone()) is not None:
            self.end(error)
        elif self._changed is not None and (mark := source.mark()) != self._mark:
            self._mark, value, changed = mark, source.read(), self._changed()
            if value != self._value and changed is not None:
                self._value = value
                changed(value)

    def end(self, error: BaseException) -> None:
        self._source.pump.world.watchers.pop(self, None)
        ended = self._ended()
        if ended is not None:
            ended(error)


class Latest(Handle, Generic[T]):
    """The latest value of a watcher, for displays. Values in between are skipped. Its futures never let virtual time
    pass, and never raise.

    ``ended`` is a future: it is done when the cluster was closed, or the peer has left."""

    __slots__ = ("__weakref__", "_last", "_next", "_source", "ended")

    def __init__(self, source: Source[T]) -> None:
        self._source = source
        self._last = source.read()
        self._next: Wait[None] | None = None
        self.ended: Wait[None] = PassiveWait(source.pump, f"the end of {source.name}")
        _Subscription(source, None, self._end)

    def get(self) -> T:
        """The present value; after the end, the last one."""
        if not self.ended.done():
            self._last = self._source.read()
        return self._last

    def changed(self) -> Wait[None]:
        """Done as soon as the value differs from the last result of ``get()``, and at the end."""
        if self._next is None or self._next.done():
            self._next = wait = _Change(self._source.pump, f"a change of {self._source.name}")
            if self.ended.done() or self._source.read() != self._last:
                wait.resolve(None)
            else:
                _Subscription(self._source, wait.happened, wait.happened)
        return self._next

    def _end(self, error: BaseException) -> None:
        self.get()
        self.ended.resolve(None)

    def __repr__(self) -> str:
        return f"<latest {self._source.name}>"


class _Change(PassiveWait[None]):
    def happened(self, value_or_error: object) -> None:
        self.resolve(None)


def source_of(latest: Latest[T]) -> Source[T]:
    """What ``latest`` follows."""
    return latest._source
