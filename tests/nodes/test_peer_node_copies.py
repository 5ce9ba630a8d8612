"""Tests that ``peer.node`` copies the node's own objects, but not objects that the node shares with outside code."""

from types import SimpleNamespace

import pytest

from groupkit import Cluster, Node
from tests.helpers import virtual


class Thing:
    pass


@pytest.mark.parametrize("depth", [1, 2, 5])
@virtual
async def test_copy_of_a_nodes_state_shares_an_object_that_is_nested_in_a_container_outside_the_node(depth):
    environment = Thing()
    for wrap in ([lambda x: {"key": x}, lambda x: SimpleNamespace(inner=x), lambda x: [x]] * 2)[:depth]:
        environment = wrap(environment)

    class Replica(Node):
        def __init__(self):
            self.own, self.database = Thing(), environment
            while not isinstance(self.database, Thing):
                inner = self.database
                self.database = getattr(inner, "inner", None) or inner["key" if isinstance(inner, dict) else 0]

    async with Cluster(1, node=Replica) as cluster:
        first, second = cluster["a"].node, cluster["a"].node
    assert first.database is second.database and first.own is not second.own
