"""Tests that the link settings derived from the recorded rows agree with the live cluster's view."""

from __future__ import annotations

from groupkit import Cluster, Counter
from groupkit.sim.places import Latencies
from groupkit.timeline.analysis.links import Links
from tests.timeline.analysis.link_states import seen


def recorded(cluster: Cluster) -> list[list[object]]:
    links = Links([peer.id for peer in cluster], Latencies.from_meta(cluster.recorder.meta))
    for row in cluster.recorder.rows:
        links.take(row)
    return links.as_lists()


def test_recorded_link_settings_match_the_live_view_after_global_and_per_link_changes() -> None:
    cluster = Cluster(3, machine=Counter, latency=0.0625)
    cluster.set_latency((0.25, 0.5))
    assert recorded(cluster) == seen(cluster) and len(recorded(cluster)) == 6
    assert recorded(cluster)[0] == ["a", "b", None, [0.25, 0.5], 0.0, 0.0, 0.0]
    cluster.link("a", "b").loss = 0.5
    cluster.cut("b", "c")
    assert recorded(cluster) == seen(cluster)
    cluster.set_latency(0.0625)
    cluster.heal()
    assert recorded(cluster) == seen(cluster) == [["a", "b", None, [0.0625, 0.0625], 0.5, 0.0, 0.0]]
    cluster.link("a", "b").loss = 0.0
    assert recorded(cluster) == seen(cluster) == []
