"""Tests that ``explore`` warns if its verdict depends on something that it has not tried.

Examples are sampled random numbers, peers that are down, and timers that are faster than messages. Each protocol is
written to depend on one of these, or not to.
"""

import random
from contextlib import nullcontext

import pytest

from groupkit import Cluster, Node, Stepping, explore, run

pytestmark = pytest.mark.further


class Asks(Node):
    done = False

    def on_start(self):
        self.broadcast("ask")

    def on_ask(self, sender):
        self.done = True


def test_explore_warns_if_a_handler_uses_the_random_module():
    def draw():  # a class that called this directly in a handler would be rejected
        return random.random()

    class Draws(Asks):
        def on_ask(self, sender):
            self.done = draw() < 0

    with pytest.warns(RuntimeWarning) as caught:
        explore(Draws, invariants=[lambda nodes: not any(node.done for node in nodes)])
    assert any("the module random was used" in str(one.message) for one in caught)


def test_explore_warns_if_the_goal_looks_up_a_peer_that_is_down():
    with pytest.warns(RuntimeWarning, match="counted as reached"):
        explore(Asks, peers=2, down=1, settled=lambda nodes: all([nodes["a"].done, nodes["b"].done]))


def test_manual_stepping_mentions_sampling_if_sampled_random_numbers_miss_the_goal():
    class Rare(Asks):
        def on_ask(self, sender):
            self.done = 0.4 < self.random.random() < 0.4001

    assert "only samples of random()" in Stepping(Rare, peers=2, settled=lambda nodes: nodes["a"].done).violation


class Waits(Node):
    done = False

    def tick(self):
        self.done = True


class SetsTwice(Waits):
    def on_start(self):
        for _ in range(2):
            self.after(self.random.uniform(1, 2), self.tick)


class DrawsOnce(Waits):
    def __init__(self):
        self.timeout = self.random.uniform(1, 2)

    def on_client_request(self, request, value):
        self.after(2 * self.timeout, self.tick)


class Keeps(Waits):
    def on_start(self):
        self.timeout = self.random.uniform(1, 2)
        self.after(self.seconds(), self.tick)

    def seconds(self):
        return self.timeout


class DecidesLater(Keeps):
    def tick(self):
        self.done = self.seconds() > 1.5


class DecidesInBetween(Waits):
    def on_start(self):
        seconds = self.random.uniform(1, 2)
        self.done = 1.4 < seconds < 1.6
        self.after(seconds, self.tick)


class DrawsBesides(Waits):
    def on_start(self):
        self.after(self.random.random(), self.tick)
        self.done = 0.4 < self.random.random() < 0.4001


@pytest.mark.parametrize(
    ("node", "more", "warns"),
    [
        (SetsTwice, {}, False),
        (DrawsOnce, {"requests": {"a": 1}}, False),
        (DrawsOnce, {"requests": {"a": 1}, "ignore": "timeout"}, False),
        (Keeps, {}, False),
        (Keeps, {"invariants": [lambda nodes: all(node.timeout < 1.5 for node in nodes)]}, True),
        (DecidesLater, {}, True),
        (DecidesInBetween, {}, True),
        (DrawsBesides, {}, True),
    ],
)
def test_explore_warns_if_a_sampled_number_decides_more_than_a_timeout(node, more, warns):
    with pytest.warns(RuntimeWarning, match="only samples.*at most 12 possible results") if warns else nullcontext():
        assert explore(node, 2, timers=1, **more)


class Shows(Node):
    def __init__(self, values):
        self.values, self.place = values, 0

    def on_start(self):
        self.after(1, self.tick)

    def tick(self):
        self.place += 1
        self.on_start()


class NeverTwice:
    def __init__(self):
        self.seen = {}

    def __call__(self, nodes):
        (node,) = nodes
        return self.seen.setdefault(node.values[node.place], node.place) == node.place


def in_stages(values, stages):
    result, given = None, {"node": lambda: Shows(values), "peers": 1}
    for end in stages:
        result = explore(**given, start=result, timers=9, invariants=[lambda nodes, end=end: nodes[0].place < end])
    return explore(start=result, timers=len(values) - 1 - stages[-1], invariants=[NeverTwice()])


@pytest.mark.slow
def test_stateful_invariants_keep_their_state_across_chained_explore_searches():
    for seed in range(30):
        draw = random.Random(seed)
        values = (*draw.sample(range(9), 4), *draw.choices(range(9), k=2))
        twice = next((place for place, value in enumerate(values) if value in values[:place]), 0)
        result = in_stages(values, sorted(draw.sample(range(1, 5), 2)))
        assert (result.verdict, len(result.steps)) == ("broken" if twice else "holds", twice), seed
    with pytest.warns(RuntimeWarning, match="within the steps of start, NeverTwice does not hold"):
        in_stages((1, 1, 2, 3), [2])


@pytest.mark.parametrize("seconds", [0.005, 0.02, 0.05])
def test_explore_warns_about_a_reachable_goal_if_a_live_cluster_does_not_reach_it(seconds):
    class Impatient(Node):
        number, done = 0, False

        def on_start(self):
            self.number = (self.number + 1) % 50
            self.broadcast("ask", number=self.number)
            self.after(seconds, self.on_start)

        def on_ask(self, sender, number):
            self.send(sender, "reply", number=number)

        def on_reply(self, sender, number):
            if number == self.number:
                self.done = True
                self.cancel(self.on_start)

    async def live():
        cluster = Cluster(2, node=Impatient)
        await cluster.clock.advance(2)
        return cluster["a"].node.done

    with nullcontext() if run(live) else pytest.warns(RuntimeWarning, match="faster than a timer"):
        assert explore(Impatient, peers=2, settled=lambda nodes: nodes["a"].done, timers=1)
