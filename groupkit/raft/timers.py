"""The timers of a Raft peer: for elections, heartbeats, retries of requests, and a transfer of the leadership.

A timer is an event in the world's queue. It calls the protocol, and then ``host.settle``. An event is never removed
from the queue, since that means to search a heap. It carries a *token*, and does nothing if a newer token exists.

If the host is not running, the event goes to ``host.queue_or_drop``: it waits for a slow disk, and is otherwise
dropped. A restart starts the timers anew. A freeze must lose none, and each timer has its own way to survive one:

=========  ====================================================================
election   ``thaw`` schedules it again, for its old deadline or for now.
heartbeat  ``thaw`` lets a leader send one at once.
retry      It sends nothing in a frozen peer, but starts again.
transfer   It waits in ``process.held``, as the messages to a frozen peer do.
=========  ====================================================================

Saved runs count events, also those that do nothing. So a change in which events are scheduled or queued, or in when a
random number is drawn, keeps old runs from replaying: see ``cluster/old_rules/``.

All times are virtual seconds of the world. A duration on the peer's own clock is divided by ``process.rate``.
"""

from __future__ import annotations

from collections.abc import Callable
from enum import Enum, auto
from typing import TYPE_CHECKING

from groupkit.raft.protocol import LEADER

if TYPE_CHECKING:
    from groupkit.raft.host import RaftHost
    from groupkit.raft.log import Ident


class ElectionTimer:
    """The two deadlines of a peer that hears nothing (Raft 5.2, dissertation 6.2).

    - At ``lease_end`` a follower stops counting its leader as alive, so it may vote for another peer.
    - At ``due``, a random time later, it stands for election. A leader that has heard from no majority steps down.

    Each heartbeat moves both. To schedule an event each time would be slow, so one event serves both deadlines. It
    comes early or in time, and if it is early, it schedules the next one.
    """

    __slots__ = ("_event_time", "_record_time", "_reluctance", "_token", "due", "lease_end")

    def __init__(self, host: RaftHost) -> None:
        self.lease_end = 0.0
        self.due = 0.0
        self._event_time: float | None = None  # When the event with the newest token comes; None if there is none.
        self._token = 0
        self._reluctance = host.replica.machine.leadership.factor  # The peer waits longer by this factor.

        # Pictures show the timer. For them this is called twice: with the time when it is set, and then with ``due``.
        self._record_time: Callable[[float], None] | None = None
        if host.recorder is not None:
            self._record_time = host.recorder.waits_of(host.id, self._reluctance)

    def restart(self, host: RaftHost, delay: float = 0.0) -> None:
        """Wait a whole election timeout again, and ``delay`` seconds more."""
        world, node, config = host.world, host.node, host.spec.config
        now, rate = world.now, host.process.rate
        lease_end = now + (config.election_timeout + delay) / rate

        if node.role == LEADER:
            due = lease_end  # A leader competes with no other timer, so it needs no random part.
        else:
            # The random part is drawn again each time. So two peers that have split a vote hardly do so again.
            fraction = world.timer_random() if host.spec.rules.timers_randomised else 0.5
            due = lease_end + config.election_timeout_jitter * fraction / rate
            if self._reluctance != 1.0:
                due = now + (due - now) * self._reluctance
            record_time = self._record_time
            if record_time is not None:
                record_time(now)
                record_time(due)

        self.lease_end = lease_end
        self.due = due
        deadline = lease_end if node.fresh else due  # This is ``_next_deadline``, without the cost of a call.
        if self._event_time is None or deadline < self._event_time:
            self._schedule(host, deadline)

    def set_due(self, host: RaftHost, due: float) -> None:
        """Let the timer run out at ``due``, which must be neither before now nor before ``lease_end``."""
        self.due = due
        if self._record_time is not None:
            self._record_time(host.world.now)
            self._record_time(due)

        if self._event_time is None or due < self._event_time:
            self._schedule(host, due)

    def cancel(self) -> None:
        """Let the scheduled event do nothing."""
        self._token += 1
        self._event_time = None

    def resume(self, host: RaftHost) -> None:
        """Go on after a freeze. A deadline that has passed meanwhile is reached now."""
        self._schedule(host, max(self._next_deadline(host), host.world.now))

    def on_event(self, host: RaftHost, token: int) -> None:
        """Tell the protocol which deadline is reached, or wait on if the deadlines have moved."""
        if token != self._token:
            return
        self._event_time = None
        if not host.running:
            host.queue_or_drop(self.on_event, host, token)
            return

        now, node = host.world.now, host.node
        deadline = self._next_deadline(host)
        if now < deadline:
            self._schedule(host, deadline)
            return

        if node.role == LEADER:
            node.quorum_timeout()
        elif now < self.due:
            node.leader_timeout()
        else:
            node.election_timeout()
        host.settle()

        # Mostly ``settle`` has restarted this timer. It has not if only the lease has ended, for example.
        if self._event_time is None and host.awake:
            self._schedule(host, max(self.due, now))

    def _next_deadline(self, host: RaftHost) -> float:
        """Returns ``lease_end`` while the peer counts a leader as alive (``node.fresh``), and otherwise ``due``."""
        return self.lease_end if host.node.fresh else self.due

    def _schedule(self, host: RaftHost, time: float) -> None:
        """Schedule the event for ``time``, in place of the one that was scheduled."""
        self._token += 1
        self._event_time = time
        host.world.at(time, self.on_event, host, self._token)


