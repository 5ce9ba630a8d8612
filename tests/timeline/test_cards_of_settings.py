"""Tests what a card says about changes of latency and of packet loss."""

import pytest

from groupkit import Cluster, Counter
from tests.helpers import virtual


def text_of(card):
    return " ".join(str(card).split())


@pytest.mark.parametrize(
    ("clients", "leader", "ending"),
    [
        ([None], "b", "without faults; however, a client had moved from a to the leader b."),
        ([None, "c"], "c", "without faults; however, a client had moved from a to b."),
        ([None, None], "b", "without faults; however, 2 clients had moved to other peers."),
        (["c"], "b", "without faults."),
    ],
)
@virtual
async def test_card_that_compares_latencies_says_if_clients_have_moved(clients, leader, ending):
    cluster = Cluster(3, machine=Counter, leader=leader)
    for peer in clients:
        cluster.client(rate=5, peer=peer)
    cluster.at(1.1, "kill", "a")
    await cluster.clock.advance(2)
    text = text_of(cluster.timeline.explain(at=1.5))
    assert ending in text and "1.10–2.00 s" in text


@virtual
async def test_card_finds_the_usual_peer_of_a_client_after_the_fault_too():
    cluster = Cluster(3, machine=Counter, leader="b")
    cluster.kill("c")
    cluster.client(rate=5)
    cluster.at(1.1, "restart", "c")
    cluster.at(1.1, "kill", "a")
    cluster.at(1.5, "restart", "a")
    await cluster.clock.advance(3)
    assert "a client had moved from b to a." in text_of(cluster.timeline.explain(at=0.5))


@pytest.mark.further
@virtual
async def test_card_says_then_if_one_rate_of_loss_has_replaced_another():
    cluster = Cluster(5, leader="a", seed=0)
    cluster.client(rate=5)
    cluster.at(2, "set_loss", 0.6)
    cluster.at(9, "set_loss", 0.8)
    await cluster.clock.advance(25)
    assert "There was 60% packet loss on all links. Then there was 80%" in text_of(cluster.timeline.explain(at=9))


@pytest.mark.further
@virtual
async def test_card_does_not_say_then_if_two_rates_of_loss_overlap():
    cluster = Cluster(5, leader="a", seed=0)
    cluster.client(rate=5)
    for time, loss, peers in (2, 0.8, "bc"), (3, 0.9, "de"):
        for peer in peers:
            cluster.at(time, "set_loss", loss, between=("a", peer))
    await cluster.clock.advance(10)
    assert "80% packet loss on the links a–b and a–c. There was 90%" in text_of(cluster.timeline.explain())


@virtual
async def test_card_does_not_take_the_writes_of_the_user_for_a_client_that_has_moved():
    cluster = Cluster(3, machine=Counter, leader="b")
    await cluster.when().leader_elected()
    await cluster["a"].group.execute(Counter.Increment(1))
    cluster.kill("a")
    await cluster["b"].group.execute(Counter.Increment(1))
    assert "without faults." in text_of(cluster.timeline.explain())
