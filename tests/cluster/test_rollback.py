"""An invariant sees a peer on a slow disk as it was before its write, however the node keeps its state."""

import queue
from collections import Counter, OrderedDict, UserDict, defaultdict, deque
from dataclasses import dataclass
from itertools import product
from operator import attrgetter, itemgetter
from types import SimpleNamespace
from typing import NamedTuple

import numpy as np
import pytest

from groupkit import Cluster, KeyValue, Node
from tests.helpers import virtual


class Plain:
    def __init__(self, inner):
        self.inner, self.child = inner, SimpleNamespace(parent=self)


@dataclass(slots=True)
class Slotted:
    inner: object


@dataclass(frozen=True)
class Frozen:
    inner: object


class Named(NamedTuple):
    inner: object


class Recent(OrderedDict):
    def __init__(self, capacity):
        super().__init__()
        self.capacity = capacity


class Counting(list):
    calls = 0

    def append(self, item):
        super().append(item)
        self.calls += 1


class Summed:
    """Its total is a memo."""

    def __init__(self):
        self.items, self.memo = [], None

    def add(self, item):
        self.items.append(item)
        self.memo = None

    def total(self):
        self.memo = len(self.items) if self.memo is None else self.memo
        return self.memo


def increment(slotted, _):
    slotted.inner += 1


def replace_array(holder, _):
    holder.inner = holder.inner + 1


def add_and_sort(holder, item):
    holder.inner.append(item)
    holder.inner = sorted(holder.inner)


HOLDERS = {  # how to wrap a value, and to get it back
    "dict": (lambda inner: {0: inner}, itemgetter(0)),
    "list": (lambda inner: [inner], itemgetter(0)),
    "deque": (lambda inner: deque([inner]), itemgetter(0)),
    "tuple": (lambda inner: (inner,), itemgetter(0)),
    "named tuple": (Named, attrgetter("inner")),
    "namespace": (lambda inner: SimpleNamespace(inner=inner), attrgetter("inner")),
    "frozen": (Frozen, attrgetter("inner")),
    "slots": (Slotted, attrgetter("inner")),
    "object": (Plain, attrgetter("child.parent.inner")),
}
STORES = {  # how to make one, to add a number to it, and to count these
    "list": (list, list.append, len),
    "set": (set, set.add, len),
    "bytes": (bytearray, bytearray.append, len),
    "deque": (lambda: deque(maxlen=9), deque.append, len),
    "Counter": (Counter, lambda counts, _: counts.update("a"), itemgetter("a")),
    "defaultdict": (lambda: defaultdict(list), lambda lists, item: lists[0].append(item), lambda lists: len(lists[0])),
    "UserDict": (UserDict, UserDict.setdefault, len),
    "ordered": (lambda: Recent(9), Recent.setdefault, len),
    "subclass": (Counting, Counting.append, lambda items: (len(items) + items.calls) / 2),
    "equal list": (lambda: Plain([]), add_and_sort, lambda holder: len(holder.inner)),
    "memo": (Summed, Summed.add, Summed.total),
    "slot": (lambda: Slotted(0), increment, attrgetter("inner")),
    "queue": (queue.PriorityQueue, queue.PriorityQueue.put, queue.PriorityQueue.qsize),
    "array": (lambda: np.zeros(2), lambda array, _: np.add(array, 1, out=array), itemgetter(0)),
    "new array": (lambda: Plain(np.zeros(2)), replace_array, lambda holder: holder.inner[0]),
    "machine": (
        KeyValue,
        lambda store, item: store.apply(KeyValue.Put(item, 1), None),
        lambda store: len(store.query(KeyValue.Items())),
    ),
}


@pytest.mark.parametrize("depth", [0, 1, pytest.param(2, marks=pytest.mark.slow)])
@virtual
async def test_a_writing_peer_is_shown_in_its_earlier_state_and_goes_on_unchanged(depth):
    class Payer(Node):
        durable, balance = ("balance",), 10  # the instance has no balance before its first write

        def __init__(self):
            self.paid = make()
            for holder in holders:
                wrap, _ = HOLDERS[holder]
                self.paid = wrap(self.paid)

        def on_client_request(self, request, value):
            self.balance -= 1
            add(store_of(self), value)
            self.answer(request, None)

    def store_of(node):
        value = node.paid
        for holder in reversed(holders):
            _, unwrap = HOLDERS[holder]
            value = unwrap(value)
        return value

    def note(nodes):
        seen.add((len(nodes), nodes["a"].balance, size(store_of(nodes["a"])), id(store_of(nodes["a"]))))

    for holders, store in product(product(HOLDERS, repeat=depth), STORES):
        make, add, size = STORES[store]
        seen = set()
        async with Cluster(2, node=Payer, invariants=[note]) as cluster:
            ((*_, identity),) = seen
            cluster.slow_disk("a", 0.5)
            for paid in range(3):
                answer = cluster["a"].request(paid)
                await cluster.clock.advance(0.2)
                assert seen == {(2, 10 - count, count, identity) for count in range(paid + 1)}, (holders, store)
                await answer
            assert (2, 7, 3, identity) in seen, (holders, store)


@virtual
async def test_the_state_stays_right_while_a_node_makes_and_drops_many_objects():
    class Window(Node):
        durable = ("count",)

        def __init__(self):
            self.count, self.rows = 0, []

        def on_client_request(self, request, value):
            self.count += 1
            for row in self.rows:
                row.inner += 1
            self.rows = [*self.rows[-5:], Plain(self.count)]
            self.answer(request, None)

    seen = set()
    cluster = Cluster(
        1, node=Window, invariants=[lambda nodes: seen.update(r.inner - nodes[0].count for r in nodes[0].rows)]
    )
    cluster.slow_disk("a", 0.01)
    for _ in range(60):
        await cluster["a"].request("next")
    assert seen == {0}


@pytest.mark.parametrize("holder", ["list", "object", None])
@virtual
async def test_what_nodes_share_does_not_go_back(holder):
    wrap, unwrap = HOLDERS.get(holder, (lambda inner: inner,) * 2)
    shared, lengths = [], [0]

    class Logs(Node):
        durable = ("count",)

        def __init__(self):
            self.count, self.shared = 0, wrap(shared)

        def on_client_request(self, request, value):
            self.count += 1
            unwrap(self.shared).append(value)
            self.answer(request, None)

    def only_grows(nodes):
        lengths.append(len(shared))
        return lengths[-1] >= lengths[-2]

    cluster = Cluster(3, node=Logs, invariants=[only_grows])
    cluster.slow_disk("a", 0.5)
    cluster.slow_disk("b", 0.2)
    for peer in "acbacb":
        cluster[peer].request("log")
        await cluster.clock.advance(0.15)
    await cluster.clock.advance(2)
    assert lengths[-1] == 6 and not cluster.violations
