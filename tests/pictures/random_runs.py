"""Generates runs with random faults, for tests that compare plots with each other and with the DataFrames."""

import random

from groupkit import Cluster, Counter, Rules, textbook

SETUPS = [
    {"machine": Counter},
    {"machine": Counter, "rules": Rules(pre_vote=False)},
    {"node": textbook.Raft},  # It has no pre-vote, and its voters cannot change.
]
FAULTS = ["loss", "slow disk", "kill", "crash", "isolate", "split", "freeze", "replace", "resign"]


class RandomRun:
    """A cluster with clients. Each ``step`` injects a fault or repairs all faults. Create it inside ``run``."""

    def __init__(self, seed):
        self.draw = random.Random(seed)
        setup = SETUPS[seed % len(SETUPS)]
        self.is_builtin = "machine" in setup
        self.cluster = Cluster(self.draw.choice([3, 5]), seed=seed, **setup)
        self.voters = [peer.id for peer in self.cluster]
        self._faults = self.draw.sample(FAULTS, len(FAULTS))  # Each kind is tried once before any repeats.
        self._is_broken = False
        for _ in range(self.draw.choice([1, 1, 2])):
            self.cluster.client(every=0.4, command=None if self.is_builtin else "x")

    async def step(self):
        """Inject a fault or recover. Return the number of seconds for which the run should continue."""
        if self._is_broken and self.draw.random() < 0.7:
            self.cluster.recover()
            self._is_broken = False
        else:
            self._faults.append(self._faults.pop(0))
            await self._cause(self._faults[-1])
            self._is_broken = True
        return self.draw.choice([0.5, 3, 5, 8])

    async def _cause(self, fault):
        cluster, draw = self.cluster, self.draw
        leader = cluster.leader()
        peer = draw.choice([leader or self.voters[0], draw.choice(self.voters)])
        can_change_voters = self.is_builtin and leader in self.voters and not self._is_broken
        match fault:
            case "loss":
                cluster.set_loss(draw.choice([0.5, 0.9]))
            case "slow disk":
                cluster.slow_disk(peer, 3)
            case "kill":
                cluster.kill(peer)
            case "crash":
                cluster.kill(peer)
                cluster.restart(peer)
            case "isolate":
                cluster.isolate(peer)
            case "split":
                cluster.partition(draw.sample(self.voters, len(self.voters) // 2))
            case "freeze" if cluster[peer].alive:
                cluster.freeze(peer)
            case "replace" if can_change_voters:
                dead = draw.choice([name for name in self.voters if name != leader])
                cluster.kill(dead)
                await cluster.clock.advance(3)
                await self._change_voters(leader, add=[cluster.add_peer().id], remove=[dead])
            case "resign" if can_change_voters and len(self.voters) > 3:
                await self._change_voters(leader, add=[], remove=[leader])

    async def _change_voters(self, leader, add, remove):
        await self.cluster[leader].group.change_voters(add=add, remove=remove)
        self.voters = [name for name in self.voters if name not in remove] + add
