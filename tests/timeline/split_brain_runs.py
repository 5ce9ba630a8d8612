"""Random runs in which several sides of a partition commit, with an independent record of their logs."""

from functools import cache

import pytest

from groupkit import Cluster, ConsensusConfig, Rules, run, textbook
from tests.timeline.eventful_runs import QUICK, quietly
from tests.timeline.lossy_runs import CommitsAlone, Journal, Play


class NeedsTwoCopies(textbook.Raft):
    def can_commit(self, index):
        return sum(self.match[peer] >= index for peer in self.peers) >= 2 and self.term_at(index) == self.term


KINDS = {
    "two copies": (5, {"node": NeedsTwoCopies}),
    "new election": (5, {"node": CommitsAlone}),
    "three leaders": (5, {"node": CommitsAlone}),
    "voters": (3, {"rules": Rules().without("joint_consensus")}),
    "bonded": (5, {"quorum": "bonded"}),
}
CASES = [pytest.param(kind, seed, marks=[pytest.mark.slow] * (seed > 0)) for kind in KINDS for seed in range(12)]


class Split(Play):
    """A run in which several sides commit. ``ledger`` has (time, {peer: (committed index, applied commands)})."""

    async def play(self, kind, early_writes):
        cluster, self.ledger = self.cluster, []
        self.old, rest = await self.roles()
        sides = [[self.old]]
        if kind == "voters":
            sides[0] += [str(cluster.add_peer().id) for _ in range(2)]
            await self.wait(2)
        elif kind in ("two copies", "bonded"):
            sides[0].append(rest.pop())
        cluster.partition(*sides, rest)
        if kind == "voters":
            quietly(cluster[self.old].group.change_voters(add=sides[0][1:]))
        if kind != "bonded":
            await self.writes([self.old], early_writes)
        await self.wait(3)
        await self.commit_on([*sides, rest])
        if kind in ("new election", "three leaders"):
            second = self.leader_of(rest)
            if kind == "three leaders":
                rest.remove(second)
                sides.append([second])
                cluster.partition(*sides, rest)
            else:
                cluster.kill(second)
                cluster.restart(second)
            self.write(self.old)
            await self.wait(2)
            await self.commit_on([*sides, rest])
        self.winners, self.losers, self.healed = rest, sides, cluster.clock.now
        self.during = cluster.timeline.until(self.healed)
        cluster.heal()
        await self.end(rest)

    def leader_of(self, side):
        return next(name for name in side if self.cluster[name].node.role == "leader")

    async def commit_on(self, sides):
        rates = [self.random.randint(1, 3) for _ in sides]
        for _ in range(4):
            await self.writes([self.leader_of(side) for side, rate in zip(sides, rates) for _ in range(rate)], 1)
            await self.wait(0.4)
            self.ledger.append((self.cluster.clock.now, {str(peer.id): self.state_of(peer) for peer in self.cluster}))
            await self.wait(0.01)

    def state_of(self, peer):
        if self.is_node:
            return peer.node.committed, list(peer.node.log[: peer.node.committed])
        return int(peer.group.committed()), list(peer.node.machine.commands)


@cache
def played(kind, seed):
    peers, options = KINDS[kind]
    if "node" not in options:
        config = ConsensusConfig(**QUICK, snapshot_every=6 if seed % 2 else None)
        options = {**options, "machine": Journal, "config": config}

    async def main():
        async with Cluster(peers, seed=seed, strict=False, **options) as cluster:
            split = Split(cluster, seed, "node" in options)
            await split.play(kind, early_writes=[4, 0, 1][seed % 3])
        return split

    return run(main)
