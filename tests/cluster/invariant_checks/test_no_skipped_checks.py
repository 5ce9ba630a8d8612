"""Tests that invariants miss no violation: with any representation of roles and entries, on busy disks, and after
crashes.

The expected verdicts come from bugs that the tests plant, from the responses to clients, or from polling the live
nodes.
"""

from dataclasses import dataclass
from enum import Enum
from functools import partial
from itertools import combinations, product
from random import Random
from types import SimpleNamespace

import pytest

from groupkit import Cluster, Counter, Node, textbook
from groupkit.cluster.invariant_checks.invariants import why_violated
from groupkit.invariants import RAFT_SAFETY, committed_entries_equal, one_leader_a_term
from tests.helpers import virtual
from tests.nodes.spelled_rafts import ENTRIES, ROLES, spelled


class Idle(Node):
    pass


MISTAKES = {
    "none": {},
    "no disk": {"durable": ()},
    "no log on disk": {"durable": ("term", "vote")},
    "commits alone": {"can_commit": lambda self, index: True},
}
LAYOUTS = {
    "plain": lambda make: {"peers": 3, "node": make},
    "groups": lambda make: {"peers": {"servers": dict.fromkeys("abc", make), "clients": {"x": Idle}}},
}


async def two_leaderships(roles, entries, layout, mistake, slow, seed):
    """Returns the cluster after two leaders have taken writes, and whether two acknowledged writes share an index."""
    node = type("Raft", (spelled(roles, entries),), MISTAKES[mistake])
    cluster = Cluster(**LAYOUTS[layout](partial(node)), invariants=RAFT_SAFETY, seed=seed)
    for peer in "abc" if slow else ():
        cluster.slow_disk(peer, 0.01)
    indexes = []
    for turn in range(2):
        leader = await cluster.when().leader_elected(timeout=10)
        if mistake == "commits alone" and not turn:
            cluster.isolate(leader)
        indexes += [await cluster[leader].request(f"write {turn} {number}", timeout=5) for number in range(2)]
        for peer in "abc":
            cluster.kill(peer)
        for peer in "abc":
            if not (mistake == "commits alone" and peer == leader):
                cluster.restart(peer)
    return cluster, len(set(indexes)) < len(indexes)


SPELLINGS = list(product(ROLES, ENTRIES, ["plain", "groups"], [False, True]))


@pytest.mark.further
@pytest.mark.parametrize("count", [6, pytest.param(len(SPELLINGS), marks=pytest.mark.slow)])
@virtual
async def test_raft_safety_fails_exactly_if_two_acknowledged_writes_share_an_index(count):
    for seed, (roles, entries, layout, slow) in enumerate(Random(3).sample(SPELLINGS, count)):
        for mistake in MISTAKES:
            cluster, shared = await two_leaderships(roles, entries, layout, mistake, slow, seed)
            broken = {violation.property for violation in cluster.violations}
            case = roles, entries, layout, slow, mistake
            assert shared == (mistake != "none"), case
            assert broken >= {"committed_entries_equal", "leader_has_committed_entries"} if shared else not broken, case
            cluster.close()


class Claims(Node):
    """Sets the attributes that a client sends. Only ``saved`` is durable."""

    durable = ("saved",)

    def __init__(self):
        self.role, self.term, self.log, self.committed, self.saved = "follower", 1, [], 0, 0

    def on_client_request(self, request, values):
        vars(self).update(values)
        self.answer(request)


LEADS = {"role": "leader", "saved": 1}


@pytest.mark.parametrize(
    ("fault", "expected"),
    [("none", 1), ("wipe", 0), ("unsynced", 0), ("unfinished", 0), ("wiped client", 1), ("other group", 1)],
)
@virtual
async def test_election_safety_check_remembers_a_crashed_leader_unless_a_disk_of_its_group_lost_data(fault, expected):
    peers = {"one": {"a": Claims, "b": Claims, "x": Idle}, "two": {"c": Claims}}
    cluster = Cluster(peers, invariants=[one_leader_a_term])
    await cluster["c"].request(LEADS)
    if fault in ("unsynced", "unfinished"):
        (cluster.unsynced_disk if fault == "unsynced" else cluster.slow_disk)("a", 5)
    answer = cluster["a"].request(LEADS)
    await cluster.clock.advance(1)
    for peer, wiped_by in {"a": "wipe", "x": "wiped client", "c": "other group"}.items():
        cluster.kill(peer)
        cluster.restart(peer, wipe=fault == wiped_by)
    assert bool(answer.exception()) == (fault == "unfinished")
    await cluster["b"].request(LEADS)
    text = "one_leader_a_term does not hold: b leads in term 1, as a did"
    assert [text in violation.text for violation in cluster.violations] == [True] * expected


@pytest.mark.parametrize(("term", "expected"), [(1, []), (2, ["leader_has_committed_entries"])])
@virtual
async def test_safety_check_requires_a_crashed_peers_committed_entries_only_in_leaders_of_its_term_or_later(
    term, expected
):
    for _ in range(2):  # the invariants must not keep state from the first cluster
        cluster = Cluster(2, node=Claims, invariants=RAFT_SAFETY)
        await cluster["a"].request({"term": 2, "log": [(1, "x")], "committed": 1})
        cluster.kill("a")
        await cluster["b"].request({"term": term, "role": "leader"})
        assert [violation.property for violation in cluster.violations] == expected


