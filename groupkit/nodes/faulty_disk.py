"""Simulates the faults ``slow_disk`` and ``unsynced_disk`` for a node of a user's protocol.

The *host* (``NodeHost``) runs the node's handlers. It calls ``defers`` before each message, timer or request,
``delays_output`` after each handler, and ``crash`` when the peer is killed.

A handler that changes a durable attribute makes a *write*. ``host.disk`` has the new values at once; this module keeps
the older ones that a crash brings back. A write passes three stages:

1. It takes ``process.write_time``. Meanwhile the node's messages and replies wait, and so do its later events. All
   handlers of the moment in which the write begins share it.
2. It is *acknowledged*: the node goes on, but a crash still loses the write.
3. After ``process.sync_delay`` it is *synced*, and survives a crash.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any

from groupkit.plain.sameness import same_value
from groupkit.sim.disks import WriteQueue, lose_writes

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost


class FaultyDisk:
    """Delays the events and the output of one host during slow writes, and decides what a crash leaves of its disk."""

    def __init__(self, host: NodeHost) -> None:
        self._host = host
        self._queue = WriteQueue(host.world, host.process, self._written, self._resume)
        self._write_began = 0.0  # the time at which the last slow write began
        self._resuming = False  # True while a deferred event runs, which must not be deferred again
        self._acknowledged = dict(host.disk)  # the disk after the last acknowledged write
        # The acknowledged writes that are not synced, the oldest first: (time of the sync, the disk before the write).
        self._unsynced: deque[tuple[float, dict[str, Any]]] = deque()

    @property
    def waiting(self) -> Iterable[tuple[Callable[..., None], tuple[Any, ...]]]:
        """The events that wait for a write, each as a function and its arguments."""
        return self._queue.waiting

    def changed(self) -> None:
        """Adapts to a change in the faults of the disk: a write may end earlier, and all writes may be synced."""
        if self._queue.writing:
            self._queue.write()  # no second write: this moves the end of the current one
        if not self._host.process.sync_delay:
            self._unsynced.clear()

    def defers(self, action: Callable[..., None], *arguments: Any) -> bool:
        """Whether the event ``action(*arguments)`` has to wait for a write. If so, it is called again later."""
        if self._resuming or not (self._queue.waiting or self._blocked()):
            return False
        self._queue.waiting.append((action, arguments))
        return True

    def delays_output(self) -> bool:
        """Begins a write if the last handler has changed the disk. Returns whether its output has to wait."""
        host = self._host
        if not self._queue.writing:
            if same_value(host.disk, self._acknowledged):
                self._acknowledged = dict(host.disk)  # the next comparison is quick where both share their values
            elif host.process.write_time:
                self._write_began = host.world.now
                self._queue.write()
            else:
                self._acknowledge()
        return self._queue.writing

    def crash(self) -> None:
        """Loses the write that has not ended, and those that are not synced. The host then drops this object."""
        host = self._host
        self._queue.clear()
        self._sync()
        host.discard()  # the messages, replies and timers that waited for the write
        if self._unsynced:
            _, host.disk = self._unsynced[0]
            lose_writes(host.world, host.id, len(self._unsynced))
        else:
            host.disk = self._acknowledged

    def _blocked(self) -> bool:
        """Whether a write is under way that began at an earlier moment."""
        return self._queue.writing and self._host.world.now > self._write_began

    def _acknowledge(self) -> None:
        host = self._host
        self._unsynced.append((host.world.now + host.process.sync_delay, self._acknowledged))
        self._acknowledged = dict(host.disk)
        self._sync()

    def _sync(self) -> None:
        """Forgets the older disks of the writes that are synced by now."""
        while self._unsynced:
            sync_time, _ = self._unsynced[0]
            if sync_time > self._host.world.now:
                break
            self._unsynced.popleft()

    def _written(self) -> None:
        self._acknowledge()
        self._host.outbox.send()

    def _resume(self) -> None:
        """Runs the next deferred event. Each is an event of its own, so that invariants are checked after each."""
        if self._blocked():
            return
        action, arguments = self._queue.waiting.popleft()
        self._resuming = True
        action(*arguments)
        self._resuming = False
        self._queue.resume_next()
