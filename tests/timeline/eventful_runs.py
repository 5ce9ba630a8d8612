"""Generates runs with faults and membership changes, for tests that compare DataFrames with the live cluster."""

from contextlib import suppress
from random import Random

from groupkit import ChangeFailed, Cluster, ConsensusConfig, Counter, textbook

STEP = 0.125  # seconds between two samples; its multiples are exact floats
QUICK = {"heartbeat_interval": 0.1, "heartbeat_jitter": 0.02, "election_timeout": 0.5, "election_timeout_jitter": 0.25}
KINDS = ("members", "changes", "bonded", "nodes")


def cluster_of(kind, seed):
    if kind == "nodes":
        return Cluster(3 + seed % 3, node=textbook.Raft, seed=seed)
    config = ConsensusConfig(**QUICK, snapshot_every=7 if seed % 3 == 2 else None)
    quorum = "bonded" if kind == "bonded" else "members"
    return Cluster(3 + seed % 3, machine=Counter, config=config, quorum=quorum, seed=seed)


def disturb(cluster, kind, random):
    """Performs one random fault, repair or membership change."""
    names = list(cluster.status().peers)  # without those that have left
    running = [name for name in names if cluster[name].alive and not cluster[name].frozen]
    if not running or random.random() < 0.3:
        cluster.recover()
        return
    peer = cluster.leader() if cluster.leader() in running and random.random() < 0.5 else random.choice(running)
    other = random.choice([name for name in names if name != peer])
    actions = [
        lambda: cluster.kill(peer),
        lambda: cluster.kill(peer, other),
        lambda: cluster.freeze(peer),
        lambda: cluster.isolate(peer),
        lambda: cluster.partition({peer, other}),
        lambda: cluster.cut(peer, other, one_way=random.random() < 0.5),
        lambda: cluster.restart(other),
    ]
    if kind != "nodes":
        actions += [lambda: cluster.timeout_now(peer), lambda: quietly(cluster[peer].group.transfer_leadership(other))]
    if kind in ("changes", "bonded") and len(cluster.timeline.peers) < 7:
        actions += [cluster.add_peer, cluster.add_peer]
    if kind in ("changes", "bonded") and len(names) > 3:
        actions += [lambda: quietly(cluster[peer].group.leave())]
    if kind == "changes":
        group = cluster[peer].group
        actions += [lambda: quietly(group.add_voter(names[-1])), lambda: quietly(group.remove_voter(peer))] * 2
    with suppress(ChangeFailed):
        random.choice(actions)()


def quietly(future):
    """Retrieves the future's exception, so that a failed request causes no warning. Returns the future."""
    future.add_done_callback(lambda done: done.cancelled() or done.exception())
    return future


async def play(cluster, kind, seed, seconds, look):
    """Runs the cluster, and calls ``look`` every ``STEP`` seconds. Random faults happen between these calls."""
    random = Random(seed)
    for _ in range(int(seconds / STEP)):
        await cluster.clock.advance(STEP / 2)
        if cluster.clock.now > 2 and random.random() < 0.1:
            disturb(cluster, kind, random)
        await cluster.clock.advance(STEP / 2)
        look()
