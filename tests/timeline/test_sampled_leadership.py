"""``leadership(every=)`` has the leader that the live cluster had, and joins with ``committed(every=)``."""

import pandas as pd
import pytest

from groupkit import Cluster, Node
from tests.helpers import led, virtual
from tests.timeline.headline_ledger import ledger_of


@pytest.mark.sampled(1)
@pytest.mark.parametrize("seed", range(2, 8))
@pytest.mark.parametrize("kind", ["raft", "random", "nodes"])
def test_each_row_has_the_leader_with_a_majority(kind, seed):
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
async def test_a_leader_whose_messages_get_lost_is_left_out():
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
async def test_a_later_leader_without_a_majority_does_not_count():
    async with Cluster(3, node=Usurper) as cluster:
        await cluster.clock.advance(1)
        cluster.isolate("c")
        await cluster["c"].request("lead")
        await cluster.clock.advance(2)
    assert cluster.timeline.leadership(every=1).to_dict("list") == {"leader": ["a"] * 4}


@virtual
async def test_a_run_without_a_leader_has_the_same_dtypes():
    cluster = Cluster(3, seed=7)
    early = cluster.timeline.leadership(every=1)
    await cluster.clock.advance(5)
    assert early.leader.isna().tolist() == [True]
    assert early.dtypes.equals(cluster.timeline.last(1).leadership(every=1).dtypes)
    with pytest.raises(ValueError, match="every"):
        cluster.timeline.leadership(every=0)


@virtual
async def test_resample_still_works_on_timedeltas():
    cluster, _ = await led()
    committed = cluster.timeline.committed(every=0.5)
    committed.index = pd.to_timedelta(committed.index, unit="s")
    assert len(committed.resample("1s").last()) == int(cluster.clock.now) + 1
    with pytest.raises(ValueError, match="Invalid frequency"):
        committed.resample("often")
