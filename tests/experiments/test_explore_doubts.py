"""A verdict that rests on something that was not tried says so."""

import random
from random import Random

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


@pytest.mark.parametrize("seed", range(8))
def test_a_search_in_stages_remembers_what_one_search_does(seed):
    values = Random(seed).choices(range(4), k=3)

    class Keeps(Node):
        value = None

        def on_client_request(self, request, value):
            self.value = value

    class NeverBack:
        def __init__(self):
            self.seen = []

        def __call__(self, nodes):
            if self.seen[-1:] != [nodes[0].value]:
                self.seen.append(nodes[0].value)
            return len(self.seen) == len(set(self.seen))

    one = explore(Keeps, 1, requests={"a": values[0]}, invariants=[lambda nodes: nodes[0].value is None])
    two = explore(start=one, requests={"a": "other"}, invariants=[lambda nodes: nodes[0].value != "other"])
    for last in values:
        assert bool(explore(start=two, requests={"a": last}, invariants=[NeverBack()])) is (last != values[0])


@pytest.mark.parametrize("use", ["timeout", "value", "rare"])
def test_a_sampled_draw_warns_unless_it_is_only_a_timeout(use, recwarn):
    class Draws(Node):
        value = 0

        def on_client_request(self, request, value):
            drawn = self.random.randrange(1, 1000)
            if use == "timeout":
                self.after(drawn, self.on_start)
            elif use == "value" or drawn == 417:
                self.value = drawn

    assert explore(Draws, 1, requests={"a": 1}, timers=1, invariants=[lambda nodes: nodes[0].value != 417])
    assert ["only samples of randrange()" in str(one.message) for one in recwarn] == [True] * (use != "timeout")
