"""Tests that, on a slow disk, an invariant that may keep state sees only the states that have been written.

The nodes store their data in many kinds of containers. The tests compare what the invariant sees with the requests that
have completed, or with the state that survives a crash.
"""

import math
import queue
from collections import Counter, OrderedDict, UserDict, defaultdict, deque
from copy import deepcopy
from dataclasses import dataclass
from functools import cache, partial
from itertools import combinations, permutations, product
from operator import attrgetter, itemgetter
from types import SimpleNamespace
from typing import NamedTuple

import numpy as np
import pytest

from groupkit import Cluster, KeyValue, Node
from groupkit.cluster.invariant_checks.invariant_reach import is_stateless
from groupkit.cluster.network import nodes_of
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
    """Caches its total."""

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


HOLDERS = {  # for each kind: functions that wrap and unwrap a value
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
STORES = {  # for each kind: functions that create a store, add a number to it, and count its numbers
    "list": (list, list.append, len),
    "set": (set, set.add, len),
    "bytes": (bytearray, bytearray.append, len),
    "deque": (lambda: deque(maxlen=9), deque.append, len),
    "Counter": (Counter, lambda counts, _: counts.update("a"), itemgetter("a")),
    "defaultdict": (
        lambda: defaultdict(list),
        lambda lists, item: lists[0].append(item),
        lambda lists: len(lists.get(0, ())),
    ),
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


FLAT = "list", "set", "deque", "Counter"


@pytest.mark.further
@pytest.mark.parametrize("depth", [0, 1, pytest.param(2, marks=pytest.mark.slow)])
@virtual
async def test_invariant_never_sees_the_state_of_an_unfinished_disk_write_whatever_container_holds_it(depth):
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
        for unwrap in reversed(unwraps):
            value = unwrap(value)
        return value

    def note(nodes):
        seen.append((nodes["a"].balance, size(store_of(nodes["a"]))))

    for holders, store in product(product(HOLDERS, repeat=depth), STORES):
        make, add, size = STORES[store]
        seen, unwraps = [], tuple(HOLDERS[holder][1] for holder in holders)
        async with Cluster(2, node=Payer, invariants=[note]) as cluster:
            cluster.slow_disk("a", 0.5)
            for paid in range(3):
                answer = cluster["a"].request(paid)
                await cluster.clock.advance(0.2)
                assert set(seen) == {(10 - count, count) for count in range(paid + 1)}, (holders, store)
                calls = len(seen)
                cluster.set_loss(0.1 * (paid + 1))  # a call from outside checks the invariants
                assert len(seen) > calls or holders or store not in FLAT, store
                await answer
            assert seen[-1] == (7, 3), (holders, store)


@pytest.mark.further(main=5)
@pytest.mark.parametrize("order", list(permutations([1, [], Plain([])], 2)))
@pytest.mark.parametrize("replaces", [False, True])
@virtual
async def test_invariant_sees_consistent_states_if_log_entries_are_mutated_in_place(order, replaces):
    def sizes(node):
        return sum(len(getattr(entry, "inner", entry)) for entry in node.log if entry != 1)

    class Logs(Node):
        durable = ("count",)

        def __init__(self):
            self.count, self.log = 0, []

        def on_client_request(self, request, value):
            self.count += 1
            for entry in self.log:
                if entry != 1:
                    getattr(entry, "inner", entry).append(value)
            self.log[0 if replaces else len(self.log) :] = deepcopy(order[value : value + 1]) or self.log[:replaces]
            live.add((self.count, sizes(self)))
            self.answer(request)

    live, seen = {(0, 0)}, set()
    cluster = Cluster(1, node=Logs, invariants=[lambda nodes: seen.add((nodes[0].count, sizes(nodes[0])))])
    cluster.slow_disk("a", 0.1)
    for step in range(4):
        await cluster["a"].request(step)
    assert seen == live


@virtual
async def test_invariant_sees_only_the_persisted_part_of_a_log_of_dicts_during_a_disk_write():
    class Logs(Node):
        durable = ("log",)

        def __init__(self):
            self.log = []

        def on_client_request(self, request, value):
            self.log.append((1, value))

    seen = []
    cluster = Cluster(2, node=Logs, invariants=[lambda nodes: seen.append([len(node.log) for node in nodes])])
    cluster.slow_disk("a", 0.1)
    cluster.client(rate=30, peer="a", command={"put": Frozen([1])})
    await cluster.clock.advance(0.35)
    shown, unwritten = seen[-1], len(cluster["a"].node.log)
    assert set(map(len, seen)) == {2}
    cluster.kill("a")
    cluster.restart("a")
    assert shown == [len(cluster["a"].node.log), 0] and 0 < shown[0] < unwritten


class Replica(Node):
    """Has a bug: from the fourth request on, it applies its own name instead of the value."""

    durable = ("count",)

    def __init__(self):
        self.count, self.machine = 0, Plain([])

    def on_client_request(self, request, value):
        self.count += 1
        self.machine.inner.append(self.id if self.count > 3 else value)
        self.answer(request)


def agree(nodes, messages, first=0):
    assert all(x == y for one, other in combinations(nodes, 2) for x, y in zip(one.machine.inner, other.machine.inner))


@dataclass
class Agree:
    first: int

    def __call__(self, nodes):
        agree(nodes, (), self.first)


@pytest.mark.further(main=2)
@pytest.mark.parametrize(
    "invariant", [agree, Agree(1), Agree(1).__call__, partial(agree, first=1), lambda nodes: agree(nodes, ())]
)
@virtual
async def test_stateless_invariant_finds_a_violation_in_nodes_that_hold_arbitrary_objects_on_slow_disks(invariant):
    cluster = Cluster(2, node=Replica, invariants=[invariant])
    for peer, seconds in ("a", 0.051), ("b", 0.067):
        cluster.slow_disk(peer, seconds)
        cluster.client(rate=100, peer=peer, command="x")
    await cluster.clock.advance(0.5)
    assert len(cluster.violations) == 1


SEEN, LIMIT, TERM = {}, 3, 0


class Memory:
    terms = SEEN

    def __call__(self, nodes):
        self.terms[1] = nodes


class LastSeen:
    def __call__(self, nodes):
        self.note(nodes)

    def note(self, nodes):
        self.nodes = nodes


class Remembers:
    seen = SEEN

    @classmethod
    def check(cls, nodes):
        cls.seen[1] = nodes


class Raises:
    __slots__ = ()

    def __getattr__(self, name):
        raise KeyError(name)


class Sets:
    def __call__(self, nodes):
        self.nodes = nodes


class Ghostly(Node):
    def __init__(self):
        self.log, self.ghost = [], SEEN

    @property
    def last_entry(self):
        return self.tail(self.log)

    @staticmethod
    def tail(log):
        return log[-1:]

    def has_grown(self):
        self.before = len(self.log)


def with_import(nodes):
    import os

    os.environ.get("MEMORY")


def with_default(nodes, seen=SEEN):
    seen[1] = nodes


def with_global(nodes):
    global TERM
    TERM = 1


def with_attribute(nodes):
    with_attribute.last = nodes


def with_nonlocal():
    last = 0

    def check(nodes):
        nonlocal last
        last += 1

    return check


@pytest.mark.parametrize(
    ("check", "expected"),
    [
        (lambda nodes: len(nodes) <= LIMIT < math.inf, True),
        (lambda nodes: sum(node.count for node in nodes if isinstance(node, Replica)) >= len(Replica.durable), True),
        (partial(lambda nodes, names: sorted(names), names=("a", "b")), True),
        (lambda nodes: SEEN.setdefault(1, nodes), False),
        (lambda nodes: Memory.terms.setdefault(1, nodes), False),
        (lambda nodes: with_default(nodes), False),
        (lambda nodes, note=SEEN.setdefault: note(1, nodes), False),
        (lambda nodes: not_yet_defined(nodes), False),  # noqa: F821
        (partial(lambda nodes, seen: seen, seen=([],)), False),
        (lambda nodes: setattr(Replica, "last", nodes), False),
        (lambda nodes: nodes[0].last_entry == nodes[1].log[-1:], True),
        (lambda nodes: nodes[0].has_grown(), False),
        (lambda nodes: nodes[0].ghost.setdefault(1, nodes), False),
        (with_import, False),
        (cache(agree), False),
        (with_global, False),
        (with_attribute, False),
        (with_nonlocal(), False),
        (Memory(), False),
        (LastSeen().__call__, False),
        (Agree([]), False),
        (Sets(), False),
        (Remembers.check, False),
        (lambda nodes: Remembers().check(nodes), False),
        (lambda nodes: with_global.__dict__.setdefault("seen", nodes), False),
        (partial(agree, first=Raises()), False),
        (lambda nodes: isinstance(nodes[0].log, (Named, Frozen, Slotted)), True),
    ],
)
@virtual
async def test_invariant_is_detected_as_stateless_only_if_it_has_nowhere_to_keep_state(check, expected):
    cluster = Cluster(2, node=Ghostly)
    assert is_stateless(check, [host.node for host in nodes_of(cluster).hosts.values()]) == expected


@pytest.mark.parametrize("holder", ["list", "object", None])
@virtual
async def test_object_shared_between_nodes_causes_no_false_violation_on_slow_disks(holder):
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
        for node in nodes:
            lengths.append(len(unwrap(node.shared)))
            assert lengths[-1] >= lengths[-2]

    cluster = Cluster(3, node=Logs, invariants=[only_grows])
    cluster.slow_disk("a", 0.5)
    cluster.slow_disk("b", 0.2)
    for peer in "acbacb":
        cluster[peer].request("log")
        await cluster.clock.advance(0.15)
    await cluster.clock.advance(2)
    assert lengths[-1] == 6 and not cluster.violations


@pytest.mark.parametrize("make", [queue.Queue, queue.SimpleQueue])
@virtual
async def test_invariant_that_drains_a_queue_filled_by_a_node_has_no_false_alarm_on_a_slow_disk(make):
    todo = make()

    class Reports(Node):
        durable = ("log",)

        def __init__(self):
            self.log = []

        def on_client_request(self, request, value):
            self.log.append(value)
            todo.put(value)
            self.answer(request)

    def is_in_log(nodes):
        log = nodes["a"].log
        while not todo.empty():
            assert todo.get() in log

    cluster = Cluster(2, node=Reports, invariants=[is_in_log])
    cluster.slow_disk("a", 0.1)
    for value in range(3):
        await cluster["a"].request(value)
    assert not cluster.violations


@virtual
async def test_transient_violation_that_involves_all_peers_is_reported_during_a_disk_write():
    class Counts(Node):
        durable = ("writes",)

        def __init__(self):
            self.writes, self.count = 0, 5

        def on_client_request(self, request, value):
            if value == "write":
                self.writes += 1
            else:
                self.count = 0
            self.answer(request)

    totals = [0]

    def never_falls(nodes):
        totals.append(nodes["a"].count + nodes["b"].count)
        return totals[-1] >= totals[-2]

    cluster = Cluster(2, node=Counts, invariants=[never_falls])
    cluster.slow_disk("a", 1)
    cluster["a"].request("write")
    await cluster["b"].request("forget")
    assert [violation.time < 1 for violation in cluster.violations] == [True]


@virtual
async def test_invariant_sees_node_state_consistent_with_the_client_history_while_a_response_awaits_the_disk():
    def all_answered(nodes, history):
        return all(node.count <= sum(call.ret is not None for call in history) for node in nodes)

    cluster = Cluster(2, node=Replica, invariants=[all_answered])
    cluster.slow_disk("a", 0.1)
    await cluster["a"].request("x")
    assert not cluster.violations


@virtual
async def test_invariant_check_terminates_on_a_state_with_heavily_shared_objects():
    """Each block refers to all 30 previous blocks, so visiting every path would take about 30 ** 12 steps."""

    class Chain(Node):
        durable = ("count",)

        def __init__(self):
            self.count, self.tips = 0, []

        def on_client_request(self, request, value):
            self.count += 1
            self.tips = [Frozen(tuple(self.tips)) for _ in range(30)]
            self.answer(request)

    seen = []
    cluster = Cluster(1, node=Chain, invariants=[lambda nodes: seen.append(nodes[0].count)])
    cluster.slow_disk("a", 0.1)
    for _ in range(12):
        await cluster["a"].request("block")
    assert seen[-1] == 12
