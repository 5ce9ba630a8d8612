"""Tests which parts of a recording affect ``Timeline.digest``, by comparing the digests of hand-written runs."""

from __future__ import annotations

import subprocess
import sys
from collections.abc import Callable
from typing import Any

import pytest

from groupkit.raft.messages import Append, Vote

Make = Callable[..., Any]


def small_run(story: Make) -> Any:
    s = story("ab").everybody(1, "a").at(0.1).put("a", 1, (1, frozenset({"x", "y", "z"})))
    s.send("a", "b", Append(1, 0, 0, [(1, "x", ("a", 1))], 0, 1))
    s.send("b", "a", Vote(2, 0, 0), None, "lost")
    return s


def test_equal_runs_have_equal_digests(story: Make) -> None:
    one, two = small_run(story).timeline.digest(), small_run(story).timeline.digest()
    assert one == two
    assert len(one) == 64


def test_timeline_digest_depends_on_events_messages_and_whether_the_messages_were_delivered(story: Make) -> None:
    base = small_run(story).timeline.digest()
    rows, sent, fate = small_run(story), small_run(story), small_run(story)
    rows.row("online", "a", True)
    sent.send("a", "b", Vote(2, 0, 0))
    fate.recorder.fates[2] = ("cut", 0.1)
    assert len({base, *(s.timeline.digest() for s in (rows, sent, fate))}) == 4


def test_digest_ignores_stalls_and_pace_changes(story: Make) -> None:
    watched = small_run(story).row("stall", None, 0.31).row("pace", None, 0.5)
    assert watched.timeline.digest() == small_run(story).timeline.digest()


def test_digest_is_the_same_for_a_list_and_a_tuple_of_entries(story: Make) -> None:
    as_list, as_tuple = story("ab"), story("ab")
    as_list.send("a", "b", Append(1, 0, 0, [(1, "x", None)], 0, 1))
    as_tuple.send("a", "b", Append(1, 0, 0, ((1, "x", None),), 0, 1))
    assert as_list.timeline.digest() == as_tuple.timeline.digest()


@pytest.mark.further
def test_digest_of_hand_written_rows_does_not_depend_on_the_hash_seed() -> None:
    code = """
from groupkit.sim.recorder import Recorder
from groupkit.timeline.compare import digest
recorder = Recorder(float, {})
recorder.rows.append((0.1, "log", "a", 1, ((1, frozenset("abcdef"), None), (1, {"k": {1, "2"}}, None)), 1, 2))
print(digest(recorder))
"""
    found = {
        subprocess.run(
            [sys.executable, "-c", code],
            env={"PYTHONHASHSEED": seed, "PYTHONPATH": "."},
            capture_output=True,
            check=True,
        ).stdout
        for seed in "012"
    }
    assert len(found) == 1
