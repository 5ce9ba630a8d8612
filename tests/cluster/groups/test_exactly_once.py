"""Tests that acknowledged commands are applied exactly once and in order, under forced elections and unreliable links.

Every command is unique, and the list of applied commands is compared with a ledger of the submitted ones. This covers
cases that storms miss. A storm rarely keeps several commands of one peer pending through two changes of leader, and its
linearizability check allows any order among concurrent commands. It also neither replaces disks nor counts messages.
"""

import asyncio
from random import Random

import pytest

from groupkit import (
    Cluster,
    CommandLost,
    ConsensusConfig,
    GroupKey,
    MemoryLog,
    Network,
    Offline,
    QueryError,
    Rules,
    SqliteLog,
    replay,
)
from groupkit.cluster.network import raft_of
from tests.cluster.groups.disturbances import Items, disturb
from tests.helpers import led, others, virtual
from tests.seeds import seeds


def check_forwards(requests):
    """Checks the invariants that are documented at the top of raft/requests.py."""
    serials, node = [submission.first_serial for submission in requests.pending], requests.node
    assert serials == sorted(serials)
    assert requests.last_full_forward_serial <= requests.last_forward_serial <= requests.last_serial
    if requests.forward_in_flight and requests.pending and not node.dirty:
        sent = [
            one.last_sent_term == node.term
            for one in requests.pending
            if one.first_serial <= requests.last_forward_serial
        ]
        assert any(sent) and (all(sent) or not node.config.pipelining)


async def check_ledger(seed, **settings):
    random = Random(seed)
    config = ConsensusConfig(snapshot_every=random.choice([None, None, 10]), **settings)
    cluster = Cluster(random.choice([3, 5, 5]), machine=Items, seed=seed, config=config)
    writes, reads = {}, {}
    for step in range(100):
        disturb(cluster, random)
        peer = random.choice(list(cluster))
        for number in range(random.randint(0, 4)):
            value, timeout = (str(peer.id), step, number), random.choice([None, None, None, 0.03, 1])
            if random.random() < 0.2:
                future = reads[value] = peer.group.query(value, timeout=timeout)
            else:
                future = writes[value] = peer.group.execute(value, timeout=timeout)
            if random.random() < 0.1:
                future.cancel()
        await cluster.clock.sleep(random.choice([0.005, 0.02, 0.05, 0.3, 1]))
        assert len(cluster.in_flight()) < 200
        for name in others(cluster):
            check_forwards(raft_of(cluster).host(name).requests)
    cluster.recover()
    await cluster.clock.sleep(20)

    applied = cluster["a"].node.machine.items
    assert len(set(applied)) == len(applied)
    for name in others(cluster):
        own = [value for value in applied if value[0] == name]
        assert own == sorted(own)
    recorded = {operation.input: operation for operation in cluster.history(failed=True)}
    for value, future in writes.items():
        if future.cancelled():
            continue
        if future.exception() is None:
            assert value in applied
            assert list(future.result().results) in ([value], [])  # a snapshot has no results
        elif isinstance(future.exception(), Offline | CommandLost):
            assert value not in applied
            assert recorded[value].output in ("offline", "lost")
        else:
            assert recorded[value].ret is None
    for value, future in reads.items():
        if not future.cancelled():
            assert recorded[value].output == ("unanswered" if future.exception() else future.result().result)
    assert not cluster.violations
    return cluster


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("pipelining", [False, True])
@pytest.mark.parametrize("seed", seeds(20))
@virtual
async def test_diss_6_3_each_acknowledged_command_is_applied_once_and_in_its_peers_order(seed, pipelining):
    cluster = await check_ledger(seed, pipelining=pipelining)
    assert replay(cluster.timeline).timeline.digest() == cluster.timeline.digest()


