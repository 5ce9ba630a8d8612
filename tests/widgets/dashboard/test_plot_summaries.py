"""Tests two summaries in live plots: an outage that begins before the window, and a row shared by several peers.

The expected values follow from the faults and latencies that each test sets.
"""

import re

import pytest

from groupkit import Cluster
from tests.helpers import led, others, virtual
from tests.widgets.dashboard.plot_shapes import page_of, texts_of


@pytest.mark.parametrize("shown", [5, 12])
@virtual
async def test_outage_label_shows_the_whole_duration_if_the_outage_began_before_the_window(shown):
    cluster, leader = await led()
    cluster.kill(*others(cluster, leader))
    await cluster.clock.advance(30)

    texts = texts_of(page_of(cluster, start=cluster.clock.now - shown).commit_plot)
    (seconds,) = re.findall(r"outage ([\d.]+) s in all", "\n".join(texts))
    assert float(seconds) == 30


@virtual
async def test_leadership_plot_row_for_many_peers_shows_them_as_followers_once_most_follow_the_leader():
    cluster = Cluster(12, latency=0.01)
    cluster.link("a", "l").latency = 0.2
    cluster.timeout_now("a")
    await cluster.clock.advance(3)

    (row,) = [row for row in page_of(cluster).rows if "l" in row["names"]]
    follows_since = [spell["start"] for spell in row["spells"] if spell["role"]["kind"] == "follows"]
    assert len(row["names"]) == 11 and len(follows_since) == 1
    assert follows_since[0] < 0.1  # No message from a can reach l before 0.2 s.
