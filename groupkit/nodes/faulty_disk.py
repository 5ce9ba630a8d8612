"""The disk of a user's node after ``slow_disk`` or ``unsynced_disk``."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING, Any

from groupkit.plain.sameness import same_value
from groupkit.sim.disks import WriteQueue, lose_writes

if TYPE_CHECKING:
    from groupkit.nodes.host import NodeHost


class FaultyDisk:
    """Knows what a crash leaves of ``host.disk``. A handler that changes a durable attribute makes a write.

    All handlers of the moment in which a slow write begins share it; later events wait."""

    def __init__(self, host: NodeHost) -> None:
        self._host = host
        self._queue = WriteQueue(host.world, host.process, self._written, self._resume)
        self._began = 0.0  # the time of the last write
        self._resuming = False
        self._acknowledged = dict(host.disk)
        self._unsynced: deque[tuple[float, dict[str, Any]]] = deque()  # when a write syncs, and the disk before it

    def changed(self) -> None:
        """The faults of the disk have changed."""
        if self._queue.writing:
            self._queue.write()
        if not self._host.process.sync_delay:
            self._unsynced.clear()

    def defers(self, action: Callable[..., None], *arguments: Any) -> bool:
        """Whether this event has to wait. If so, it is called again later."""
        if self._resuming or not (self._queue.waiting or self._blocked()):
            return False
        self._queue.waiting.append((action, arguments))
        return True

    def delays(self) -> bool:
        """A handler has ended. Returns whether what it sent has to wait for a write."""
        host = self._host
        if not self._queue.writing:
            if same_value(host.disk, self._acknowledged):
                self._acknowledged = dict(host.disk)  # the next comparison is quick where both share their values
            elif host.process.write_time:
                self._began = host.world.now
                self._queue.write()
            else:
                self._acknowledge()
        return self._queue.writing

    def crash(self) -> None:
        """Lose the write that has not ended, and those that are not synced."""
        host = self._host
        self._queue.clear()
        self._sync()
        host.discard()
        host.disk = self._unsynced[0][1] if self._unsynced else self._acknowledged
        if self._unsynced:
            lose_writes(host.world, host.id, len(self._unsynced))

    def _blocked(self) -> bool:
        return self._queue.writing and self._host.world.now > self._began

    def _acknowledge(self) -> None:
        host = self._host
        self._unsynced.append((host.world.now + host.process.sync_delay, self._acknowledged))
        self._acknowledged = dict(host.disk)
        self._sync()

    def _sync(self) -> None:
        while self._unsynced and self._unsynced[0][0] <= self._host.world.now:
            self._unsynced.popleft()

    def _written(self) -> None:
        self._acknowledge()
        self._host.release()

    def _resume(self) -> None:
        """One event at a time, so that invariants see each."""
        if self._blocked():
            return
        action, arguments = self._queue.waiting.popleft()
        self._resuming = True
        action(*arguments)
        self._resuming = False
        self._queue.resume_next()
