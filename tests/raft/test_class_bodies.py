"""Tests that a state machine is refused if its peers would share a mutable container from its class body."""

from collections import defaultdict, deque
from types import MappingProxyType

import numpy as np
import pytest

from groupkit import Cluster, Counter, StateMachine
from tests.helpers import virtual

EMPTY = [{}, [], set(), deque(), defaultdict(int), bytearray()]
FILLED = [{"ann": 0}, [0], {0}, deque([0]), np.zeros(3), ("seats", [])]


def machine(**members):
    base = type("Base", (StateMachine,), {"apply": lambda self, command, ctx: None, **members})
    return type("Bank", (base,), {})


@pytest.mark.parametrize("value", EMPTY, ids=repr)
@pytest.mark.parametrize("name", ["balances", "BALANCES"])
def test_empty_container_is_refused_even_if_its_name_is_in_capitals(name, value):
    with pytest.raises(TypeError, match=rf"^Base.{name} is a {type(value).__name__} .* set self.{name} in __init__$"):
        Cluster(3, machine=machine(**{name: value}))


@pytest.mark.parametrize("value", FILLED, ids=repr)
@virtual
async def test_filled_container_is_accepted_only_as_a_constant(value):
    with pytest.raises(TypeError, match=r"set self\.prices in __init__, or name it PRICES if it never changes$"):
        Cluster(3, machine=machine(prices=value))
    assert Cluster(3, machine=machine(PRICES=value))["a"].node.machine.PRICES is value


@virtual
async def test_container_that_init_replaces_and_immutable_values_and_settings_are_accepted():
    class Tally(Counter):
        shows = ["seen"]
        seen = []
        limits, rates = (1, (2, 3)), MappingProxyType({"tea": 3})

        def __init__(self):
            super().__init__()
            self.seen = []

        def apply(self, command, ctx):
            self.seen.append(command)

    cluster = Cluster(3, machine=Tally)
    await cluster["a"].group.execute(5)
    await cluster.clock.advance(1)
    assert [peer.node.machine.seen for peer in cluster] == [[5]] * 3
