"""Tests that groupkit handles the different ways in which users commonly write a protocol.

The tests vary role names, the place where settings are made, containers for state, request keys and loops. Expected
values come from an equivalent protocol or from a direct calculation in the test.
"""

import threading
from collections import defaultdict, deque
from dataclasses import dataclass, field
from enum import Enum, StrEnum
from functools import partial
from itertools import product
from random import Random
from types import SimpleNamespace

import numpy as np
import pytest

from groupkit import Cluster, Node, NodeFailed, explore, replay
from groupkit.cluster.invariant_checks.invariants import why_violated
from groupkit.cluster.protocols.old_versions import release_to_build
from groupkit.invariants import leader_has_committed_entries, one_leader_a_term
from groupkit.nodes import loop_guard
from tests.helpers import virtual

ROLES = [
    ("leader", "follower"),
    ("Leader", "Candidate"),
    ("LEADER", "recovering"),
    ("primary", "backup"),
    ("Master", None),
    tuple(Enum("Role", "LEADER FOLLOWER")),
    tuple(Enum("Role", {"L": "leader", "F": "follower"})),
    tuple(StrEnum("Role", "PRIMARY BACKUP")),
]


@pytest.mark.parametrize(("leading", "following"), ROLES)
def test_raft_invariants_recognise_leaders_under_common_role_names(leading, following):
    states = list(product([True, False], [1, 2], [0, 1]))  # (is leader, term, number of committed entries)
    for a, b, names_leader in product(states, states, [True, False]):
        nodes = []
        for name, (leads, term, count) in zip("ab", (a, b)):
            role, more = leading if leads else following, {"leader": name} if names_leader else {}
            nodes.append(SimpleNamespace(id=name, role=role, term=term, log=[(1, 0)] * count, committed=count, **more))
        assert bool(why_violated(one_leader_a_term, nodes, {})) == (a[0] and b[0] and a[1] == b[1])
        lacks = any(x[0] and x[1] >= y[1] and x[2] < y[2] for x, y in [(a, b), (b, a)])
        assert bool(why_violated(leader_has_committed_entries, nodes, {})) == lacks


def test_election_safety_invariant_accepts_two_coordinators_that_name_the_same_leader():
    one_leader_a_term([SimpleNamespace(id=name, role="coordinator", term=1, leader="a") for name in "ab"])
    with pytest.raises(AssertionError, match="term 1"):
        one_leader_a_term([SimpleNamespace(id=name, role="coordinator", term=1, leader=name) for name in "ab"])


@pytest.mark.parametrize(("role", "term"), [("leader", 1), ("Leader", 1), ("primary", 1), ("backup", 2)])
@virtual
async def test_timeout_now_starts_an_election_only_if_the_node_is_not_a_leader(role, term):
    class Server(Node):
        def __init__(self):
            self.role, self.term, self.leader = role, 1, self.id

        def start_election(self):
            self.term += 1

    cluster = Cluster(1, node=Server)
    cluster.timeout_now("a")
    assert cluster["a"].node.term == term


@pytest.mark.parametrize("node", [None, Node])
@virtual
async def test_in_operator_on_nodes_finds_only_peers_that_are_up(node):
    cluster = Cluster(3, node=node)
    cluster.kill("b")

    def look(nodes):
        assert all(one in nodes for one in ("a", "c", cluster["a"], nodes["a"]))
        assert not any(one in nodes for one in ("b", "z", cluster["b"], 0, None))
        return True

    await cluster.when().holds(look)


# -- durable and shows


class Store(Node):
    def __init__(self, **more):
        self.x = self.y = 0
        vars(self).update(more)

    def on_client_request(self, request, value):
        self.x = self.y = value
        self.answer(request, value)


async def after_a_restart(make):
    cluster = Cluster(1, node=make, seed=1)
    await cluster["a"].request(7)
    cluster.kill("a")
    cluster.restart("a")
    return cluster["a"].node.x, cluster["a"].node.y, cluster.recorder.rows


@pytest.mark.parametrize("setting", ["durable", "shows"])
@virtual
async def test_durable_or_displayed_attributes_declared_in_node_init_work_as_if_declared_on_the_class(setting):
    for inherited, names in product([(), "y"], ["x", ("x",), ["x", "y"], {"y", "x"}, ()]):
        base = type("Store", (Store,), {setting: inherited})
        of_class = await after_a_restart(type("Store", (base,), {setting: names}))
        assert await after_a_restart(partial(base, **{setting: names})) == of_class