@pytest.mark.long
@pytest.mark.parametrize("pipelining", [False, True])
@virtual
async def test_diss_6_3_acknowledged_commands_are_applied_once_and_in_order_for_many_seeds(pipelining):
    for seed in seeds(60, first=40):
        await (await check_ledger(seed, pipelining=pipelining)).close()


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(60))
@virtual
async def test_bonded_peers_that_join_or_return_under_steady_load_keep_each_acknowledged_write(seed):
    random = Random(seed)
    config = ConsensusConfig(pipelining=seed % 4 > 1, snapshot_every=random.choice([None, None, 5, 50]))
    latency = random.choice([(0.01, 0.03), 0.05, (0.02, 0.1)])
    cluster = Cluster(1, machine=Items, quorum="bonded", config=config, latency=latency, seed=seed)
    await cluster.when().leader_elected()
    leader, writes = cluster["a"].group, []

    async def write_for(seconds):
        for _ in range(round(seconds / 0.02)):
            writes.append(leader.execute(len(writes)))
            await cluster.clock.sleep(0.02)

    for turn in range(3):
        away = random.sample(others(cluster, "a"), random.randint(0, len(cluster) - 1))
        for name in away:
            random.choice([cluster.kill, cluster.isolate])(name)
        if away:
            await cluster["a"].group.execute(f"alone {turn}")
        await write_for(0.3)
        cluster.heal()
        for name in away:
            cluster.kill(name)  # discards its old timer, which could start an election
            cluster.restart(name, wipe=random.random() < 0.3)
        if len(cluster) < 3 or not away:
            cluster.slow_disk(cluster.add_peer(), random.choice([0.001, 0.02]))
        await write_for(1.6)
        for _ in range(5):
            await write_for(0.02)
            holders = [peer for peer in cluster if peer.group.log_position().index >= leader.committed()]
            assert leader.is_leader() and 2 * len(holders) > len(cluster)

    acknowledged = [value for value, write in enumerate(writes) if write.done() and not write.exception()]
    assert len(acknowledged) > len(writes) - 30
    cluster.kill("a")
    await cluster.clock.sleep(10)
    for name in others(cluster, "a"):
        applied = [item for item in cluster[name].node.machine.items if isinstance(item, int)]
        assert applied[: len(acknowledged)] == acknowledged


@pytest.mark.parametrize("pipelining", [False, True])
@pytest.mark.parametrize("last_leader", ["c", "e"])
@pytest.mark.parametrize("duplicate", [0, 1])
@virtual
async def test_diss_6_3_overwritten_commands_are_resubmitted_in_their_original_order(
    duplicate, last_leader, pipelining
):
    cluster = Cluster(5, machine=Items, seed=1, config=ConsensusConfig(pipelining=pipelining))
    group = cluster["e"].group
    writes = [group.execute(number) for number in (1, 2, 3)]
    cluster.timeout_now("a")
    await group.when().leader_is("a")
    cluster.kill("a")  # the first forward is lost with it
    cluster.restart("a")
    await cluster.clock.sleep(1)
    cluster.timeout_now("b")
    await group.when().leader_is("b")
    cluster.partition({"b", "e"})  # b appends the second forward, but cannot commit it
    await cluster.clock.sleep(0.2)
    cluster.timeout_now("c")
    await cluster["c"].group.when().is_leader()
    cluster.link("e", "c").duplicate = duplicate
    if last_leader == "e":  # e receives c's entry but not its commit, then appends its own command
        cluster.drop(lambda message: message.dst == "c" and message.payload.get("ok"))
    cluster["c"].group.execute(0)
    cluster.heal()
    if last_leader == "e":
        await group.when().log().reverted()
        cluster.timeout_now("e")
        await group.when().is_leader()
        writes.append(group.execute(4))
    await asyncio.gather(*writes, return_exceptions=True)
    await cluster.clock.sleep(1)
    assert cluster["e"].node.machine.items == ([0, 1, 2, 3] if last_leader == "c" else [0, 4])


