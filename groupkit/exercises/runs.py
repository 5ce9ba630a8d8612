"""What the runs of all exercises have in common: a cluster with invariants, and steps such as a restart."""

from __future__ import annotations

from itertools import permutations
from typing import Any, Final

from groupkit.cluster.cluster import Cluster
from groupkit.cluster.errors import SafetyViolated
from groupkit.cluster.network import Link


class Mistake(Exception):
    """A run has shown that a solution is wrong. The text says what happened."""


MOST: Final = 100_000  # events of one run: three times what a correct solution needs that polls its clock
SLOW: Final = 0.001  # the rate of a clock that stands still, nearly: no timer runs out


class Limit:
    """An invariant that ends runs in which messages or timers multiply."""

    def __init__(self) -> None:
        self.events = 0

    def __call__(self, nodes: Any) -> None:
        self.events += 1
        if self.events > MOST:
            raise Mistake(
                f"the run was stopped after {MOST:,} messages and timers: does a message cause another one without end?"
            )


class Trial:
    """Makes the clusters of one run. Exercises have subclasses with the faults and requests that they need.

    No trial depends on names or fields of messages, so that every correct solution passes, however it is written."""

    def __init__(self, solution: tuple[Any, ...], seed: int, variant: int = 0) -> None:
        self.solution = solution
        self.seed = seed
        self.variant = variant  # decides what clients send, and nothing else
        self.cluster: Any = None  # the latest one: it is shown if the run fails

    def make(self, peers: int = 3, **options: Any) -> Cluster:
        """A cluster whose peers run the solution."""
        return Cluster(peers, node=self.solution[0], **options)

    def invariants(self) -> list[Any]:
        """What must hold all the time, for a new cluster."""
        return []

    def check_answers(self) -> None:
        """``Mistake`` if a client has got a wrong answer."""

    def start(self, peers: int = 3, **options: Any) -> Cluster:
        """The next cluster of this run. Its first violation ends the run."""
        self.check()
        self.cluster = None
        self.limit = Limit()
        options.setdefault("seed", self.seed)
        self.cluster = cluster = self.make(peers, strict=True, invariants=[*self.invariants(), self.limit], **options)
        return cluster

    def check(self) -> None:
        """Raise a violation that the last event has caused (nothing was awaited since), and check the answers."""
        if self.cluster is not None:
            if self.cluster.violations:
                raise SafetyViolated(self.cluster.violations[0])
            self.check_answers()

    async def wait(self, seconds: float) -> None:
        """Let so many virtual seconds pass."""
        await self.cluster.clock.advance(seconds)

    def up(self) -> list[str]:
        """The peers that are up."""
        return [str(peer.id) for peer in self.cluster if peer.alive]

    def links(self) -> list[Link]:
        """All links, in both directions."""
        return [self.cluster.link(a, b) for a, b in permutations(self.cluster, 2)]

    def set_links(self, **probabilities: float) -> None:
        """How probable it is that a message is overtaken (``reorder``), or arrives twice (``duplicate``)."""
        for link in self.links():
            for name, probability in probabilities.items():
                setattr(link, name, probability)

    def stop_clocks(self, *peers: Any) -> None:
        """No timer of these peers runs out. They still answer messages."""
        for peer in peers:
            self.cluster.drift(peer, SLOW)

    def start_clocks(self, *peers: Any) -> None:
        """The clocks of these peers run at the normal rate again."""
        for peer in peers:
            self.cluster.drift(peer, 1.0)

    def crash_and_restart(self, *peers: Any) -> None:
        """These peers crash together, and restart at once."""
        for peer in peers:
            self.cluster.kill(peer)
        for peer in peers:
            self.cluster.restart(peer)
