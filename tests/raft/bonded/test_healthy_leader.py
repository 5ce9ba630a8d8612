"""Tests that under bonded quorum a follower does not contest a healthy new leader.

The follower must judge the leader by its whole log, rather than by the part that one message contains.
"""

from random import Random

import pytest

from groupkit import Cluster, Counter
from tests.helpers import virtual
from tests.seeds import seeds


@pytest.mark.parametrize("seed", seeds(4))
@virtual
async def test_bonded_follower_accepts_a_new_leader_whose_first_message_is_a_read_confirmation(seed):
    draw = Random(seed)
    cluster = Cluster(5, machine=Counter, quorum="bonded", latency=0.05, seed=seed)
    old_leader = await cluster.when().leader_elected()
    await cluster[old_leader].group.execute_many([Counter.Increment(1)] * draw.randint(1, 5))
    await cluster.when().converged()

    leader, follower = draw.sample([name for name in "abcde" if name != old_leader], 2)
    cluster.timeout_now(leader)
    await cluster[leader].group.when().is_leader()
    term = cluster[leader].group.term()
    for message in cluster.in_flight():
        if message.dst == follower:
            cluster.drop_message(message)
    await cluster[leader].group.query(Counter.Value(), "strong")
    await cluster.clock.advance(1)

    assert (cluster.leader(), cluster[follower].group.term()) == (leader, term)
