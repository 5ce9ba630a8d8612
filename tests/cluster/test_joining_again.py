"""Tests a peer that leaves and rejoins with an empty disk. This is a violation only if the peer could have voted."""

import pytest

from groupkit import ConsensusConfig, GroupKey, Network
from tests.helpers import virtual


@pytest.mark.parametrize(("peer", "violations"), [("d", 0), ("a", 1)])
@virtual
async def test_rejoining_with_an_empty_disk_is_a_violation_for_a_voter_but_not_an_observer(peer, violations):
    network, key = Network(seed=1), GroupKey.from_secret("x")

    def join(name):
        config = ConsensusConfig(voters=["a", "b", "c"])
        return network.peer(name).groups().with_key(key).with_consensus_config(config).join()

    groups = {name: join(name) for name in "abcd"}
    await network.clock.advance(10)
    await groups[peer].leave()
    join(peer)
    assert len(network.violations) == violations
