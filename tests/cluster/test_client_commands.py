"""Tests of ``cluster.client(commands=[...])``."""

import gzip
import json
import random
from itertools import count, cycle, islice
from typing import NamedTuple

import pytest

from groupkit import Cluster, Counter, KeyValue, StateMachine, Timeline, fork, replay, textbook
from tests.helpers import virtual
from tests.seeds import seeds


class Pair(NamedTuple):
    key: str
    value: int


class Journal(StateMachine):
    def __init__(self):
        self.seen = []

    def apply(self, command, ctx):
        self.seen.append(command)

    def query(self, query):
        return self.seen


def saved_version(timeline, path):
    timeline.save(path)
    return json.loads(gzip.decompress(path.read_bytes()).splitlines()[0])["version"]


@pytest.mark.slow(main=1)
@pytest.mark.parametrize("seed", seeds(3))
@virtual
async def test_commands_are_applied_in_turn_and_replay_from_a_file(seed, tmp_path):
    rng = random.Random(seed)
    commands = rng.sample([0, "text", ("set", 1), {"to": ["a"]}, [1, 2], Pair("x", 1)], rng.randint(2, 6))
    cluster = Cluster(3, machine=Journal, seed=seed)
    await cluster.when().leader_elected()
    with cluster.client(commands=commands, reads=0.3, query="all"):
        await cluster.clock.advance(3)

    seen = (await cluster["a"].group.query("all")).result
    assert len(seen) > len(commands) and seen == list(islice(cycle(commands), len(seen)))
    assert saved_version(cluster.timeline, tmp_path / "run") == 11
    assert not replay(Timeline.load(tmp_path / "run"), machine=Journal).timeline.diff(cluster.timeline)


@virtual
async def test_only_runs_with_commands_need_format_11_including_forks_that_have_yet_to_start_the_client(tmp_path):
    cluster = Cluster(1, machine=Journal)
    cluster.client(command=[1, 2])
    await cluster.clock.advance(1)
    assert saved_version(cluster.timeline, tmp_path / "run") == 9
    cluster.client(commands=range(2))
    assert saved_version(fork(cluster.timeline, 0.5).timeline, tmp_path / "run") == 11


@virtual
async def test_changing_the_list_afterwards_affects_neither_the_client_nor_its_replay():
    cluster = Cluster(1, machine=Journal)
    commands = [[1], [2]]
    cluster.client(commands=commands)
    commands.pop().clear()
    await cluster.clock.advance(4)
    assert set(replay(cluster.timeline).timeline.commands().command) == {"[1]", "[2]"}


@virtual
async def test_default_reads_cover_the_keys_of_all_commands():
    cluster = Cluster(1, machine=KeyValue)
    cluster.client(commands=[KeyValue.Put("k", 1), KeyValue.Put("l", 2)], reads=0.5)
    await cluster.clock.advance(8)
    assert set(cluster.timeline.queries()["query"]) == {"KeyValue.Get(key='k')", "KeyValue.Get(key='l')"}


@virtual
async def test_nodes_receive_the_requests_in_turn():
    cluster = Cluster(1, node=textbook.Raft)
    await cluster.when().leader_elected()
    cluster.client(commands=["x", "y"], rate=10)
    await cluster.clock.advance(0.25)
    assert cluster.timeline.commands().command.tolist() == ["'x'", "'y'", "'x'"]


@pytest.mark.parametrize(
    ("arguments", "error", "text"),
    [
        ({"commands": []}, ValueError, r"at least one command, and no None, not \[\]"),
        ({"commands": [Counter.Reset(), None]}, ValueError, "no None"),
        ({"commands": "abc"}, TypeError, "commands must be a list, not 'abc'"),
        ({"commands": count()}, TypeError, "commands must be a list"),
        ({"commands": Pair("x", 1)}, TypeError, "command= to repeat one command"),
        ({"commands": [Counter.Reset(), Counter.Reset]}, TypeError, r"commands\[1\] is not plain data"),
        ({"commands": [Counter.Reset(), "x"]}, TypeError, "Counter does not take 'x'"),
        ({"commands": [1], "command": 2}, ValueError, r"command=2 and commands=\[1\] are mutually exclusive"),
    ],
)
@virtual
async def test_invalid_commands_start_no_client(arguments, error, text):
    cluster = Cluster(1, machine=Counter)
    with pytest.raises(error, match=text):
        cluster.client(**arguments)
    assert not cluster.clients and not cluster.recorder.inputs
