"""Bonds between two peers of a group: handshake and failure detector.

Peers of one group exchange Raft messages only over a bond. To make one, both prove that they know the group's key, by
an HMAC over a fresh nonce of each side; the key itself is never sent. The peer with the lower id sends ``Hello``, the
other answers ``Welcome``, and the first ends with ``Proof``. Each peer holds its own side of the bond, an ``End``.

Between two live processes no heartbeat of a bond can be missed while the link has no fault, so these heartbeats are not
simulated. A fault of the link or of a process starts a *watch* over the bond: it simulates the heartbeats one by one,
and ends the side of the bond that missed too many.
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
    """A message outside of a bond, to make or end one. ``serial`` names the attempt, and later the bond."""

    serial: int
    group: str
    nonce: bytes = b""
    proof: bytes = b""
    observer: bool = False
    term: int = field(default=0, kw_only=True)

    def brief(self) -> str:
        return f"{self.kind} to group {self.group[:10]}"


class Hello(Greeting):
    """The peer with the lower id asks for a bond, with its nonce."""

    __slots__ = ()
    kind = "hello"


class Knock(Greeting):
    """The peer with the higher id asks the other one to send a ``Hello``."""

    __slots__ = ()
    kind = "knock"


class Welcome(Greeting):
    """The answer to ``Hello``: a nonce of its own, and the proof over both."""

    __slots__ = ()
    kind = "welcome"


class Proof(Greeting):
    """The answer to ``Welcome``: the proof of the peer with the lower id."""

    __slots__ = ()
    kind = "proof"


class Bye(Greeting):
    """The sender has ended its side of the bond."""

    __slots__ = ()
    kind = "bye"


class Ping(Message):
    """A bond's heartbeat. It is never sent: only drop rules see it."""

    __slots__ = ()
    kind = "ping"


PING = Ping(0)


@dataclass(slots=True, eq=False)
class End:
    """One side of a bond that is up. ``host``: the peer on the other side; ``link``: the link to it; ``heard``: when
    its last heartbeat came while the bond was watched (virtual seconds)."""

    host: RaftHost
    link: SimLink
    serial: int
    heard: float


