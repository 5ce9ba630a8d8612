"""``explore`` gives up if handlers changed only copies of an object that other code reads directly."""

from functools import partial
from types import SimpleNamespace

import pytest

from groupkit import Node, explore
from tests.helpers import unwrapped

pytestmark = pytest.mark.further


class Seller(Node):
    def __init__(self, ledger, writes=True):
        self.ledger, self.writes, self.count = ledger, writes, 0

    def on_client_request(self, request, buyer):
        self.count += 1
        if self.writes:
            self.ledger.buyers.append(buyer)


class ReadsLedger:
    def __init__(self, ledger):
        self.ledger = ledger

    def __call__(self, nodes):
        return len(self.ledger.buyers) <= 2


@pytest.mark.parametrize("writes", [True, False])
@pytest.mark.parametrize("reader", ["closure", "object", "goal", "restart", "nodes"])
def test_explore_gives_up_for_a_changed_argument_only_if_the_original_can_be_read(reader, writes):
    ledger = SimpleNamespace(buyers=[])
    options = {
        "closure": {"invariants": [lambda nodes: len(ledger.buyers) <= 2]},
        "object": {"invariants": [ReadsLedger(ledger)]},
        "goal": {"settled": lambda nodes: len(ledger.buyers) <= 2},
        "restart": {"crashes": 1},
        "nodes": {"invariants": [lambda nodes: len(nodes["a"].ledger.buyers) <= 2]},
    }[reader]
    for make in (partial(Seller, ledger, writes), partial(Seller, ledger=ledger, writes=writes)):
        result = explore(peers={"a": make}, requests=[("a", 1), ("a", 2)], **options)
        assert result.verdict == ("gave up" if writes and reader != "nodes" else "holds")
        for text in (unwrapped(result), result._repr_html_()):
            assert text.count("changes to a.ledger did not reach") == (writes and reader != "nodes")
