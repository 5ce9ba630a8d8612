"""Tests that errors, skipped checks and ambiguous results of invariants never pass silently."""

from __future__ import annotations

import asyncio
import subprocess
import sys
from typing import Any

import numpy as np
import pytest

from groupkit import Cluster, Node, NodeFailed, SafetyViolated, check, explore, run, storm
from tests.helpers import unwrapped, virtual


class Forgets(Node):
    asked = False

    def on_client_request(self, request: Any, value: Any) -> None:
        self.asked = True
        if value == "fail":
            raise KeyError(value)
        self.answer(request)


def unasked(nodes: Any) -> bool:
    return not any(node.asked for node in nodes)


@virtual
async def test_history_distinguishes_sequential_from_concurrent_requests_within_one_instant() -> None:
    for frozen in (False, True):  # a frozen peer receives both requests before it answers either
        cluster = Cluster(1, node=Forgets)
        if frozen:
            cluster.freeze("a")
        answers = [cluster["a"].request(("put", "x", 1)), cluster["a"].request(("get", "x"))]
        cluster.thaw("a")
        await asyncio.gather(*answers)
        assert bool(check.linearizable(cluster.history(), check.KeyValueModel)) is frozen


@pytest.mark.parametrize("end", ["with", "close", "run"])
@pytest.mark.parametrize(("value", "error"), [("x", SafetyViolated), ("fail", NodeFailed)])
def test_unseen_error_of_the_last_event_is_raised_when_the_cluster_closes(
    end: str, value: str, error: type[Exception]
) -> None:
    async def main() -> None:
        cluster = Cluster(2, node=Forgets, strict=True, invariants=[unasked])
        cluster["a"].request(value)
        cluster.clock.sleep(1)  # this future gets the error, and is dropped
        if end == "with":
            async with cluster:
                pass
        elif end == "close":
            await cluster.close()

    with pytest.raises(error):
        run(main) if end == "run" else asyncio.run(main())


@virtual
async def test_closing_a_cluster_neither_repeats_a_seen_error_nor_masks_another_exception() -> None:
    async with Cluster(1, node=Forgets) as cluster:
        with pytest.raises(NodeFailed):
            await cluster["a"].request("fail")
    with pytest.raises(ZeroDivisionError):
        async with Cluster(1, node=Forgets) as cluster:
            cluster["a"].request("fail")
            raise ZeroDivisionError


def by_numpy(nodes: Any) -> Any:
    return np.all([not node.asked for node in nodes])


def by_checker(nodes: Any, history: Any) -> Any:
    return check.linearizable(history, check.KeyValueModel)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("invariant", [by_numpy, by_checker])
def test_falsy_numpy_or_checker_result_of_an_invariant_is_a_violation(invariant: Any) -> None:
    values = [("put", "x", 1), ("get", "x")]
    found = storm(0, node=Forgets, invariants=[invariant], requests=lambda random: random.choice(values))
    assert f"{invariant.__name__} violated" in found.harm
    requests = [("a", value) for value in values]
    assert explore(Forgets, invariants=[invariant], requests=requests, progress=False).verdict == "broken"


@pytest.mark.further(main=1)
@pytest.mark.parametrize("kind", [iter, list, tuple, set])
@virtual
async def test_an_invariant_that_forgets_to_call_all_is_refused(kind: Any) -> None:
    def each(nodes: Any) -> Any:
        return kind(node.asked for node in nodes)

    text = r"each must return True or False, not a \w+: write all"
    with pytest.raises(TypeError, match=text):
        storm(0, node=Forgets, invariants=[each])
    with pytest.raises(TypeError, match=text):
        explore(Forgets, invariants=[each], progress=False)
    with pytest.raises(TypeError, match=text):
        await Cluster(3, node=Forgets).when().holds(each)
    await Cluster(3, node=Forgets).when().holds(lambda nodes: [node for node in nodes if not node.asked])


@pytest.mark.parametrize("result", [0, [], ["a"], "two leaders"])
def test_ambiguous_return_value_of_an_invariant_is_refused(result: Any) -> None:
    with pytest.raises(TypeError, match=f"must return True or False, not a value of type {type(result).__name__}"):
        Cluster(1, node=Forgets, invariants=[lambda nodes: result])


OPTIMIZED = """
from groupkit import Cluster, Node, check
class Store(Node):
    def on_client_request(self, request, value):
        self.answer(request, 7)
def own(nodes):
    assert False
cluster = Cluster(1, node=Store, invariants=[check.Linearizable(check.KeyValueModel)])
cluster["a"].request(("get", "x"))
print(cluster.violations)
Cluster(1, node=Store, invariants=[own])
"""


@pytest.mark.slow
def test_python_optimize_flag_refuses_assert_invariants_and_keeps_built_in_checks() -> None:
    ran = subprocess.run([sys.executable, "-O", "-c", OPTIMIZED], capture_output=True)
    assert b"TypeError: own returns None, and python -O" in ran.stderr and b"Linearizable violated" in ran.stdout


class GreetsOnce(Node):
    greeted = False

    def on_start(self) -> None:
        self.broadcast("hello")

    def on_hello(self, sender: str) -> None:
        self.send(sender, "welcome")

    def on_welcome(self, sender: str) -> None:
        self.greeted = True


@pytest.mark.slow
def test_fault_storm_finds_a_bug_that_needs_a_fault_in_the_first_milliseconds() -> None:
    given: Any = {"node": GreetsOnce, "peers": 2, "faults": ["partition"], "settled": lambda nodes: nodes["a"].greeted}
    found = next(found for seed in range(20) if not (found := storm(seed, **given)))
    assert "seconds" not in found.replay_line and "c.partition" in found.script and not found.shrunk()
    assert storm(found.plan.seed, seconds=10, **given)


def test_extra_short_run_of_a_fault_storm_does_not_fail_slow_protocols_or_stateful_invariants() -> None:
    class Slow(Forgets):
        def on_client_request(self, request: Any, value: Any) -> None:
            self.asked = self.now > 1

    times = [0.0]

    def time_goes_on(nodes: Any) -> bool:
        times.append(nodes[0].now)
        return times[-2] <= times[-1]

    given: Any = {"node": Slow, "faults": [], "requests": lambda random: 1}
    assert storm(0, settled=lambda nodes: not unasked(nodes), **given)
    found = storm(0, invariants=[time_goes_on], **given)
    assert found and "the short storm was skipped because the run changed times" in unwrapped(found)
    assert "Invariants checked: time_goes_on Requests answered: 0 of " in unwrapped(found)
