"""Tests ``cluster.history()``, which lists requests and responses in the format of the checker's built-in models."""

from __future__ import annotations

from typing import Any

import pytest

from groupkit import Cluster, CommandLost, Counter, KeyValue, Offline, OutcomeUnknown, Register, check
from tests.helpers import led, virtual


def inputs_and_outputs(cluster: Cluster, **options: Any) -> list[tuple[Any, Any]]:
    return [(one.input, one.output) for one in cluster.history(**options)]


@virtual
async def test_the_history_of_a_counter_fits_its_model() -> None:
    cluster, leader = await led()
    group = cluster[leader].group
    await group.execute(Counter.Increment(3))
    await group.execute_many([Counter.Decrement(1), Counter.Reset(), Counter.Increment(2)])
    await group.query(Counter.Value())
    assert inputs_and_outputs(cluster) == [
        (("inc", 3), 3), (("dec", 1), 2), (("reset",), 0), (("inc", 2), 2), (("value",), 2),
    ]  # fmt: skip
    assert check.linearizable(cluster.history(), check.CounterModel())


@virtual
async def test_the_history_of_a_register_fits_its_model() -> None:
    cluster, leader = await led(machine=Register)
    group = cluster[leader].group
    await group.execute(Register.Write(1))
    await group.execute(Register.CompareAndSet(1, 2))
    await group.query(Register.Read())
    assert inputs_and_outputs(cluster) == [(("write", 1), None), (("cas", 1, 2), True), (("read",), 2)]
    assert all(one.ret is not None for one in cluster.history())
    assert check.linearizable(cluster.history(), check.RegisterModel())


@virtual
async def test_history_of_a_key_value_store_has_only_single_key_operations() -> None:
    cluster, leader = await led(machine=KeyValue)
    group = cluster[leader].group
    for command in (KeyValue.Put("k", "x"), KeyValue.Append("k", "y"), KeyValue.Delete("k"), KeyValue.Put("l", [1])):
        await group.execute(command)
    for query in (KeyValue.Get("k"), KeyValue.Get("l"), KeyValue.Items()):
        await group.query(query)
    assert inputs_and_outputs(cluster) == [
        (("put", "k", "x"), None), (("append", "k", "y"), None), (("put", "k", ""), None), (("put", "l", [1]), None),
        (("get", "k"), ""), (("get", "l"), [1]),
    ], "a delete puts nothing, and a query of all keys belongs to none"  # fmt: skip
    assert check.linearizable(cluster.history(), check.KeyValueModel())


@virtual
async def test_history_omits_lost_commands_but_keeps_those_with_an_unknown_outcome() -> None:
    cluster, leader = await led()
    alone = cluster[leader].group
    cluster.isolate(leader)
    lost = alone.execute(Counter.Increment(100))
    late = alone.execute(Counter.Increment(1000), timeout=0.5)
    with pytest.raises(OutcomeUnknown):
        await late
    await cluster.clock.advance(8)
    other = next(peer.group for peer in cluster if peer.id != leader)
    await other.execute(Counter.Increment(1))
    cluster.heal()
    with pytest.raises(CommandLost):
        await lost
    cluster.kill(leader)
    with pytest.raises(Offline):
        await alone.execute(Counter.Increment(10_000))
    reported = {one.input: one.ret for one in cluster.history()}
    assert (
        reported.keys() == {("inc", 1000), ("inc", 1)}
        and reported["inc", 1000] is None
        and reported["inc", 1] is not None
    )


@virtual
async def test_history_keeps_custom_commands_unchanged_and_can_omit_weak_queries() -> None:
    cluster, leader = await led(machine=Words)
    group = cluster[leader].group
    await group.execute(("say", "hello"))
    assert (await group.query("last", "weak")).result == "hello"
    assert (await group.query("last")).result == "hello"
    assert inputs_and_outputs(cluster) == [(("say", "hello"), None), ("last", "hello"), ("last", "hello")]
    assert inputs_and_outputs(cluster, weak=False) == [(("say", "hello"), None), ("last", "hello")]


class Words(KeyValue):
    signature = "Words"

    def apply(self, command: Any, ctx: Any) -> None:
        self.items["last"] = command[1]

    def query(self, query: Any) -> Any:
        return self.items[query]


@virtual
async def test_history_has_distinct_timestamps_and_keeps_the_order_of_simultaneous_requests() -> None:
    cluster, leader = await led()
    group = cluster[leader].group
    waits = [group.execute(Counter.Increment(n)) for n in range(5)]
    for wait in waits:
        await wait
    history = cluster.history()
    moments = [time for one in history for time in (one.call, one.ret)]
    assert len(set(moments)) == len(moments) and [one.input[1] for one in history] == list(range(5))
    assert [one.call for one in history] == sorted(one.call for one in history)


class QuietRegister(Register):
    def apply(self, command, ctx):
        super().apply(command, ctx)


@virtual
async def test_compare_and_set_without_a_result_has_an_unknown_outcome_in_the_history() -> None:
    cluster = Cluster(1, machine=QuietRegister)
    await cluster["a"].group.execute(Register.CompareAndSet(None, 1))
    assert cluster.history()[0].ret is None


@virtual
async def test_history_is_unaffected_by_a_machine_that_mutates_its_query() -> None:
    class Echo(Counter):
        def query(self, query: Any) -> Any:
            return query.pop("say")

    cluster = Cluster(1, machine=Echo)
    await cluster["a"].group.query({"say": 7})
    assert [(call.input, call.output) for call in cluster.history()] == [({"say": 7}, 7)]


@virtual
async def test_linearizable_invariant_detects_a_stale_read_in_the_last_request_of_a_run() -> None:
    cluster, leader = await led(machine=Register, invariants=[check.Linearizable(check.RegisterModel())])
    follower = next(peer for peer in cluster if peer != leader)
    await cluster[leader].group.execute(Register.Write(1))
    assert (await follower.group.query(Register.Read(), "weak")).result is None
    await cluster.close()
    assert len(cluster.violations) == 1


@virtual
async def test_custom_wait_condition_may_make_a_weak_query_while_linearizability_is_checked() -> None:
    cluster = Cluster(1, machine=Register, invariants=[check.Linearizable(check.RegisterModel())])
    group = cluster["a"].group
    group.execute(Register.Write(1))
    await cluster.when().holds(lambda nodes: group.query(Register.Read(), "weak").result() == 1, timeout=10)
    assert not cluster.violations
