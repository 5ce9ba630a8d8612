"""Tests that ``converged()`` says so if, and only if, new writes keep the commit indexes apart."""

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, textbook
from groupkit.runtime.diagnostics import stuck_waits
from tests.helpers import virtual

pytestmark = pytest.mark.further

REGIONS = {
    "places": {"east": 2, "west": 2, "north": 1},
    "latency": {("east", "west"): 0.04, ("east", "north"): 0.02, ("west", "north"): 0.05},
}
CAUSE = "new writes keep their commit indexes apart: stop the clients first"


async def under_load(rate=50, **protocol):
    protocol = protocol or {"machine": Counter, "config": ConsensusConfig.etcd()}
    cluster = Cluster(record=False, **protocol, **REGIONS)
    leader = await cluster.when().leader_elected()
    client = cluster.client(rate=rate, peer=leader)
    await cluster.clock.advance(1)
    return cluster, client, next(peer for peer in cluster if peer.id != leader)


@virtual
async def test_timeout_names_two_remedies_and_both_work():
    cluster, client, follower = await under_load()
    with pytest.raises(TimeoutError, match=rf"{CAUSE}, or await cluster\[peer\]\.group\.when\(\)\.online\(\)"):
        await cluster.when().converged(timeout=3)
    cluster.kill(follower)
    await cluster.clock.advance(1)
    missed = max(peer.node.committed for peer in cluster if peer.alive)
    cluster.restart(follower)
    await follower.group.when().online(timeout=3)
    assert follower.node.committed >= missed
    client.stop()
    await cluster.when().converged(timeout=3)


@virtual
async def test_own_protocol_is_not_advised_to_use_a_group_that_it_lacks():
    cluster, _, _ = await under_load(node=textbook.Raft)
    with pytest.raises(TimeoutError, match=rf"{CAUSE}, or await cluster\.when\(\)\.holds"):
        await cluster.when().converged(timeout=3)


@pytest.mark.parametrize("stuck_after", [0, 1])
@virtual
async def test_writes_are_not_blamed_if_a_peer_has_stopped_committing(stuck_after):
    class Stuck(textbook.Raft):
        def commit(self, index):
            if self.id not in stuck:
                super().commit(index)

    stuck = set()
    cluster, _, follower = await under_load(node=Stuck)
    cluster.at(stuck_after, lambda: stuck.add(follower.id))
    with pytest.raises(TimeoutError) as error:
        await cluster.when().converged(timeout=stuck_after * 3 + 1)
    assert CAUSE not in str(error.value)


@virtual
async def test_wait_without_a_timeout_logs_the_cause(caplog, monkeypatch):
    monkeypatch.setattr(stuck_waits, "CHECK_EVERY", 0)
    cluster, client, _ = await under_load()
    monkeypatch.setattr(caplog.handler, "emit", lambda record: (texts.append(record.getMessage()), client.stop()))
    texts = []
    await cluster.when().converged()
    assert len(texts) == 1 and texts[0].startswith("still waiting for converged()") and CAUSE in texts[0]


@virtual
async def test_guessed_names_point_to_the_right_calls():
    cluster = Cluster(1)
    with pytest.raises(AttributeError, match=r"it is cluster\[peer\]\.group\.when\(\)\.online"):
        cluster.when().caught_up()
    with pytest.raises(AttributeError, match=r"it is online\(\)"):
        cluster["a"].group.when().caught_up()
    with pytest.raises(AttributeError, match=r"'waited' of commands\(\)"):
        cluster.timeline.latency()
    with pytest.raises(TypeError, match=r"not 'etcd': pass ConsensusConfig\.etcd\(\)"):
        Cluster(1, config="etcd")
