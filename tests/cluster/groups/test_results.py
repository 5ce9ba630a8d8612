"""Tests the result of a command, which is the value that ``apply`` returned on the peer where it was submitted."""

from __future__ import annotations

import pickle
from typing import Any

import pytest

from groupkit import Cluster, ConsensusConfig, Counter, OutcomeUnknown, Register, StateMachine
from tests.helpers import INC, led, others, virtual


@virtual
async def test_execute_returns_the_result_of_apply_on_any_peer() -> None:
    cluster, leader = await led(3)
    for number, peer in enumerate((leader, *others(cluster, leader)), 1):
        index = await cluster[peer].group.execute(INC(5))
        assert index == number and repr(index) == f"Index({number})" and index.result == 5 * number
        assert pickle.loads(pickle.dumps(index)).result == 5 * number
    found = await cluster[leader].group.execute_many([INC()] * 3000)
    assert found.results[0] == 16 and found.results[-1] == 3015 and len(found.results) == len(found) == 3000
    assert not hasattr(await cluster[leader].group.feed(INC()), "result"), "it is not applied yet"


@virtual
async def test_compare_and_set_returns_whether_it_swapped() -> None:
    cluster, _ = await led(3, machine=Register)
    group = cluster["a"].group
    assert (await group.execute(Register.Write(1))).result is None
    assert (await group.execute(Register.CompareAndSet(1, 2))).result is True
    assert (await group.execute(Register.CompareAndSet(1, 3))).result is False


@virtual
async def test_mutating_a_result_does_not_change_the_state_machine() -> None:
    class Names(StateMachine):
        def __init__(self) -> None:
            self.names: list[Any] = []

        def apply(self, command: Any, ctx: Any) -> Any:
            self.names.append(command)
            return (print if command == "odd" else (n for n in ())) if command in ("odd", "lazy") else self.names

    cluster, _ = await led(3, machine=Names)
    group = cluster["a"].group
    (await group.execute("ann")).result.append("mallory")
    assert (await group.execute("bob")).result == ["ann", "bob"]
    assert "generator" in (await group.execute("lazy")).result, "it cannot be copied, so this is its text"


@virtual
async def test_result_is_unknown_if_the_peer_received_a_snapshot_instead_of_the_command() -> None:
    cluster = Cluster(3, machine=Counter, config=ConsensusConfig(snapshot_every=5))
    leader = await cluster.when().leader_elected()
    client = cluster[others(cluster, leader)[0]]
    cluster.cut(leader, client, one_way=True)  # the peer can send to the leader, but receives nothing from it
    waiting = client.group.execute(INC())
    await cluster.clock.sleep(0.1)
    await cluster[leader].group.execute_many([INC()] * 20)
    await cluster.clock.sleep(1.0)
    cluster.heal()
    index = await waiting
    with pytest.raises(
        LookupError, match=r"received a snapshot instead of the command: ask the machine with group\.query"
    ) as raised:
        index.result
    assert isinstance(raised.value, OutcomeUnknown)