class HeartbeatTimer:
    """Lets a leader send heartbeats. It runs out once: the protocol asks for each further one."""

    __slots__ = ("_token", "pause_range")

    def __init__(self, pause_range: tuple[float, float]) -> None:
        self.pause_range = pause_range  # The shortest and the longest time between two heartbeats.
        self._token = 0

    def restart(self, host: RaftHost) -> None:
        """Schedule the next heartbeat after a random pause, in place of the one that was scheduled."""
        world = host.world
        shortest, longest = self.pause_range
        pause = longest
        if host.spec.rules.timers_randomised:
            pause = shortest + (longest - shortest) * world.timer_random()

        self._token += 1
        world.at(world.now + pause / host.process.rate, self._on_event, host, self._token)

    def cancel(self) -> None:
        """Let the scheduled event do nothing."""
        self._token += 1

    def resume(self, host: RaftHost) -> None:
        """Go on after a freeze: a leader sends its heartbeats now."""
        if host.node.role == LEADER:
            self._token += 1
            host.world.at(host.world.now, self._on_event, host, self._token)

    def _on_event(self, host: RaftHost, token: int) -> None:
        if not host.running:
            host.queue_or_drop(self._on_event, host, token)
            return
        if token != self._token:
            return

        host.node.send_heartbeats()
        host.settle()
        if host.safety is not None and host.safety.machines.uncompared:
            host.safety.machines.heartbeat(host)


class Retry(Enum):
    """What a retry timer sends again."""

    COMMANDS = auto()  # Also the requests for other voters or another leader.
    READS = auto()  # Strong queries.


class RetryTimers:
    """Sends the unanswered requests of the peer's own clients again, with one timer for each kind of ``Retry``.

    Their token is ``process.boots``, so a timer from before a restart does nothing. They ignore the clock's rate."""

    __slots__ = ("commands_scheduled", "reads_scheduled")

    def __init__(self) -> None:
        self.commands_scheduled = False
        self.reads_scheduled = False

    def start(self, host: RaftHost) -> None:
        """Start each timer that has unanswered requests, unless it runs already."""
        world, config, requests = host.world, host.spec.config, host.requests
        if (requests.pending or requests.admin) and not self.commands_scheduled:
            self.commands_scheduled = True
            world.at(world.now + config.forward_timeout, self._on_event, host, Retry.COMMANDS, host.process.boots)
        if requests.reads and not self.reads_scheduled:
            self.reads_scheduled = True
            world.at(world.now + config.query_timeout, self._on_event, host, Retry.READS, host.process.boots)

    def reset(self) -> None:
        """Forget the timers from before a restart."""
        self.commands_scheduled = False
        self.reads_scheduled = False

    def _on_event(self, host: RaftHost, kind: Retry, boots: int) -> None:
        if host.waits_for_disk:
            host.queue_or_drop(self._on_event, host, kind, boots)
            return
        if boots != host.process.boots or not host.process.alive or host.left:
            return

        if kind is Retry.COMMANDS:
            self.commands_scheduled = False
            retry = host.requests.retry
        else:
            self.reads_scheduled = False
            retry = host.requests.retry_reads

        if host.running:
            retry()
        host.settle()  # This starts the timer again if requests are left, also in a frozen peer.


def start_transfer_timer(host: RaftHost) -> None:
    """Give the present transfer of the leadership one election timeout to succeed (dissertation 3.10).

    The token is the identity of the request for the transfer, which the protocol checks."""
    transfer = host.node.transfer_request()
    if transfer is not None:
        due = host.world.now + host.spec.config.election_timeout / host.process.rate
        host.world.at(due, _on_transfer_timeout, host, transfer.ident)


def _on_transfer_timeout(host: RaftHost, ident: Ident) -> None:
    if host.process.frozen:
        host.process.held.append((_on_transfer_timeout, (host, ident)))
        return
    if not host.running:
        host.queue_or_drop(_on_transfer_timeout, host, ident)
        return

    host.end_transfer(ident)
    host.settle()
