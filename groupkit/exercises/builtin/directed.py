"""``Directed``: steps for runs that arrange an exact order of events, whatever timers and messages a solution has.

A run decides who acts by stopping the clocks of all other peers. It picks messages only by sender and receiver. To make
a message slow, it calls ``hold`` with a later time, does other steps, and then calls ``skip_to`` with that time.
"""

from __future__ import annotations

from typing import Final

from groupkit.cluster.network import run_of
from groupkit.exercises.trial import NotReached, Trial
from groupkit.sim.links import InFlight, in_flight

HOP: Final = 0.016  # seconds after which a message has arrived


class Directed(Trial):
    """A trial that lets one peer act at a time, and makes single messages slow."""

    # A run that does not reach its situation is no failure: a correct protocol can rule it out, as pre-vote does.
    may_miss = True

    def only_clock(self, *peers: str) -> None:
        """Lets the clocks of these peers run, and stops all others."""
        self.stop_clocks(*[peer for peer in self.cluster if peer.id not in peers])
        self.start_clocks(*peers)

    def on_the_way(self, sender: str, *receivers: str) -> list[InFlight]:
        """Returns the messages from ``sender`` to these peers (default: all others) that are about to arrive."""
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
        """Waits until a message from ``sender`` to one of these peers is on its way."""
        situation = f"{sender} sends a message to {' or '.join(receivers) or 'another peer'}"
        await self.reach(situation, lambda nodes: bool(self.on_the_way(sender, *receivers)))

    def lose(self, sender: str, *receivers: str) -> None:
        """Drops the messages that are on their way from ``sender`` to these peers."""
        for message in self.on_the_way(sender, *receivers):
            self.cluster.drop_message(message)

    def hold(self, sender: str, *receivers: str, until: float) -> None:
        """Delays the messages from ``sender`` to these peers, so that they arrive just after the time ``until``."""
        for message in self.on_the_way(sender, *receivers):
            self.cluster.delay_message(message, self._time_to(until))

    async def skip_to(self, time: float) -> None:
        """Stops all clocks, and waits until ``time``, when the messages that are held are about to arrive."""
        self.only_clock()
        await self.wait(self._time_to(time))

    async def hops(self, count: int = 1) -> None:
        """Waits until the messages on their way have arrived. With a ``count`` of 2, their answers have too."""
        await self.wait(count * HOP)

    def _time_to(self, time: float) -> float:
        if time <= self.cluster.clock.now:
            # The text names the situation that did not come about.
            raise NotReached("the other steps end before the slow message arrives")
        return float(time - self.cluster.clock.now)
