"""Connections between the peers of a group, called *bonds*, with their handshake and failure detector.

Peers exchange Raft messages only over a bond. To establish one, both peers prove that they know the group's key by
sending an HMAC of two fresh nonces, one from each side. The key itself is never sent. The peer with the lower ID sends
``Hello``, the other replies with ``Welcome``, and the first completes the handshake with ``Proof``. Each peer holds its
own side of the bond, a ``BondEnd``.

A bond has its own heartbeats, which are separate from Raft's. They cannot be missed while both processes are running
and the link has no fault, so they are normally not simulated. A fault in the link or in either process starts a *watch*
on the bond. The watch simulates the heartbeats one by one, and closes any side that misses too many.
"""

from __future__ import annotations

import hmac
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Any

from groupkit.plain import Reason
from groupkit.raft.messages import Message

if TYPE_CHECKING:
    from groupkit.raft.host import RaftHost
    from groupkit.sim.links import SimLink
    from groupkit.sim.world import World


@dataclass(slots=True, eq=False, repr=False)
class Greeting(Message):
    """The base class of the messages that open or close a bond. They are sent directly over the link.

    ``serial`` identifies the handshake attempt, and later the bond that results from it.
    """

    serial: int
    group: str
    nonce: bytes = b""
    proof: bytes = b""
    observer: bool = False
    term: int = field(default=0, kw_only=True)

    def brief(self) -> str:
        return f"{self.kind} to group {self.group[:10]}"


class Hello(Greeting):
    """Starts a handshake. It is sent by the peer with the lower ID, and carries that peer's nonce."""

    __slots__ = ()
    kind = "hello"


class Knock(Greeting):
    """Sent by the peer with the higher ID, to ask the other peer to send a ``Hello``."""

    __slots__ = ()
    kind = "knock"


class Welcome(Greeting):
    """The reply to ``Hello``. It carries the sender's own nonce, and its proof for both nonces."""

    __slots__ = ()
    kind = "welcome"


class Proof(Greeting):
    """The reply to ``Welcome``. It carries the proof of the peer with the lower ID."""

    __slots__ = ()
    kind = "proof"


class Bye(Greeting):
    """Announces that the sender has closed its side of the bond."""

    __slots__ = ()
    kind = "bye"


class Ping(Message):
    """A bond's heartbeat. It is never actually sent, and exists only so that drop rules can match it."""

    __slots__ = ()
    kind = "ping"


PING = Ping(0)


@dataclass(slots=True, eq=False)
class BondEnd:
    """One peer's side of an established bond.

    ``host`` is the peer on the *other* side, and ``link`` is the link to it. ``last_heard`` is the virtual time at
    which the last heartbeat from that peer arrived. It is kept up to date only while the bond is being watched.
    """

    host: RaftHost
    link: SimLink
    serial: int
    last_heard: float


