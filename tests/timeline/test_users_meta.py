"""Tests that a user's items in ``Timeline.meta`` are preserved, even under the keys that excerpts use.

The reference is the same run before the item was added.
"""

from pathlib import Path

import pytest

from groupkit import Cluster, Timeline
from tests.helpers import virtual

VALUES = [8, "last week", None, [], [0.0, 3], {"start": 1, "end": 2}]


def parts_of(run):
    return [run, run.until(5), run.between(0, 5), run.between(4.5, 7), run.last(3), run.last(3.5).between(5, 6)]


@pytest.mark.slow(ci=4)
@pytest.mark.parametrize("value", VALUES)
@pytest.mark.parametrize("key", ["window", "restated"])
@virtual
async def test_users_item_in_timeline_meta_is_saved_and_does_not_affect_the_run_or_its_excerpts(key, value, tmp_path):
    async with Cluster(3, seed=7) as cluster:
        await cluster.clock.advance(4)
        cluster.kill(cluster.leader())
        await cluster.clock.advance(4)
    expected = [(part.outages(), part.events().text) for part in parts_of(cluster.timeline)]

    cluster.timeline.meta[key] = value
    for part, (outages, events) in zip(parts_of(cluster.timeline), expected):
        part.save(tmp_path / "run")
        loaded = Timeline.load(tmp_path / "run")
        assert loaded.meta[key] == value
        assert loaded.outages().equals(outages)
        assert loaded.events().text.equals(events)


def test_run_saved_by_version_0_15_with_a_users_window_item_in_meta_can_be_loaded():
    run = Timeline.load(Path(__file__).parents[1] / "data" / "corners-0.15.0" / "users_window.jsonl.gz")
    assert run.meta["window"] == run.last(1).meta["window"] == 8
