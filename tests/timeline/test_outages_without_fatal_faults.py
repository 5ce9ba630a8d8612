"""Tests outages caused by slow disks, packet loss, leadership transfers and instantaneous faults.

The expected values come from ``commands()``, ``faults()`` and the live ``cluster.leader()``.
"""

from functools import cache
from itertools import pairwise
from random import Random

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, run
from groupkit.timeline.analysis.outages import outages_of
from tests.seeds import seeds
from tests.timeline.eventful_runs import QUICK, STEP, quietly
from tests.timeline.outage_scenarios import assert_is_the_end, overlap

SEEDS = [0, *(pytest.param(seed, marks=pytest.mark.long) for seed in seeds(11, first=1))]
VERBS = {"killed": "kill", "down": "kill", "slow disk": "slow_disk", "made to stand": "timeout_now", "lost": "link"}
TIMEOUT = QUICK["election_timeout"]


def disturb(cluster, random):
    """Injects a random fault, possibly after killing a minority. The cluster must be healthy and have a leader."""
    leader = cluster.leader()
    first, *others = random.sample([name for name in "abcde"[: len(cluster)] if name != leader], len(cluster) - 1)
    spares = others[: random.choice((0, (len(cluster) - 1) // 2))]
    cluster.kill(spares)

    def lose_messages():
        for name in (first, *others):
            cluster.link(*random.sample((leader, name), 2)).loss = 0.999

    def transfer_to_a_peer_behind():
        cluster.slow_disk(first, 2)
        quietly(cluster[leader].group.transfer_leadership(first))

    faults = [
        lambda: cluster.slow_disk(leader, random.choice((1.2, 1000))),
        lambda: [cluster.slow_disk(name, 1000) for name in (first, *others)],
        lambda: (cluster.kill(leader), cluster.restart(leader)),
        lambda: cluster.timeout_now(first),
        lose_messages,
    ]
    random.choice(faults if spares else [*faults, transfer_to_a_peer_behind])()


@cache
def generated(seed):
    """Returns a run with a client at each peer, and whether ``cluster.leader()`` was None at each sampled time."""

    async def main():
        random, leaderless = Random(seed), {}
        async with Cluster(3 + seed % 3, machine=Counter, config=ConsensusConfig(**QUICK), seed=seed) as cluster:
            for peer in cluster:
                cluster.client(rate=10, peer=peer, timeout=1)
            for _ in range(6):
                await cluster.clock.advance(2)
                await cluster.when().leader_elected()
                disturb(cluster, random)
                for _ in range(16):
                    await cluster.clock.advance(STEP)
                    leaderless[cluster.clock.now] = cluster.leader() is None
                stalled = set(cluster.timeline.faults().query("verb == 'slow_disk' and open")["peer"])
                cluster.kill(stalled)  # A disk write that has already begun would stay slow.
                cluster.recover()
            return cluster.timeline.until(cluster.clock.now), leaderless

    return run(main, seed=seed)


@pytest.mark.parametrize("seed", SEEDS)
def test_outages_after_non_fatal_faults_cover_the_time_without_commits_or_a_leader(seed):
    timeline, leaderless = generated(seed)
    outages, writes = timeline.outages(), timeline.commands()
    assert (outages["start"][1:].to_numpy() > outages["end"][:-1].to_numpy()).all()
    for outage in outages.itertuples():
        assert writes.query("submitted >= @outage.start and committed < @outage.end").empty, outage
    transfers = timeline.outages(clients=True).query("reason == 'transfer'")
    for before, after in pairwise(writes["committed"].dropna().sort_values()):
        if after - before > TIMEOUT and not overlap(transfers, before, after):
            assert after - before - overlap(outages, before, after) < 0.8 * TIMEOUT, before
    for (before, was_none), (after, is_none) in pairwise(leaderless.items()):
        if was_none and is_none and after - before < 2 * STEP:
            assert overlap(outages, before, after), before


@pytest.mark.parametrize("seed", SEEDS)
def test_each_outage_after_a_non_fatal_fault_has_a_reason_and_lists_the_faults_it_mentions(seed):
    timeline, _ = generated(seed)
    faults = timeline.faults()
    for outage in outages_of(timeline):
        assert outage.reason != "unknown" and outage.faults, outage
        assert min(faults.loc[list(outage.faults), "time"]) <= outage.start
    for outage in (*outages_of(timeline), *outages_of(timeline, clients=True)):
        verbs = {verb for words, verb in VERBS.items() if words in outage.why}
        assert verbs <= set(faults.loc[list(outage.faults), "verb"]), outage


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_timeline_last_preserves_the_outages_caused_by_non_fatal_faults(seed):
    timeline, _ = generated(seed)
    for seconds in range(1, 20):
        assert_is_the_end(timeline.last(seconds + 0.03 * seconds), timeline)
