"""Tests that an object shared by the machines of several peers is treated as external, and survives restarts.

A restart must not replace such an object with a copy. The tests count the writes that reach the original.
"""

from collections import namedtuple
from dataclasses import dataclass
from random import Random
from types import SimpleNamespace

import pytest

from groupkit import Cluster, ConsensusConfig, StateMachine, run


class Audit:
    def __init__(self):
        self.lines = []

    def write(self, line):
        self.lines.append(line)

    def __eq__(self, other):
        return self is other

    def __getstate__(self):
        return {"lines": []}  # so that machines are equal, whatever has been written


@dataclass(frozen=True, slots=True)
class Slotted:
    audit: Audit


Named = namedtuple("Named", "audit")
PLACES = [  # Pairs of functions: one stores the audit in a machine, and the other retrieves its write method.
    (lambda audit: audit, lambda held: held.write),
    (lambda audit: audit.write, lambda held: held),
    (lambda audit: {"sinks": [audit]}, lambda held: held["sinks"][0].write),
    (lambda audit: SimpleNamespace(pair=(1, audit)), lambda held: held.pair[1].write),
    (Slotted, lambda held: held.audit.write),
    (Named, lambda held: held.audit.write),
]
NO_ITEMS = []


class Audited(StateMachine):
    def __init__(self, audit, place):
        self.held, self.place, self.items = PLACES[place][0](audit), place, NO_ITEMS

    def apply(self, command, ctx):
        self.items = [*self.items, command]  # the shared first value is replaced, never changed
        PLACES[self.place][1](self.held)(command)


class WithSnapshot(Audited):
    def snapshot(self):
        return self.items

    def restore(self, data):
        self.items = data


@pytest.mark.slow(main=12)
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("kind", [Audited, WithSnapshot])
@pytest.mark.parametrize("place", range(len(PLACES)))
def test_object_shared_by_all_state_machines_is_not_replaced_by_a_copy_at_a_restart(kind, place, seed):
    async def main(random):
        audit = Audit()
        pool = [kind(audit, place) for _ in range(3)]
        make = random.choice([pool.pop, lambda: kind(audit, place)])
        cluster = Cluster(3, machine=make, config=ConsensusConfig(snapshot_every=random.choice([None, 2])))
        for number in range(4):
            cluster.kill(down := random.choice("abc"))
            await cluster.clock.advance(6)
            await cluster[cluster.leader()].group.execute(number)
            cluster.restart(down)
            await cluster.when().converged()
        await cluster["a"].group.execute("last")
        await cluster.when().converged()
        assert audit.lines.count("last") == 3 and not cluster.violations
        assert [peer.node.machine.items for peer in cluster] == 3 * [[0, 1, 2, 3, "last"]]

    run(main, Random(seed), seed=seed)


class Collects(StateMachine):
    def __init__(self):
        self.items = []

    def apply(self, command, ctx):
        self.items.append(command)


@pytest.mark.parametrize("snapshot_every", [None, 2])
def test_state_machine_data_that_is_not_shared_with_other_peers_is_reset_at_a_restart(snapshot_every):
    async def main():
        pool = [Collects() for _ in range(3)]
        cluster = Cluster(3, machine=pool.pop, config=ConsensusConfig(snapshot_every=snapshot_every))
        for number, name in enumerate("abcab"):
            await cluster["a"].group.execute(number)
            await cluster.when().converged()
            cluster.kill(name)
            cluster.restart(name)
            await cluster.when().converged()
            assert [peer.node.machine.items for peer in cluster] == 3 * [list(range(number + 1))]

    run(main, seed=1)