@pytest.mark.parametrize("duplicate", [0, 0.1, 1])
@virtual
async def test_forward_messages_in_flight_stay_bounded_on_links_that_duplicate(duplicate):
    cluster, leader = await led(latency=0.05)
    follower = others(cluster, leader)[0]
    cluster.link(leader, follower).duplicate = cluster.link(follower, leader).duplicate = duplicate
    cluster.client(rate=100, peer=follower)
    for _ in range(20):
        await cluster.clock.sleep(0.5)
        under_way = sum(message.kind.startswith("forward") for message in cluster.in_flight())
        assert under_way <= (8 if duplicate else 2)  # a forward and its retry, each duplicated up to twice


@pytest.mark.parametrize("method", ["execute", "query"])
@pytest.mark.parametrize("earlier_timeout", [1, 3, 5])
@virtual
async def test_timed_out_request_does_not_shorten_the_next_requests_wait_for_a_leader(method, earlier_timeout):
    cluster = Cluster(3, machine=Items)
    cluster.isolate("a")
    request = getattr(cluster["a"].group, method)
    with pytest.raises(TimeoutError):
        await request(1, timeout=earlier_timeout)
    with pytest.raises((Offline, QueryError)):
        await request(2)
    assert cluster.clock.now - earlier_timeout >= 4


@pytest.mark.parametrize("method", ["execute", "query"])
@pytest.mark.parametrize("lost", ["forward", "forward_reply"])
@virtual
async def test_timed_out_request_whose_forward_was_lost_does_not_delay_the_next_request(method, lost):
    cluster, leader = await led(machine=Items, latency=0.01)
    group = cluster[others(cluster, leader)[0]].group
    rule = cluster.drop(lambda message: message.kind == lost)
    group.execute(1, timeout=0.1)
    await cluster.clock.sleep(0.015)
    rule.remove()
    await getattr(group, method)(2, timeout=0.13)


@pytest.mark.slow(main=2)
@pytest.mark.parametrize("kind", ["cluster", "network"])
@pytest.mark.parametrize("seed", range(3))
@virtual
async def test_diss_6_3_commands_are_applied_after_a_disk_was_replaced(seed, kind, tmp_path):
    random, ledger = Random(seed), []
    config = ConsensusConfig(voters=list("abc"), snapshot_every=[None, 2][seed % 2])

    def disk(name):
        return SqliteLog(tmp_path / name)

    for day in range(4):
        network = Cluster(3, machine=Items, config=config, storage=disk) if kind == "cluster" else Network()
        writes = []
        for name in random.sample("abc", 3):
            if kind == "network":
                builder = network.peer(name).groups().with_key(GroupKey.from_secret("x")).with_state_machine(Items())
                builder.with_log_storage(disk(name)).with_consensus_config(config).join()
            ledger.append((day, name))
            writes.append(network.peer(name).group.execute(ledger[-1]))
        await asyncio.gather(*writes)
        await network.clock.sleep(1)
        assert sorted(network.peer("a").node.machine.items) == sorted(ledger)
        await network.close()
        (tmp_path / random.choice("abc")).unlink()


@pytest.mark.parametrize("fault", [("heal",), ("slow_disk", "b", 0.01), ("isolate", "b")])
@virtual
async def test_7_snapshot_does_not_persist_the_vote_if_votes_persisted_is_off(fault):
    disks = {name: MemoryLog() for name in "abc"}
    config, rules = ConsensusConfig(snapshot_every=1), Rules(votes_persisted=False)
    cluster = Cluster(3, machine=Items, config=config, rules=rules, storage=disks.get)
    cluster.timeout_now("a")
    await cluster.when().converged()
    cluster.at(0, *fault)
    await cluster["a"].group.execute(1)
    cluster.heal()
    await cluster.clock.sleep(1)
    assert [disk.read()[1:3] for disk in disks.values()] == [(None, 1)] * 3


@virtual
async def test_failure_of_a_posted_command_is_logged_and_not_raised(caplog):
    cluster = Cluster(3, machine=Items)
    cluster.kill("a")
    cluster.post(cluster["a"].group.execute, 1)
    await cluster.clock.sleep(1)
    assert "post(execute) has failed" in caplog.text
    assert "a is down" in caplog.text