class Pair:
    """The bond between two hosts of one group, up or not; ``a`` has the lower id."""

    __slots__ = (
        "_attempt", "_attempt_token", "_next_tick", "_nonces", "_tries", "_watch_token", "_watching", "a", "b",
        "refused",
    )  # fmt: skip

    def __init__(self, a: RaftHost, b: RaftHost) -> None:
        self.a, self.b = (a, b) if a.id < b.id else (b, a)
        self.a.pairs[self.b.id] = self
        self.b.pairs[self.a.id] = self
        self._attempt = 0  # the serial number of the attempt or bond that counts
        self._nonces: tuple[bytes, bytes] = (b"", b"")  # of ``a`` and of ``b``
        self._attempt_token = 0  # a planned attempt with another token was replaced by a later one
        self._tries = 0  # attempts in a row: the pause after each is longer
        self._watching = False
        self._watch_token = 0  # likewise, for the next heartbeats of the watch
        self._next_tick = 0.0  # when these come
        self.refused: Reason = ()  # ("not_authorized", who refuses, whom). No attempt begins while it is set

    # -- what hosts use ------------------------------------------------------------------------------------------------

    @property
    def up(self) -> bool:
        """Whether both sides hold the bond, and the same one."""
        end_a, end_b = self.a.bonds.get(self.b.id), self.b.bonds.get(self.a.id)
        return end_a is not None and end_b is not None and end_a.serial == end_b.serial

    def disturbed(self) -> None:
        """Called when a link or a process has changed: watch the bond if it is up, try again if it is not."""
        if self.a.left or self.b.left:
            return
        self._tries = 0
        if self.a.bonds.get(self.b.id) is not None or self.b.bonds.get(self.a.id) is not None:
            self._watch()
        if not self.up:
            self.try_later(self.a.world.now)

    def try_later(self, time: float) -> None:
        """Start an attempt at ``time``, if messages pass then; it replaces one that was planned."""
        self._attempt_token += 1
        self.a.world.at(time, self._try, self._attempt_token)

    def part(self, host: RaftHost, why: Reason) -> None:
        """End the side of ``host``, and send ``Bye`` to the other one."""
        other = self.b if host is self.a else self.a
        end = host.bonds.get(other.id)
        if end is not None:
            self._send(host, other, Bye(end.serial, host.group))
            self._drop(host, other, why)

    # -- the handshake -------------------------------------------------------------------------------------------------

    def _usable(self) -> bool:
        """Whether both hosts run, and messages pass in both directions."""
        world, a, b = self.a.world, self.a, self.b
        return a.awake and b.awake and not (world.link(a.id, b.id).closed or world.link(b.id, a.id).closed)

    def _try(self, token: int) -> None:
        """Begin a handshake, and plan the next attempt in case it fails."""
        if token != self._attempt_token or self.up or not self._usable() or self.refused:
            return
        if self.b.id in self.a.bonds:  # ``a`` still holds the bond from before ``b`` came back
            self._send(self.b, self.a, Knock(self._attempt, self.b.group))
        else:
            self._hello()
        pause = self.a.spec.config.heartbeat_interval * 2**self._tries  # a slow link needs time for three messages
        self._tries = min(self._tries + 1, 6)
        self.try_later(self.a.world.now + pause)

    def _hello(self) -> None:
        world = self.a.world
        world.serial += 1
        self._attempt = world.serial
        self._nonces = (world.seeds.stream("nonces").randbytes(16), b"")
        self._send(self.a, self.b, Hello(self._attempt, self.a.group, self._nonces[0], b"", self.a.node.passive))

    def _send(self, src: RaftHost, dst: RaftHost, message: Greeting) -> None:
        src.world.send(src.world.link(src.id, dst.id), self._receive, dst, message, src.recorder)

    def _receive(self, dst: RaftHost, message: Greeting, link: SimLink, number: int) -> None:
        """Handle the arrival of a greeting at ``dst``."""
        if link.closed:
            dst.world.miss(self._receive, dst, message, link, number, dst.recorder)
            return
        if dst.left:
            dst.lose(number, "down")
            return
        src = self.a if dst is self.b else self.b
        if isinstance(message, Bye):
            end = dst.bonds.get(src.id)
            if end is not None and end.serial == message.serial:
                self._drop(dst, src, ("good_bye", src.id))
            return
        if message.serial != self._attempt:
            return
        if isinstance(message, Knock):
            self._drop(dst, src, ("came_back", src.id))
            self._hello()
            return
        if not self._trusts(dst, src):
            return
        if isinstance(message, Hello):
            nonce = dst.world.seeds.stream("nonces").randbytes(16)
            self._nonces = (message.nonce, nonce)
            self._send(dst, src, Welcome(message.serial, dst.group, nonce, self._proof(dst), dst.node.passive))
        elif isinstance(message, Welcome):
            self._nonces = (self._nonces[0], message.nonce)
            if self._proven(dst, src, message):
                self._send(dst, src, Proof(message.serial, dst.group, b"", self._proof(dst), dst.node.passive))
                self._bring_up(dst, src, message.serial, ("key_proved",))
                self._watch()  # only this side is up, and the ``Proof`` may get lost
        elif self._proven(dst, src, message):  # a ``Proof``
            self._bring_up(dst, src, message.serial, ("key_proved",))

    def _proof(self, host: RaftHost) -> bytes:
        return host.spec.key.prove(b"bond", host.id.encode(), *self._nonces)

    def _proven(self, host: RaftHost, other: RaftHost, message: Greeting) -> bool:
        wanted = host.spec.key.prove(b"bond", other.id.encode(), *self._nonces)
        return hmac.compare_digest(wanted, message.proof)

    def _trusts(self, host: RaftHost, other: RaftHost) -> bool:
        """Whether the ``authorize`` of ``host`` allows a bond with ``other``. The first refusal is recorded."""
        allowed = host.spec.authorize
        if allowed is None or allowed(other.id):
            return True
        if not self.refused:
            self.refused = ("not_authorized", host.id, other.id)
            host.record("bond", other.id, False, self.refused)
        return False

    # -- up and down ---------------------------------------------------------------------------------------------------

    def _bring_up(self, host: RaftHost, other: RaftHost, serial: int, why: Reason) -> None:
        end = host.bonds.get(other.id)
        if end is not None:
            if end.serial == serial:  # a greeting that arrived twice
                return
            self._drop(host, other, ("came_back", other.id))
        host.bonds[other.id] = End(other, host.world.link(host.id, other.id), serial, host.world.now)
        host.record("bond", other.id, True, why)
        host.node.connected(other.id, other.node.passive)
        host.bonds_changed()

    def _drop(self, host: RaftHost, other: RaftHost, why: Reason) -> None:
        if host.bonds.pop(other.id, None) is None:
            return
        host.record("bond", other.id, False, why)
        if not host.left:  # otherwise it has nothing more to decide
            host.node.disconnected(other.id)
            host.bonds_changed()
        self._watch()

    def _watch(self) -> None:
        """Start to simulate the heartbeats of the bond, or make sure that the next ones come soon."""
        now = self.a.world.now
        if not self._watching:
            self._watching = True
            for host, other in ((self.a, self.b), (self.b, self.a)):
                end = host.bonds.get(other.id)
                if end is not None:
                    end.heard = now
        elif self._next_tick <= now + self.a.spec.config.heartbeat_interval:
            return
        self._plan_tick(now + self._interval())

    def _plan_tick(self, time: float) -> None:
        """Plan the next heartbeats for ``time``, in place of an earlier plan."""
        self._watch_token += 1
        self._next_tick = time
        self.a.world.at(time, self._tick, self._watch_token)

    def _end(self, host: RaftHost, other: RaftHost) -> End | None:
        """Returns the side of ``host``, or None if it is down."""
        end = host.bonds.get(other.id)
        return end if end is not None and end.host is other else None  # a peer that left and came back has a new host

    def _interval(self) -> float:
        low, high = self.a.heartbeat_timer.pause_range
        return low + (high - low) * self.a.world.seeds.stream("bonds").random()

    def _tick(self, token: int) -> None:
        """Simulate one heartbeat in each direction. The watch ends when all is well, or when both sides are down."""
        if token != self._watch_token:
            return
        world = self.a.world
        # ``&`` and not ``and``: the second heartbeat must be simulated whatever the first returns.
        fine = self._beat(world, self.a, self.b) & self._beat(world, self.b, self.a)
        if self.up and fine:
            self._watching = False
            return
        ends = [(host, self._end(host, other)) for host, other in ((self.a, self.b), (self.b, self.a))]
        held = [(host, end) for host, end in ends if end is not None]
        if not held:
            self._watching = False
            self.try_later(world.now)
            return
        deadlines = [end.heard + _timeout(host) for host, end in held if host.awake]
        pause = self._interval()
        if deadlines and self._severed():
            # No heartbeat can arrive, so skip to the first deadline, plus a random part of the heartbeat's jitter.
            # If a link or a process changes before that, ``_watch`` plans an earlier tick.
            self._plan_tick(min(deadlines) + (self.a.spec.config.heartbeat_interval - pause))
        else:
            self._plan_tick(world.now + pause)

    def _severed(self) -> bool:
        """Whether no side that still holds the bond can hear the other one."""
        for src, dst in ((self.a, self.b), (self.b, self.a)):
            if self._end(dst, src) is not None and src.awake and src.world.link(src.id, dst.id).cut is None:
                return False
        return True

    @property
    def _has_named_voters(self) -> bool:
        """Whether the voters are named. Then a peer goes on sending to one from which it hears nothing, as in Raft."""
        return not self.a.spec.config.bonded

    def _hears(self, host: RaftHost, other: RaftHost) -> bool:
        """Whether ``host`` runs and holds the bond, and messages of ``other`` can reach it."""
        return host.awake and other.id in host.bonds and host.world.link(other.id, host.id).cut is None

    def _beat(self, world: World, src: RaftHost, dst: RaftHost) -> bool:
        """Simulate a heartbeat from ``src`` to ``dst``. End the side of ``dst`` if it has missed too many.

        Returns whether this direction needs no watch: that side is down, or no later heartbeat can be missed.
        """
        link, end = world.link(src.id, dst.id), self._end(dst, src)
        if end is None:
            return True
        senders_end: Any = src.bonds.get(dst.id)
        sends = src.awake and senders_end is not None and senders_end.serial == end.serial
        passes = sends and link.cut is None and not world.dropped(src.id, dst.id, PING)
        if passes and (not link.loss or world.seeds.stream("bonds").random() >= link.loss):
            end.heard = world.now
        timed_out = dst.awake and world.now >= end.heard + _timeout(dst)
        # If only the direction to ``dst`` fails, Raft's messages must still pass from ``dst`` to ``src``. They need the
        # bond, so with named voters it stays. Under bonded quorum, where the bonded peers are the voters, it ends.
        if timed_out and not (self._has_named_voters and self._hears(src, dst)):
            self._send(dst, src, Bye(end.serial, dst.group))
            self._drop(dst, src, ("missed_heartbeats", dst.spec.config.max_missed_heartbeats, src.id))
            return True
        reliable = link.cut is None and not link.loss and not world.rules  # ``rules``: the user's drop rules
        return sends and reliable and dst.awake


