"""Stored runs whose strong reads were held replay and fork as they were. ``tests/data/write_reads.py`` wrote them."""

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


def test_the_rule_for_reads_shows_in_these_runs():
    assert stored("0.7.0", "run.jsonl").diff(stored("0.8.0", "run.jsonl"))


@pytest.mark.further
@pytest.mark.parametrize("name", ["run.jsonl", "run.pickle"])
@pytest.mark.parametrize("release", RELEASES)
@virtual
async def test_held_reads_replay_as_they_were_and_so_does_the_replay(release, name, tmp_path):
    timeline = stored(release, name)
    again = saved_again(replay(timeline).timeline, tmp_path)
    assert replay(again).timeline.digest() == timeline.digest()


@pytest.mark.further
@pytest.mark.parametrize("release", RELEASES)
@virtual
async def test_held_reads_fork_as_they_did_also_when_they_are_still_to_come(release, tmp_path):
    timeline, ended = stored(release, "run.jsonl"), stored(release, "fork-ended.jsonl")
    other = fork(timeline, without=timeline.faults())
    for each in (fork(saved_again(other.timeline, tmp_path)), fork(stored(release, "fork-begun.jsonl")), other):
        await each.clock.advance(ended.end - each.clock.now)
        assert each.timeline.digest() == ended.digest()


@pytest.mark.further
@virtual
async def test_a_new_read_in_the_fork_of_an_old_run_waits_for_no_later_write(tmp_path):
    timeline = stored("0.7.0", "run.jsonl")
    other = fork(timeline, timeline.faults().time[0] - 0.6)
    other.clock.resume()
    await other[other.clients[0].peer].group.query(Counter.Value(), timeout=0.3)
    await other.clock.sleep(1)
    assert replay(saved_again(other.timeline, tmp_path)).timeline.digest() == other.timeline.digest()
