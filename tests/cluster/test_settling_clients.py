"""Tests that ``clock.settle()`` follows a client to a leader that can commit, and waits for no other client.

The independent answers are the client's recorded requests, and the time that the same run takes without this rule.
"""

import random
from unittest.mock import patch

import pytest

import groupkit
from groupkit import Cluster, Counter, Node, Rules, textbook
from tests.helpers import virtual
from tests.seeds import seeds
from tests.timeline.headline_ledger import ignore

QUIET_PERIOD, SAMPLE_INTERVAL, LIMIT = 3, 0.25, 30
OPTIONS = {
    "members": {"machine": Counter},
    "bonded": {"machine": Counter, "quorum": "bonded"},
    "changed voters": {"machine": Counter},
    "no check quorum": {"machine": Counter, "rules": Rules().without("check_quorum")},
    "textbook": {"node": textbook.Raft},
}


class Primary(Node):
    """Peer d always leads, and is the only peer that responds."""

    def on_start(self):
        self.role = "leader" if self.id == "d" else "follower"

    def on_client_request(self, request, value):
        if self.role == "leader":
            self.answer(request, value)


async def seconds_to_settle(cluster):
    start = cluster.clock.now
    await cluster.clock.settle()
    return cluster.clock.now - start


async def cluster_with_client(options=OPTIONS["members"], peers=5, **client):
    """With five peers of groupkit's Raft, d leads. The client begins at a."""
    cluster = Cluster(peers, seed=7, **options)
    cluster.client(**client)
    await cluster.clock.settle()
    return cluster


def successes_since(cluster, start):
    """Returns the end times of the successful writes that began after ``start``."""
    writes = cluster.timeline.commands()
    writes = writes[(writes.submitted > start) & writes.outcome.isin(["committed", "answered"])]
    return list(writes.submitted + writes.latency)


def split(cluster):
    cluster.partition({"a", "b"})


@pytest.mark.parametrize(
    ("kind", "seed"),
    [pytest.param(kind, seed, marks=pytest.mark.slow if seed else ()) for kind in OPTIONS for seed in seeds(4)],
)
def test_client_has_succeeded_again_once_a_fault_of_a_minority_has_settled(kind, seed):
    chance = random.Random(f"{kind} {seed}")

    async def main():
        cluster = Cluster(6 if kind == "changed voters" else 5, **OPTIONS[kind])
        names = [peer.id for peer in cluster]
        leader = await cluster.when().leader_elected()
        if kind == "changed voters":
            await cluster[leader].group.change_voters([], [chance.choice(names)])
        client = cluster.client(**chance.choice([{"every": 0.2}, {"rate": 4}]))
        for _ in range(2):
            await cluster.clock.settle()
            start = cluster.clock.now
            next_peer = names[(names.index(client.peer) + 1) % len(names)]
            victims = [client.peer, chance.choice([next_peer, next_peer, cluster.leader()])]
            if chance.random() < 0.4:
                cluster.partition(set(victims))
            else:
                for victim in dict.fromkeys(victims):
                    chance.choice([cluster.freeze, cluster.isolate])(victim)
            await cluster.clock.settle()
            assert successes_since(cluster, start)
            cluster.recover()

    groupkit.run(main, seed=seed)


@pytest.mark.parametrize("client", [{"every": 0.2}, {"every": 2}, {"rate": 2}, {"timeout": 8}], ids=str)
@virtual
async def test_settling_ends_one_quiet_period_after_the_client_reaches_the_majority(client):
    cluster = await cluster_with_client(**client)
    start = cluster.clock.now
    split(cluster)
    await cluster.clock.settle()
    seconds = cluster.clock.now - min(successes_since(cluster, start))
    assert QUIET_PERIOD <= seconds <= QUIET_PERIOD + SAMPLE_INTERVAL


@virtual
async def test_client_is_not_followed_beyond_the_limit():
    cluster = await cluster_with_client(timeout=100)
    cluster.freeze("a")
    assert await seconds_to_settle(cluster) == pytest.approx(LIMIT)


@virtual
async def test_client_is_followed_although_it_failed_at_every_peer_while_there_was_no_majority():
    cluster = Cluster(5, machine=Counter, seed=7)
    cluster.partition({"a", "b"}, {"c", "d"}, {"e"})
    client = cluster.client()
    await cluster.clock.advance(20)
    assert client.peer == "a" and len(cluster.timeline.commands()) > 5
    cluster.heal()
    split(cluster)
    await cluster.clock.settle()
    assert successes_since(cluster, 20)


@virtual
async def test_client_is_followed_past_the_followers_of_a_protocol_that_does_not_forward():
    cluster = await cluster_with_client({"node": Primary}, command="ping", timeout=2)
    assert cluster.clock.now == pytest.approx(3 * 2.2 + QUIET_PERIOD, abs=SAMPLE_INTERVAL)


