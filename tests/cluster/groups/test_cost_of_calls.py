"""While no message is lost, a call costs a few messages, and waits for no timeout."""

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


@pytest.mark.sampled(4)
@pytest.mark.parametrize("seed", range(60))
@virtual
async def test_the_messages_for_each_read_write_and_change_are_bounded(seed):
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
        if seed % 4 == 0 and step > 40 and not changes and not raft_of(cluster).host(peer).running:  # it is writing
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
    assert seconds < 2  # so no timeout has sent anything again
    assert sent["read"] == sent["read_reply"] == len(reads)
    assert sent["change_voters"] == len(changes)
    calls = len(cluster.timeline.commands()) + len(reads)
    assert sent["forward"] <= calls - len(reads)
    # A call or heartbeat reaches each follower, which answers and learns of the commit; a forward has an answer.
    assert sent.total() <= (calls + math.ceil(seconds / 0.3) + 5 * len(changes)) * (3 * (len(cluster) - 1) + 2)


@pytest.mark.sampled(3)
@pytest.mark.parametrize("seed", range(30))
@virtual
async def test_diss_3_10_calls_that_waited_for_a_transfer_go_on_when_it_has_failed(seed):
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
    assert cluster.clock.now - failed <= 2 * 0.16 + 0.03  # two rounds of heartbeats, and the disk
    assert all(answer.result >= number for number, answer in enumerate(answers[1::2], 1))


@pytest.mark.parametrize("release", ["0.9.0", "0.10.0", "0.11.0"])
@virtual
async def test_a_fork_that_switches_pipelining_on_sends_a_forward_for_each_write(release, tmp_path):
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


@virtual
async def test_a_fork_that_switches_pipelining_on_and_off_again_keeps_the_faults_and_the_run():
    stored = Timeline.load(DATA / "corrected-0.10.0" / "random_cuts.jsonl.gz")
    timeline = stored
    for pipelining in (True, False):
        cluster = fork(timeline, config=ConsensusConfig(pipelining=pipelining))
        await cluster.clock.advance(stored.end)
        timeline = cluster.timeline
        assert timeline.faults()[["verb", "start", "end"]].equals(stored.faults()[["verb", "start", "end"]])
    assert timeline.digest() == stored.digest()
