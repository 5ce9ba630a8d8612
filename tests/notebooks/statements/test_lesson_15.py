"""Tests what lesson 15 and its answers say about its runs. The expected values come from the quoted sentences."""

import pytest

from groupkit import Counter
from tests.helpers import virtual
from tests.notebooks.definitions import definitions
from tests.notebooks.slow_reader import SlowReader, no_wall_time_and_no_pictures  # noqa: F401

pytestmark = pytest.mark.further


@virtual
async def test_lesson_15_cloudflare_elections_stop_with_pre_vote_and_are_rarer_with_a_long_timeout():
    reader, record = SlowReader(15), definitions(15)["lesson"].record
    reader.reads("its log is out of date", "ours still commits some writes between elections")
    run = await record("cloudflare")
    votes = run.votes().query("candidate == 'b' and voter == 'c'")
    assert not votes["granted"].any() and votes["reason"].mode().tolist() == ["log_behind"]
    assert run.commands().query("outcome == 'committed'")["term"].nunique() >= 8

    reader.reads("`c` says no, so the term stays the same")
    cured = await record("cloudflare", pre_vote=True)
    assert cured.elections().query("not pre")["term"].tolist() == [1]
    assert set(cured.votes().query("candidate == 'b' and voter == 'c'")["granted"]) == {False}

    reader.reads("The outages become fewer, but longer")
    short, long = run.outages(), (await record("cloudflare", election_timeout=3)).outages()
    assert len(long) < len(short) and long["duration"].mean() > short["duration"].mean()


@virtual
async def test_lesson_15_failover_with_slow_disks_often_takes_more_than_a_minute():
    reader, lesson = SlowReader(15), definitions(15)
    reader.reads("An election then needs two disk writes", "causes a split vote")
    costs, splits = [], 0
    for moment in range(10, 110, 5):
        async with await lesson["lesson"].start(election_timeout=5) as cluster:
            cluster.client(every=0.2, peer="c", timeout=20)
            for peer in cluster:
                cluster.slow_disk(peer, 4)
            await cluster.clock.advance(moment)
            cluster.kill("a")
            crash = cluster.clock.now
            await cluster.when().leader_changed()
            costs.append(cluster.clock.now - crash)
            splits += len(cluster.timeline.elections().query("term == 2")) == 2
    assert min(costs) > 2 * 4 and sum(cost > 60 for cost in costs) >= 5 and splits >= 10, sorted(costs)

    reader.reads("The leader really is silent, so the others agree to an election")
    votes = (await lesson["lesson"].record("etcd", pre_vote=True)).votes()
    assert votes.query("pre and term == 2 and voter != candidate")["granted"].any()


@virtual
async def test_lesson_15_leader_that_loses_power_alone_forgets_hundreds_of_writes_and_gets_them_back():
    SlowReader(15).reads("`a` forgets hundreds, but its short log cannot win an election")
    async with await definitions(15)["lesson"].start(sync_delay=120) as cluster:
        cluster.client(every=0.2, peer="c", timeout=20)
        await cluster.clock.advance(150)
        before = len(cluster["a"].node.log)
        cluster.kill("a")
        cluster.restart("a")
        assert len(cluster["a"].node.log) < before - 200
        await cluster.clock.advance(20)
        assert cluster.leader() in ("b", "c") and cluster["a"].group.committed() >= before


@pytest.mark.parametrize("disk", [None, 0.3])
@virtual
async def test_lesson_15_sync_delay_does_not_change_how_long_a_write_takes(disk):
    SlowReader(15).reads("a write takes the same time with any `sync_delay`")
    latencies = []
    for sync_delay in (0, 0.1, 10, 120):
        async with await definitions(15)["lesson"].start(sync_delay=sync_delay) as cluster:
            for peer in cluster if disk else ():
                cluster.slow_disk(peer, disk)
            await cluster["a"].group.execute(Counter.Increment(1))
        latencies.append(cluster.timeline.commands()["latency"].item())
    assert latencies == pytest.approx([latencies[0]] * 4) and latencies[0] > (disk or 0)
