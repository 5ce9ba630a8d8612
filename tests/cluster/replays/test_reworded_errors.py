"""Tests that replays and forks accept a recorded error whose message has changed, but no other change to it."""

from contextlib import suppress
from functools import partial
from itertools import product
from pathlib import Path

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, GroupkitError, Node, ReplayDiverged, Timeline, fork, replay
from groupkit.runtime.diagnostics.overlooked_by_tests import oversights
from tests.helpers import INC, virtual


def failing_node(delay, peer, handler, error_type, message):
    class Failing(Node):
        def on_start(self):
            if self.id == peer:
                self.after(delay, getattr(self, handler))

        def first(self):
            raise error_type(message)

        def second(self):
            raise error_type(message)

    return Failing


def failing_machine(error):
    class Failing(Counter):
        def apply(self, command, ctx):
            raise error

    return Failing


async def recorded_until(cluster, end):
    while cluster.clock.now < end:
        with suppress(GroupkitError):
            await cluster.clock.advance(end - cluster.clock.now)
    return cluster.timeline


@pytest.mark.further
@pytest.mark.parametrize("repeat", [replay, fork])
@virtual
async def test_replay_and_fork_allow_only_the_message_of_a_handler_error_to_differ(repeat):
    same, *others = product([1, 1.5], "ab", ["first", "second"], [ValueError, TypeError])
    run = await recorded_until(Cluster(2, node=failing_node(*same, "old: text"), seed=1), 2)
    assert "message" not in repeat(run).timeline.origin

    again = repeat(run, node=failing_node(*same, "new: text")).timeline
    assert "ValueError: old: text" in again.origin and "ValueError: new: text" in again.origin
    assert again.digest() != run.digest()

    for other, message in product(others, ["old: text", "new: text"]):
        with pytest.raises(ReplayDiverged):
            repeat(run, node=failing_node(*other, message))


@pytest.mark.further(main=1)
@pytest.mark.parametrize("repeat", [replay, fork, partial(fork, at=5, config=ConsensusConfig(election_timeout=9))])
@virtual
async def test_replay_and_fork_allow_only_the_message_of_a_state_machine_error_to_differ(repeat):
    cluster = Cluster(3, machine=failing_machine(ValueError("old")), seed=1)
    with suppress(GroupkitError):
        await cluster["b"].group.execute(INC(1), timeout=4)
    run = await recorded_until(cluster, 5)

    origin = repeat(run, machine=failing_machine(ValueError("new"))).timeline.origin
    assert origin.count("ValueError('old')") == origin.count("ValueError('new')") == 1
    with pytest.raises(ReplayDiverged):
        repeat(run, machine=failing_machine(TypeError("old")))
    oversights.reset()  # the state machines have failed on purpose


class Settings(Node):
    def on_client_request(self, request, value):
        ConsensusConfig(snapshot_every=value)


@pytest.mark.parametrize("repeat", [replay, fork])
@virtual
async def test_run_stored_by_0_15_is_replayed_although_its_error_was_reworded(repeat):
    run = Timeline.load(Path(__file__).parents[2] / "data" / "corners-0.15.0" / "reworded_error.jsonl.gz")
    assert repeat(run, node=Settings).timeline.origin.count("snapshot_every") == 2
