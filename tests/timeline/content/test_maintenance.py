"""Tests the texts and figures of planned maintenance against the DataFrames of the same run."""

import re

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, fork
from groupkit.timeline.content.bars.outage_bars import all_outage_bars
from groupkit.timeline.content.comparison import begin_comparison, comparison_of
from groupkit.timeline.content.findings import Window
from groupkit.timeline.content.headline import headline_of, summary_of
from groupkit.timeline.content.headline.comparison import comparison_headline
from groupkit.timeline.recording import Recording
from tests.helpers import virtual

pytestmark = pytest.mark.further


async def serving(**client):
    cluster = Cluster(5, machine=Counter, config=ConsensusConfig.etcd(), latency=(0.001, 0.005))
    await cluster.when().leader_elected()
    cluster.client(timeout=5, **client or {"rate": 20})
    await cluster.clock.advance(2)
    return cluster


async def hand_over(cluster):
    leader = cluster.leader()
    await cluster[leader].group.transfer_leadership(next(peer for peer in cluster if peer.id != leader))
    await cluster.clock.advance(2)


def fork_heading(original, other, since):
    begin_comparison(other.recorder, Window.of(Recording(original.recorder), since), "a change")
    run = Recording(other.recorder)
    return comparison_headline(run, comparison_of(run)).texts[0]


@pytest.mark.parametrize("count", [1, 2, 7])
@virtual
async def test_clean_transfers_are_called_handovers_and_keep_their_figures(count):
    cluster = await serving()
    for _ in range(count):
        await hand_over(cluster)
    timeline = cluster.timeline
    assert timeline.summary().outages == count and timeline.outages().query("reason != 'transfer'").empty
    assert [bar.labels[0].split()[0] for bar in all_outage_bars(timeline)] == ["handover"] * count
    assert str(timeline.explain()).startswith("Handover")

    headlines = [summary_of(timeline), headline_of(timeline), headline_of(timeline, is_live=True)]
    texts = [text for headline in headlines for text in [*headline.texts, headline.cause]]
    assert not [text for text in texts if re.search(rf"[Nn]o outage(?! apart from {count} handover)", text)]
    assert f"no outage apart from {count} handover" in texts[0]


@virtual
async def test_forks_heading_names_the_handovers_of_both_runs():
    quiet, moved, same, crashed = [await serving() for _ in range(4)]
    since = quiet.clock.now
    await hand_over(moved)
    await hand_over(same)
    crashed.kill(crashed.leader())
    for cluster in quiet, moved, same, crashed:
        await cluster.clock.advance(since + 5 - cluster.clock.now)
    assert "only 1 handover instead of none" in fork_heading(quiet, moved, since)
    assert "no outage instead of only 1 handover" in fork_heading(moved, quiet, since)
    assert "only 1 handover, as in the original" in fork_heading(same, moved, since)
    assert re.search(r"only 1 handover instead of [\d.]+ s of outage", fork_heading(crashed, moved, since))
    assert re.search(r"s of outage instead of only 1 handover", fork_heading(moved, crashed, since))


@virtual
async def test_forks_heading_does_not_call_an_ordinary_first_election_an_outage():
    cluster = Cluster(5, machine=Counter, seed=7)
    cluster.client(every=0.2)
    await cluster.clock.advance(1)
    cluster.kill("b")
    await cluster.clock.advance(5)
    other = fork(cluster.timeline, without=cluster.timeline.faults().iloc[0])
    await other.clock.advance(5)
    assert other.timeline.outages().empty
    assert "2.2 s without a leader, as in the original" in fork_heading(cluster, other, 1)


async def with_slow_disks(delays, **client):
    cluster = await serving(**client)
    for seconds in delays:
        cluster.slow_disk(cluster.leader(), seconds)
        await cluster.clock.advance(5)
        cluster.mend_disk(cluster.leader())
        await cluster.clock.advance(3)
    return cluster.timeline


@pytest.mark.parametrize("delays", [(0.3, 0.05), (0.05, 0.3), (0.05, 0.3, 0.1, 0.02, 0.04)])
@virtual
async def test_mean_wait_of_one_fault_among_several_is_that_of_the_period_that_it_names(delays):
    timeline = await with_slow_disks(delays)
    found = re.search(r"to (\d+) ms between ([\d.]+) s and ([\d.]+) s", summary_of(timeline).texts[0])
    mean, start, end = map(float, found.groups())
    inside = timeline.commands().query("@start <= submitted and submitted + waited <= @end")
    assert 1000 * inside.waited.mean() == pytest.approx(mean, rel=0.1)
    assert start == pytest.approx(timeline.faults().time.iloc[2 * delays.index(0.3)], abs=0.05) and end > start


@pytest.mark.parametrize("delays", [(0.3,), (0.05, 0.3)])
@virtual
async def test_commit_rate_names_its_period_only_if_there_are_several(delays):
    text = summary_of(await with_slow_disks(delays, every=0.05)).texts[0]
    assert text.startswith("Commits fell") and ("per second between" in text) == (len(delays) > 1)


@pytest.mark.parametrize("ends", [False, True])
@virtual
async def test_longest_wait_is_placed_during_a_fault_only_if_that_fault_lasts(ends):
    cluster = await serving()
    cluster.set_latency(0.1)
    await cluster.clock.advance(1)
    if ends:
        cluster.set_latency((0.001, 0.005))
    await cluster.clock.advance(0.5)
    texts = summary_of(cluster.timeline).texts
    assert all("requests waited up to" in text and ("during or after" in text) == ends for text in texts)


@virtual
async def test_estimate_for_reads_includes_the_waits_for_slow_disks():
    cluster = Cluster(3, machine=Counter)
    leader = await cluster.when().leader_elected()
    follower = [peer.id for peer in cluster if peer.id != leader][1]
    cluster.client(reads=0.5, peer=follower)
    cluster.client(rate=13, reads=1, peer=follower)  # It adds no writes, so it measures what the other estimates.
    for peer in cluster:
        cluster.slow_disk(peer, 0.8)
    await cluster.clock.advance(30)
    estimated, measured = cluster.timeline.summary(within=0.5, by="client").read_on_time
    assert estimated < measured + 0.2 < 0.8
