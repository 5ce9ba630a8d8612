"""Tests the stored runs in format 13, which ``tests/data/write_leader.py`` has written."""

from pathlib import Path

import pytest

from groupkit import Timeline, fork, replay
from tests.helpers import virtual

FOLDER = Path(__file__).parents[1] / "data" / "format-13"


@pytest.mark.parametrize(("name", "leader"), [("leader", "c"), ("fork", "b")])
@virtual
async def test_stored_run_with_a_first_leader_opens_and_replays(name, leader):
    stored = Timeline.load(FOLDER / f"{name}.jsonl.gz")
    assert replay(stored, until=0.1).leader() == leader
    replayed = replay(stored)
    assert replayed.timeline.digest() == stored.digest()
    assert replayed.places == {"east": ["a", "b"], "west": ["c"], "eu": ["d"]}


@virtual
async def test_fork_of_a_stored_fork_knows_the_leader_of_the_first_run():
    stored = Timeline.load(FOLDER / "fork.jsonl.gz")
    assert "with leader='b' from the start" in stored.origin
    assert "leader=" not in fork(stored, leader="west").timeline.origin


@virtual
async def test_fork_of_a_stored_fork_keeps_the_earlier_headings_and_words_its_own_like_them():
    """``origin.py`` parses stored headings, so this test must fail if their wording changes."""
    stored = Timeline.load(FOLDER.parent / "2.3.0" / "forked.jsonl.gz")
    earlier = [
        "A fork at 2 s, without the cut of a at 4.5 s, with seed 1.",
        "A fork at 12 s, without the later faults.",
    ]
    other = fork(stored, at=13, seed=2)
    assert other.timeline.meta["origin"][:3] == [*earlier, "A fork at 13 s, with seed 2."]

    with_leader = Timeline.load(FOLDER / "fork.jsonl.gz")
    other = fork(with_leader, leader="a")
    assert other.timeline.meta["origin"][0] == "A fork at 0 s, with leader='a' from the start."
