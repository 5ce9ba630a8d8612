"""Simulates a slow disk for a Raft peer (the fault ``slow_disk``), with group commit.

After each event, ``RaftHost.settle`` writes to the disk, sends messages, and reports changes, in this order. With a
slow disk the peer pauses before the write, and new events queue. As many of them as possible then share the next write:

1. ``settle`` calls ``defer_settle``, which starts the delay. Until it ends, the host is not ``running``.
2. ``_on_delay_over`` calls ``settle`` again, which now writes, sends and reports.
3. ``_handle_queued_events`` runs the events that ``_can_join`` one write, and then goes back to step 1.

The dirty flags in ``Raft.news`` say what a peer has changed and not written or reported yet.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, Final

from groupkit.raft.protocol import HARD_STATE, INSTALL, LOG, STATE, VOTERS
from groupkit.raft.storage import DiskError, ask
from groupkit.sim.disks import WriteQueue

if TYPE_CHECKING:
    from groupkit.raft.host import RaftHost
    from groupkit.raft.messages import Snapshot

NEEDS_WRITE: Final = HARD_STATE | LOG | INSTALL
ENDS_BATCH: Final = HARD_STATE | INSTALL | STATE | VOTERS  # the host must report these before the next event


class SlowWrites:
    """Delays ``RaftHost.settle`` by the time of a write, and batches the events that queue meanwhile."""

    def __init__(self, host: RaftHost) -> None:
        self._host = host
        self.queue = WriteQueue(host.world, host.process, self._on_delay_over, self._handle_queued_events)
        self._snapshot: tuple[int, str | None, Snapshot] | None = None  # with term and vote, while it is written
        self._delay_is_over = False  # only in step 2: ``settle`` may write at once
        self._batching = False  # only in step 3: the delay must not start yet, since more events may join

    @property
    def busy(self) -> bool:
        """Whether new events have to wait."""
        return self.queue.writing or bool(self.queue.waiting)

    def enqueue(self, action: Callable[..., None], arguments: tuple[object, ...]) -> None:
        """Let an event wait for the write. One without arguments needs to run only once, so it waits only once."""
        if arguments or (action, ()) not in self.queue.waiting:
            self.queue.waiting.append((action, arguments))

    def defer_settle(self) -> bool:
        """Returns whether ``settle`` has to wait for the disk. Starts the delay if there is something to write."""
        host = self._host
        delay_is_over, self._delay_is_over = self._delay_is_over, False
        if self.queue.writing:
            return True
        if delay_is_over or not host.node.news & NEEDS_WRITE or not host.process.write_time:
            return False
        if not self._batching:
            self._start_delay()
        return True

    def write_snapshot(self, snapshot: Snapshot) -> None:
        """Begin to write a snapshot of the host's own machine."""
        self._snapshot = self._host.node.term, self._host.vote_beside_snapshot, snapshot
        self._start_delay()

    def clear(self) -> None:
        """Forget the write and the queued events, because the host has stopped. Queued messages are lost."""
        for _, arguments in self.queue.waiting:
            if _is_message(arguments):
                _, _, _, number = arguments
                self._host.lose(number, "down")
        self.queue.clear()
        self._snapshot = None

    def _start_delay(self) -> None:
        self._host.running = False
        self.queue.write()

    def _on_delay_over(self) -> None:
        host = self._host
        if self._snapshot is not None:
            (term, vote, snapshot), self._snapshot = self._snapshot, None
            try:
                ask(host.spec.disk, "write", term, vote, (), snapshot)
            except DiskError as error:
                host.fail(error)
                return
        host.running = True
        self._delay_is_over = True
        host.settle()
        self._delay_is_over = False
        host.flush()  # a leader sends its entries before the next write begins
        if self.busy:  # a new write has begun, or older events are queued: new events must wait behind them
            host.running = False

    def _handle_queued_events(self) -> None:
        if self.queue.writing:  # a new connection to a peer is handled without queueing, and has caused a write
            return
        host, waiting = self._host, self.queue.waiting
        host.running = True
        self._batching = True
        while waiting and host.running and self._can_join(*waiting[0]):
            action, arguments = waiting.popleft()
            action(*arguments)
        self._batching = False
        if host.running:
            host.settle()

    def _can_join(self, action: Callable[..., None], arguments: tuple[Any, ...]) -> bool:
        """Whether this event can be handled before the pending write, and share it.

        Only new entries of one leader are batched. An event that could change the term or the role, or replace the log,
        has to wait until the earlier changes are written and reported.
        """
        host, node = self._host, self._host.node
        if not node.news & NEEDS_WRITE:
            return True
        if node.news & ENDS_BATCH or node.cut_log:  # ``cut_log``: entries were removed, which is reported first, too
            return False
        if not _is_message(arguments):
            return action not in (host.election_timer.on_event, host.timeout_now)
        _, message, link, _ = arguments
        if message.kind == "append":
            return bool(message.term == node.term and link.src == node.leader)
        if message.kind == "prevote":  # it names a later term, but changes none
            return True
        return bool(message.term <= node.term and message.kind not in ("snapshot", "timeout_now"))


def _is_message(arguments: tuple[Any, ...]) -> bool:
    """Whether a queued event is the arrival of a message. Its arguments are endpoint, message, link and number.

    The other events that a host queues are timers and retries, which have at most three arguments.
    """
    return len(arguments) == 4
