"""Tests how a cluster reports state machines that are nondeterministic or cannot take a snapshot.

Each machine has a deliberate bug, which the error or violation must describe.
"""

from __future__ import annotations

import itertools
from typing import Any

import pytest

from groupkit import ApplyFailed, Cluster, CommandError, ConsensusConfig, SafetyViolated, StateMachine, run


class Moody(StateMachine):
    """A nondeterministic counter: the command "feel" adds a different number on each peer."""

    made = itertools.count()

    def __init__(self) -> None:
        self.mood = 0
        self.number = next(Moody.made)

    def apply(self, command: Any, ctx: Any) -> None:
        self.mood += self.number if command == "feel" else 1

    def snapshot(self) -> Any:
        return self.mood

    def restore(self, data: Any) -> None:
        self.mood = data


def test_nondeterministic_state_machine_is_reported_at_the_first_index_where_the_replicas_differ() -> None:
    async def main() -> None:
        cluster = Cluster(3, machine=Moody, seed=2)
        leader = await cluster.when().leader_elected()
        group = cluster[leader].group
        for command in ("count", "count", "feel", "count"):
            await group.execute(command)
        await cluster.clock.advance(2.0)
        (violation,) = cluster.violations
        assert violation.property == "Machines Equal"
        assert violation.index == 3
        assert "Moody.apply depends on more than its command" in violation.text

    run(main)


def test_strict_cluster_raises_in_the_awaiting_code_when_state_machines_diverge() -> None:
    async def main() -> None:
        cluster = Cluster(3, machine=Moody, seed=2, strict=True)
        leader = await cluster.when().leader_elected()
        with pytest.raises(SafetyViolated, match=r"Machines Equal violated at .* by .* and "):
            await cluster[leader].group.execute("feel")
            await cluster.clock.advance(2.0)

    run(main)


class Shy(StateMachine):
    """A machine whose ``snapshot`` raises an error from the second call on."""

    def __init__(self) -> None:
        self.asked = 0

    def apply(self, command: Any, ctx: Any) -> None:
        """Nothing."""

    def snapshot(self) -> Any:
        self.asked += 1
        if self.asked > 1:
            raise RuntimeError("not today")
        return self.asked

    def restore(self, data: Any) -> None:
        """Nothing."""


def test_exception_in_snapshot_fails_the_command_and_stops_the_peer() -> None:
    async def main() -> None:
        cluster = Cluster(1, machine=Shy, seed=2, config=ConsensusConfig(snapshot_every=1))
        await cluster.when().leader_elected()
        with pytest.raises(
            (ApplyFailed, CommandError), match=r"not today.* in snapshot\(\), for the state after index 1"
        ):
            await cluster["a"].group.execute("anything")
        assert not cluster["a"].alive

    run(main)


class Closed(StateMachine):
    """A machine whose snapshot is a generator, which cannot be stored."""

    def snapshot(self) -> Any:
        return (n for n in range(3))


def test_state_machine_whose_snapshot_cannot_be_stored_is_refused_when_the_cluster_is_created() -> None:
    with pytest.raises(TypeError, match=r"Closed.snapshot\(\) cannot be kept .*: let it return plain data"):
        Cluster(1, machine=Closed)
