"""Tests that a reader in a ``ReaderCache`` receives exactly the recorder's rows, even after old rows are dropped."""

from random import Random

import pytest

from groupkit import Cluster, Counter
from groupkit.timeline.analysis.incremental import ReaderCache
from tests.helpers import virtual


class Rows(list):
    take = list.append


@pytest.mark.parametrize("seed", range(3))
@virtual
async def test_incremental_analysis_receives_each_recorded_event_once_even_if_old_events_are_dropped(seed):
    cluster, random, readers = Cluster(3, machine=Counter), Random(seed), ReaderCache(lambda recorder: Rows())
    recorder = cluster.recorder
    recorder.keep_rows = 40
    cluster.client()
    for _ in range(12):
        await cluster.clock.advance(random.uniform(0.5, 2))
        if random.random() < 0.5:
            recorder.trim()
        until = random.choice([None, random.randint(0, len(recorder.rows))])
        assert readers.of(recorder, until) == recorder.rows[:until]
    assert recorder.dropped_rows
