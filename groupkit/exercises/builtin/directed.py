"""Steps for runs that arrange an exact order of events, whatever timers and messages a solution has."""

from __future__ import annotations

from typing import Final

from groupkit.cluster.network import run_of
from groupkit.exercises.trial import NotReached, Trial
from groupkit.sim.links import InFlight, in_flight

HOP: Final = 0.016  # seconds after which a message has arrived


class Directed(Trial):
    """Lets one peer act at a time, and makes single messages slow."""

    may_miss = True  # a correct protocol can rule a situation out, as pre-vote does

    def only_clock(self, *peers: str) -> None:
        """Only timers of these peers run out."""
        self.stop_clocks(*[peer for peer in self.cluster if peer.id not in peers])
        self.start_clocks(*peers)

    def on_the_way(self, sender: str, *receivers: str) -> list[InFlight]:
        """The messages to these peers (default: all others) that are about to arrive."""
        world = run_of(self.cluster).world
        return [
            one
            for one in in_flight(world)
            if one.src == sender != one.dst
            and (not receivers or one.dst in receivers)
            and one.arrival < world.now + HOP
        ]

    async def sends(self, sender: str, *receivers: str) -> None:
        """Wait until a message is on its way."""
        situation = f"{sender} sends a message to {' or '.join(receivers) or 'another peer'}"
        await self.reach(situation, lambda nodes: bool(self.on_the_way(sender, *receivers)))

    def lose(self, sender: str, *receivers: str) -> None:
        """The messages on their way are lost."""
        for message in self.on_the_way(sender, *receivers):
            self.cluster.drop_message(message)

    def hold(self, sender: str, *receivers: str, until: float) -> None:
        """The messages on their way arrive just after this time."""
        for message in self.on_the_way(sender, *receivers):
            self.cluster.delay_message(message, self._time_to(until))

    async def skip_to(self, time: float) -> None:
        """Stop all clocks, and wait until the messages that are held are about to arrive."""
        self.only_clock()
        await self.wait(self._time_to(time))

    async def hops(self, count: int = 1) -> None:
        """Wait until the messages on their way have arrived; with 2, the answers too."""
        await self.wait(count * HOP)

    def _time_to(self, time: float) -> float:
        if time <= self.cluster.clock.now:
            raise NotReached("the other steps end before the slow message arrives")
        return float(time - self.cluster.clock.now)
