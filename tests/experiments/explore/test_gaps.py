"""Tests that ``explore`` gives up if its verdict depends on something that it has not tried.

Examples are sampled random numbers, peers that are down, and timers that are faster than messages. Each protocol is
written to depend on one of these, or not to.
"""

import random
import secrets
import time
from uuid import uuid4

import pytest

from groupkit import Cluster, Node, Stepping, check, explore, run
from tests.helpers import unwrapped
from tests.verdicts import assert_no_verdict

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

    checks = [lambda nodes: not any(node.done for node in nodes)]
    for seed in range(8):  # The module's state may compare as smaller or as larger afterwards.
        random.seed(seed)
        result = explore(Draws, invariants=checks)
        assert_no_verdict(result, "the module random was used")
    assert_no_verdict(explore(start=result), "the module random was used")


@pytest.mark.parametrize("handler", ["__init__", "on_ask"])
@pytest.mark.parametrize(
    ("source", "text"),
    [
        (lambda: uuid4().int, r"os\.urandom"),
        (lambda: secrets.randbits(64), r"os\.urandom"),
        (lambda: random.Random().random(), "random numbers without a seed"),
        (lambda: time.time(), r"time\.time"),
    ],
)
def test_explore_gives_up_if_a_node_decides_by_real_randomness_or_the_real_clock(source, text, handler):
    def decide(self, *sender):
        self.done = source() == 0

    node = type("Decides", (Asks,), {handler: decide})
    assert_no_verdict(explore(node, 2, invariants=[lambda nodes: not nodes[0].done or handler == "__init__"]), text)


def test_explore_notices_uuid4_in_a_search_that_is_too_large_to_watch_every_event():
    class Counts(Node):
        count = 0

        def on_start(self):
            self.count += 1 + (self.count > 1100 and uuid4().int == 0)
            self.after(1, self.on_start)

    assert explore(Counts, 1, timers=1050)
    assert_no_verdict(explore(Counts, 1, timers=1200), r"Counts.on_start in .* uses os\.urandom")


@pytest.mark.parametrize(("answered", "text"), [("", "no request"), ("put", "no 'get' request"), ("put get", "")])
def test_explore_gives_up_if_linearizable_sees_no_response_to_some_kind_of_request(answered, text):
    class Store(Node):
        value = None

        def on_client_request(self, request, call):
            if call[0] in answered:
                self.value = call[2] if call[0] == "put" else self.value
                self.answer(request, self.value)

    requests = [("a", ("put", "x", 1)), ("a", ("get", "x"))]
    result = explore(Store, 1, requests=requests, invariants=[check.Linearizable(check.KeyValueModel)])
    if text:
        assert_no_verdict(result, f"{text} was answered")
    else:
        assert result


def test_report_states_each_gap_once():
    result = explore(SetsTwice, 2, settled=lambda nodes: True)
    assert unwrapped(result).count("no timer expired") == result._repr_html_().count("no timer expired") == 1


def test_explore_gives_up_if_the_goal_looks_up_a_peer_that_is_down():
    assert_no_verdict(
        explore(Asks, peers=2, down=1, settled=lambda nodes: all([nodes["a"].done, nodes["b"].done])),
        "counted as reached",
    )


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
    ("node", "more", "is_gap"),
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
def test_explore_gives_up_if_a_sampled_number_decides_more_than_a_timeout(node, more, is_gap):
    result = explore(node, 2, timers=1, **more)
    if is_gap:
        assert_no_verdict(result, "only samples.*at most 12 possible results")
    else:
        assert result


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
    assert_no_verdict(in_stages((1, 1, 2, 3), [2]), "within the steps of start, NeverTwice does not hold")


@pytest.mark.parametrize("seconds", [0.005, 0.02, 0.05])
def test_explore_gives_up_on_a_reachable_goal_if_a_live_cluster_does_not_reach_it(seconds):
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

    result = explore(Impatient, peers=2, settled=lambda nodes: nodes["a"].done, timers=1)
    if run(live):
        assert result
    else:
        assert_no_verdict(result, "faster than a timer")
