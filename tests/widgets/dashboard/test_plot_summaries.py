"""Where a live plot sums up: an outage that begins before the window, and a row for several peers."""

import re

import pytest

from groupkit import Cluster
from tests.helpers import led, others, virtual
from tests.widgets.dashboard.plot_shapes import page_of, texts_of


@pytest.mark.parametrize("shown", [5, 12])
@virtual
async def test_in_all_is_the_whole_length_of_an_outage_that_began_before_the_window(shown):
    cluster, leader = await led()
    cluster.kill(*others(cluster, leader))
    await cluster.clock.advance(30)

    texts = texts_of(page_of(cluster, start=cluster.clock.now - shown).commit_plot)
    (seconds,) = re.findall(r"outage ([\d.]+) s in all", "\n".join(texts))
    assert float(seconds) == 30


@virtual
async def test_a_shared_row_follows_the_leader_when_most_of_its_peers_do():
    cluster = Cluster(12, latency=0.01)
    cluster.link("a", "l").latency = 0.2
    cluster.timeout_now("a")
    await cluster.clock.advance(3)

    (row,) = [row for row in page_of(cluster).rows if "l" in row["names"]]
    follows_since = [spell["start"] for spell in row["spells"] if spell["role"]["kind"] == "follows"]
    assert len(row["names"]) == 11 and len(follows_since) == 1
    assert follows_since[0] < 0.1  # No message of a can reach l before 0.2 s.
