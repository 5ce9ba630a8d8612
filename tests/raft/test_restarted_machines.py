"""Tests how a state machine is recreated after a restart, and the text of a "Machines Equal" violation.

The machines have aliased attributes, or come from factories that count their calls. The expected states follow from the
commands that the tests send.
"""

from collections import defaultdict
from functools import partial

import numpy as np
import pytest

from groupkit import Cluster, Counter, MachineWarning, StateMachine, Timeline, run


class Hall(StateMachine):
    """Has attributes that share memory with each other. A deep copy would separate them."""

    def __init__(self, seats=4):
        self.hall = np.zeros((2, seats), dtype=int)
        self.row = self.hall[0]
        self.memory = bytearray(seats)
        self.view = np.frombuffer(self.memory, dtype="uint8")
        self.book = self.take

    def take(self, seat):
        self.row[seat] = self.view[seat] = 1

    def apply(self, seat, ctx):
        self.book(seat)

    def query(self, query):
        return int(self.hall.sum()), sum(self.memory)


async def restart_all(cluster, commands):
    for peer, command in zip("abcabc", commands):
        await cluster[peer].group.execute(command)
        cluster.kill(peer)
        cluster.restart(peer)
        await cluster.clock.advance(10)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("machine", [Hall, partial(Hall, 5), lambda: Hall(6)])
def test_state_machine_attributes_that_share_an_object_still_share_it_after_a_restart(machine):
    async def main():
        async with Cluster(3, machine=machine, seed=1) as cluster:
            await restart_all(cluster, range(4))
            assert [(await peer.group.query(None)).result for peer in cluster] == [(4, 4)] * 3
            assert not cluster.violations

    run(main)


MISSING = object()
TIES = {  # Each function takes a machine and its list, and returns a function that appends to the list.
    "closure": lambda machine, items: lambda item: items.append(item),
    "default": lambda machine, items: lambda item, into=items: into.append(item),
    "partial of a method": lambda machine, items: partial(items.append),
    "method of the list": lambda machine, items: items.append,
    "partial of the list": lambda machine, items: partial(list.append, items),
    "closure of the machine": lambda machine, items: lambda item: machine.items.append(item),
}


class Tied(StateMachine):
    def __init__(self, tie):
        self.items, self.marks = [], {"none": MISSING}
        self.add = TIES[tie](self, self.items)

    def apply(self, item, ctx):
        self.add(item)

    def query(self, query):
        return list(self.items), self.marks["none"] is MISSING

    def snapshot(self):
        return list(self.items)

    def restore(self, data):
        self.items[:] = data


@pytest.mark.further(main=2)
@pytest.mark.parametrize("tie", TIES)
def test_restart_calls_the_state_machine_factory_again_only_if_a_copy_would_break_shared_references(tie):
    made = []

    async def main():
        async with Cluster(3, machine=lambda: made.append(Tied(tie)) or made[-1], seed=1) as cluster:
            await restart_all(cluster, range(4))
            assert [(await peer.group.query(None)).result for peer in cluster] == [([0, 1, 2, 3], True)] * 3

    run(main)
    assert len(made) == (7 if tie in ("closure", "default", "partial of a method") else 3)


def test_restart_warns_if_copying_a_state_machine_breaks_shared_references_and_its_factory_is_empty():
    async def main():
        await restart_all(Cluster(3, machine=[Hall() for _ in range(3)].pop, seed=1), [0])

    with pytest.warns(MachineWarning, match="attributes of its Hall, and copying breaks the references"):
        run(main)


def test_restart_does_not_consume_a_state_machine_from_a_factory_with_a_limited_pool():
    pool = [Counter() for _ in range(4)]

    async def main():
        async with Cluster(3, machine=pool.pop, seed=1) as cluster:
            await restart_all(cluster, [Counter.Increment()] * 4)
            cluster.add_peer()

    run(main)
    assert not pool


class Named(Counter):
    def __init__(self, name=""):
        self.value, self.name = 0, name

    def snapshot(self):
        return self.value

    def restore(self, data):
        self.value = data


@pytest.mark.parametrize("count", [3, 30])
def test_each_peer_keeps_its_own_state_machine_after_a_restart_if_the_factory_returns_different_ones(count):
    async def main():
        machines = [Named(str(number)) for number in range(count)]
        async with Cluster(3, machine=partial(next, iter(machines)), seed=1) as cluster:
            await restart_all(cluster, [Counter.Increment()] * 4)
            assert [peer.node.machine.name for peer in cluster] == ["0", "1", "2"]
            assert [machine.value for machine in machines[:3]] == [4, 4, 4]

    run(main)


def test_state_machine_instances_returned_by_a_factory_are_still_updated_after_restarts():
    made = []

    async def main():
        async with Cluster(3, machine=lambda: made.append(Counter()) or made[-1], seed=1) as cluster:
            await restart_all(cluster, [Counter.Increment()] * 5)

    run(main)
    assert [machine.value for machine in made] == [5] * 3


class Stock(StateMachine):
    def __init__(self):
        self.shop, self.counts = "corner", defaultdict(int)

    def apply(self, item, ctx):
        self.counts[item] += 1

    def query(self, item):
        return self.counts[item]


@pytest.mark.parametrize(
    ("items", "said"),
    [
        (1, ["Stock.counts is {'item 0': 1, ", "'pear': 0", "} on b"]),
        (20, ["Stock.counts['pear'] is", "0 on b", "missing on "]),
    ],
)
def test_state_machine_divergence_report_shows_the_attribute_both_values_and_a_hint_about_queries(
    items, said, tmp_path
):
    async def main():
        async with Cluster(3, machine=Stock, seed=1, strict=False) as cluster:
            await cluster["a"].group.execute_many([f"item {number}" for number in range(items)])
            await cluster["b"].group.query("pear")
            for _ in range(16):  # larger machines are compared less often
                await cluster["a"].group.execute("fig")
            await cluster.when().converged()
            cluster.timeline.save(tmp_path / "run")
            return cluster.violations

    (violation,) = run(main)
    assert all(part in violation.text for part in [*said, "A query or an invariant may have changed it"]), (
        violation.text
    )
    assert Timeline.load(tmp_path / "run").violations[0].text == violation.text
