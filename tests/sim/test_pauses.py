"""Tests ``_pause`` and ``_resume``, on which a new fault that pauses a peer is built, under verbs of its own."""

from random import Random

import pytest

from groupkit import Cluster, Node
from groupkit.cluster.network import run_of
from groupkit.sim.faults import _pause, _resume, kill, restart
from tests.helpers import virtual
from tests.seeds import seeds


class Listens(Node):
    """Peer a sends b a number every 0.1 s. Each peer notes the numbers that it receives, and whether it has rung."""

    def __init__(self):
        self.numbers, self.has_rung = [], False

    def on_start(self):
        self.after(0.25, self.ring)
        if self.id == "a":
            self.count(0)

    def count(self, number):
        self.send("b", "number", number=number)
        self.after(0.1, self.count, number + 1)

    def on_number(self, sender, number):
        self.numbers.append(number)

    def ring(self):
        self.has_rung = True


@virtual
async def test_paused_peer_handles_its_messages_in_order_and_its_timers_only_after_it_is_resumed():
    cluster = Cluster(2, node=Listens, latency=0.01)
    world, a, b = run_of(cluster).world, cluster["a"], cluster["b"]
    await cluster.clock.advance(0.15)

    _pause(world, "gc_pause", "b")
    await cluster.clock.advance(0.3)
    assert (b.node.numbers, b.node.has_rung, a.node.has_rung) == ([0, 1], False, True)

    _resume(world, "end_gc", "b")
    await cluster.clock.advance(0.001)
    assert (b.node.numbers, b.node.has_rung) == ([0, 1, 2, 3, 4], True)

    _pause(world, "gc_pause", "b")  # The events of the first pause must not be delivered again.
    _resume(world, "end_gc", "b")
    await cluster.clock.advance(0.1)
    assert b.node.numbers == [0, 1, 2, 3, 4, 5]


@pytest.mark.parametrize("seed", seeds(3))
@virtual
async def test_pause_and_resume_are_recorded_under_their_own_verbs_and_only_if_they_have_an_effect(seed):
    world = run_of(Cluster(2, node=Listens)).world
    actions = {
        "gc_pause": lambda peer: _pause(world, "gc_pause", peer),
        "end_gc": lambda peer: _resume(world, "end_gc", peer),
        "kill": lambda peer: kill(world, peer),
        "restart": lambda peer: restart(world, peer),
    }
    transitions = {
        ("running", "gc_pause"): "paused",
        ("paused", "end_gc"): "running",
        ("running", "kill"): "down",
        ("paused", "kill"): "down",
        ("down", "restart"): "running",
    }
    random, states, expected = Random(seed), {"a": "running", "b": "running"}, []
    for _ in range(60):
        verb, peer = random.choice(list(actions)), random.choice("ab")
        actions[verb](peer)
        if (states[peer], verb) in transitions:
            states[peer] = transitions[states[peer], verb]
            expected.append((0, "fault", peer, verb, ()))
        assert world.processes[peer].frozen == (states[peer] == "paused")
    assert world.history == expected