@pytest.mark.parametrize(
    ("make", "differ"),
    [
        (lambda index, command: f"set {command}", True),
        (lambda index, command: command, True),
        (lambda index, command: (index, 1, command), True),
        (lambda index, command: [index - 1, 1, command], True),
        (lambda index, command: (1, index, command), False),  # the last field is treated as the peer's own note
    ],
)
def test_committed_entries_equal_compares_log_entries_of_various_shapes(make, differ):
    nodes = []
    for name, last in (("a", 0), ("b", 7)):
        log = [make(index, command) for index, command in enumerate([5, 5, last], 1)]
        nodes.append(SimpleNamespace(id=name, role="follower", term=1, log=log, committed=3))
    assert bool(why_violated(committed_entries_equal, nodes, {})) == differ


@virtual
async def test_raft_safety_raises_if_it_cannot_find_the_leader_role_or_the_log():
    class Numbers(Node):
        role, term = 2.0, 1

    class Named(Numbers):
        LEADER, log = 2.0, ()

    with pytest.raises(TypeError, match=r"cannot tell whether the role 2.0 of Numbers leads.* set the constant LEADER"):
        Cluster(2, node=Numbers, invariants=[one_leader_a_term])
    with pytest.raises(TypeError, match="finds no group whose nodes have the attributes log, committed"):
        Cluster({"servers": {"a": Named, "b": Named}}, invariants=[committed_entries_equal])
    cluster = Cluster({"servers": {"a": Named, "b": Named}}, invariants=[one_leader_a_term])
    assert [violation.property for violation in cluster.violations] == ["one_leader_a_term"]
    only_elects = type("Elects", (Numbers,), {"LEADER": 2.0})
    assert not Cluster({"one": {"a": only_elects}, "two": {"b": only_elects}}, invariants=RAFT_SAFETY).violations

    class OtherNames(only_elects):
        def __init__(self):
            self.entries, self.commit_index = [], 0

    with pytest.raises(TypeError, match="finds no group whose nodes have the attributes log, committed"):
        Cluster({"one": {"a": OtherNames}, "two": {"b": OtherNames}}, invariants=[committed_entries_equal])


LEADER = 7


@virtual
async def test_raft_safety_finds_two_leaders_among_servers_without_logs_while_the_client_group_is_down():
    class Elects(Node):
        role, term, leader = 0, 1, None  # it has no ``__init__``

        def on_client_request(self, request, value):
            self.role = LEADER
            self.answer(request)

    cluster = Cluster({"servers": {"a": Elects, "b": Elects}, "clients": {"x": Idle}}, invariants=RAFT_SAFETY)
    cluster.kill("x")
    for peer in "ab":
        await cluster[peer].request("lead")
    assert ["a and b both lead in term 1" in violation.text for violation in cluster.violations] == [True]


@pytest.mark.further(main=2)
@pytest.mark.parametrize("roles", ROLES)
@virtual
async def test_waits_apps_and_timeline_find_the_same_leader_for_any_role_representation(roles):
    cluster, started = Cluster(3, node=spelled(roles), seed=1), []

    @cluster.on_leader
    async def app(peer):
        started.append(peer.id)

    leader = await cluster.when().leader_elected(timeout=5)
    cluster.timeout_now(leader)
    await cluster.clock.advance(0.2)
    assert [cluster.leader()] == started == list(cluster.timeline.leadership()["leader"]) == [leader]
    assert cluster[leader].node.term == 1


# -- busy slow disks


class Copy(Node):
    """Appends values in order of arrival, so two clients can make the logs differ. ``length`` is not durable."""

    durable = ("log",)

    def __init__(self):
        self.log = []

    def on_start(self):
        self.length = len(self.log)

    def on_client_request(self, request, value):
        self.on_copy(self.id, value)
        self.broadcast("copy", value=value)
        self.answer(request)

    def on_copy(self, sender, value):
        self.log.append(value)
        self.length += 1


def same_order(nodes):
    return all(x == y for one, other in combinations(nodes, 2) for x, y in zip(one.log, other.log))


@pytest.mark.further
@pytest.mark.parametrize("seeds", [range(8), pytest.param(range(8, 150), marks=pytest.mark.slow)])
@virtual
async def test_invariants_on_busy_disks_see_all_peers_but_no_state_that_a_crash_would_undo(seeds):
    verdicts = set()
    for seed in seeds:
        random, longest = Random(seed), {}

        def only_grows(nodes, longest=longest):
            for node in nodes:
                assert node.length == len(node.log) >= longest.get(node.id, 0)
                longest[node.id] = node.length

        cluster = Cluster(3, node=Copy, invariants=[same_order, only_grows], seed=seed)
        for peer in "abc":
            cluster.slow_disk(peer, random.uniform(0.04, 0.08))
        for peer, command in zip("ab", random.choice(["xx", "xy"]), strict=True):
            cluster.client(rate=30, peer=peer, command=command)
            await cluster.clock.advance(random.uniform(0.001, 0.004))
        await cluster.clock.advance(0.5)
        polled = same_order([peer.node for peer in cluster])
        assert [violation.property for violation in cluster.violations] == ([] if polled else ["same_order"]), seed
        verdicts.add(polled)
        cluster.kill("c")
        cluster.restart("c")
        await cluster.clock.advance(0.2)
        assert "only_grows" not in [violation.property for violation in cluster.violations], seed
        cluster.close()
    assert verdicts == {True, False}


