"""Tests that ``at`` and ``post`` accept the same verbs and keywords."""

from functools import partial

import pytest

from groupkit import Cluster, Network
from tests.helpers import virtual


def valid_verbs(call):
    with pytest.raises(ValueError, match="unknown verb 'set_los'") as refused:
        call("set_los", 0.1)
    return str(refused.value).partition("the valid verbs are ")[2].split(", ")


@virtual
async def test_error_lists_all_verbs_of_the_cluster_or_network():
    cluster = Cluster(3)
    verbs = valid_verbs(cluster.post)
    assert verbs == valid_verbs(partial(cluster.at, 1)) and {"kill", "set_loss", "recover", "add_peer"} < set(verbs)
    assert set(verbs) - set(valid_verbs(Network().post)) == {"add_peer"}


@virtual
async def test_post_passes_keywords_to_faults_and_to_functions():
    cluster, received = Cluster(places={"east": 2, "west": 1}), {}
    cluster.post("set_loss", 0.25, between=("a", "west"))
    cluster.post("add_peer", place="west")
    cluster.post(lambda *, size: received.update(size=size), size=3)
    await cluster.clock.sleep(0.1)
    assert (cluster.link("c", "a").loss, cluster.link("b", "c").loss) == (0.25, 0)
    assert cluster.places["west"] == ["c", "d"] and received == {"size": 3}
    with pytest.raises(TypeError, match="betwen"):
        cluster.post("set_loss", 0.25, betwen=("a", "b"))
