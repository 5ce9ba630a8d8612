"""A Raft peer after ``slow_disk``: it waits for each write, and then writes together what has piled up.

``RaftHost.settle`` asks ``delays`` before it writes. While the write lasts, the host is not ``running`` and its events
queue. Then ``_written`` lets ``settle`` go on, and ``_resume`` handles as many queued events as can share one write.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from groupkit.raft.protocol import HARD, INSTALL, LOG, STATE, VOTERS
from groupkit.raft.storage import DiskError, ask
from groupkit.sim.disks import WriteQueue

if TYPE_CHECKING:
    from groupkit.raft.host import RaftHost
    from groupkit.raft.messages import Snapshot

TO_WRITE: Final = HARD | LOG | INSTALL
ALONE: Final = HARD | INSTALL | STATE | VOTERS  # news that the host must report before the next event


class SlowWrites:
    """Delays ``RaftHost.settle`` by the time of a write. The host is not ``running`` meanwhile, so the order stays:
    write, send, report."""

    def __init__(self, host: RaftHost) -> None:
        self._host = host
        self.queue = WriteQueue(host.world, host.process, self._written, self._resume)
        self._snapshot: tuple[int, str | None, Snapshot] | None = None  # with term and vote, while it is written
        self._waited = False  # the time of the next write has passed
        self._collecting = False  # more events may join the next write

    @property
    def busy(self) -> bool:
        """Whether new events have to wait."""
        return self.queue.writing or bool(self.queue.waiting)

    def delays(self) -> bool:
        """Whether ``settle`` has to wait. Begins a write if it needs one."""
        host = self._host
        waited, self._waited = self._waited, False
        if self.queue.writing:
            return True
        if waited or not host.node.news & TO_WRITE or not host.process.write_time:
            return False
        if not self._collecting:
            self._begin()
        return True

    def write_snapshot(self, snapshot: Snapshot) -> None:
        """Begin to write a snapshot of the host's own machine."""
        self._snapshot = self._host.node.term, self._host.node.vote, snapshot
        self._begin()

    def clear(self) -> None:
        """Forget the write and the queued events, because the host has stopped. Queued messages are lost."""
        for _, arguments in self.queue.waiting:
            if _is_message(arguments):
                _, _, _, number = arguments
                self._host.lose(number, "down")
        self.queue.clear()
        self._snapshot = None

    def _begin(self) -> None:
        self._host.running = False
        self.queue.write()

    def _written(self) -> None:
        host = self._host
        if self._snapshot is not None:
            (term, vote, snapshot), self._snapshot = self._snapshot, None
            try:
                ask(host.spec.disk, "write", term, vote, (), snapshot)
            except DiskError as error:
                host.fail(error)
                return
        host.running = self._waited = True
        host.settle()
        self._waited = False
        host.end_moment()  # a leader sends its entries before the next write begins
        host.running = host.running and not self.busy

    def _resume(self) -> None:
        if self.queue.writing:  # a new bond has caused a write since
            return
        host, waiting = self._host, self.queue.waiting
        host.running = self._collecting = True
        while waiting and host.running and self._can_join(*waiting[0]):
            action, arguments = waiting.popleft()
            action(*arguments)
        self._collecting = False
        if host.running:
            host.settle()

    def _can_join(self, action: Callable[..., None], arguments: tuple[Any, ...]) -> bool:
        """Whether this event can be handled before the next write. Only entries of one leader are written together."""
        host, node = self._host, self._host.node
        if not node.news & TO_WRITE:
            return True
        if node.news & ALONE or node.cut_log:
            return False
        if not _is_message(arguments):
            return action not in (host.on_timer, host.timeout_now)
        _, message, link, _ = arguments
        if message.kind == "append":
            return bool(message.term == node.term and link.src == node.leader)
        return message.kind == "prevote" or (
            message.term <= node.term and message.kind not in ("snapshot", "timeout_now")
        )


def _is_message(arguments: tuple[Any, ...]) -> bool:
    """Whether these are the arguments of ``receive``: end of the bond, message, link and number."""
    return len(arguments) == 4
