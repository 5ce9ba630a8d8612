"""Tests the outage cards that ``Replay`` and ``to_html`` include, by comparing them with ``Timeline.explain``."""

import json

import pytest

from groupkit import Cluster, run
from groupkit.pictures.page import html_page


@pytest.mark.further
def test_exported_html_page_includes_explanations_of_its_twenty_longest_outages():
    async def main():
        cluster = Cluster(3)
        for _ in range(23):
            leader = await cluster.when().leader_elected()
            await cluster.clock.advance(1)
            cluster.kill(leader)
            cluster.restart(leader)
        await cluster.clock.advance(1)
        return cluster.timeline

    whole = run(main, seed=1)
    starts = whole.outages()["start"]
    for timeline, count in [(whole, 20), (whole.between(starts[2] + 0.5, starts[5] + 0.5), 4)]:
        longest = timeline.outages().nlargest(20, "duration")
        expected = {round(row.start, 6): timeline.explain(row).to_markdown() for _, row in longest.iterrows()}
        cards = json.loads(html_page.data(timeline))["cards"]
        assert {one["start"]: one["card"]["markdown"] for one in cards} == expected and len(cards) == count