class BondManager:
    """Manages the bond between two hosts of the same group, whether it is up or down. ``a`` has the lower ID."""

    __slots__ = (
        "_attempt", "_attempt_token", "_next_tick", "_nonces", "_tries", "_watch_token", "_watching", "a", "b",
        "refusal_reason",
    )  # fmt: skip

    def __init__(self, a: RaftHost, b: RaftHost) -> None:
        self.a, self.b = (a, b) if a.id < b.id else (b, a)
        self.a.bond_managers[self.b.id] = self
        self.b.bond_managers[self.a.id] = self
        self._attempt = 0  # the serial number of the current attempt or bond
        self._nonces: tuple[bytes, bytes] = (b"", b"")  # the nonces of ``a`` and ``b``
        self._attempt_token = 0  # a scheduled attempt with a different token has been superseded
        self._tries = 0  # the number of consecutive attempts; each doubles the pause before the next, up to a limit
        self._watching = False
        self._watch_token = 0  # like ``_attempt_token``, for the next scheduled ``_tick``
        self._next_tick = 0.0  # the time of that tick
        # ("not_authorized", refusing peer, refused peer); blocks new attempts while set.
        self.refusal_reason: Reason = ()

    # -- methods called by hosts ---------------------------------------------------------------------------------------

    @property
    def up(self) -> bool:
        """Whether both hosts hold an end of the same bond."""
        end_a, end_b = self.a.bonds.get(self.b.id), self.b.bonds.get(self.a.id)
        return end_a is not None and end_b is not None and end_a.serial == end_b.serial

    @property
    def may_change(self) -> bool:
        """Whether an end of the bond may open or close without a further fault or repair.

        This follows from the rules in ``_start_handshake`` and ``_simulate_heartbeat``. It ignores the user's code,
        that is, drop rules and ``authorize`` callbacks.
        """
        a, b = self.a, self.b
        links = [a.world.peek_link(a.id, b.id), a.world.peek_link(b.id, a.id)]
        cut = [link.cut is not None for link in links]
        if not (self.up and a.awake and b.awake):
            will_expire = any(host.awake and self._end_of(host, other) for host, other in ((a, b), (b, a)))
            will_connect = a.awake and b.awake and not any(cut) and not self.refusal_reason
            return will_expire or will_connect

        unreliable = [link.cut is not None or link.loss > 0 for link in links]
        return any(cut) and all(unreliable) if self._has_named_voters else any(unreliable)

    def on_connectivity_changed(self) -> None:
        """Called when a link or process has changed. Watches any open end, and reconnects if the bond is down."""
        if self.a.left or self.b.left:
            return
        self._tries = 0
        if self.a.bonds.get(self.b.id) is not None or self.b.bonds.get(self.a.id) is not None:
            self._start_watching()
        if not self.up:
            self.schedule_handshake(self.a.world.now)

    def schedule_handshake(self, time: float) -> None:
        """Schedule a handshake attempt for ``time``, replacing any earlier one. It runs only if the link is usable."""
        self._attempt_token += 1
        self.a.world.at(time, self._start_handshake, self._attempt_token)

    def close_end(self, host: RaftHost, why: Reason) -> None:
        """Close the side of the bond that ``host`` holds, and send ``Bye`` to the other side."""
        other = self.b if host is self.a else self.a
        end = host.bonds.get(other.id)
        if end is not None:
            self._send(host, other, Bye(end.serial, host.group))
            self._bring_down(host, other, why)

    # -- the handshake -------------------------------------------------------------------------------------------------

    def _usable(self) -> bool:
        """Whether both hosts are awake, and messages can pass in both directions."""
        world, a, b = self.a.world, self.a, self.b
        return a.awake and b.awake and not (world.link(a.id, b.id).closed or world.link(b.id, a.id).closed)

    def _start_handshake(self, token: int) -> None:
        """Start a handshake, and schedule another attempt in case it fails."""
        if token != self._attempt_token or self.up or not self._usable() or self.refusal_reason:
            return
        if self.b.id in self.a.bonds:  # ``a`` still holds an old bond that ``b`` has lost, for example in a restart
            self._send(self.b, self.a, Knock(self._attempt, self.b.group))
        else:
            self._send_hello()
        # Back off exponentially, because the three messages of a handshake take time on a slow link.
        pause = self.a.settings.config.heartbeat_interval * 2**self._tries
        self._tries = min(self._tries + 1, 6)
        self.schedule_handshake(self.a.world.now + pause)

    def _send_hello(self) -> None:
        world = self.a.world
        world.serial += 1
        self._attempt = world.serial
        self._nonces = (world.seeds.stream("nonces").randbytes(16), b"")
        self._send(self.a, self.b, Hello(self._attempt, self.a.group, self._nonces[0], observer=self.a.node.passive))

    def _send(self, src: RaftHost, dst: RaftHost, message: Greeting) -> None:
        src.world.send(src.world.link(src.id, dst.id), self._receive, dst, message, src.recorder)

    def _receive(self, dst: RaftHost, message: Greeting, link: SimLink, number: int) -> None:
        """Handle the arrival of a greeting at ``dst``."""
        if link.closed:
            dst.world.hold_or_drop(self._receive, dst, message, link, number, dst.recorder)
            return
        if dst.left:
            dst.record_message_loss(number, "down")
            return
        src = self.a if dst is self.b else self.b
        if isinstance(message, Bye):
            end = dst.bonds.get(src.id)
            if end is not None and end.serial == message.serial:
                self._bring_down(dst, src, ("good_bye", src.id))
            return
        if message.serial != self._attempt:
            return
        if isinstance(message, Knock):
            self._bring_down(dst, src, ("came_back", src.id))
            self._send_hello()
            return
        if not self._check_authorized(dst, src):
            return
        if isinstance(message, Hello):
            nonce = dst.world.seeds.stream("nonces").randbytes(16)
            self._nonces = (message.nonce, nonce)
            self._send(dst, src, Welcome(message.serial, dst.group, nonce, self._proof(dst), dst.node.passive))
        elif isinstance(message, Welcome):
            self._nonces = (self._nonces[0], message.nonce)
            if self._has_valid_proof(dst, src, message):
                self._send(
                    dst, src, Proof(message.serial, dst.group, proof=self._proof(dst), observer=dst.node.passive)
                )
                self._bring_up(dst, src, message.serial, ("key_proved",))
                self._start_watching()  # only this side is up, and the ``Proof`` may get lost
        elif self._has_valid_proof(dst, src, message):  # a ``Proof``
            self._bring_up(dst, src, message.serial, ("key_proved",))

    def _proof(self, host: RaftHost) -> bytes:
        return host.settings.key.prove(b"bond", host.id.encode(), *self._nonces)

    def _has_valid_proof(self, host: RaftHost, other: RaftHost, message: Greeting) -> bool:
        wanted = host.settings.key.prove(b"bond", other.id.encode(), *self._nonces)
        return hmac.compare_digest(wanted, message.proof)

    def _check_authorized(self, host: RaftHost, other: RaftHost) -> bool:
        """Whether the ``authorize`` callback of ``host`` allows a bond with ``other``. Records the first refusal."""
        allowed = host.settings.authorize
        if allowed is None or allowed(other.id):
            return True
        if not self.refusal_reason:
            self.refusal_reason = ("not_authorized", host.id, other.id)
            host.record("bond", other.id, False, self.refusal_reason)
        return False

    # -- up and down ---------------------------------------------------------------------------------------------------

    def _bring_up(self, host: RaftHost, other: RaftHost, serial: int, why: Reason) -> None:
        end = host.bonds.get(other.id)
        if end is not None:
            if end.serial == serial:  # a greeting that arrived twice
                return
            self._bring_down(host, other, ("came_back", other.id))
        host.bonds[other.id] = BondEnd(other, host.world.link(host.id, other.id), serial, host.world.now)
        host.record("bond", other.id, True, why)
        host.node.on_connected(other.id, other.node.passive)
        host.on_bonds_changed()

    def _bring_down(self, host: RaftHost, other: RaftHost, why: Reason) -> None:
        if host.bonds.pop(other.id, None) is None:
            return
        host.record("bond", other.id, False, why)
        if not host.left:  # otherwise it has nothing more to decide
            host.node.on_disconnected(other.id)
            host.on_bonds_changed()
        self._start_watching()

    def _start_watching(self) -> None:
        """Start simulating the bond's heartbeats. If the watch is already running, make sure that it ticks soon."""
        now = self.a.world.now
        if not self._watching:
            self._watching = True
            for host, other in ((self.a, self.b), (self.b, self.a)):
                end = host.bonds.get(other.id)
                if end is not None:
                    end.last_heard = now
        elif self._next_tick <= now + self.a.settings.config.heartbeat_interval:
            return
        self._schedule_tick(now + self._interval())

    def _schedule_tick(self, time: float) -> None:
        """Schedule the next ``_tick`` for ``time``, replacing any that is already scheduled."""
        self._watch_token += 1
        self._next_tick = time
        self.a.world.at(time, self._tick, self._watch_token)

    def _end_of(self, host: RaftHost, other: RaftHost) -> BondEnd | None:
        """Return the end of the bond that ``host`` holds, or None if that side is closed."""
        end = host.bonds.get(other.id)
        return end if end is not None and end.host is other else None  # a peer that left and rejoined has a new host

    def _interval(self) -> float:
        low, high = self.a.heartbeat_timer.interval_range
        return low + (high - low) * self.a.world.seeds.stream("bonds").random()

    def _tick(self, token: int) -> None:
        """Simulate one heartbeat in each direction. The watch ends once the bond is healthy or fully closed."""
        if token != self._watch_token:
            return
        world = self.a.world
        # Use ``&`` rather than ``and``, so that the second heartbeat is simulated whatever the first one returns.
        fine = self._simulate_heartbeat(world, self.a, self.b) & self._simulate_heartbeat(world, self.b, self.a)
        if self.up and fine:
            self._watching = False
            return
        ends = [(host, self._end_of(host, other)) for host, other in ((self.a, self.b), (self.b, self.a))]
        held = [(host, end) for host, end in ends if end is not None]
        if not held:
            self._watching = False
            self.schedule_handshake(world.now)
            return
        deadlines = [end.last_heard + _timeout(host) for host, end in held if host.awake]
        pause = self._interval()
        if deadlines and self._severed():
            # No heartbeat can arrive, so skip ahead to the first deadline, plus a random part of the heartbeat jitter.
            # If a link or a process changes before then, ``_start_watching`` schedules an earlier tick.
            self._schedule_tick(min(deadlines) + (self.a.settings.config.heartbeat_interval - pause))
        else:
            self._schedule_tick(world.now + pause)

    def _severed(self) -> bool:
        """Whether no heartbeat can reach any side that still holds the bond."""
        for src, dst in ((self.a, self.b), (self.b, self.a)):
            if self._end_of(dst, src) is not None and src.awake and src.world.link(src.id, dst.id).cut is None:
                return False
        return True

    @property
    def _has_named_voters(self) -> bool:
        """Whether the group has named voters, as in standard Raft, where a peer keeps sending to a silent peer."""
        return not self.a.settings.config.bonded

    def _hears(self, host: RaftHost, other: RaftHost) -> bool:
        """Whether ``host`` is awake and holds the bond, and the link from ``other`` to ``host`` is not cut."""
        return host.awake and other.id in host.bonds and host.world.link(other.id, host.id).cut is None

    def _simulate_heartbeat(self, world: World, src: RaftHost, dst: RaftHost) -> bool:
        """Simulate a heartbeat from ``src`` to ``dst``, and close the side of ``dst`` if it has missed too many.

        Returns True if this direction does not need to be watched any further, because the side of ``dst`` is closed or
        because no later heartbeat can be missed.
        """
        link, end = world.link(src.id, dst.id), self._end_of(dst, src)
        if end is None:
            return True
        senders_end: Any = src.bonds.get(dst.id)
        sends = src.awake and senders_end is not None and senders_end.serial == end.serial
        passes = sends and link.cut is None and not world.matches_drop_rule(src.id, dst.id, PING)
        if passes and (not link.loss or world.seeds.stream("bonds").random() >= link.loss):
            end.last_heard = world.now
        timed_out = dst.awake and world.now >= end.last_heard + _timeout(dst)
        # If only the direction towards ``dst`` has failed, Raft messages must still get from ``dst`` to ``src``. They
        # need the bond, so it stays open if the group has named voters. Under bonded quorum, where the bonded peers are
        # the voters, it is closed.
        if timed_out and not (self._has_named_voters and self._hears(src, dst)):
            self._send(dst, src, Bye(end.serial, dst.group))
            self._bring_down(dst, src, ("missed_heartbeats", dst.settings.config.max_missed_heartbeats, src.id))
            return True
        reliable = link.cut is None and not link.loss and not world.rules  # ``world.rules`` are the user's drop rules
        return sends and reliable and dst.awake


