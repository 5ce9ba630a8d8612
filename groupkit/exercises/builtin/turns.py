"""``Turns``: the base of generated runs, in which one peer acts at a time and messages arrive only on demand.

A *run* is a test of a student's protocol in a simulated cluster. The ``generated_runs.py`` of Raft and of Paxos
subclass ``Turns``, and choose for each *turn* which peer acts and which peers its messages reach.

Such a run counts messages and not seconds, so it comes into the same situations whatever timers a solution has. All
clocks are stopped, and all links are so slow that no message arrives by itself. A message is in one of two pools:

- It is *new* when it has been sent. The run takes the new messages of a peer, and delivers those to some receivers.
- The rest become *old*, and so do copies of some delivered ones. An old message may arrive in any later turn.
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
    """A message on its way, as a row of the simulation's record of sent messages."""

    number: int
    time: float
    arrival: float
    src: str
    dst: str
    message: Any


class Turns:
    """Plays turns in a new cluster. ``late`` is the probability that old messages arrive after all."""

    twice = False  # whether each message that arrives leaves an old copy

    def __init__(self, run: Directed, peers: int, random: Random, late: float) -> None:
        self.run, self.random, self.late = run, random, late
        self.cluster = run.start(peers, seed=random.randrange(10**6))
        self.names = run.up()
        self.needed = peers // 2  # other peers for a majority
        self._world = run_of(self.cluster).world
        self._last_number = self._world.serial  # of the last message that was put into a pool
        self._new: list[Sent] = []
        self._old: list[Sent] = []
        self.cluster.set_latency(NEVER)
        run.only_clock()  # without arguments, it stops the clocks of all peers

    def node(self, peer: str) -> Any:
        """Returns the live node of a peer, without the cost of copying it."""
        return protocol_of(self.cluster).host(peer).node

    def chance(self, probability: float) -> bool:
        """Returns True with this probability."""
        return self.random.random() < probability

    def others(self, peer: str) -> list[str]:
        """Returns the other peers, in a random order."""
        return self.random.sample([name for name in self.names if name != peer], len(self.names) - 1)

    def new_messages(self, *senders: str) -> list[Sent]:
        """Adds all messages sent since the last call to the new pool. Returns the new messages of these peers."""
        rows = self._world.recorders[0].sent
        self._new += [Sent(*row) for row in rows[bisect_right(rows, self._last_number, key=itemgetter(0)) :]]
        self._last_number = self._world.serial
        return [sent for sent in self._new if sent.src in senders]

    def take_new(self, *senders: str) -> list[Sent]:
        """Returns the new messages of these peers, and removes them from the pool."""
        taken = self.new_messages(*senders)
        self._new = [sent for sent in self._new if sent.src not in senders]
        return taken

    def keep_first(self, sender: str) -> None:
        """Drops the new messages of this peer, except the first one to each receiver."""
        first = {sent.dst: sent for sent in reversed(self.take_new(sender))}
        self._new += first.values()

    async def sends(self, peer: str, within: float) -> bool:
        """Returns whether the peer has a new message. If it has none, its clock first runs for up to ``within``."""
        if not self.new_messages(peer):
            self.run.start_clocks(peer)
            await self.run.until(lambda nodes: bool(self.new_messages(peer)), within)
            self.run.stop_clocks(peer)
        return bool(self.new_messages(peer))

    async def deliver(self, messages: Sequence[Sent], receivers: Sequence[str]) -> None:
        """Delivers those ``messages`` that go to these receivers. The others become old, and so do some copies."""
        self._old += [sent for sent in messages if sent.dst not in receivers]
        await self._arrive([sent for name in receivers for sent in messages if sent.dst == name])

    async def deliver_old(self, *receivers: str) -> None:
        """Delivers, by chance, up to three old messages to each of these peers, in any order."""
        arriving: list[Sent] = []
        for name in receivers:
            if self.chance(self.late):
                old = [sent for sent in self._old if sent.dst == name]
                arriving += self.random.sample(old, min(len(old), 3))
        self._old = [sent for sent in self._old if sent not in arriving]
        await self._arrive(arriving)

    async def repeat_old(self, senders: Sequence[str], receiver: str) -> None:
        """Delivers a copy of each old message from these senders to the receiver."""
        repeated = [sent for sent in self._old if sent.src in senders and sent.dst == receiver]
        await self._arrive([self._copy(sent) for sent in repeated])

    async def exchange(self, peer: str, receivers: Sequence[str], answered: bool = True) -> None:
        """Delivers the new messages of the peer to the receivers, then some old messages, then the answers."""
        await self.deliver(self.take_new(peer), receivers)
        await self.deliver_old(peer, *receivers)
        await self.deliver(self.take_new(*receivers), [peer] if answered else [])

    def _copy(self, original: Sent) -> Sent:
        """Duplicates a message in the simulation, and returns the copy, which is in neither pool."""
        self.new_messages()  # fills the pool up to now, so that only the copy is skipped below
        duplicate_message(self._world, original.number, 0.0)
        self._last_number = self._world.serial  # a copy does not count as new
        return original._replace(number=self._last_number)

    async def _arrive(self, messages: Sequence[Sent]) -> None:
        """Delivers the messages after ``STEP`` seconds, and waits for that. Some leave a copy in the old pool."""
        world = self._world
        for sent in messages:
            if self.chance(self.late) or self.twice:
                self._old.append(self._copy(sent))
            world.at(world.now + STEP, deliver_now, world, sent.number)
        if messages:
            await self.run.wait(STEP)