@pytest.mark.parametrize("verb", ["freeze", "isolate", "kill"])
@pytest.mark.parametrize(("victims", "is_followed"), [("b", True), ("bc", False), ("d", False)])
@virtual
async def test_client_of_a_users_protocol_is_followed_only_if_the_leader_has_a_majority(verb, victims, is_followed):
    cluster = Cluster(5, node=Primary)
    cluster.freeze("a")  # The client gets stuck here. It would skip a peer that is down.
    for victim in victims:
        getattr(cluster, verb)(victim)
    cluster.client(command="ping", timeout=5)
    assert (await seconds_to_settle(cluster) > 2 * QUIET_PERIOD) == is_followed


@virtual
async def test_client_is_followed_from_a_peer_that_is_linked_to_the_leader_but_does_not_hear_from_it():
    cluster = await cluster_with_client(timeout=20)
    start = cluster.clock.now
    cluster.drop(lambda message: message.dst == "a")
    await cluster.clock.settle()
    assert successes_since(cluster, start)


def freeze_majority(cluster):
    for peer in "abc":
        cluster.freeze(peer)


def lose_majority_of_new_voters(cluster):
    split(cluster)
    ignore(cluster["d"].group.change_voters([], ["c", "e"]))


NOT_FOLLOWED = {
    "healthy": (lambda cluster: None, {"every": 0.01}),
    "pinned": (split, {"peer": "a"}),
    "pausing": (split, {"every": 15}),
    "pausing beyond the limit after a failure": (split, {"every": 60, "timeout": 1}),
    "rate too low for the limit": (split, {"rate": 0.02, "timeout": 1}),
    "failing everywhere": (split, {"timeout": 0.001}),
    "no majority": (freeze_majority, {}),
    "leader without a majority": (freeze_majority, {"options": OPTIONS["no check quorum"]}),
    "joint consensus": (lose_majority_of_new_voters, {"options": OPTIONS["no check quorum"]}),
}


@pytest.mark.further
@pytest.mark.parametrize("case", NOT_FOLLOWED)
def test_client_that_is_not_on_its_way_to_a_leader_does_not_prolong_settling(case):
    fault, arguments = NOT_FOLLOWED[case]

    async def main():
        cluster = await cluster_with_client(**arguments)
        fault(cluster)
        return cluster.clock.now, await seconds_to_settle(cluster), await seconds_to_settle(cluster)

    with patch("groupkit.cluster.settling._has_client_on_its_way", return_value=False):
        expected = groupkit.run(main)
    assert groupkit.run(main) == expected


@virtual
async def test_client_that_fails_at_every_peer_is_followed_for_only_one_round():
    cluster = await cluster_with_client(every=2, timeout=0.001)
    assert cluster.clock.now < 20
    for _ in range(3):
        cluster.drift("a", 1.01)
        assert await seconds_to_settle(cluster) == pytest.approx(QUIET_PERIOD)


class Shop(Node):
    """Peer a always leads. Every peer responds, but refuses to sell cake."""

    def on_start(self):
        self.role, self.leader = "leader" if self.id == "a" else "follower", "a"

    def on_client_request(self, request, item):
        if item == "cake":
            self.refuse(request, "sold out")
        else:
            self.answer(request, "ok")


@pytest.mark.parametrize("seed", seeds(8))
@virtual
async def test_clients_that_succeed_now_and_then_do_not_prolong_settling(seed):
    """A rate of 8 repeats two commands exactly once per sample, so each sample may see the same refusal."""
    chance = random.Random(seed)
    cluster = Cluster(chance.choice([3, 5]), node=Shop)
    for _ in range(chance.randint(1, 3)):
        commands = chance.sample(["tea", *["cake"] * 3], k=4) if chance.random() < 0.5 else ["tea", "cake"]
        cluster.client(commands=commands, **chance.choice([{"every": 0.2}, {"rate": 8}, {"rate": 4}]))
    for _ in range(3):
        assert await seconds_to_settle(cluster) <= QUIET_PERIOD + SAMPLE_INTERVAL


@virtual
async def test_success_at_a_peer_without_a_leader_does_not_count_as_arriving():
    class Reader(Shop):
        def on_client_request(self, request, item):
            if item == "tea" or self.id != "b":
                self.answer(request, "ok")

    cluster = Cluster(3, node=Reader)
    cluster.kill("a")
    client = cluster.client(commands=["tea", "cake"], timeout=8)
    await cluster.clock.advance(0.01)
    cluster.restart("a")
    cluster.isolate("b")
    assert client.peer == "b"
    assert await seconds_to_settle(cluster) > 8 and client.peer == "c"
