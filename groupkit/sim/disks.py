"""The parts of slow and unsynced disks that all protocols share: waiting for a write, and losing writes in a crash."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from groupkit.plain import Reason

if TYPE_CHECKING:
    from groupkit.sim.process import Process
    from groupkit.sim.world import World

AFTER_LOST_WRITES: Final = "after_lost_writes"  # a marker in the reason of a violation, see ``with_cause``


class WriteQueue:
    """Tracks the disk write that one host is waiting for, and the events that are queued behind it in ``waiting``.

    ``written`` is called when the write finishes. If any events are waiting, ``resume`` is then called in a separate
    event.
    """

    def __init__(self, world: World, process: Process, written: Callable[[], None], resume: Callable[[], None]) -> None:
        self._world = world
        self._process = process
        self._written = written
        self._resume = resume
        self._token = 0  # events that carry a different token are stale
        self._due: float | None = None  # when the current write finishes
        self.waiting: deque[tuple[Callable[..., None], tuple[Any, ...]]] = deque()

    @property
    def writing(self) -> bool:
        """Whether a write is in progress."""
        return self._due is not None

    def write(self) -> None:
        """Start a write. If one is already in progress, only bring its end forward if the disk has become faster."""
        due = self._world.now + self._process.write_time
        if self._due is None or due < self._due:
            self._due = due
            self._world.writing.add(self._process.id)
            self._world.at(due, self._on_event, self._token, self._finish_write)

    def resume_next(self) -> None:
        """Schedule a call to ``resume``, if any events are waiting."""
        if self.waiting:
            self._world.at(self._world.now, self._on_event, self._token, self._resume)

    def clear(self) -> None:
        """Discard the current write and the waiting events, because the host has stopped."""
        self._stop_writing()
        self.waiting.clear()

    def _stop_writing(self) -> None:
        self._token += 1
        self._due = None
        self._world.writing.discard(self._process.id)

    def _finish_write(self) -> None:
        self._stop_writing()
        self._written()
        if not self.writing:
            self.resume_next()

    def _on_event(self, token: int, action: Callable[[], None]) -> None:
        """Run ``action``, unless it is stale. If the process is frozen, hold the event until it is thawed."""
        if self._process.frozen:
            self._process.held.append((self._on_event, (token, action)))
        elif token == self._token:
            action()


def record_lost_writes(world: World, peer: str, count: int) -> None:
    """Record that a crash has lost ``count`` acknowledged writes."""
    world.lost_writes.add(peer)
    world.record("fault", peer, "lose_writes", (count,))


def with_cause(world: World, reason: Reason) -> Reason:
    """Returns the reason of a violation, extended with the peers that have lost acknowledged writes, if any."""
    return (*reason, AFTER_LOST_WRITES, ", ".join(sorted(world.lost_writes))) if world.lost_writes else reason
