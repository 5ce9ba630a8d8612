"""Tests the counts in the lines below a headline, against the test's own tally or ``commands()``."""

import random
import re

import pytest

from groupkit import Cluster, Counter, run
from groupkit.timeline.content.findings import Window
from groupkit.timeline.content.findings.ending import ending_of
from groupkit.timeline.content.headline import headline_of
from groupkit.timeline.content.headline.last_line import ending_text
from tests.seeds import seeds


@pytest.mark.further(main=2)
@pytest.mark.parametrize("seed", seeds(4))
def test_headline_does_not_count_observers_among_the_voters_that_are_up(seed):
    async def main():
        luck, expected = random.Random(seed), {}
        cluster = Cluster(3, machine=Counter, seed=seed)
        voters, observers = {"a", "b", "c"}, [cluster.add_peer().id for _ in range(2)]
        for observer in observers:
            await cluster.clock.advance(5)
            killed = luck.sample([peer.id for peer in cluster], luck.randint(1, 4))
            cluster.kill(*killed)
            expected[cluster.clock.now + 0.5] = f"{len(voters - set(killed))} of {len(voters)} voters"
            await cluster.clock.advance(1)

            cluster.recover()
            await cluster.clock.advance(8)
            await cluster["a"].group.add_voter(observer)
            voters.add(observer)

        for time, count in expected.items():
            window = Window.of(cluster.timeline, end=time)
            assert count in ending_text(ending_of(window), window)

    run(main)


@pytest.mark.parametrize("seed", seeds(3))
def test_headline_does_not_count_a_write_with_an_unknown_outcome_as_failed(seed):
    async def main():
        cluster = Cluster(3, machine=Counter, seed=seed)
        leader = await cluster.when().leader_elected()
        cluster.client(every=0.5, peer=leader, timeout=0.7)
        await cluster.clock.advance(1)
        cluster.isolate(leader)
        await cluster.clock.advance(1.5 + 3 * (seed % 3))
        return cluster.timeline

    timeline = run(main)
    outcomes, text = timeline.commands().outcome, headline_of(timeline).cause

    def count(pattern):
        return sum(map(int, re.findall(rf"(\d+) (?:requests? )?{pattern}", text)))

    assert count("had an unknown outcome") == (outcomes == "unknown").sum() > 0
    assert count("failed") == outcomes.isin(["offline", "lost"]).sum()
