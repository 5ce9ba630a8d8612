"""Tests ``clock.settle()``. The independent answer is what happens in the 30 seconds after it has returned."""

import asyncio
import random

import pytest

import groupkit
from groupkit import Cluster, ConsensusConfig, Counter, GroupKey, Network, Node, Offline, Rules, fork, textbook
from tests.helpers import virtual
from tests.seeds import seeds

ADD = Counter.Increment(1)
NAMES = list("abcde")


def joined_network(config):
    network = Network()
    builders = [network.peer(name).groups().with_key(GroupKey.from_secret("key")) for name in NAMES]
    return network, [builder.with_consensus_config(config).join() for builder in builders]


def cluster_of(**options):
    return Cluster(5, **options), None


BUILDERS = {
    "members": lambda: cluster_of(machine=Counter),
    "bonded": lambda: cluster_of(machine=Counter, quorum="bonded"),
    # With the default jitter, split votes on these links can outlast the limit.
    "slow links": lambda: cluster_of(latency=0.3, config=ConsensusConfig(election_timeout_jitter=3)),
    "patient bonds": lambda: cluster_of(quorum="bonded", config=ConsensusConfig(max_missed_heartbeats=70)),
    "textbook": lambda: cluster_of(node=textbook.Raft),
    "network": lambda: joined_network(ConsensusConfig()),
    "late network": lambda: joined_network(ConsensusConfig(voters=NAMES, bootstrap_delay=40)),
}


def leaders(network, groups):
    if groups is not None:
        return [group.leader() for group in groups]
    return [peer["leader"] for peer in network.view()["peers"].values()]


async def seconds_to_settle(cluster):
    start = cluster.clock.now
    await cluster.clock.settle()
    return cluster.clock.now - start


async def settled_cluster(**options):
    cluster = Cluster(3, machine=Counter, **options)
    await cluster.clock.settle()
    return cluster


def settling_case(kind, seed):
    if (kind, seed) in (("textbook", 0), ("members", 1)):  # The textbook's heartbeats and a client take longest.
        return pytest.param(kind, seed, marks=pytest.mark.further)
    return pytest.param(kind, seed, marks=pytest.mark.slow if seed else ())


@pytest.mark.parametrize(("kind", "seed"), [settling_case(kind, seed) for kind in BUILDERS for seed in seeds(3)])
def test_thirty_seconds_after_settling_change_no_leader(kind, seed):
    chance = random.Random(seed)

    async def main():
        network, groups = BUILDERS[kind]()
        if kind == "members" and seed % 2:
            network.client(every=0.3)
        for step in range(5):
            seconds = await seconds_to_settle(network)
            before = leaders(network, groups)
            assert step or all(before)
            await network.clock.advance(30)
            assert leaders(network, groups) == before, f"step {step} settled in {seconds} s"

            victim = chance.choice([*filter(None, before), *NAMES[:2]])
            match chance.choice(["kill", "freeze", "isolate", "partition", "recover", "scheduled"]):
                case "partition":
                    network.partition({victim, chance.choice(NAMES)})
                case "recover":
                    network.recover()
                case "scheduled":
                    network.at(1, "kill", victim)
                case verb:
                    getattr(network, verb)(victim)

    groupkit.run(main, seed=seed)


@virtual
async def test_settling_takes_one_quiet_period_and_does_not_change_the_run():
    cluster, other = await settled_cluster(), Cluster(3, machine=Counter)
    assert await seconds_to_settle(cluster) == pytest.approx(3)
    await other.clock.advance(cluster.clock.now)
    assert cluster.timeline.digest() == other.timeline.digest()


@virtual
async def test_quiet_period_scales_with_the_election_timeout():
    slow = await settled_cluster(config=ConsensusConfig(election_timeout=9, election_timeout_jitter=1))
    assert await seconds_to_settle(slow) == pytest.approx(12)
    quick = Cluster(3, node=textbook.Raft)
    assert await seconds_to_settle(quick) < 1.5 and quick.leader()


@pytest.mark.parametrize("by_task", [False, True])
@virtual
async def test_steady_writes_count_as_settled(by_task):
    cluster = await settled_cluster()

    async def write():
        while True:
            await cluster["b"].group.execute(ADD, timeout=20)
            await cluster.clock.sleep(0.5)

    stop = asyncio.create_task(write()).cancel if by_task else cluster.client(every=0.5).stop
    assert await seconds_to_settle(cluster) < 4
    assert cluster["b"].group.committed() >= 5
    stop()


@pytest.mark.parametrize("action", ["recover", lambda cluster: None])
@pytest.mark.parametrize(("after", "expected"), [(10, 13), (29, 30), (31, 3)])
@virtual
async def test_only_what_is_scheduled_within_the_limit_prolongs_settling(action, after, expected):
    cluster = await settled_cluster()
    cluster.at(after, action)
    assert await seconds_to_settle(cluster) == pytest.approx(expected, abs=0.3)


