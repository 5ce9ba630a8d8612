"""``Directed``: helpers for tests that script an exact order of events, whatever timers and messages a solution uses.

A test chooses which peer acts by stopping the clocks of all other peers. It selects messages only by sender and
receiver. To delay a message, a test calls ``hold`` with a time in the future, performs other steps, and then calls
``skip_to`` with the same time.
"""

from __future__ import annotations

from typing import Final

from groupkit.cluster.network import run_of
from groupkit.exercises.trial import NotReached, Trial
from groupkit.sim.links import InFlight, in_flight

HOP: Final = 0.016  # seconds; just longer than the maximum latency of a message on a default link


class Directed(Trial):
    """A trial that lets one peer act at a time, and can delay or drop individual messages."""

    # It is not a failure if a run misses its scenario, because a correct protocol can rule it out, as pre-vote does.
    may_miss = True

    def only_clock(self, *peers: str) -> None:
        """Runs the clocks of these peers, and stops all others. Without arguments, it stops all clocks."""
        self.stop_clocks(*[peer for peer in self.cluster if peer.id not in peers])
        self.start_clocks(*peers)

    def on_the_way(self, sender: str, *receivers: str) -> list[InFlight]:
        """Returns the messages from ``sender`` to these peers (default: all others) that will arrive within ``HOP``."""
        world = run_of(self.cluster).world
        return [
            message
            for message in in_flight(world)
            if message.src == sender
            and message.dst != sender
            and (not receivers or message.dst in receivers)
            and message.arrival < world.now + HOP
        ]

    async def sends(self, sender: str, *receivers: str) -> None:
        """Waits until a message from ``sender`` to one of these peers (default: any other peer) is about to arrive."""
        situation = f"{sender} sends a message to {' or '.join(receivers) or 'another peer'}"
        await self.reach(situation, lambda nodes: bool(self.on_the_way(sender, *receivers)))

    def lose(self, sender: str, *receivers: str) -> None:
        """Drops the messages from ``sender`` to these peers that are about to arrive, but not those held for later."""
        for message in self.on_the_way(sender, *receivers):
            self.cluster.drop_message(message)

    def hold(self, sender: str, *receivers: str, until: float) -> None:
        """Delays the messages from ``sender`` to these peers that are about to arrive, until just after ``until``."""
        for message in self.on_the_way(sender, *receivers):
            self.cluster.delay_message(message, self._time_to(until))

    async def skip_to(self, time: float) -> None:
        """Stops all clocks and waits until ``time``, when the messages held until then are about to arrive."""
        self.only_clock()
        await self.wait(self._time_to(time))

    async def hops(self, count: int = 1) -> None:
        """Waits for ``count`` message delays. One is enough to deliver a message, and two to deliver its reply too."""
        await self.wait(count * HOP)

    def _time_to(self, time: float) -> float:
        if time <= self.cluster.clock.now:
            # As always with ``NotReached``, the message describes the scenario that did not occur.
            raise NotReached("the other steps end before the slow message arrives")
        return float(time - self.cluster.clock.now)
