"""Tests that a request costs a bounded number of messages, and waits for no timeout, as long as no message is lost.

The messages are counted in the network and compared with the number of requests.
"""

import asyncio
import collections
import math
from pathlib import Path
from random import Random

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, Timeline, TransferFailed, fork, replay
from groupkit.cluster.network import raft_of
from tests.helpers import INC, others, virtual

DATA = Path(__file__).parents[2] / "data"


async def led_by_a(random, **options):
    config = ConsensusConfig(pipelining=random.random() < 0.5, snapshot_every=random.choice([None, 20]))
    latency = random.choice([0.01, 0.05, (0.02, 0.08)])
    cluster = Cluster(random.choice([3, 5]), machine=Counter, config=config, latency=latency, seed=1, **options)
    cluster.timeout_now("a")
    await cluster.clock.sleep(1)
    return cluster


@pytest.mark.slow(main=2)
@pytest.mark.parametrize("seed", range(60))
@virtual
async def test_number_of_messages_per_read_write_and_voter_change_is_bounded(seed):
    random = Random(seed)
    cluster = await led_by_a(random, quorum="bonded" if seed % 4 == 3 else "members")
    peer = random.choice(others(cluster, "a"))
    for name in {peer, *random.sample(others(cluster), 2)}:
        cluster.slow_disk(name, random.choice([0.002, 0.01, 0.05]))
    sent = collections.Counter()
    cluster.drop(lambda message: sent.update([message.kind]))
    group, reads, writes, begun = cluster[peer].group, [], [], cluster.clock.now
    changes = []
    share, pause = random.choice([0.2, 0.5, 0.9]), random.choice([0.002, 0.01])
    for step in range(120):
        # The peer is writing to its disk.
        if seed % 4 == 0 and step > 40 and not changes and not raft_of(cluster).host(peer).running:
            changes.append(group.remove_voter(others(cluster, "a", peer)[0]))
        if random.random() < share:
            reads.append(group.query(Counter.Value()))
        else:
            writes.append(group.execute(INC(1)))
        if random.random() < 0.2:
            group.execute(INC(0), timeout=0.001).cancel()
            writes.append(group.execute(INC(1)))
        await cluster.clock.sleep(pause)
    await asyncio.gather(*reads, *writes, *changes)

    seconds = cluster.clock.now - begun
    assert seconds < 2  # too short for a timeout to cause a retry
    assert sent["read"] == sent["read_reply"] == len(reads)
    assert sent["change_voters"] == len(changes)
    calls = len(cluster.timeline.commands()) + len(reads)
    assert sent["forward"] <= calls - len(reads)
    # Per request or heartbeat, each follower gets it, replies and learns of the commit. Forwarding adds two messages.
    assert sent.total() <= (calls + math.ceil(seconds / 0.3) + 5 * len(changes)) * (3 * (len(cluster) - 1) + 2)


@pytest.mark.slow(main=3)
@pytest.mark.parametrize("seed", range(30))
@virtual
async def test_diss_3_10_requests_held_by_a_leadership_transfer_resume_when_it_fails(seed):
    random = Random(seed)
    cluster = await led_by_a(random, quorum=random.choice(["members", "members", "bonded"]))
    cluster.drop(lambda message: message.kind == "timeout_now")
    if random.random() < 0.5:
        cluster.slow_disk("a", 0.01)
    group = cluster["a"].group
    transfer = cluster[random.choice("ab")].group.transfer_leadership("c")
    await cluster.clock.sleep(random.uniform(0.5, 1.9))
    calls = []
    for _ in range(random.randint(1, 3)):
        calls += [group.execute(INC(1)), group.query(Counter.Value())]
    with pytest.raises(TransferFailed):
        await transfer
    failed = cluster.clock.now
    answers = await asyncio.gather(*calls)
    assert cluster.clock.now - failed <= 2 * 0.16 + 0.03  # two rounds of heartbeats, plus the disk writes
    assert all(answer.result >= number for number, answer in enumerate(answers[1::2], 1))


@pytest.mark.further(main=1)
@pytest.mark.parametrize("release", ["0.9.0", "0.10.0", "0.11.0"])
@virtual
async def test_fork_of_an_old_run_with_pipelining_enabled_forwards_each_write_separately(release, tmp_path):
    stored = Timeline.load(DATA / release / "faults.jsonl.gz")
    first = fork(stored, config=ConsensusConfig(pipelining=True), without="all")
    first.timeline.save(tmp_path / "run")
    cluster = fork(Timeline.load(tmp_path / "run"))
    await cluster.clock.advance(5)
    cluster.set_latency(0.05)
    begun = cluster.clock.now
    cluster.client(rate=100, peer=others(cluster, cluster.leader())[0])
    await cluster.clock.advance(0.5)
    messages = cluster.timeline.messages()
    assert 45 <= ((messages.kind == "forward") & (messages.sent >= begun)).sum() <= 52
    assert replay(cluster.timeline).timeline.digest() == cluster.timeline.digest()


@pytest.mark.further
@virtual
async def test_forks_that_enable_and_then_disable_pipelining_reproduce_the_original_run():
    stored = Timeline.load(DATA / "corrected-0.10.0" / "random_cuts.jsonl.gz")
    timeline = stored
    for pipelining in (True, False):
        cluster = fork(timeline, config=ConsensusConfig(pipelining=pipelining))
        await cluster.clock.advance(stored.end)
        timeline = cluster.timeline
        assert timeline.faults()[["verb", "start", "end"]].equals(stored.faults()[["verb", "start", "end"]])
    assert timeline.digest() == stored.digest()
