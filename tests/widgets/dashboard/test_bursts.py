"""Tests which burst of messages the Messages tab fits. The expected periods come from the timeline's messages."""

from pathlib import Path

import pytest

from groupkit import Cluster, Counter, Node
from groupkit_widgets import Dashboard
from tests.helpers import virtual
from tests.page import ask_node
from tests.seeds import seeds
from tests.widgets.dashboard.wire import Wire

pytestmark = pytest.mark.further

SCRIPT = Path(__file__).parents[2] / "js" / "burst.js"


class Asker(Node):
    """Asks the other peers before it responds to a request."""

    def on_client_request(self, request, call):
        self.request, self.missing = request, set(self.others)
        self.broadcast("ask")

    def on_ask(self, sender):
        self.send(sender, "tell")

    def on_tell(self, sender):
        self.missing.discard(sender)
        if not self.missing:
            self.answer(self.request, "ok")


class Gossip(Asker):
    """Also exchanges periodic messages, at random intervals and with a changing payload."""

    def on_start(self):
        self.broadcast("rumour", time=self.now)
        self.after(self.random.uniform(0.8, 1.2), self.on_start)

    def on_rumour(self, sender, time):
        self.send(sender, "heard")

    def on_heard(self, sender):
        pass


async def latest_burst(cluster):
    """Lets the cluster settle, as it does before the clock waits, and returns the burst that a page finds."""
    await cluster.clock.settle()
    dashboard = Dashboard(cluster)
    wire = Wire(dashboard)
    wire.ask(do="open")
    burst = ask_node(await wire.until(lambda update: update["k"] == "full"), SCRIPT)
    dashboard.close()
    return burst


def sent_since(cluster, time, *kinds):
    messages = cluster.timeline.messages()
    return messages[(messages.sent >= time) & messages.kind.isin(kinds)]


def assert_fits(burst, messages):
    start, end = messages.sent.min(), messages.arrived.max()
    assert burst["start"] <= start and end <= burst["end"]
    assert end - start > 0.4 * (burst["end"] - burst["start"])


async def elected(seed, size=5):
    cluster = Cluster(size, machine=Counter, seed=seed)
    await cluster.when().leader_elected()
    await cluster.clock.settle()
    return cluster


@pytest.mark.parametrize("seed", seeds(3))
@pytest.mark.parametrize("fault", ["kill", "isolate"])
@virtual
async def test_latest_burst_after_a_failover_is_the_election(fault, seed):
    cluster = await elected(seed)
    getattr(cluster, fault)(cluster.leader())
    burst = await latest_burst(cluster)
    last_vote = sent_since(cluster, 0, "vote").sent.max()
    assert_fits(burst, sent_since(cluster, last_vote - 0.1, "prevote", "vote", "vote_reply"))


@pytest.mark.parametrize("seed", seeds(3))
@virtual
async def test_latest_burst_is_the_last_write_however_many_heartbeats_follow(seed):
    cluster = await elected(seed, size=3)
    for _ in range(4):
        await cluster.clock.advance(3)
        start = cluster.clock.now
        await cluster["a"].group.execute(Counter.Increment(1))
    await cluster.clock.advance(10)
    assert_fits(await latest_burst(cluster), sent_since(cluster, start, "forward", "append", "commit"))


@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.parametrize("latency", [0.002, 0.3])
@pytest.mark.parametrize("node", [Asker, Gossip])
@virtual
async def test_latest_burst_of_a_users_protocol_is_the_last_of_several_identical_requests(node, latency, seed):
    cluster = Cluster(2, node=node, latency=latency, seed=seed)
    for _ in range(5):
        await cluster.clock.advance(4)
        start = cluster.clock.now
        await cluster["a"].request("hello")
    assert_fits(await latest_burst(cluster), sent_since(cluster, start, "ask", "tell"))


@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.parametrize("latency", [0.002, 0.3])
@virtual
async def test_periodic_messages_alone_are_not_a_burst(latency, seed):
    cluster = Cluster(3, node=Gossip, latency=latency, seed=seed)
    await cluster.clock.advance(5)
    assert await latest_burst(cluster) is None


@virtual
async def test_lost_messages_are_a_burst_if_a_request_has_caused_them():
    cluster = Cluster(3, node=Asker, latency=0.3, seed=1)
    await cluster["a"].request("hello")
    cluster.isolate("a")
    await cluster.clock.advance(10)
    start = cluster.clock.now
    with pytest.raises(TimeoutError):
        await cluster["a"].request("hello", timeout=2)
    burst = await latest_burst(cluster)
    assert burst["start"] < start < burst["end"] < start + 1


@virtual
async def test_burst_is_not_fitted_if_that_would_hide_a_later_fault():
    cluster = await elected(seed=1, size=3)
    assert await latest_burst(cluster)
    cluster.kill(next(peer for peer in cluster if peer.id != cluster.leader()))
    assert await latest_burst(cluster) is None


@virtual
async def test_only_the_end_of_a_long_burst_is_fitted():
    cluster = Cluster(2, node=Asker, latency=0.1, seed=1)
    for _ in range(30):
        await cluster["a"].request("hello")
    end = cluster.clock.now
    burst = await latest_burst(cluster)
    assert end - 1.5 < burst["start"] < end - 1 and end < burst["end"] < end + 0.2
