"""``Turns``: the base class for generated runs, in which one peer acts at a time and messages are delivered on demand.

A *run* is a test of a student's protocol in a simulated cluster. The ``generated_runs.py`` modules for Raft and Paxos
subclass ``Turns``. For each *turn*, they choose which peer acts, and which peers its messages reach.

Progress is measured in messages rather than seconds, so a run reaches the same situations whatever timers a solution
uses. All clocks are stopped, and all links are so slow that no message arrives by itself. Undelivered messages are kept
in two pools:

- A message is *new* when it is sent. The run takes a peer's new messages, and delivers those addressed to certain
  receivers.
- The remaining messages become *old*, as do copies of some delivered messages. An old message may arrive in any later
  turn.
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

STEP: Final = 0.2  # seconds per delivery; similar in length to a timer, so that both are visible in a diagram
NEVER: Final = 100_000.0  # the latency of all links in seconds, so that messages arrive only when delivered explicitly


class Sent(NamedTuple):
    """A message in flight, as a row from the simulation's record of sent messages."""

    number: int
    time: float
    arrival: float
    src: str
    dst: str
    message: Any


class Turns:
    """Starts a new cluster, and provides the operations that turns are built from.

    ``late`` is the probability that a delivered message leaves a copy in the old pool, and also the probability that a
    peer receives old messages in ``deliver_old``.
    """

    twice = False  # if true, every delivered message leaves a copy in the old pool

    def __init__(self, run: Directed, peers: int, random: Random, late: float) -> None:
        self.run, self.random, self.late = run, random, late
        self.cluster = run.start(peers, seed=random.randrange(10**6))
        self.names = run.up()
        self.needed = peers // 2  # how many other peers a peer needs to form a majority
        self._world = run_of(self.cluster).world
        self._last_number = self._world.serial  # the number of the last message that was added to a pool
        self._new: list[Sent] = []
        self._old: list[Sent] = []
        self.cluster.set_latency(NEVER)
        run.only_clock()  # without arguments, it stops the clocks of all peers

    def node(self, peer: str) -> Any:
        """Returns a peer's live node. Unlike ``peer.node``, this avoids the cost of a copy."""
        return protocol_of(self.cluster).host(peer).node

    def chance(self, probability: float) -> bool:
        """Returns True with this probability."""
        return self.random.random() < probability

    def others(self, peer: str) -> list[str]:
        """Returns the other peers, in a random order."""
        return self.random.sample([name for name in self.names if name != peer], len(self.names) - 1)

    def new_messages(self, *senders: str) -> list[Sent]:
        """Adds any messages sent since the last call to the new pool, and returns the new messages from ``senders``."""
        rows = self._world.recorders[0].sent
        self._new += [Sent(*row) for row in rows[bisect_right(rows, self._last_number, key=itemgetter(0)) :]]
        self._last_number = self._world.serial
        return [sent for sent in self._new if sent.src in senders]

    def take_new(self, *senders: str) -> list[Sent]:
        """Removes the new messages from ``senders`` from the pool, and returns them."""
        taken = self.new_messages(*senders)
        self._new = [sent for sent in self._new if sent.src not in senders]
        return taken

    def keep_first(self, sender: str) -> None:
        """Discards the new messages from ``sender``, except for the first one to each receiver."""
        first = {sent.dst: sent for sent in reversed(self.take_new(sender))}
        self._new += first.values()

    async def sends(self, peer: str, within: float) -> bool:
        """Returns whether the peer has sent a new message, running its clock for up to ``within`` seconds if needed."""
        if not self.new_messages(peer):
            self.run.start_clocks(peer)
            await self.run.until(lambda nodes: bool(self.new_messages(peer)), within)
            self.run.stop_clocks(peer)
        return bool(self.new_messages(peer))

    async def deliver(self, messages: Sequence[Sent], receivers: Sequence[str]) -> None:
        """Delivers the ``messages`` that are addressed to ``receivers``, and moves the others to the old pool."""
        self._old += [sent for sent in messages if sent.dst not in receivers]
        await self._arrive([sent for name in receivers for sent in messages if sent.dst == name])

    async def deliver_old(self, *receivers: str) -> None:
        """For each receiver, with probability ``late``, delivers up to three of its old messages in a random order."""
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
        """Delivers the peer's new messages to ``receivers``, then possibly some old messages, and then the replies.

        If ``answered`` is false, the replies are moved to the old pool instead.
        """
        await self.deliver(self.take_new(peer), receivers)
        await self.deliver_old(peer, *receivers)
        await self.deliver(self.take_new(*receivers), [peer] if answered else [])

    def _copy(self, original: Sent) -> Sent:
        """Duplicates a message in the simulation, and returns the copy, which is in neither pool."""
        self.new_messages()  # brings the new pool up to date, so that only the copy is skipped below
        duplicate_message(self._world, original.number, 0.0)
        self._last_number = self._world.serial  # a copy does not count as new
        return original._replace(number=self._last_number)

    async def _arrive(self, messages: Sequence[Sent]) -> None:
        """Delivers the messages after ``STEP`` seconds, and waits until then. Some may leave a copy in the old pool."""
        world = self._world
        for sent in messages:
            if self.chance(self.late) or self.twice:
                self._old.append(self._copy(sent))
            world.at(world.now + STEP, deliver_now, world, sent.number)
        if messages:
            await self.run.wait(STEP)
