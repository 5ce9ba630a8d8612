"""Tests that ``replay`` collects garbage less often while it runs, and then restores the user's settings."""

import gc

import pytest

from groupkit import Cluster, Counter, ReplayDiverged, replay
from tests.helpers import virtual


@pytest.fixture
def restored_threshold():
    before = gc.get_threshold()
    yield
    gc.set_threshold(*before)


@pytest.mark.usefixtures("restored_threshold")
@pytest.mark.parametrize("own, raised", [(700, 10_000), (50_000, 50_000), (0, 0)], ids=["default", "high", "disabled"])
@virtual
async def test_replay_raises_the_collection_threshold_only_while_it_runs(own, raised):
    seen = set()

    class Watching(Counter):
        def apply(self, command, ctx):
            seen.add(gc.get_threshold()[0])
            return super().apply(command, ctx)

    async with Cluster(3, machine=Watching, seed=7) as cluster:
        await cluster["a"].group.execute(Counter.Increment())
    seen.clear()
    gc.set_threshold(own)
    settings = gc.get_threshold()

    await replay(cluster.timeline).close()
    assert seen == {raised}
    assert gc.get_threshold() == settings

    del cluster.recorder.rows[-1]
    with pytest.raises(ReplayDiverged):
        replay(cluster.timeline)
    assert gc.get_threshold() == settings
