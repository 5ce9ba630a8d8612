"""Tests ``Timeline.leadership(every=...)``, mainly against the leaders polled from the live cluster."""

import pandas as pd
import pytest

from groupkit import Cluster, Node
from tests.helpers import led, virtual
from tests.timeline.headline_ledger import ledger_of


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", range(2, 8))
@pytest.mark.parametrize("kind", ["raft", "random", "nodes"])
def test_sampled_leadership_has_the_leader_with_a_majority_at_each_time(kind, seed):
    ledger = ledger_of(kind, seed)
    terms = set(ledger.timeline.leadership()[["leader", "term"]].itertuples(index=False))
    for timeline in ledger.timeline, ledger.timeline.last(4):
        leaders = timeline.leadership(every="70ms")
        pd.testing.assert_index_equal(leaders.index, timeline.committed(every=0.07).index)
        assert ("place" in leaders) == ("place" in timeline.leadership())
        for row in leaders.itertuples():
            serving = ledger.at(row.Index + 1e-9).serving
            if serving:
                assert {row.leader} == serving and (row.leader, row.term) in terms
            else:
                assert pd.isna(row.leader) and pd.isna(row.term)


@virtual
async def test_sampled_leadership_has_no_leader_during_outages_caused_by_packet_loss():
    cluster, _ = await led()
    cluster.set_loss(0.9)
    await cluster.clock.advance(20)
    leaders, outages = cluster.timeline.leadership(every=0.1), cluster.timeline.outages()
    assert outages.duration.sum() > 5
    assert all(leaders.leader.loc[start:end].isna().all() for start, end in zip(outages.start, outages.end))


class Usurper(Node):
    """All follow a, until c makes itself the leader."""

    def __init__(self):
        self.leader = "a"

    def on_client_request(self, request, value):
        self.leader = self.id
        self.answer(request)


@virtual
async def test_sampled_leadership_ignores_a_newer_leader_without_a_majority():
    async with Cluster(3, node=Usurper) as cluster:
        await cluster.clock.advance(1)
        cluster.isolate("c")
        await cluster["c"].request("lead")
        await cluster.clock.advance(2)
    assert cluster.timeline.leadership(every=1).to_dict("list") == {"leader": ["a"] * 4}


@virtual
async def test_sampled_leadership_has_the_same_dtypes_without_a_leader_and_rejects_a_zero_interval():
    cluster = Cluster(3, seed=7)
    early = cluster.timeline.leadership(every=1)
    await cluster.clock.advance(5)
    assert early.leader.isna().tolist() == [True]
    assert early.dtypes.equals(cluster.timeline.last(1).leadership(every=1).dtypes)
    with pytest.raises(ValueError, match="every"):
        cluster.timeline.leadership(every=0)


@virtual
async def test_sampled_committed_dataframe_can_be_resampled_with_a_timedelta_index():
    cluster, _ = await led()
    committed = cluster.timeline.committed(every=0.5)
    committed.index = pd.to_timedelta(committed.index, unit="s")
    assert len(committed.resample("1s").last()) == int(cluster.clock.now) + 1
    with pytest.raises(ValueError, match="Invalid frequency"):
        committed.resample("often")
