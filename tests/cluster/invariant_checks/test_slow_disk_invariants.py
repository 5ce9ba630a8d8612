"""Tests invariants on slow disks.

A message that waits for a disk write counts as in flight, and ``@stateless`` overrides groupkit's guess about whether
an invariant keeps state.
"""

from contextlib import nullcontext
from random import Random

import pytest

from groupkit import Cluster, Node
from groupkit.invariants import stateless
from tests.helpers import virtual

WATCHED = ["a", "b"]


class Pays(Node):
    durable = ("money",)

    def __init__(self):
        self.money = 100

    def on_client_request(self, request, receiver):
        self.money -= 1
        self.send(receiver, "pay")
        self.answer(request)

    def on_pay(self, sender):
        self.money += 1


@virtual
async def test_a_conservation_invariant_holds_whichever_disks_are_slow():
    def no_money_is_lost(nodes, messages):
        return sum(node.money for node in nodes) + len(messages) == 300

    for seed in range(20):
        random = Random(seed)
        async with Cluster(3, node=Pays, seed=seed, invariants=[no_money_is_lost]) as cluster:
            for peer in random.sample("abc", random.randint(1, 3)):
                cluster.slow_disk(peer, random.choice([0.01, 0.05, 0.2]))
            for _ in range(8):
                payer, receiver = random.sample("abc", 2)
                await cluster[payer].request(receiver)
            await cluster.clock.advance(2)
            assert not cluster.violations, seed


class Helper:
    pass


class Busy(Node):
    """Writes continuously. Its helper object prevents groupkit from showing invariants an earlier state."""

    durable = ("ticks",)

    def __init__(self):
        self.ticks, self.helper = 0, Helper()

    def on_start(self):
        self.after({"a": 0.011, "b": 0.017}[self.id], self.tick)

    def tick(self):
        self.ticks += 1
        self.after(0.001, self.tick)
        self.after(0.002, self.also)

    def also(self):
        self.ticks += 1


def guessed(nodes):
    return sum(10 < node.ticks < 30 for node in nodes if node.id in WATCHED) < 2


@stateless
def declared(nodes):
    return guessed(nodes)


@stateless
class Declared:
    def __call__(self, nodes):
        return guessed(nodes)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("check", [guessed, declared, Declared()])
@virtual
async def test_invariant_declared_stateless_finds_a_violation_while_peers_write_to_disk_continuously(check):
    async with Cluster(2, node=Busy, seed=1, invariants=[check]) as cluster:
        cluster.slow_disk("a", 0.05)
        cluster.slow_disk("b", 0.05)
        with pytest.raises(RuntimeError, match="was not checked") if check is guessed else nullcontext():
            await cluster.clock.advance(2)
        assert bool(cluster.violations) == (check is not guessed)


@pytest.mark.parametrize("wrong", [Declared().__call__, 3, len, lambda nodes: True])
def test_stateless_decorator_refuses_invalid_targets(wrong):
    with pytest.raises(TypeError, match="write @stateless above the definition of a function or a class"):
        stateless(wrong)
