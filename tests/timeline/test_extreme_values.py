"""Tests that ``Timeline.load`` opens what ``save`` writes, if a user's value is very deeply nested or very large.

The reference is the timeline that was saved.
"""

import sys
from bisect import bisect_left
from dataclasses import dataclass
from enum import StrEnum
from typing import NamedTuple

import pytest

from groupkit import Cluster, ConsensusConfig, Node, StateMachine, Timeline, run
from groupkit.timeline.files import TimelineFileError
from tests.helpers import virtual


@dataclass(frozen=True)
class Box:
    content: object


class Pair(NamedTuple):
    content: object


class Echo(StateMachine):
    shows = ("last",)
    last = None

    def apply(self, command, ctx):
        self.last = command

    def query(self, query):
        return query


class Keeper(Node):
    shows = ("last",)

    def __init__(self):
        self.term, self.log, self.committed, self.last = 0, [], 0, None

    def on_client_request(self, request, value):
        self.term, self.last = value
        self.committed = self.term
        self.log.append(value)
        self.broadcast("note", term=self.term, **{Field.VALUE: self.last})

    def on_note(self, sender, term, value):
        pass


class Field(StrEnum):
    VALUE = "value"


CONTAINERS = {
    "list": lambda value: [value],
    "dict": lambda value: {"key": value},
    "tuple": lambda value: (value,),
    "frozenset": lambda value: frozenset([value]),
    "dataclass": Box,
    "named tuple": Pair,
}


def nested(container, depth):
    value = 1
    for _ in range(depth):
        value = CONTAINERS[container](value)
    return value


async def raft_run(value):
    """Records ``value`` in inputs, log entries, forwarded commands, shown values, queries and their results."""
    async with Cluster(2, machine=Echo) as cluster:
        for peer in cluster:
            await peer.group.execute(value)
        await cluster["a"].group.query(value)
        cluster.client(commands=[value])
        return cluster.timeline


async def node_run(value, term=1):
    """Records ``value`` in a request, a log entry, a message and a shown value."""
    async with Cluster(2, node=Keeper) as cluster:
        cluster["a"].request((term, value))
        await cluster.clock.advance(1)
        return cluster.timeline


def saved_and_loaded(timeline, path):
    timeline.save(path)
    return Timeline.load(path)


@pytest.mark.further(main=3)
@pytest.mark.parametrize("container", CONTAINERS)
@pytest.mark.parametrize("record", [raft_run, node_run])
def test_deep_value_is_loaded_from_every_kind_of_line(record, container, tmp_path):
    timeline = run(record, nested(container, 105))
    loaded = saved_and_loaded(timeline, tmp_path / "run")
    assert loaded.digest() == timeline.digest()
    assert len(loaded.commands()) == len(timeline.commands()) > 0


def at_depth(frames, function, *arguments):
    return at_depth(frames - 1, function, *arguments) if frames else function(*arguments)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("container", CONTAINERS)
def test_deepest_value_that_save_can_write_is_loaded_from_a_deeper_stack(container, tmp_path):
    timeline, path, limit = run(raft_run, 1), tmp_path / "run", sys.getrecursionlimit()
    rows = timeline.recorder.rows
    position = next(position for position, (_, kind, *_) in enumerate(rows) if kind == "answer")

    def is_too_deep(depth):
        rows[position] = (*rows[position][:-1], nested(container, depth))
        try:
            timeline.save(path)
        except RecursionError:
            return True
        return False

    deepest = bisect_left(range(limit), True, key=is_too_deep) - 1
    assert deepest > 200 and not is_too_deep(deepest)
    assert len(at_depth(100, Timeline.load, path).recorder.rows) == len(rows)
    assert sys.getrecursionlimit() == limit


def test_load_works_with_the_highest_recursion_limit(tmp_path):
    timeline, limit = run(node_run, 1), sys.getrecursionlimit()
    sys.setrecursionlimit(2**31 - 1)
    try:
        assert saved_and_loaded(timeline, tmp_path / "run").digest() == timeline.digest()
        assert sys.getrecursionlimit() == 2**31 - 1
    finally:
        sys.setrecursionlimit(limit)


def test_deep_item_in_meta_is_loaded(tmp_path):
    timeline = run(node_run, 1)
    timeline.meta["mine"] = nested("dict", 150)
    assert saved_and_loaded(timeline, tmp_path / "run").meta["mine"] == timeline.meta["mine"]


def test_term_of_a_node_is_loaded_if_a_dataframe_can_hold_it(tmp_path):
    timeline = run(node_run, "x", 2**63 - 1)
    loaded = saved_and_loaded(timeline, tmp_path / "run")
    assert loaded.digest() == timeline.digest()
    assert loaded.messages().term.tolist() == loaded.entries().term.tolist() == [2**63 - 1]
    with pytest.raises(TimelineFileError, match=r"9223372036854775808 is not a whole number from .* to 2\*\*63 - 1"):
        saved_and_loaded(run(node_run, "x", 2**63), tmp_path / "run")


@pytest.mark.filterwarnings("ignore::groupkit.ConfigWarning")
@virtual
async def test_settings_that_stand_for_never_are_loaded(tmp_path):
    async with Cluster(3, config=ConsensusConfig(election_timeout=1e18)) as cluster:
        cluster.timeout_now("a")
        cluster.delay_message(cluster.in_flight()[0].number, 1e18)
        cluster.set_latency(1e18)
        cluster.link("a", "b").latency = 1e300
        cluster.fail_disk("c", sys.maxsize)
        cluster.clock.pace = 1e18
        await cluster.clock.advance(3)
    loaded = saved_and_loaded(cluster.timeline, tmp_path / "run")
    assert loaded.digest() == cluster.timeline.digest()
    assert (0.0, "pace", None, 1e18) in loaded.recorder.rows
