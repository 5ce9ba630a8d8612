"""Tests that a replay or a fork reports values that differ from its recording, in a log line and in its origin.

The changed machine miscounts one randomly chosen command, so the difference must begin while that command is pending.
"""

import enum
import pickle
import re
import sys
from collections import defaultdict
from dataclasses import dataclass
from datetime import date
from decimal import Decimal
from functools import partial
from random import Random
from types import ModuleType
from typing import NamedTuple

import pytest

from groupkit import Cluster, ConsensusConfig, StateMachine, Timeline, fork, replay
from groupkit.cluster.replays.fork import fork_without_comparison
from tests.helpers import virtual
from tests.seeds import seeds

SUBJECTS = {"shows": "The value of last", "result": "The result of a command", "state": "The machine's state"}
SECRET = 918273


def till(evidence, wrong=None):
    """Returns a machine that gets the command ``wrong`` wrong, which is visible only in ``evidence``."""

    class Till(StateMachine):
        shows = ("last",) if evidence == "shows" else ()

        def __init__(self):
            self.last = None

        def apply(self, command, ctx):
            value = SECRET if command == wrong else command
            if evidence == "result":
                return value
            self.last = value
            return None

    return Till


async def recorded(machine, seed=1, **options):
    async with Cluster(3, machine=machine, seed=seed, **options) as cluster:
        for command in range(6):
            await cluster.clock.advance(5 + command - cluster.clock.now)
            await cluster["a"].group.execute(command)
        await cluster.clock.advance(1)
        return cluster.timeline


@pytest.mark.slow(main=3)
@pytest.mark.parametrize("evidence", SUBJECTS)
@pytest.mark.parametrize("seed", seeds(5))
@virtual
async def test_first_difference_is_reported_if_it_is_in_the_repeated_past(caplog, evidence, seed):
    wrong = Random(seed).randrange(6)
    timeline, changed = await recorded(till(evidence), seed), till(evidence, wrong)
    for repeat in (
        lambda time: replay(timeline, until=time, machine=changed),
        partial(fork, timeline, machine=changed),
    ):
        caplog.clear()
        assert "differs" not in repeat(4.9 + wrong).timeline.origin + caplog.text

        origin = repeat(timeline.end).timeline.origin
        (line,) = [line for line in caplog.messages if not line.startswith("in the fork")]
        sentence = re.match(rf"{SUBJECTS[evidence]} differs from the recording at (\S+) s\.", line)
        assert 5 + wrong < float(sentence[1]) < 5.5 + wrong
        assert sentence[0] in origin and str(SECRET) not in line + origin


@pytest.mark.parametrize("source", ["file", "pickle", "excerpt", "bonded quorum", "dropped rows"])
@virtual
async def test_recordings_from_any_source_are_compared(tmp_path, source):
    evidence = "state" if source == "excerpt" else "shows"
    timeline = await recorded(till(evidence), quorum="bonded" if source == "bonded quorum" else "members")
    if source == "file":
        timeline.save(tmp_path / "run.jsonl")
        timeline = Timeline.load(tmp_path / "run.jsonl")
    elif source == "pickle":
        timeline = pickle.loads(pickle.dumps(timeline))
    elif source == "excerpt":
        timeline = timeline.until(10.5)
    elif source == "dropped rows":
        timeline.recorder.keep_rows = 60
        timeline.recorder.trim()
    assert "differs" not in replay(timeline, machine=till(evidence)).timeline.origin
    assert SUBJECTS[evidence] in replay(timeline, machine=till(evidence, wrong=5)).timeline.origin


@pytest.mark.parametrize("wrong", [None, 2])
@virtual
async def test_fork_with_other_settings_reports_only_what_the_machine_has_changed(wrong):
    timeline = await recorded(till("shows"))
    other = fork(timeline, 9, config=ConsensusConfig(election_timeout=8), machine=till("shows", wrong))
    assert ("differs" in other.timeline.origin) == (wrong is not None)


@virtual
async def test_fork_of_a_widget_reports_only_in_its_origin(caplog):
    other = fork_without_comparison(await recorded(till("state")), machine=till("state", wrong=2))
    assert "differs" in other.timeline.origin and "differs" not in caplog.text


@virtual
async def test_script_that_redefines_a_class_gets_a_log_line_without_passing_the_machine(caplog, monkeypatch):
    main = ModuleType("__main__")
    monkeypatch.setitem(sys.modules, "__main__", main)
    exec("import groupkit\nclass Rate: value = 1", vars(main))
    exec("class Till(groupkit.StateMachine):\n    def apply(self, command, ctx): return Rate.value", vars(main))
    timeline = await recorded(main.Till)
    exec("class Rate: value = 2", vars(main))
    replay(timeline.until(9))
    (line,) = caplog.messages
    assert line.startswith("The result of a command differs")


@dataclass(frozen=True)
class Point:
    x: int
    tags: frozenset


class Pair(NamedTuple):
    left: int
    right: list


class Plain:
    def __init__(self, number):
        self.number = number


Colour = enum.Enum("Colour", "RED GREEN")
Level = enum.IntEnum("Level", "LOW HIGH")


class Zoo(StateMachine):
    def apply(self, command, ctx):
        self.numbers = [float("nan"), Decimal(command) / 3, 10**30, 1j, b"x", date(2020, 1, 1 + command)]
        self.records = [Point(command, frozenset("abc")), Pair(command, [1]), Colour.RED, Level.LOW]
        self.others = defaultdict(list, {(1, 2): {"x", "y"}, "plain": Plain(command), "long": "z" * 500})
        return self.numbers, self.records, self.others


class ShownZoo(Zoo):
    shows = ("numbers", "records", "others")


@virtual
async def test_equal_values_of_any_type_and_a_subclass_that_adds_shows_are_not_reported(caplog, tmp_path):
    shown = await recorded(ShownZoo)
    shown.save(tmp_path / "run.jsonl")
    for timeline in (shown, Timeline.load(tmp_path / "run.jsonl"), await recorded(Zoo)):
        assert replay(timeline, machine=ShownZoo).timeline.origin == caplog.text == ""
