"""Tests the words for an outage that began while the clock was paused, and therefore has no length yet."""

from groupkit import Cluster
from tests.helpers import virtual
from tests.widgets.dashboard.plot_shapes import page_of, texts_of


@virtual
async def test_card_and_live_plot_state_no_length_until_time_has_passed():
    cluster = Cluster(3)
    await cluster.clock.advance(5)
    cluster.kill(cluster.leader())
    assert [text for text in texts_of(page_of(cluster).commit_plot) if "outage" in text] == ["outage"]
    assert str(cluster.timeline.explain()).startswith("Outage (")

    await cluster.clock.advance(0.5)
    assert str(cluster.timeline.explain()).startswith("Outage of at least 0.50 s")
    assert "outage 500 ms" in texts_of(page_of(cluster).commit_plot)
