"""Tests that an invariant stops receiving the earlier states of writing peers after they cause a false alarm."""

from groupkit import Cluster, Node
from tests.helpers import virtual


class Ring(Node):
    durable = ("tokens",)

    def __init__(self):
        self.tokens = 0

    def on_client_request(self, request, value):
        self.tokens -= 1
        self.send("b", "token")
        self.answer(request)

    def on_token(self, sender):
        self.tokens += 1


@virtual
async def test_invariant_that_fails_on_outdated_state_during_a_disk_write_does_so_once_and_is_not_reported():
    alarms = []

    def no_token_is_lost(nodes, messages):
        total = nodes["a"].tokens + nodes["b"].tokens + len(messages)
        if total != 0:
            alarms.append(nodes["a"].now)
        return total == 0

    cluster = Cluster(2, node=Ring, seed=1, invariants=[no_token_is_lost])
    cluster.slow_disk("b", 0.1)
    for _ in range(4):
        await cluster["a"].request("pass one")
        await cluster.clock.advance(1)
    assert not cluster.violations and len(set(alarms)) == 1