def bond_all(hosts: Sequence[RaftHost]) -> None:
    """Bond every pair of hosts directly, without handshakes, when a cluster starts.

    This assumes that no host is a leader or has a listener yet.
    """
    world = hosts[0].world
    now = world.now
    for position, host in enumerate(hosts):
        name, bonds, peers, passive = host.id, host.bonds, host.node.connected_peers, host.node.passive
        rows = None if host.recorder is None else host.recorder.rows
        for other in hosts[position + 1 :]:
            other_name, manager = other.id, BondManager(host, other)
            world.serial = manager._attempt = serial = world.serial + 1
            bonds[other_name] = BondEnd(other, world.link(name, other_name), serial, now)
            other.bonds[name] = BondEnd(host, world.link(other_name, name), serial, now)
            peers[other_name] = other.node.passive
            other.node.connected_peers[name] = passive
            if rows is not None:
                rows.append((now, "bond", name, other_name, True, ("cluster",)))
                rows.append((now, "bond", other_name, name, True, ("cluster",)))


def _timeout(host: RaftHost) -> float:
    """Return how many seconds ``host`` waits for a heartbeat before it closes a bond."""
    config = host.settings.config
    return config.max_missed_heartbeats * config.heartbeat_interval


def start_bonding(host: RaftHost) -> None:
    """Make a new host try to bond with every other member of its group.

    For peers that have no group in common with it, record why they cannot bond.
    """
    world = host.world
    for process in world.processes.values():
        other = process.hosts.get(host.group)
        if other is not None:
            if other is not host and other.id not in host.bond_managers:
                BondManager(host, other).schedule_handshake(world.now)
        elif process.hosts and not any(group in host.process.hosts for group in process.hosts):
            # The two processes share no group at all. Record what differs: the key, the machine or the configuration.
            for stranger in process.hosts.values():
                code, *values = _mismatch_reason(host, stranger)
                host.record("bond", stranger.id, False, (code, stranger.id, *values))
                stranger.record("bond", host.id, False, (code, host.id, *values))
    if host.settings.authorize is not None:
        world.at(world.now + host.settings.config.heartbeat_interval, _recheck_authorization, host)


def _mismatch_reason(host: RaftHost, other: RaftHost) -> Reason:
    """Returns the reason why two hosts are in different groups."""
    if host.settings.key != other.settings.key:
        return ("other_key",)
    mine, theirs = host.replica.machine.signature, other.replica.machine.signature
    if mine != theirs:
        return "other_machine", mine, theirs
    return ("other_config",)


def _recheck_authorization(host: RaftHost) -> None:
    """Periodically call ``authorize`` again, to close the bonds that it rejects and retry those that it now allows."""
    allowed = host.settings.authorize
    if host.left or allowed is None:
        return
    world = host.world
    if host.awake:
        for peer, manager in list(host.bond_managers.items()):
            if not allowed(peer):
                manager.close_end(host, ("no_longer_authorized", host.id, peer))
                manager.refusal_reason = manager.refusal_reason or ("not_authorized", host.id, peer)
            elif manager.refusal_reason[:2] == ("not_authorized", host.id):
                manager.refusal_reason = ()
                manager.schedule_handshake(world.now)
    world.at(world.now + host.settings.config.heartbeat_interval, _recheck_authorization, host)
