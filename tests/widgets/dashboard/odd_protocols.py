"""Generates protocols that have any subset of the standard attributes, with values of expected and unexpected types."""

import random
from enum import Enum, StrEnum
from itertools import combinations

from groupkit import Cluster, Node
from tests.widgets.dashboard.wire import Wire

Rank = Enum("Rank", ["FOLLOWER", "LEADER"])
Role = StrEnum("Role", ["FOLLOWER", "LEADER"])

# Each attribute's possible values, as functions of the peer's name and its number of steps. The first is as in Raft.
VALUES = {
    "role": [
        lambda name, step: "leader" if step and name == "a" else "follower",
        lambda name, step: ["candidate", "primary", "<idle>"][step % 3],
        lambda name, step: Rank(1 + step % 2),
        lambda name, step: Role.LEADER if step else Role.FOLLOWER,
        lambda name, step: step or None,
    ],
    "term": [
        lambda name, step: step // 2,
        lambda name, step: (step, name),
        lambda name, step: step or None,
        lambda name, step: 2 - step,
        lambda name, step: step / 2,
    ],
    "leader": [
        lambda name, step: "a" if step else None,
        lambda name, step: name,
        lambda name, step: "nobody" if step else "",
        lambda name, step: name == "a",
    ],
    "log": [
        lambda name, step: [(index // 2, "x") for index in range(step)],
        lambda name, step: [[step, {name: index}] for index in range(step % 3)],
        lambda name, step: [(1, "x"), "text"][:step],
        lambda name, step: dict.fromkeys(range(step)),
        lambda name, step: [(0, None)] * step or None,
    ],
    "committed": [
        lambda name, step: step,
        lambda name, step: 10 * (step % 3),
        lambda name, step: step - 1,
        lambda name, step: step > 1,
        lambda name, step: set(range(step)),
    ],
}
SUBSETS = [subset for size in range(len(VALUES) + 1) for subset in combinations(VALUES, size)]


def odd_protocol(names, seed):
    """Returns a class with these attributes. With seed 0, they have the types of Raft's and are set in ``__init__``."""
    rng = random.Random(f"{names} {seed}")
    values = {name: rng.choice(VALUES[name]) if seed else VALUES[name][0] for name in names}
    set_late = {name for name in names if seed and rng.random() < 0.15}

    class Odd(Node):
        def __init__(self):
            vars(self).update({name: value("", 0) for name, value in values.items() if name not in set_late})

        def on_start(self):
            self.after(0.5, self.take_step, 1)

        def take_step(self, step):
            vars(self).update({name: value(str(self.id), step) for name, value in values.items()})
            self.broadcast("ping")
            self.after(0.5, self.take_step, step + 1)

        def on_ping(self, sender):
            pass

        def on_client_request(self, request, value):
            self.answer(request)

    return Odd


async def updates_of(node, make_widget):
    """Runs ``node`` through a crash. Returns the widget, and its updates: full, delta, and full as after a reload."""
    cluster = Cluster(3, node=node, seed=1)
    widget = make_widget(cluster)
    wire = Wire(widget)
    widget._restart_picture()
    await cluster["b"].request("x")
    await cluster.clock.advance(1.2)
    cluster.kill("a")
    cluster.at(0.5, "restart", "a")
    await cluster.clock.advance(1.5)
    widget._send_delta(widget._writer, cluster)
    widget._restart_picture()
    assert widget._still() is not None
    return widget, wire.sent
