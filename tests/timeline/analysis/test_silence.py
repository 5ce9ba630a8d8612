"""An outage without a crash begins with the silence of the leader, whatever the rates of the peers' clocks are."""

import pytest

from groupkit import Cluster
from tests.helpers import virtual


@pytest.mark.parametrize("rate", [0.5, 1, 2])
@pytest.mark.parametrize("drifting", ["abc", "bc"])
@virtual
async def test_it_begins_between_the_last_message_of_the_leader_and_the_fault(drifting, rate):
    cluster = Cluster(3, seed=1)
    cluster.timeout_now("a")
    await cluster.clock.advance(1)
    for name in drifting:
        cluster.drift(name, rate)
    await cluster.clock.advance(9)
    assert cluster.leader() == "a" and cluster.timeline.outages().empty
    cluster.drop(lambda message: message.src == "a")
    await cluster.clock.advance(20)
    last_sent = cluster.timeline.messages().query("src == 'a' and sent < 10")["sent"].max()
    assert last_sent <= cluster.timeline.outages()["start"][0] <= 10.02  # the last message arrives within 20 ms