@pytest.mark.parametrize("setting", ["durable", "shows"])
@virtual
async def test_node_attribute_named_durable_or_shows_is_not_a_setting_if_it_holds_ordinary_data(setting):
    base = type("Store", (Store,), {setting: "x"})
    for data in [True, None, "yes", [], ["Hamlet"], {"y": 1}, [1]]:
        assert await after_a_restart(partial(base, **{setting: data})) == await after_a_restart(base)


def test_explore_preserves_attributes_that_init_declares_durable_across_a_crash():
    checks = [lambda nodes, history: nodes["a"].x == len(history)]
    assert explore(partial(Store, durable="x"), 1, requests={"a": 1}, crashes=1, invariants=checks)


# -- peer.node, and the log


@dataclass
class Box:
    items: list = field(default_factory=list)
    tool: object = None


RED = Box()
HOLDERS = [  # pairs of functions that wrap a list in an object, and read it back
    (lambda inner, node: deque([inner]), lambda outer: outer[0]),
    (lambda inner, node: [inner, threading.Lock()], lambda outer: outer[0]),
    (lambda inner, node: defaultdict(lambda: 0, x=inner), lambda outer: outer["x"]),
    (lambda inner, node: Box(inner, node.on_start), lambda outer: outer.items),
    (lambda inner, node: Box(inner, np), lambda outer: outer.items),
    (lambda inner, node: SimpleNamespace(x=inner, later=(n for n in "x")), lambda outer: outer.x),
]


@pytest.mark.further(main=5)
@pytest.mark.parametrize(("outer", "inner"), list(product(HOLDERS, HOLDERS)))
@virtual
async def test_peer_node_copies_state_nested_in_containers_even_next_to_uncopyable_objects(outer, inner):
    def items(node):
        return inner[1](outer[1](node.state))

    class Server(Node):
        def __init__(self):
            self.state = outer[0](inner[0]([], self), self)

        def on_client_request(self, request, value):
            items(self).append(value)
            self.answer(request)

    peer = Cluster(1, node=Server)["a"]
    before = peer.node
    items(before).append(1)
    await peer.request(2)
    assert (items(before), items(peer.node)) == ([1], [2])


@virtual
async def test_copy_of_a_nodes_state_shares_sentinels_constants_and_objects_passed_to_the_node_factory():
    database, missing = Box(), object()
    for make in [lambda: Store(database=database), partial(Store, database=database)]:
        assert Cluster(1, node=make)["a"].node.database is database
    given = {"database": database, "slots": [missing], "colours": [RED]}
    node = Cluster(2, node=lambda: Store(**given))["a"].node
    assert node.database is database
    node = Cluster(1, node=lambda: Store(**given))["a"].node
    assert node.slots == [missing] and node.colours[0] is RED


@virtual
async def test_copy_of_a_nodes_state_shares_objects_held_by_a_class_or_a_container_outside_the_node():
    class Phase:
        pass

    Phase.IDLE = Phase()
    table, row, settings, nodes = {"a": Phase()}, [Phase()], SimpleNamespace(first=Phase()), []

    class Server(Node):
        def __init__(self):
            self.outside, self.own = [Phase.IDLE, table[self.id], row[0], settings.first], Phase()
            nodes.append(self)

    node = Cluster(1, node=Server)["a"].node
    assert node.outside == [Phase.IDLE, table["a"], row[0], settings.first]
    assert all(node.own is not live.own for live in nodes)


@pytest.mark.further(main=5)
@pytest.mark.parametrize(
    "command", [lambda request: request, lambda _: Box(), lambda _: np.zeros(2), lambda _: deque()]
)
@pytest.mark.parametrize("first", [list, deque, lambda: [(1, "x")], lambda: np.zeros((2, 2), object)])
@virtual
async def test_node_whose_log_is_not_plain_data_can_be_recorded_and_replayed(first, command):
    class Server(Node):
        def __init__(self):
            self.term, self.log = 1, first()

        def on_client_request(self, request, value):
            self.log = [(1, command(request))]
            self.answer(request, value)

    cluster = Cluster(1, node=Server)
    assert [await cluster["a"].request(number) for number in range(2)] == [0, 1]
    replay(cluster.timeline)


# -- keys


class Once(Node):
    """Peer a numbers the distinct requests, and responds with that number and the request's key."""

    def __init__(self):
        self.numbers = {}

    def on_client_request(self, request, value):
        if self.id == "a":
            number = self.numbers.setdefault((request.client, request.key), len(self.numbers))
            self.answer(request, (number, request.key))
        else:
            self.forward(request, "a")


