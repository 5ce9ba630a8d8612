"""Tests that a run records which release's rules it follows, and that its files, replays and forks preserve this."""

import pickle
from pathlib import Path

import pytest

from groupkit import Cluster, Timeline, fork, replay
from groupkit.cluster.network import run_of
from groupkit.sim.releases import CURRENT_RELEASE, release_of
from groupkit.sim.world import World
from groupkit.timeline.files import TimelineFileError
from tests.helpers import virtual

DATA = Path(__file__).parents[1] / "data"


@pytest.mark.further(main=1)
@pytest.mark.parametrize(("folder", "release"), [("0.9.0", (0, 10)), ("0.11.0", (0, 11)), (None, CURRENT_RELEASE)])
@virtual
async def test_replays_and_forks_keep_the_groupkit_version_that_recorded_the_original_run(folder, release, tmp_path):
    timeline = Timeline.load(DATA / folder / "faults.jsonl.gz") if folder else Cluster(3, seed=1).timeline
    for again in (replay(timeline, until=0), fork(timeline, at=0, seed=2)):
        again.timeline.save(tmp_path / "run")
        assert run_of(again).world.release == release_of(Timeline.load(tmp_path / "run").meta) == release
    assert run_of(Cluster(1)).world.release == CURRENT_RELEASE


@virtual
async def test_run_from_a_future_release_replays_with_current_rules_and_an_invalid_release_is_rejected(tmp_path):
    timeline = Cluster(3, seed=1).timeline
    timeline.meta["rules_of"] = [7, 0]
    assert release_of(replay(timeline).timeline.meta) == CURRENT_RELEASE
    timeline.meta["rules_of"] = "new"
    timeline.save(tmp_path / "run")
    with pytest.raises(TimelineFileError, match="the header is invalid"):
        Timeline.load(tmp_path / "run")


@pytest.mark.parametrize(
    ("stored", "release"), [({}, (0, 10)), ({"corrected": False}, (0, 10)), ({"corrected": True}, (0, 11))]
)
def test_simulation_pickled_without_a_release_number_infers_the_release_from_its_legacy_flag(stored, release):
    world = World()
    assert pickle.loads(pickle.dumps(world)).release == CURRENT_RELEASE
    del world.release
    vars(world).update(stored)
    assert pickle.loads(pickle.dumps(world)).release == release
