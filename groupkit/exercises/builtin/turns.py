"""``Turns``: the base of generated runs, in which one peer acts at a time and messages arrive only on demand.

Such a run counts messages and not seconds, so it comes into the same situations whatever timers a solution has.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence
from operator import itemgetter
from random import Random
from typing import Any, Final, NamedTuple

from groupkit.cluster.network import protocol_of, run_of
from groupkit.exercises.builtin.directed import Directed
from groupkit.sim.links import deliver_now, duplicate_message

STEP: Final = 0.2  # seconds for each delivery: about as long as a timer, so that a diagram shows both
NEVER: Final = 100_000.0  # seconds that a message takes unless it is delivered


class Sent(NamedTuple):
    """A message on its way, as the recorder has it."""

    number: int
    time: float
    arrival: float
    src: str
    dst: str
    message: Any


class Turns:
    """A new cluster whose clocks are stopped. ``late`` is how probable it is that an old message arrives after all."""

    twice = False  # each message that arrives leaves an old copy

    def __init__(self, run: Directed, peers: int, random: Random, late: float) -> None:
        self.run, self.random, self.late = run, random, late
        self.cluster = run.start(peers, seed=random.randrange(10**6))
        self.names = run.up()
        self.needed = peers // 2  # other peers for a majority
        self._world = run_of(self.cluster).world
        self._seen = self._world.serial
        self._new: list[Sent] = []
        self._old: list[Sent] = []
        self.cluster.set_latency(NEVER)
        run.only_clock()

    def node(self, peer: str) -> Any:
        """The node itself. A copy would cost more than a message."""
        return protocol_of(self.cluster).host(peer).node

    def chance(self, probability: float) -> bool:
        """True with this probability."""
        return self.random.random() < probability

    def others(self, peer: str) -> list[str]:
        """The other peers, in a random order."""
        return self.random.sample([name for name in self.names if name != peer], len(self.names) - 1)

    def new(self, *senders: str) -> list[Sent]:
        """What these peers have sent, and what is neither delivered nor old."""
        rows = self._world.recorders[0].sent
        self._new += [Sent(*row) for row in rows[bisect_right(rows, self._seen, key=itemgetter(0)) :]]
        self._seen = self._world.serial
        return [one for one in self._new if one.src in senders]

    def take(self, *senders: str) -> list[Sent]:
        """As ``new``; they are not new any more."""
        taken = self.new(*senders)
        self._new = [one for one in self._new if one.src not in senders]
        return taken

    def keep_first(self, sender: str) -> None:
        """Of this peer's new messages, all but the first to each receiver are lost."""
        first = {one.dst: one for one in reversed(self.take(sender))}
        self._new += first.values()

    async def sends(self, peer: str, within: float) -> bool:
        """Whether the peer has a new message. If need be, its clock runs until it has."""
        if not self.new(peer):
            self.run.start_clocks(peer)
            await self.run.until(lambda nodes: bool(self.new(peer)), within)
            self.run.stop_clocks(peer)
        return bool(self.new(peer))

    async def deliver(self, messages: Sequence[Sent], receivers: Sequence[str]) -> None:
        """The messages to these peers arrive. The others become old, and so do some copies."""
        self._old += [one for one in messages if one.dst not in receivers]
        await self._arrive([one for name in receivers for one in messages if one.dst == name])

    async def deliver_old(self, *receivers: str) -> None:
        """Some old messages to these peers arrive, in any order."""
        arriving: list[Sent] = []
        for name in receivers:
            if self.chance(self.late):
                old = [one for one in self._old if one.dst == name]
                arriving += self.random.sample(old, min(len(old), 3))
        self._old = [one for one in self._old if one not in arriving]
        await self._arrive(arriving)

    async def repeat_old(self, senders: Sequence[str], receiver: str) -> None:
        """A copy of each old message from these peers arrives."""
        await self._arrive([self._copy(one) for one in self._old if one.src in senders and one.dst == receiver])

    async def exchange(self, peer: str, receivers: Sequence[str], answered: bool = True) -> None:
        """The new messages of the peer reach the receivers, and their answers come back. Old messages come between."""
        await self.deliver(self.take(peer), receivers)
        await self.deliver_old(peer, *receivers)
        await self.deliver(self.take(*receivers), [peer] if answered else [])

    def _copy(self, message: Sent) -> Sent:
        self.new()
        duplicate_message(self._world, message.number, 0.0)
        self._seen = self._world.serial  # a copy does not count as new
        return message._replace(number=self._seen)

    async def _arrive(self, messages: Sequence[Sent]) -> None:
        world = self._world
        for one in messages:
            if self.chance(self.late) or self.twice:
                self._old.append(self._copy(one))
            world.at(world.now + STEP, deliver_now, world, one.number)
        if messages:
            await self.run.wait(STEP)
