"""End-to-end tests of complete protocols, written as they would be for a lecture, with faults and clients.

The results are checked with invariants and the linearizability checker, or follow from the rules of the protocol.
"""

from __future__ import annotations

import pytest

from groupkit import Cluster, Node, OutcomeUnknown, Refused, run
from groupkit.check import Operation, RegisterModel, linearizable
from groupkit.textbook import Raft
from tests.helpers import virtual


class Register(Raft):
    """A register built on ``textbook.Raft``. A repeated request gets its earlier result, and is not applied again."""

    def __init__(self):
        super().__init__()
        self.value = None
        self.results = {}

    def on_client_request(self, request, command):
        super().on_client_request(request, (request.client, request.key, command))

    def apply(self, index, entry):
        client, key, (verb, *arguments) = entry
        if (client, key) not in self.results:
            if verb == "write":
                self.value = arguments[0]
            self.results[client, key] = self.value if verb == "read" else None
        return self.results[client, key]


class User(Node):
    """A client that writes or reads at random. It tries one server after another until it gets a response."""

    def __init__(self):
        self.count = 0
        self.server = 0

    def on_start(self):
        self.next()

    def next(self):
        self.count += 1
        self.value = ("write", f"{self.id}{self.count}") if self.random.random() < 0.5 else ("read",)
        self.ask(self.count)

    def ask(self, key):
        servers = self.groups["servers"]
        self.send_request(servers[self.server % len(servers)], self.value, key=key)
        self.server += 1
        self.after((0.2, 0.3), self.ask, key)

    def on_answer(self, sender, key, result):
        if key == self.count:
            self.cancel(self.ask)
            self.after((0, 0.1), self.next)

    def on_refusal(self, sender, key, leader):
        if key == self.count and leader is not None:
            self.server = self.groups["servers"].index(leader)
            self.after(0.02, self.ask, key)


def one_leader_a_term(nodes):
    leaders = [node.term for node in nodes if getattr(node, "role", "") == "leader"]
    return len(set(leaders)) == len(leaders)


def history_of(seed: int, server: type[Node]) -> list[Operation]:
    async def main() -> list[Operation]:
        servers, users = dict.fromkeys("abc", server), dict.fromkeys("xyz", User)
        cluster = Cluster({"servers": servers, "users": users}, seed=seed, invariants=[one_leader_a_term], strict=True)
        for user in users:
            for name in servers:
                cluster.link(user, name).duplicate = 0.3
                cluster.link(name, user).loss = 0.1
        for n in range(8):
            await cluster.clock.advance(1)
            victim = "abc"[n % 3]
            cluster.kill(victim) if n % 2 else cluster.isolate(victim)
            await cluster.clock.advance(1)
            cluster.restart(victim)
            cluster.heal()
        return cluster.history()

    return run(main)


@pytest.mark.slow(ci=1)
@pytest.mark.parametrize("seed", range(3))
def test_register_on_textbook_raft_is_linearizable_under_crashes_and_message_loss(seed: int) -> None:
    history = history_of(seed, Register)
    assert len(history) > 30 and {one.client for one in history} == {"x", "y", "z"}
    assert linearizable(history, RegisterModel())


@pytest.mark.further
def test_register_on_textbook_raft_that_reads_locally_is_not_linearizable() -> None:
    class Hasty(Register):
        def on_client_request(self, request, command):
            if command == ("read",):
                self.answer(request, self.value)
            else:
                super().on_client_request(request, command)

    assert not all(linearizable(history_of(seed, Hasty), RegisterModel()) for seed in range(3))


class Bully(Node):
    """The peer with the greatest name leads."""

    durable = "term"

    def __init__(self):
        self.role, self.term, self.leader = "follower", 0, None

    def on_start(self):
        self.stand()

    def stand(self):
        self.role, self.leader = "candidate", None
        self.send([peer for peer in self.others if peer > self.id], "election")
        self.after(0.1, self.win)

    def on_election(self, sender):
        self.send(sender, "wait")
        self.stand()

    def on_wait(self, sender):
        self.cancel(self.win)
        self.after(0.5, self.stand)

    def win(self):
        self.role, self.leader = "leader", self.id
        self.term += 1
        self.beat()

    def beat(self):
        self.broadcast("leads", term=self.term)
        self.after(0.1, self.beat)

    def on_leads(self, sender, term):
        if sender > self.id:
            self.role, self.leader, self.term = "follower", sender, max(term, self.term)
            for method in (self.win, self.beat):
                self.cancel(method)
            self.after(0.35, self.stand)


@virtual
async def test_bully_protocol_elects_the_highest_running_peer() -> None:
    cluster = Cluster(5, node=Bully, seed=1)
    assert await cluster.when().leader_elected(timeout=5) == "e"
    changed = cluster.when().leader_changed(timeout=5)
    cluster.kill("e")
    assert await changed == "d"
    cluster.restart("e")
    await cluster.when().holds(lambda nodes: all(node.leader == "e" for node in nodes), timeout=5)
    assert cluster.leader() == "e"


@virtual
async def test_requests_from_a_cell_to_textbook_raft_stay_linearizable_across_a_failover() -> None:
    cluster = Cluster(3, node=Register, seed=1)
    leader = await cluster.when().leader_elected()
    follower = next(peer for peer in cluster if peer.id != leader)
    with pytest.raises(Refused) as refused:
        await follower.request(("write", 1))
    assert refused.value.reason == leader
    assert await cluster[leader].request(("write", 1)) is None
    cluster.isolate(leader)
    with pytest.raises(OutcomeUnknown):
        await cluster[leader].request(("write", 2), timeout=1, key="second")
    new = await cluster.when().leader_elected()
    assert new != leader and await cluster[new].request(("read",)) == 1
    cluster.heal()
    assert await cluster[new].request(("write", 2), key="second") is None
    assert linearizable(cluster.history(), RegisterModel())


class Token(Node):
    """A token is passed around a ring. The peer that holds it may enter the critical section."""

    shows = ("inside",)

    def __init__(self):
        self.inside = False

    def on_start(self):
        if self.id == self.peers[0]:
            self.on_token(self.id)

    def on_token(self, sender):
        self.inside = True
        self.after(0.1, self.leave)

    def leave(self):
        self.inside = False
        self.send(self.peers[(self.peers.index(self.id) + 1) % len(self.peers)], "token")


def one_token(nodes, messages):
    if sum(node.inside for node in nodes) + len(messages) != 1:
        raise AssertionError("there is one token")


@virtual
async def test_token_ring_violates_its_invariant_once_a_link_duplicates_the_token() -> None:
    cluster = Cluster(4, node=Token, invariants=[one_token])
    await cluster.clock.advance(5)
    assert not cluster.violations
    cluster.link("b", "c").duplicate = 1
    await cluster.when().holds(lambda nodes: cluster.violations, timeout=5)
    assert cluster.violations[0].text == "one_token does not hold: there is one token"
