"""Tests the order in which the client of a place tries its voters and its observers."""

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, replay
from groupkit.cluster.protocols.old_versions import release_to_build
from tests.helpers import virtual


@pytest.mark.parametrize(("release", "order"), [((2, 3), ["c", "d", "b"]), ((2, 2), ["b"])])
@virtual
async def test_client_of_a_place_tries_voters_first_except_in_runs_of_earlier_releases(release, order):
    places, config = {"east": ["a", "e", "f"], "west": ["b", "c", "d"]}, ConsensusConfig(voters=list("acdef"))
    token = release_to_build.set(release)
    cluster = Cluster(places=places, machine=Counter, config=config, leader="a")
    release_to_build.reset(token)
    await cluster.clock.advance(0.5)
    cluster.client(rate=10, peer="west")
    cluster.at(0.25, "kill", "c")
    cluster.at(0.5, "kill", "d")
    await cluster.clock.advance(1)
    assert cluster.timeline.commands().origin.unique().tolist() == order
    assert replay(cluster.timeline).timeline.digest() == cluster.timeline.digest()


@virtual
async def test_client_without_a_place_begins_with_the_first_peer_even_if_it_is_an_observer():
    assert Cluster(3, config=ConsensusConfig(voters=["b", "c"])).client().peer == "a"


@virtual
async def test_client_of_a_place_tries_its_peers_in_turn_while_none_responds():
    cluster = Cluster(places={"east": 2, "west": 3}, machine=Counter, config=ConsensusConfig(voters=list("abde")))
    cluster.isolate("west")
    cluster.client(every=0.01, peer="west", timeout=0.1)
    await cluster.clock.advance(0.6)
    assert "".join(cluster.timeline.commands().origin).startswith("decde")