class Opaque:
    def __init__(self, items):
        self.items = items


@dataclass
class Record:
    items: list


@pytest.mark.further(main=5)
@pytest.mark.parametrize("entry", [list, Opaque])
@pytest.mark.parametrize("holder", [None, Opaque, Record, lambda items: [items]])
@pytest.mark.parametrize("on_disk", [False, True])
@virtual
async def test_stateful_invariant_receives_uncopied_log_entries_and_no_unfinished_disk_write(entry, holder, on_disk):
    def log_of(node):
        return node.state if holder is None else node.state[0] if type(node.state) is list else node.state.items

    class Appends(Node):
        durable = ("count", "state") if on_disk else ("count",)

        def __init__(self):
            self.count, self.state = 0, [] if holder is None else holder([])

        def on_client_request(self, request, value):
            self.count += 1
            log_of(self).append(entry([value]))

    before, lengths = {}, {}

    def only_grows(nodes):
        for node in nodes:
            earlier, log = before.get(node, []), log_of(node)
            assert log[: len(earlier)] == earlier and (not on_disk or len(log) >= lengths.get(node.id, 0))
            assert holder is not None or all(x is y for x, y in zip(log, earlier))
            before[node], lengths[node.id] = list(log), len(log)

    cluster = Cluster(2, node=Appends, invariants=[only_grows])
    cluster.slow_disk("a", 0.1)
    cluster.client(rate=20, peer="a", command=1)
    await cluster.clock.advance(0.35)
    cluster.kill("a")
    cluster.restart("a")
    assert not cluster.violations


@virtual
async def test_invariant_that_counts_messages_or_reads_outside_state_has_no_false_alarm_on_slow_disks():
    outside = {}

    class Ring(Node):
        durable = ("turns",)

        def __init__(self):
            self.turns = outside[self.id] = 0

        def on_start(self):
            if self.id == "a":
                self.send("b", "token")

        def on_token(self, sender):
            self.turns = outside[self.id] = self.turns + 1
            self.send(sender, "token")

    def one_token(nodes, messages):
        return len(nodes) < 2 or len(messages) == 1

    def reported(nodes):
        return all(node.turns == outside[node.id] for node in nodes)

    cluster = Cluster(2, node=Ring, invariants=[one_token, reported])
    for peer in "ab":
        cluster.slow_disk(peer, 0.05)
    await cluster.clock.advance(0.5)
    assert outside["a"] > 2 and not cluster.violations


@virtual
async def test_invariant_sees_only_the_persisted_log_of_each_built_in_raft_peer_during_slow_disk_writes():
    seen, longest = [], {}

    def only_grows(nodes):
        seen.append(len(nodes))
        for node in nodes:
            assert len(node.log) >= longest.get(node.id, 0) and node.committed <= len(node.log)
            longest[node.id] = len(node.log)

    cluster = Cluster(3, machine=Counter, invariants=[only_grows], seed=1)
    leader = await cluster.when().leader_elected()
    for peer in "abc":
        cluster.slow_disk(peer, 0.03)
    cluster.client(rate=100, peer=leader)
    await cluster.clock.advance(0.5)
    assert set(seen) == {3}
    unwritten = len(cluster[leader].node.log)
    cluster.kill(leader)
    cluster.restart(leader)
    assert len(cluster[leader].node.log) < unwritten and not cluster.violations


@pytest.mark.further
@virtual
async def test_raft_safety_sees_two_leaders_that_commit_on_busy_disks():
    rash = type("Rash", (textbook.Raft,), MISTAKES["commits alone"])
    cluster = Cluster(3, node=rash, seed=1, invariants=RAFT_SAFETY)
    leader = await cluster.when().leader_elected()
    for peer in "abc":
        cluster.slow_disk(peer, 0.03)
        cluster.client(rate=50, peer=peer)
    cluster.isolate(leader)
    await cluster.clock.advance(1)
    assert "committed_entries_equal" in [violation.property for violation in cluster.violations]


def test_one_leader_a_term_raises_if_the_role_enum_has_no_leader_member():
    roles = Enum("Role", "F L")
    nodes = [SimpleNamespace(id=name, role=roles.L, term=1) for name in "ab"]
    with pytest.raises(TypeError, match="an Enum with a member LEADER"):
        one_leader_a_term(nodes)
    for node in nodes:
        node.LEADER = roles.L
    with pytest.raises(AssertionError, match="both lead"):
        one_leader_a_term(nodes)
