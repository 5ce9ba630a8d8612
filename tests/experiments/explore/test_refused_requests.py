"""A search leaves the same refused requests out of its history as a live cluster."""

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
    """A request says what each server does with it, at once and at each later timer."""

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


@pytest.mark.sampled(8)
@pytest.mark.parametrize("seed", range(25))
def test_after_each_step_the_history_is_that_of_a_live_cluster(seed):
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


def test_a_request_that_one_server_refuses_and_another_takes_may_have_its_effect():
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
