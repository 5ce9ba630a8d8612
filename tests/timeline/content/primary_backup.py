"""Two small primary-backup protocols, and settings for short runs."""

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, Node
from tests.timeline.eventful_runs import QUICK


class Pair(Node):
    def __init__(self):
        self.role = "backup"

    def on_start(self):
        self.after(0.1 if self.id == "a" else 1, self.lead)

    def lead(self):
        self.role = "primary"
        self.broadcast("beat")
        self.after(0.3, self.lead)

    def on_beat(self, sender):
        self.after(1, self.lead)


def seeds(count, main=(0,)):
    return pytest.mark.parametrize(
        "seed", [seed if seed in main else pytest.param(seed, marks=pytest.mark.long) for seed in range(count)]
    )


def quick(peers=3, seed=1, **options):
    return Cluster(peers, machine=Counter, config=ConsensusConfig(**QUICK), seed=seed, **options)


class Replica(Node):
    """A backup takes over when it has not heard of a primary for a second. Of two that meet, the later name yields."""

    def __init__(self):
        self.role = "primary" if self.id == self.peers[0] else "backup"

    def on_start(self):
        self.beat() if self.role == "primary" else self.wait()

    def wait(self):
        self.after(1.0 + self.peers.index(self.id) / 4, self.beat)

    def beat(self):
        self.role = "primary"
        self.broadcast("alive")
        self.after(0.125, self.beat)

    def on_alive(self, sender):
        if self.role == "backup" or sender < self.id:
            self.role = "backup"
            self.wait()
