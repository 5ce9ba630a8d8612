"""The figure of a live page has the whole story, also after a reload, and its data does not grow with the run."""

import json

import pytest

import groupkit
from groupkit import Cluster, Counter
from groupkit_widgets.dashboard import updates
from tests.page import Page


@pytest.mark.slow
@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.slow) for seed in (1, 2))])
def test_a_page_keeps_old_elections_and_indexes_at_a_bounded_cost(seed, monkeypatch):
    monkeypatch.setattr(updates, "ROWS_AT_START", 300)

    async def main():
        async with Cluster(3, machine=Counter, seed=seed) as cluster:
            cluster.client(every=0.5)
            writer = updates.FrameWriter(cluster, says=False, messages=False)
            page, sizes = Page(writer.full(cluster)), []
            for turn in range(12):
                await cluster.clock.advance(20)
                if turn == 1:
                    cluster.kill(cluster.leader())
                page.take(writer.delta(cluster))
                frame = updates.FrameWriter(cluster, says=False, messages=False).full(cluster)
                sizes.append(len(json.dumps(frame["outline"])))
            return cluster.timeline, page, Page(frame), frame["since"], sizes

    timeline, page, reloaded, since, sizes = groupkit.run(main)
    assert since > 150 and sizes[-1] < 1.2 * sizes[4]
    committed = timeline.committed(corners=False).max(axis=1).cummax()
    elected = timeline.leadership()["start"].iloc[1]
    for story in (page.story, reloaded.story):
        (_, before), (after, _) = [fold[:2] for fold in story["folds"]]
        assert 39 < before < 40 and elected < after < elected + 3, "only the failover is between two folds"
        assert story["start"] == 0 and story["end"] >= timeline.end - 1e-6, "the whole run is in the panel"
        assert all(abs(index - committed.asof(time)) <= 1 for time, index in story["group"])
        assert len(story["group"]) > 20 and story["group"][0][0] == 0
