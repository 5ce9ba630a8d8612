"""Tests that stored runs in which strong reads were held back replay and fork unchanged.

``tests/data/write_reads.py`` wrote the runs with 0.7.0 and 0.8.0, which have different rules for such reads.
"""

import gzip
import pickle
from pathlib import Path

import pytest

from groupkit import Counter, Timeline, fork, replay
from tests.helpers import virtual

DATA = Path(__file__).parents[1] / "data"
RELEASES = ["0.7.0", pytest.param("0.8.0", marks=pytest.mark.slow)]


def stored(release, name):
    path = DATA / f"reads-{release}" / f"{name}.gz"
    return Timeline.load(path) if name.endswith("jsonl") else pickle.loads(gzip.decompress(path.read_bytes()))


def saved_again(timeline, folder):
    timeline.save(folder / "again")
    return Timeline.load(folder / "again")


def test_recordings_with_delayed_strong_reads_differ_between_releases_0_7_and_0_8():
    assert stored("0.7.0", "run.jsonl").diff(stored("0.8.0", "run.jsonl"))


@pytest.mark.further
@pytest.mark.parametrize("name", ["run.jsonl", "run.pickle"])
@pytest.mark.parametrize("release", RELEASES)
@virtual
async def test_old_recording_with_delayed_strong_reads_is_unchanged_after_two_replays(release, name, tmp_path):
    timeline = stored(release, name)
    again = saved_again(replay(timeline).timeline, tmp_path)
    assert replay(again).timeline.digest() == timeline.digest()


@pytest.mark.further
@pytest.mark.parametrize("release", RELEASES)
@virtual
async def test_fork_of_an_old_recording_with_delayed_strong_reads_ends_as_it_did_in_that_release(release, tmp_path):
    timeline, ended = stored(release, "run.jsonl"), stored(release, "fork-ended.jsonl")
    other = fork(timeline, without=timeline.faults())
    for each in (fork(saved_again(other.timeline, tmp_path)), fork(stored(release, "fork-begun.jsonl")), other):
        await each.clock.advance(ended.end - each.clock.now)
        assert each.timeline.digest() == ended.digest()


@pytest.mark.further
@virtual
async def test_new_read_in_a_fork_of_a_run_recorded_by_0_7_does_not_wait_for_a_later_write(tmp_path):
    timeline = stored("0.7.0", "run.jsonl")
    other = fork(timeline, timeline.faults().time[0] - 0.6)
    other.clock.resume()
    await other[other.clients[0].peer].group.query(Counter.Value(), timeout=0.3)
    await other.clock.sleep(1)
    assert replay(saved_again(other.timeline, tmp_path)).timeline.digest() == other.timeline.digest()
