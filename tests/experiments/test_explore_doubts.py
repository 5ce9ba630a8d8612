"""A verdict that rests on something that was not tried says so."""

import random

import pytest

from groupkit import Node, Stepping, explore


class Asks(Node):
    done = False

    def on_start(self):
        self.broadcast("ask")

    def on_ask(self, sender):
        self.done = True


def test_the_module_random_is_not_searched():
    def draw():  # in a handler itself, the class would be refused
        return random.random()

    class Draws(Asks):
        def on_ask(self, sender):
            self.done = draw() < 0

    with pytest.warns(RuntimeWarning) as caught:
        explore(Draws, invariants=[lambda nodes: not any(node.done for node in nodes)])
    assert any("the module random was used" in str(one.message) for one in caught)


def test_a_goal_that_names_a_peer_that_is_down():
    with pytest.warns(RuntimeWarning, match="counted as reached"):
        explore(Asks, peers=2, down=1, settled=lambda nodes: all([nodes["a"].done, nodes["b"].done]))


def test_a_goal_that_samples_do_not_reach():
    class Rare(Asks):
        def on_ask(self, sender):
            self.done = 0.4 < self.random.random() < 0.4001

    assert "only samples of random()" in Stepping(Rare, peers=2, settled=lambda nodes: nodes["a"].done).violation