def bond_all(hosts: Sequence[RaftHost]) -> None:
    """Bond each host with each, without handshakes, at the start of a cluster. No host has a listener or leads yet."""
    world = hosts[0].world
    now = world.now
    for place, host in enumerate(hosts):
        name, bonds, peers, passive = host.id, host.bonds, host.node.peers, host.node.passive
        rows = None if host.recorder is None else host.recorder.rows
        for other in hosts[place + 1 :]:
            other_name, pair = other.id, Pair(host, other)
            world.serial = pair._attempt = serial = world.serial + 1
            bonds[other_name] = End(other, world.link(name, other_name), serial, now)
            other.bonds[name] = End(host, world.link(other_name, name), serial, now)
            peers[other_name] = other.node.passive
            other.node.peers[name] = passive
            if rows is not None:
                rows.append((now, "bond", name, other_name, True, ("cluster",)))
                rows.append((now, "bond", other_name, name, True, ("cluster",)))


def _timeout(host: RaftHost) -> float:
    """Returns the seconds without a heartbeat after which ``host`` ends a bond."""
    config = host.spec.config
    return config.max_missed_heartbeats * config.heartbeat_interval


def meet(host: RaftHost) -> None:
    """Let a new host try to bond with every other member. For peers of other groups, record why it cannot."""
    world = host.world
    for process in world.processes.values():
        other = process.hosts.get(host.group)
        if other is not None:
            if other is not host and other.id not in host.pairs:
                Pair(host, other).try_later(world.now)
        elif process.hosts and not any(group in host.process.hosts for group in process.hosts):
            # The two processes share no group at all. Record what differs: the key, the machine or the configuration.
            for stranger in process.hosts.values():
                code, *values = _difference(host, stranger)
                host.record("bond", stranger.id, False, (code, stranger.id, *values))
                stranger.record("bond", host.id, False, (code, host.id, *values))
    if host.spec.authorize is not None:
        world.at(world.now + host.spec.config.heartbeat_interval, _audit, host)


def _difference(host: RaftHost, other: RaftHost) -> Reason:
    """Returns the reason why two hosts are in different groups."""
    if host.spec.key != other.spec.key:
        return ("other_key",)
    mine, theirs = host.replica.machine.signature, other.replica.machine.signature
    if mine != theirs:
        return "other_machine", mine, theirs
    return ("other_config",)


def _audit(host: RaftHost) -> None:
    """Call ``authorize`` again: bonds end when it stops being true, and may begin when it becomes true."""
    allowed = host.spec.authorize
    if host.left or allowed is None:
        return
    world = host.world
    if host.awake:
        for peer, pair in list(host.pairs.items()):
            if not allowed(peer):
                pair.part(host, ("no_longer_authorized", host.id, peer))
                pair.refused = pair.refused or ("not_authorized", host.id, peer)
            elif pair.refused[:2] == ("not_authorized", host.id):
                pair.refused = ()
                pair.try_later(world.now)
    world.at(world.now + host.spec.config.heartbeat_interval, _audit, host)
