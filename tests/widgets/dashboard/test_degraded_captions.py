"""Tests that captions report the real cause when disks lose writes, or when links are slow or lossy.

``Audience`` checks that every sentence is true. These tests also check that the important sentence appears.
"""

import pytest

from groupkit import ConsensusConfig, Counter
from tests.fake_time import in_wall_time
from tests.widgets.dashboard.audience import Audience, followers
from tests.widgets.dashboard.scene_scenarios import write_all

pytestmark = pytest.mark.further


def captions_after(fault, seconds, seed=1, **options):
    """Returns the captions that follow ``await fault(cluster)``, as one text."""
    captions = []

    async def main(_):
        audience = Audience(seed=seed, machine=Counter, **options)
        cluster = await audience.begin()
        await fault(cluster)
        seen, _ = await audience.watch(seconds)
        captions.extend(seen)

    in_wall_time(main)
    return " ".join(captions)


@pytest.mark.parametrize("crashes", [1, 2])
def test_caption_reports_lost_writes_only_after_the_crash_that_lost_them(crashes):
    async def power_cut(cluster):
        peer = followers(cluster)[0]
        await write_all(cluster, 1)
        cluster.unsynced_disk(peer, 5)
        await write_all(cluster, 2)
        for crash in range(crashes):
            await cluster.clock.advance(10 if crash else 0.1)  # By the second crash, the disk has synced everything.
            cluster.kill(peer)
            await cluster.clock.advance(0.5)
            cluster.restart(peer)

    text = captions_after(power_cut, 10)
    assert ("lost writes that were acknowledged but not yet synced" in text) == (crashes == 1)
    assert ("The disk kept the log" in text) == (crashes == 2)


def test_caption_reports_a_round_trip_that_is_longer_than_the_election_timeout():
    async def slow_links(cluster):
        cluster.set_latency(1.5)
        cluster.kill(cluster.leader())

    assert "A round trip takes up to 3 s, but a timer can expire after 2 s" in captions_after(slow_links, 60)


def test_caption_does_not_blame_one_refusal_if_the_other_vote_requests_were_lost():
    async def lossy_election(cluster):
        candidate, _, *others = followers(cluster)
        cluster.cut(cluster.leader(), candidate)
        await write_all(cluster, 1)
        for peer in others:
            cluster.link(candidate, peer).loss = 0.999
        cluster.kill(cluster.leader())
        cluster.timeout_now(candidate)

    text = captions_after(lossy_election, 25)
    assert "Some vote requests or answers were lost" in text and "its log was outdated" not in text


@pytest.mark.parametrize(
    ("jitter", "outlook"), [(0.01, "differ by at most 10 ms, so the tie can repeat"), (0.5, "decide who tries next")]
)
def test_caption_after_a_split_vote_warns_of_another_tie_only_if_the_jitter_is_small(jitter, outlook):
    async def tie(cluster):
        leader = await cluster.when().leader_elected()
        cluster.set_latency(0.02)
        cluster.kill(leader)
        await cluster.clock.advance(0.1)
        cluster.align_timers()

    assert outlook in captions_after(tie, 45, config=ConsensusConfig(election_timeout_jitter=jitter))


def test_nobody_leads_caption_appears_once_per_outage():
    async def main(_):
        audience = Audience()
        cluster = await audience.begin()
        for _outage in range(2):
            first, second, survivor, _ = followers(cluster)
            cluster.kill(cluster.leader(), first, second)
            captions, _ = await audience.watch(30)
            for rate in (1.01, 1.02, 1.03):  # After each fault, another election is shown.
                cluster.drift(survivor, rate)
                captions += (await audience.watch(25))[0]
            assert sum(caption.startswith("Nobody leads") for caption in captions) == 1

            cluster.recover()
            await cluster.clock.advance(15)

    in_wall_time(main)
