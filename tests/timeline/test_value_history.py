"""Tests that the recorded values of ``shows`` describe each point in time as it was, whatever happens later."""

from groupkit import Cluster, StateMachine
from tests.helpers import virtual
from tests.timeline.shown_machines import ShownBank, run_of


@virtual
async def test_changing_a_list_inside_a_shown_dict_does_not_rewrite_its_earlier_values():
    class Queues(StateMachine):
        shows = ("queues",)

        def __init__(self):
            self.queues = {"urgent": []}

        def apply(self, command, ctx):
            self.queues["urgent"].append(command)

    states = (await run_of(Queues, 1, 2)).states().query("peer == 'a'")
    assert list(states["queues"]) == [{"urgent": []}, {"urgent": [1]}, {"urgent": [1, 2]}]


@virtual
async def test_peer_has_no_values_after_it_has_left_the_group():
    cluster = Cluster(3, machine=ShownBank)
    await cluster["a"].group.execute(("ann", 500))
    await cluster.clock.advance(1)
    left_at = cluster.clock.now
    await cluster["c"].group.leave()
    await cluster.clock.advance(1)

    totals = cluster.timeline.values("total", every=0.25)
    assert totals.loc[:left_at].iloc[-1].tolist() == [5, 5, 5]
    assert totals.loc[left_at:, "c"].isna().all() and totals["a"].iloc[-1] == 5
