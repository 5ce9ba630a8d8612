"""``peer.node`` copies what belongs to the node, and nothing from outside."""

from types import SimpleNamespace

import pytest

from groupkit import Cluster, Node
from tests.helpers import virtual


class Thing:
    pass


@pytest.mark.parametrize("depth", [1, 2, 5])
@virtual
async def test_an_object_deep_inside_an_outside_one_is_not_copied(depth):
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