@pytest.mark.parametrize(
    "degrade",
    [
        lambda cluster: cluster.set_loss(0.01),
        lambda cluster: cluster.set_latency(0.05),
        lambda cluster: cluster.set_latency(0.05, peer="b"),
        lambda cluster: cluster.random_faults(),
    ],
)
@virtual
async def test_faults_that_act_by_chance_play_for_the_whole_limit_but_their_repair_does_not(degrade):
    cluster = await settled_cluster()
    degrade(cluster)
    assert await seconds_to_settle(cluster) == pytest.approx(30)
    cluster.recover()
    assert await seconds_to_settle(cluster) < 10


@virtual
async def test_packet_loss_that_has_played_out_does_not_prolong_settling_again():
    cluster = await settled_cluster()
    cluster.set_loss(0.01)
    await cluster.clock.settle()
    assert await seconds_to_settle(cluster) == pytest.approx(3)


@pytest.mark.parametrize(("timeout", "is_over"), [(20, True), (40, False)])
@virtual
async def test_settling_outlasts_the_timeout_of_a_request_within_the_limit(timeout, is_over):
    cluster = await settled_cluster()
    cluster.freeze("b")
    write = cluster["b"].group.execute(ADD, timeout=timeout)
    assert await seconds_to_settle(cluster) < 21
    assert write.done() is is_over


@virtual
async def test_settling_outlasts_a_request_that_fails_for_lack_of_a_leader():
    cluster = await settled_cluster()
    cluster.isolate("b")
    await cluster.clock.settle()
    write = cluster["b"].group.execute(ADD)
    assert await seconds_to_settle(cluster) < 10
    assert isinstance(write.exception(), Offline)


@virtual
async def test_request_that_no_timeout_will_end_does_not_prolong_settling():
    cluster = await settled_cluster(rules=Rules().without("check_quorum"))
    stranded = cluster[cluster.leader()]
    cluster.isolate(stranded)
    await cluster.clock.settle()
    read = stranded.group.query(Counter.Value())
    assert await seconds_to_settle(cluster) < 4
    assert not read.done()


@virtual
async def test_settling_does_not_use_up_the_timeout_of_a_condition():
    cluster = await settled_cluster()
    change = cluster.when().leader_changed(timeout=20)
    await cluster.clock.settle()
    assert not change.done()


@virtual
async def test_settling_outlasts_the_recorded_calls_of_a_fork():
    cluster = await settled_cluster()
    await cluster.clock.advance(10)
    cluster.kill("b")
    other = fork(cluster.timeline, at=1)
    other.clock.resume()
    await other.clock.settle()
    assert other["b"].group.role() == "down"


@virtual
async def test_settling_follows_the_shown_values_and_slow_timers_of_a_node():
    class Countdown(Node):
        shows = ("left",)

        def on_start(self):
            self.left = 3
            self.after(5, self.tick)
            self.after(3600, self.on_start)

        def tick(self):
            self.left -= 1
            if self.left:
                self.after(5, self.tick)

    cluster = Cluster(1, node=Countdown)
    assert await seconds_to_settle(cluster) == pytest.approx(18, abs=0.3)
    assert cluster["a"].node.left == 0


@virtual
async def test_slow_links_prolong_the_quiet_period_by_the_four_messages_of_an_election():
    cluster = await settled_cluster(latency=0.25)
    assert await seconds_to_settle(cluster) == pytest.approx(2.5 + 4 * 0.25)


@virtual
async def test_settling_waits_for_a_peer_that_catches_up_while_a_client_writes():
    cluster = await settled_cluster(latency=0.1)
    leader = cluster[cluster.leader()].group
    follower = next(peer for peer in cluster if peer.id != cluster.leader())
    cluster.kill(follower)
    await leader.execute_many([ADD] * 5000)
    cluster.client(every=0.5)
    cluster.restart(follower)
    settled = cluster.clock.settle()
    await follower.group.when().committed().reaches(5000)
    caught_up_at = cluster.clock.now
    await settled
    assert cluster.clock.now >= caught_up_at + 3


@virtual
async def test_peer_that_is_down_does_not_prolong_settling_and_the_clock_shows_autopause():
    cluster = await settled_cluster(autopause=True)
    cluster.drift("b", 0.2)
    cluster.kill("b")
    assert await seconds_to_settle(cluster) < 10
    assert repr(cluster.clock).endswith(", autopause>") and "autopause" not in repr(Network().clock)


@virtual
async def test_settling_does_not_wait_for_bonds_that_are_meant_never_to_time_out():
    cluster = await settled_cluster(config=ConsensusConfig(max_missed_heartbeats=1000))
    cluster.isolate("a")
    assert await seconds_to_settle(cluster) < 10
    cluster.set_loss(0.01)
    assert await seconds_to_settle(cluster) == pytest.approx(30)


