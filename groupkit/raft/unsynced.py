"""A write-back cache for the disk of a Raft peer (the fault ``unsynced_disk``): a crash loses its newest writes."""

from __future__ import annotations

from collections import deque
from contextlib import suppress
from math import inf
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from groupkit.raft.log import Changes
    from groupkit.raft.messages import Snapshot
    from groupkit.raft.storage import LogStorage
    from groupkit.sim.process import Process
    from groupkit.sim.world import World


class UnsyncedDisk:
    """A cache in front of ``disk``: it passes writes on in their order, once they are old enough.

    The other methods bypass the cache. They are called only before a peer starts, when the cache is empty.
    """

    def __init__(self, disk: LogStorage, world: World, process: Process) -> None:
        self.disk = disk
        self._world = world
        self._process = process
        # (time of the sync, arguments of the write), the oldest first
        self._cache: deque[tuple[float, tuple[int, str | None, Changes, Snapshot | None]]] = deque()
        self.read, self.wipe, self.claim, self.begin = disk.read, disk.wipe, disk.claim, disk.begin

    def write(self, term: int, vote: str | None, changes: Changes, snapshot: Snapshot | None) -> None:
        """Put a write into the cache. It reaches the disk after the process's ``sync_delay``."""
        self.sync(self._world.now)
        self._cache.append((self._world.now + self._process.sync_delay, (term, vote, changes, snapshot)))

    def sync(self, until: float = inf) -> None:
        """Pass on the writes that are due up to this time."""
        while self._cache:
            due, arguments = self._cache[0]
            if due > until:
                break
            self.disk.write(*arguments)
            self._cache.popleft()

    def crash(self) -> int:
        """Lose what is not synced. Returns the number of these writes."""
        with suppress(Exception):  # what the disk refuses is lost, too
            self.sync(self._world.now)
        lost = len(self._cache)
        self._cache.clear()
        return lost

    def close(self) -> None:
        """Sync all writes and close the disk: an orderly end loses nothing."""
        try:
            self.sync()
        finally:
            self.disk.close()
