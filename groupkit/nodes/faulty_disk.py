"""Simulates the ``slow_disk`` and ``unsynced_disk`` faults for a node of a user's protocol.

The *host* (``NodeHost``) runs the node's handlers. It calls ``defers`` before each message, timer or request,
``delays_output`` after each handler, and ``crash`` when the peer is killed.

A handler that changes a durable attribute causes a *write*. The new values are stored in ``host.disk`` immediately, and
this module keeps the older values so that a crash can revert to them. A write goes through three stages:

1. It is in progress for ``process.write_time`` seconds. During this time, the node's messages and replies are held
   back, and its later events are deferred. All handlers that run at the same virtual time as the start of the write
   share that write.
2. It is *acknowledged*. The node continues, but a crash would still lose the write.
3. After ``process.sync_delay`` seconds, it is *synced*, and survives a crash.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterable
from typing import TYPE_CHECKING, Any

from groupkit.plain.equality import same_value
from groupkit.sim.disks import WriteQueue, record_lost_writes

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost


class FaultyDisk:
    """Delays one host's events and output during slow writes, and determines which writes survive a crash."""

    def __init__(self, host: NodeHost) -> None:
        self._host = host
        self._queue = WriteQueue(host.world, host.process, self._written, self._resume)
        self._write_began = 0.0  # the time at which the last slow write began
        self._resuming = False  # True while a deferred event runs, which must not be deferred again
        self._acknowledged = dict(host.disk)  # the disk after the last acknowledged write
        # The acknowledged writes that are not synced yet, oldest first, as (time of the sync, disk before the write).
        self._unsynced: deque[tuple[float, dict[str, Any]]] = deque()

    @property
    def waiting(self) -> Iterable[tuple[Callable[..., None], tuple[Any, ...]]]:
        """The events that are waiting for a write, each as a function and its arguments."""
        return self._queue.waiting

    def changed(self) -> None:
        """Applies a change in the disk's faults. This may shorten the current write, or sync earlier ones."""
        if self._queue.writing:
            self._queue.write()  # this does not start a second write, but may shorten the current one
        if not self._host.process.sync_delay:
            self._unsynced.clear()

    def defers(self, action: Callable[..., None], *arguments: Any) -> bool:
        """Whether the event ``action(*arguments)`` has to wait for a write. If so, it is called again later."""
        if self._resuming or not (self._queue.waiting or self._blocked()):
            return False
        self._queue.waiting.append((action, arguments))
        return True

    def delays_output(self) -> bool:
        """Starts a write if the last handler changed the disk. Returns whether the handler's output has to wait."""
        host = self._host
        if not self._queue.writing:
            if same_value(host.disk, self._acknowledged):
                self._acknowledged = dict(host.disk)  # the next comparison is quick if both share their values
            elif host.process.write_time:
                self._write_began = host.world.now
                self._queue.write()
            else:
                self._acknowledge()
        return self._queue.writing

    def crash(self) -> None:
        """Discards the write in progress and all unsynced writes. The host drops this object afterwards."""
        host = self._host
        self._queue.clear()
        self._sync()
        host.discard()  # the messages, replies and timers that waited for the write
        if self._unsynced:
            _, host.disk = self._unsynced[0]
            record_lost_writes(host.world, host.id, len(self._unsynced))
        else:
            host.disk = self._acknowledged

    def _blocked(self) -> bool:
        """Whether a write is in progress that began at an earlier virtual time."""
        return self._queue.writing and self._host.world.now > self._write_began

    def _acknowledge(self) -> None:
        host = self._host
        self._unsynced.append((host.world.now + host.process.sync_delay, self._acknowledged))
        self._acknowledged = dict(host.disk)
        self._sync()

    def _sync(self) -> None:
        """Drops the earlier disk contents that were kept for writes that are now synced."""
        while self._unsynced:
            sync_time, _ = self._unsynced[0]
            if sync_time > self._host.world.now:
                break
            self._unsynced.popleft()

    def _written(self) -> None:
        self._acknowledge()
        self._host.outbox.send()

    def _resume(self) -> None:
        """Runs the next deferred event. They are resumed one at a time, so that invariants are checked after each."""
        if self._blocked():
            return
        action, arguments = self._queue.waiting.popleft()
        self._resuming = True
        action(*arguments)
        self._resuming = False
        self._queue.resume_next()