@pytest.mark.slow(main=2)
@pytest.mark.parametrize("seed", seeds(3))
@pytest.mark.parametrize("protocol", [{}, {"node": textbook.Raft}], ids=["built-in", "own"])
@virtual
async def test_cluster_settles_at_the_same_time_without_a_recording(protocol, seed):
    outcomes = []
    for record in True, False:
        async with Cluster(5, seed=seed, record=record, **protocol) as cluster:
            await cluster.clock.settle()
            cluster.kill(cluster.leader())
            await cluster.clock.settle()
            outcomes.append((cluster.clock.now, cluster.leader()))
    assert outcomes[0] == outcomes[1]


@pytest.mark.parametrize(("rate", "expected"), [(0.25, 12), (0.5, 6), (1.5, 3)])
@virtual
async def test_quiet_period_is_measured_on_the_slowest_clock(rate, expected):
    cluster = await settled_cluster()
    cluster.drift(next(peer for peer in cluster if peer.id != cluster.leader()), rate)
    assert await seconds_to_settle(cluster) == pytest.approx(expected)


@virtual
async def test_slow_clock_of_a_frozen_peer_does_not_prolong_settling():
    cluster = await settled_cluster()
    cluster.drift("b", 0.2)
    cluster.freeze("b")
    assert await seconds_to_settle(cluster) < 10


@virtual
async def test_slow_disk_prolongs_the_quiet_period_by_the_four_writes_of_an_election():
    cluster = await settled_cluster(latency=0.125)
    cluster.slow_disk("b", 0.5)
    assert await seconds_to_settle(cluster) == pytest.approx(2.5 + 4 * (0.125 + 0.5))


@pytest.mark.parametrize(
    ("fault", "expected"),
    [
        (lambda cluster: cluster.heal(), 3),
        (lambda cluster: cluster.cut("b", "c"), 5),
        (lambda cluster: cluster.cut("b", "c", one_way=True), 5.5),
        (lambda cluster: cluster.freeze("c"), 5),
        (lambda cluster: cluster.drop(lambda message: False), 5.5),
    ],
    ids=["healthy", "cut", "one way", "frozen", "drop rule"],
)
@virtual
async def test_settling_waits_for_a_bond_that_may_have_fallen_silent(fault, expected):
    """A silent bond closes after ten heartbeats of 0.5 s. One that stays open is given an eleventh."""
    cluster = await settled_cluster(seed=7, config=ConsensusConfig(heartbeat_jitter=0))
    fault(cluster)
    assert await seconds_to_settle(cluster) == pytest.approx(expected, abs=0.3)


@pytest.mark.parametrize("rate", [0.25, 2])
@virtual
async def test_settling_outlasts_a_bond_that_times_out_on_a_drifting_clock(rate):
    cluster = await settled_cluster(seed=7, quorum="bonded")
    cluster.drift("c", rate)
    cluster.isolate("c")
    await cluster.clock.settle()
    assert cluster["c"].group.leader() == "c"


@virtual
async def test_links_that_were_made_faster_do_not_prolong_settling():
    cluster = await settled_cluster(latency=0.05)
    cluster.set_latency(0.01)
    assert await seconds_to_settle(cluster) == pytest.approx(3)


@virtual
async def test_settling_outlasts_a_bootstrap_delay_that_is_longer_than_the_limit():
    network, groups = BUILDERS["late network"]()
    assert 40 < await seconds_to_settle(network) < 50
    assert all(leaders(network, groups))


@virtual
async def test_change_of_voters_starts_the_quiet_period_again_while_a_client_writes():
    cluster = await settled_cluster(seed=7)
    cluster.client(every=0.5)
    settling = asyncio.create_task(seconds_to_settle(cluster))
    await cluster.clock.sleep(2)
    await cluster["a"].group.remove_voter("c")
    assert 2 + 3 <= await settling <= 2 + 4


class Busy(Node):
    """Changes a shown value once a second, for five seconds."""

    shows = ("ticks",)

    def on_start(self):
        self.ticks = 0
        self.after(1, self.tick)

    def tick(self):
        self.ticks += 1
        if self.ticks < 5:
            self.after(1, self.tick)

    def on_client_request(self, request, value):
        self.answer(request, value)


@pytest.mark.parametrize(("asked_after", "expected"), [(0, 5 + 3), (0.5, 0.5 + 3)])
@virtual
async def test_shown_values_count_as_changes_unless_a_request_arrives_after_the_start(asked_after, expected):
    cluster = Cluster(1, node=Busy)
    settled = cluster.clock.settle()
    await cluster.clock.sleep(asked_after)
    await cluster["a"].request("x")
    await settled
    assert cluster.clock.now == pytest.approx(expected, abs=0.3)


@virtual
async def test_timer_that_is_as_long_as_the_limit_does_not_prolong_settling():
    class Sleepy(Node):
        def on_start(self):
            self.after(30, self.on_start)

    assert await seconds_to_settle(Cluster(1, node=Sleepy)) == pytest.approx(3)


@virtual
async def test_settling_fails_if_the_cluster_closes_before_it_is_awaited():
    cluster = Cluster(1)
    settled = cluster.clock.settle()
    await cluster.close()
    assert "closed" in str(settled.exception())
