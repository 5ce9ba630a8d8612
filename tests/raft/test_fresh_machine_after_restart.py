"""Tests that a crash destroys a peer's memory, so that a restarted peer begins with a fresh state machine.

The machines count distinct commands. State that was left over from before the crash would change their totals.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import partial
from threading import Lock
from typing import Any

import pytest

from groupkit import Cluster, ConsensusConfig, GroupKey, Network, StateMachine, replay, run
from tests.helpers import virtual


class Once(StateMachine):
    """Counts distinct commands. Its snapshot deliberately omits the set of commands that it has seen."""

    def __init__(self, start: int = 0) -> None:
        self.start = start
        self.total, self.done = start, set[int]()
        self.add = self.count  # After a restart, this method must be bound to the new machine.
        self.late = lambda: self.total

    def count(self, command: int) -> None:
        if command not in self.done:
            self.done.add(command)
            self.total += 1

    def apply(self, command: int, ctx: Any) -> int:
        self.add(command)
        return self.late()

    def snapshot(self) -> int:
        return self.total

    def restore(self, data: int) -> None:
        self.total = data


class Locked(Once):
    """A machine with an attribute that cannot be copied."""

    def __init__(self) -> None:
        super().__init__()
        self.lock = Lock()


@dataclass(slots=True)
class Slotted(StateMachine):
    """Its attributes are not in ``__dict__``."""

    total: int = 0
    done: set[int] = field(default_factory=set)

    count = Once.count

    def apply(self, command: int, ctx: Any) -> None:
        self.count(command)  # type: ignore[arg-type]


def one_by_one() -> Any:
    """Returns a factory that can provide only three machines, one for each peer."""
    machines = iter([Once(), Once(), Once()])
    return lambda: next(machines)


def totals(cluster: Cluster) -> list[int]:
    return [peer.group._host.replica.machine.total for peer in cluster]  # type: ignore[attr-defined]


MACHINES = {
    "class": lambda: Once,
    "function": lambda: partial(Once, 10),
    "each its own": one_by_one,
    "not copied": lambda: Locked,
    "slots": lambda: Slotted,
}


@pytest.mark.parametrize("wipe", [False, True])
@pytest.mark.parametrize("kind", MACHINES)
def test_5_1_restarted_peer_rebuilds_its_state_in_a_fresh_state_machine(kind: str, wipe: bool) -> None:
    async def main() -> None:
        cluster = Cluster(3, machine=MACHINES[kind](), seed=1)
        begin = totals(cluster)
        leader = await cluster.when().leader_elected()
        for number in (0, 1, 2, 2, 1):
            await cluster[leader].group.execute(number)
        for peer in "abc":
            cluster.kill(peer)
            cluster.restart(peer, wipe=wipe)
            await cluster.when().converged()
        assert totals(cluster) == [total + 3 for total in begin]
        assert not cluster.violations
        if kind in ("class", "function"):
            assert replay(cluster.timeline).timeline.digest() == cluster.timeline.digest()

    run(main)


@virtual
async def test_7_snapshot_from_the_leader_is_restored_into_a_fresh_state_machine() -> None:
    cluster = Cluster(3, machine=Once, seed=1, config=ConsensusConfig(snapshot_every=2))
    leader = await cluster.when().leader_elected()
    behind = next(peer for peer in cluster if peer.id != leader)
    await cluster[leader].group.execute(0)
    await cluster.when().converged()
    assert behind.node.machine.done == {0}
    cluster.isolate(behind)
    await cluster[leader].group.execute_many([1, 2, 3])
    cluster.heal()
    await cluster.when().converged()
    assert (behind.node.machine.total, behind.node.machine.done) == (4, set())


@virtual
async def test_state_machine_instance_passed_when_joining_a_group_is_reset_and_reused_after_a_restart() -> None:
    network, machines = Network(seed=1), {name: Once() for name in "ab"}
    key = GroupKey.from_secret("once")
    groups = {
        name: network.peer(name).groups().with_key(key).with_state_machine(machine).join()
        for name, machine in machines.items()
    }
    for group in groups.values():
        await group.when().online()
    await groups["a"].execute_many([0, 1, 1])
    await network.clock.advance(1)
    assert [machine.total for machine in machines.values()] == [2, 2]
    network.kill("b")
    assert machines["b"].total == 2, "what it was when the peer crashed"
    network.restart("b")
    assert (machines["b"].total, machines["b"].done) == (0, set())
    await groups["b"].when().online()
    await groups["b"].execute(2)
    assert [machine.total for machine in machines.values()] == [3, 3]


def test_with_state_machine_refuses_an_instance_that_cannot_be_copied() -> None:
    builder = Network(seed=1).peer("a").groups().with_key(GroupKey.from_secret("locked"))
    with pytest.raises(
        TypeError, match=r"^Locked\.lock cannot be copied: .*lock.*Cluster\(machine=\.\.\.\) with a class"
    ):
        builder.with_state_machine(Locked())
