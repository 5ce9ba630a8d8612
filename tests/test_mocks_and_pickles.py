"""Tests how groupkit works with Python features in users' code: mocks, partials, exceptions and pickles."""

import pickle
import subprocess
import sys
from functools import partial

import cloudpickle
import pytest

from groupkit import ApplyFailed, Cluster, ConsensusConfig, Node, SqliteLog, StateMachine, explore, run
from tests.helpers import virtual

UNDER_A_MOCK = """
import asyncio, random, time
from unittest import mock

async def main():
    cluster, seen = groupkit.Cluster(1, app_time="virtual"), []

    @cluster.on_each_peer
    async def app(group):
        began = time.time()
        await asyncio.sleep(100)
        seen.extend([round(time.time() - began), random.random()])

    await cluster.clock.advance(101)
    return seen

with mock.patch("time.time", return_value=5.0), mock.patch("random.random", lambda: 0.5):
    import groupkit
    assert groupkit.run(main) == [0, 0.5]
seconds, number = groupkit.run(main)
assert seconds == 100 and number != 0.5
assert groupkit.run(main) == [seconds, number]
"""


@pytest.mark.further
def test_mock_of_time_that_is_active_during_the_first_import_does_not_affect_later_runs():
    subprocess.run([sys.executable, "-c", UNDER_A_MOCK], check=True, timeout=60)


def test_async_invariant_wrapped_in_a_partial_is_refused_by_name():
    async def sound(limit, nodes):
        pass

    with pytest.raises(TypeError, match="sound must be a plain function of the nodes"):
        Cluster(1, invariants=[partial(sound, 3)])


class Rejected(Exception):
    def __init__(self, who, why="late"):
        super().__init__(f"{who}: {why}")
        self.who = who


class TwoArguments(Rejected):
    def __init__(self, who, *, why):
        super().__init__(who, why)


class Remembers(StateMachine):
    def apply(self, command, ctx):
        self.errors = [Rejected("ann", command), TwoArguments("bob", why=command), KeyError(command)]


async def restarted(machine, **options):
    cluster = Cluster(1, machine=machine, config=ConsensusConfig(snapshot_every=1), **options)
    for command in "xyz":
        await cluster["a"].group.execute(command)
    cluster.kill("a")
    cluster.restart("a")
    return cluster


@pytest.mark.parametrize("disk", ["memory", "sqlite"])
@virtual
async def test_snapshot_restores_exceptions_that_have_custom_constructors(disk, tmp_path):
    storage = None if disk == "memory" else lambda peer: SqliteLog(tmp_path / f"{peer}.db")
    async with await restarted(Remembers, storage=storage) as cluster:
        await cluster.clock.advance(10)
        errors = [(type(error), error.args, vars(error)) for error in cluster["a"].node.machine.errors]
    assert errors == [
        (Rejected, ("ann: z",), {"who": "ann"}),
        (TwoArguments, ("bob: z",), {"who": "bob"}),
        (KeyError, ("z",), {}),
    ]


@virtual
async def test_peer_stays_down_and_the_error_is_logged_if_restore_raises_at_a_restart(caplog):
    class Broken(Remembers):
        def restore(self, data):
            if data:
                raise KeyError("errors")

    cluster = await restarted(Broken)
    await cluster.clock.advance(1)
    assert not cluster["a"].alive
    assert "a has stopped: its Broken raised KeyError('errors') in restore()" in caplog.text
    with pytest.raises(ApplyFailed):
        await cluster["a"].group.execute("x")


@pytest.mark.parametrize("most", [1, 2])
def test_result_of_explore_keeps_its_verdict_and_timeline_after_pickling(most):
    class Greets(Node):
        count = 0

        def on_start(self):
            self.broadcast("hello")

        def on_hello(self, sender):
            self.count += 1

    found = explore(node=Greets, peers=3, invariants=[lambda nodes: all(node.count <= most for node in nodes)])
    loaded = pickle.loads(cloudpickle.dumps(found))
    assert repr(loaded) == repr(found) and bool(loaded) is (most == 2)

    async def digests():
        return {result.timeline.digest() for result in (found, loaded)}

    assert found or len(run(digests)) == 1
