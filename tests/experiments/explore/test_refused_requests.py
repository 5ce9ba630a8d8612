"""Tests that ``explore`` omits the same refused requests from its history as a live cluster does."""

from random import Random

import pytest

from groupkit import Node, explore
from groupkit.check import Linearizable
from groupkit.cluster.network import nodes_of
from groupkit.experiments.explore.live_run import run_live
from groupkit.experiments.explore.models.model import Limits
from groupkit.experiments.explore.models.nodes import NodeModel
from groupkit.experiments.explore.space import Space, allowed

pytestmark = pytest.mark.further


class Server(Node):
    """Each request lists what each server does with it: first on arrival, and then each time that a timer expires."""

    def on_client_request(self, request, value):
        self.work(request, value[self.id])

    def work(self, request, steps):
        match steps[0]:
            case "answer":
                self.answer(request, "done")
            case "refuse":
                self.refuse(request, "no")
            case "forward":
                self.forward(request, "b" if self.id == "a" else "a")
        if steps[1:]:
            self.after(1, self.work, request, steps[1:])


def drawn_request(random, most_steps):
    steps = ["answer", "refuse", "refuse", "forward", "keep"]
    return {server: tuple(random.choices(steps, k=random.randint(1, most_steps))) for server in "ab"}


@pytest.mark.slow(ci=8)
@pytest.mark.parametrize("seed", range(25))
def test_history_in_explore_matches_a_live_cluster_with_refused_and_forwarded_requests(seed):
    random = Random(seed)
    asked = {key: drawn_request(random, 3) for key in range(2)}
    tries = [(random.choice("ab"), random.randrange(2)) for _ in range(4)]

    class Client(Node):
        def on_start(self):
            self.tries = list(tries)
            self.ask()
            self.ask()

        def ask(self):
            if self.tries:
                server, key = self.tries.pop()
                self.send_request(server, asked[key], key=key)

        def on_refusal(self, sender, key, reason):
            self.ask()

    model = NodeModel({"a": Server, "b": Server, "ann": Client}, None, ())
    space = Space(model, False, True)
    limits = Limits([], {"a": drawn_request(random, 1)}, 1, 0, 6)
    ((actions, state),) = space.beginnings(allowed(model, limits))
    while len(actions) < 20 and (found := list(space.next(state))):
        action, state = random.choice(found)
        actions.append(action)
        histories = model.operations(space.past(state).history), nodes_of(run_live(model, actions, [])).history()
        searched, live = [sorted(repr((one.client, one.input, one.output)) for one in calls) for calls in histories]
        assert searched == live


def test_request_refused_by_one_server_and_accepted_by_another_is_linearizable():
    class Seller(Node):
        sold = 0

        def on_client_request(self, request, value):
            if self.id == "b":
                return self.refuse(request, "ask a")
            self.sold += 1
            self.answer(request, self.sold)

    class Buyer(Node):
        def on_start(self):
            for seller in "ab":
                self.send_request(seller, "buy", key=1)

    class Tickets:
        init = 0

        def step(self, sold, call, answer):
            return answer == sold + 1, sold + 1

    peers = {"a": Seller, "b": Seller, "ann": Buyer, "bob": Buyer}
    assert explore(peers=peers, invariants=[Linearizable(Tickets)], progress=False).verdict == "holds"
