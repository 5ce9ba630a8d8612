"""Tests the report about waits that a marked test has forgotten to await.

A wait is reported if it has timed out, or if it was the test's last step, unless the test has awaited or inspected it.
"""

from asyncio import InvalidStateError
from contextlib import suppress
from itertools import product

import pytest

import groupkit
from groupkit import Cluster
from groupkit.runtime.diagnostics.overlooked_by_tests import oversights

WAITS = {  # a function that creates the wait, and whether its condition becomes true
    "holds": (lambda cluster: cluster.when().holds(lambda nodes: False, timeout=2), False),
    "leader_changed": (lambda cluster: cluster.when().leader_changed(timeout=2), False),
    "changed": (lambda cluster: cluster.when().changed(timeout=0.001), False),
    "reaches": (lambda cluster: cluster["a"].group.when().committed().reaches(9, timeout=2), False),
    "converged": (lambda cluster: cluster.when().converged(timeout=2), True),
}


@pytest.mark.further(main=1)
@pytest.mark.parametrize("name", WAITS)
def test_timed_out_future_is_reported_as_forgotten_only_if_the_test_never_awaited_or_inspected_it(name):
    make, happens = WAITS[name]

    async def test(look, seconds):
        async with Cluster(3, seed=1) as cluster:
            await cluster.when().converged()
            wait = make(cluster)
            cluster.set_loss(0.01)  # a call from outside checks all waits again
            if look == "await":
                with suppress(TimeoutError):
                    await wait
            elif look:
                getattr(wait, look)()
            del wait
            await cluster.clock.advance(seconds)

    for look, seconds in product(["", "await", "done", "cancel"], [0, 3]):
        oversights.reset(in_test=True, marked=True)
        groupkit.run(test, look, seconds)
        texts = list(oversights.report())
        assert [name in text and "await it" in text for text in texts] == [True] * bool(
            seconds and not look and not happens
        ), look


@pytest.mark.further(main=3)
@pytest.mark.parametrize("name", WAITS)
@pytest.mark.parametrize("closes", [False, True])
def test_unawaited_future_at_the_end_of_a_test_is_reported_unless_its_condition_is_met(name, closes):
    make, happens = WAITS[name]

    async def test():
        cluster = Cluster(3, seed=1)
        await cluster.when().converged()
        make(cluster)
        assert cluster.leader()
        if closes:
            await cluster.close()

    oversights.reset(in_test=True, marked=True)
    groupkit.run(test)
    texts = list(oversights.report())
    oversights.reset(in_test=False, marked=False)
    assert [name in text and "await it" in text for text in texts] == [True] * (not happens)


def test_unawaited_futures_at_the_end_of_a_test_are_not_reported_if_one_of_the_batch_is_awaited():
    async def test():
        cluster = Cluster(3, seed=1)
        await cluster.when().converged()
        waits = {peer.id: peer.group.when().is_leader(timeout=2) for peer in cluster}
        await waits[cluster.leader()]

    oversights.reset(in_test=True, marked=True)
    groupkit.run(test)
    assert not list(oversights.report())


@pytest.mark.parametrize("at_once", [False, True])
def test_forgotten_futures_beside_an_awaited_one_are_reported_unless_a_cluster_call_precedes_the_await(at_once):
    async def test():
        cluster = Cluster(3, seed=1)
        await cluster.when().converged()
        cluster.when().holds(lambda nodes: False, timeout=1)
        chosen = cluster.when().leader_elected(timeout=1)
        cluster.when().holds(lambda nodes: False, timeout=1)
        if not at_once:
            cluster.set_loss(0.01)
        await chosen
        await cluster.clock.advance(2)

    oversights.reset(in_test=True, marked=True)
    groupkit.run(test)
    texts = list(oversights.report())
    oversights.reset()
    assert ["timed out" in text and "cancel it" in text for text in texts] == [True] * 2 * at_once


@pytest.mark.parametrize("look", ["await", "callback", "done", "result", "exception"])
def test_future_that_was_inspected_before_it_timed_out_is_not_reported_as_a_forgotten_await(look):
    async def test():
        cluster = Cluster(3, seed=1)
        wait = cluster.when().holds(lambda nodes: False, timeout=1)
        with suppress(TimeoutError, InvalidStateError):
            if look == "await":
                await wait
            elif look == "callback":
                wait.add_done_callback(id)
            else:
                getattr(wait, look)()
        await cluster.clock.advance(2)

    oversights.reset(in_test=True, marked=True)
    groupkit.run(test)
    assert not list(oversights.report())


def test_wait_with_a_timeout_works_if_recording_is_disabled():
    async def test():
        return await Cluster(3, record=False).when().leader_elected(timeout=10)

    assert groupkit.run(test, seed=1)