@virtual
async def test_requests_are_one_operation_only_if_their_explicit_keys_are_equal():
    for seed in range(30):
        random, cluster, ledger = Random(seed), Cluster(2, node=Once), {}
        for _ in range(12):
            key = random.choice([None, None, random.randint(1, 12), float(random.randint(1, 4))])
            number, seen = await cluster[random.choice("ab")].request("x", key=key)
            assert number == ledger.setdefault(object() if key is None else key, len(ledger))
            assert key in (None, seen)
        assert [(one.client, one.output[0]) for one in cluster.history()] == [("client", n) for n in ledger.values()]
    replay(cluster.timeline)


@virtual
async def test_cluster_client_does_not_reuse_a_key_that_was_passed_to_request():
    cluster = Cluster(1, node=Once)
    await cluster["a"].request("x", key=2)
    cluster.client(every=1, command="y")
    await cluster.clock.advance(2.5)
    first, second, *_ = cluster.history()
    assert (first.client, second.client, second.output) == ("client", "client 1", (1, 3))


# -- many handlers at one instant


class Relay(Node):
    """Passes work on ``count`` times, through timers or messages as specified by ``ways``."""

    def on_client_request(self, request, value):
        ways, count = value
        self.on_work(self.id, ways, count, request.key)
        self.answer(request)

    def on_work(self, sender, ways, count, key):
        for way in ways if count else ():
            if isinstance(way, int):
                self.after(way, self.on_work, sender, ways, count - 1, key)
            else:
                self.send(self.id if way == "itself" else self.others, "work", ways=ways, count=count - 1, key=key)


@pytest.mark.further(main=3)
@pytest.mark.parametrize("latency", [0, 0.01])
@pytest.mark.parametrize("ways", [[], [0], [1], ["itself"], ["other"], ["other", "other"], [0, "itself"]], ids=str)
@virtual
async def test_loop_guard_stops_a_node_only_for_too_many_chained_handlers_at_one_instant(monkeypatch, ways, latency):
    monkeypatch.setattr(loop_guard, "MAX_HANDLERS", 20)
    cluster = Cluster(2, node=Relay, latency=latency)
    for _ in range(30):
        await cluster["a"].request((ways, 3))
    await cluster.clock.advance(5)

    async def go_on():
        await cluster["a"].request((ways, 60 if len(ways) == 1 else 7))
        await cluster.clock.advance(100)

    if ways in ([], [1]) or (latency and "other" in ways):
        await go_on()
    else:
        with pytest.raises(NodeFailed, match="20 handlers at the same instant"):
            await go_on()


# -- bugs of 0.10 that its stored runs depend on


class LogsRequests(Store):
    def on_client_request(self, request, value):
        self.log.append((1, request))

    def start_election(self):
        self.x += 1


@virtual
async def test_compatibility_with_0_10_ignores_durable_attributes_that_are_declared_in_init():
    release_to_build.set((0, 10))
    assert (await after_a_restart(partial(Store, durable="x")))[0] == 0


@virtual
async def test_compatibility_with_0_10_confuses_an_automatic_idempotency_key_with_an_explicit_one():
    release_to_build.set((0, 10))
    peer = Cluster(1, node=Once)["a"]
    assert await peer.request("x") == await peer.request("y", key=1)


@virtual
async def test_compatibility_with_0_10_counts_independent_requests_towards_the_infinite_loop_limit(monkeypatch):
    monkeypatch.setattr(loop_guard, "MAX_HANDLERS", 3)
    release_to_build.set((0, 10))
    peer = Cluster(1, node=Once)["a"]
    await peer.request("x")
    await peer.request("y", key=1)
    with pytest.raises(NodeFailed, match="3 handlers"):
        await peer.request("z")


@virtual
async def test_compatibility_with_0_10_lets_timeout_now_start_an_election_on_a_leader_with_a_capitalised_role():
    release_to_build.set((0, 10))
    cluster = Cluster(1, node=lambda: LogsRequests(log=[], role="Leader", leader="a"))
    cluster.timeout_now("a")
    assert cluster["a"].node.x == 1


@virtual
async def test_compatibility_with_0_10_stops_a_custom_node_whose_log_is_not_plain_data():
    release_to_build.set((0, 10))
    cluster = Cluster(1, node=lambda: LogsRequests(log=[], role="Leader", leader="a"))
    with pytest.raises(NodeFailed, match="not plain data"):
        await cluster["a"].request("x")
