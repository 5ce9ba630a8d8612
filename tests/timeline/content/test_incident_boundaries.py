"""Tests which experiment's headline counts a request that fails at the very time at which an experiment begins.

The expected answer comes from the request's future: it has either failed before the action, or it has not.
"""

import re

import pytest

from groupkit import Cluster, Counter
from groupkit.timeline.content.bands import bands_of
from groupkit.timeline.content.incident_views import incidents_as_json
from groupkit.timeline.content.rests import note_rest
from tests.helpers import virtual
from tests.seeds import seeds

pytestmark = pytest.mark.further
ADD = Counter.Increment(1)
FAILURE = re.compile(r"\d requests? (failed|had an unknown outcome)")


def latest_heading(cluster):
    headline = incidents_as_json(cluster.timeline, bands_of(cluster.timeline))[-1]["headline"]
    return f"{headline['texts'][0]}. {headline['cause']}"


@pytest.mark.parametrize("action", ["recover", "kill"])
@pytest.mark.parametrize("count", [1, 2])
@pytest.mark.parametrize("seed", seeds(2))
@virtual
async def test_experiment_does_not_count_the_failure_that_ended_the_previous_one(seed, count, action):
    cluster = Cluster(5, machine=Counter, seed=seed)
    await cluster.clock.settle()
    peer = next(peer for peer in cluster if peer.id != cluster.leader())
    cluster.isolate(peer.id)
    await cluster.clock.settle()
    writes = [peer.group.execute(ADD) for _ in range(count)]
    await cluster.clock.settle()
    assert all(write.exception() for write in writes)

    if action == "recover":
        cluster.recover()
    else:
        cluster.kill(peer.id)
    await cluster.clock.settle()
    assert not FAILURE.search(latest_heading(cluster)), latest_heading(cluster)


@virtual
async def test_experiment_counts_an_older_request_that_its_own_action_ends_instantly():
    cluster = Cluster(5, machine=Counter, seed=7)
    await cluster.clock.settle()
    write = cluster["a"].group.execute(ADD)
    await cluster.clock.advance(0.001)

    note_rest([cluster.recorder])
    cluster.kill("a")
    await cluster.clock.settle()
    assert write.exception() and FAILURE.search(latest_heading(cluster)), latest_heading(cluster)
