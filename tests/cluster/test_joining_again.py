"""A peer that leaves and joins again has an empty disk. That is a violation only if it could have voted."""

import pytest

from groupkit import ConsensusConfig, GroupKey, Network
from tests.helpers import virtual


@pytest.mark.parametrize(("peer", "violations"), [("d", 0), ("a", 1)])
@virtual
async def test_only_an_observer_may_forget_its_term(peer, violations):
    network, key = Network(seed=1), GroupKey.from_secret("x")

    def join(name):
        config = ConsensusConfig(voters=["a", "b", "c"])
        return network.peer(name).groups().with_key(key).with_consensus_config(config).join()

    groups = {name: join(name) for name in "abcd"}
    await network.clock.advance(10)
    await groups[peer].leave()
    join(peer)
    assert len(network.violations) == violations
