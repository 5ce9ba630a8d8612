"""Tests the hint that a wait was created too late, and has missed the change that it waits for.

Each scenario runs twice. The waits that resolve if they are created before the change are the ones that must give the
hint if they are created after it.
"""

from __future__ import annotations

import random
import re
from typing import Any

import pytest

from groupkit import Cluster, run
from tests.helpers import INC, led, others, virtual

WAITS = [
    *(f"group.when().{name}({{}})" for name in ("leader_changed", "offline", "is_leader", "voters_changed")),
    *(
        f"group.when().{position}().{step}({{}})"
        for position in ("committed", "log")
        for step in ("advanced", "reverted")
    ),
    "group.when().changed({})",
    "group.bonds().changed({})",
    "cluster.when().leader_changed({})",
]


async def cause(cluster: Cluster, leader: str, peer: str, number: int) -> None:
    """Prepares one of several changes, and starts it with the last call."""
    group = cluster[peer].group
    if number == 0:
        group.execute(INC())
    elif number == 1:
        cluster.kill(leader)
    elif number == 2:
        group.transfer_leadership(others(cluster, leader, peer)[0])
    elif number == 3:
        group.remove_voter(others(cluster, leader, peer)[0])
    elif number == 4:
        await group.execute(INC())
        cluster.kill(peer)
        await cluster.clock.advance(1)
        cluster.restart(peer)
    else:
        cluster.partition({leader, peer})
        cluster[leader].group.feed(INC())
        await cluster.clock.advance(10)
        await cluster[await cluster.when().leader_elected()].group.execute(INC())
        cluster.heal()


async def scenario(seed: int, early: list[str]) -> tuple[dict[str, Any], dict[str, float]]:
    """Runs a change to completion. Returns the namespace for ``eval``, and when each ``early`` wait resolved."""
    cluster, leader = await led(5, seed=seed)
    await cluster.clock.advance(1)
    peer = random.Random(seed).choice(others(cluster, leader))
    names, ended = {"cluster": cluster, "group": cluster[peer].group}, {}
    waits = {code: eval(code.format(""), names) for code in early}
    for code, wait in waits.items():
        wait.add_done_callback(lambda _, code=code: ended.update({code: cluster.clock.now}))
    await cause(cluster, leader, peer, seed % 6)
    await cluster.clock.advance(20)
    in_time = dict(ended)
    for wait in waits.values():
        wait.cancel()
    return names, in_time


@pytest.mark.slow(main=7)
@pytest.mark.parametrize("seed", range(18))
@virtual
async def test_timeout_of_a_wait_reports_a_missed_change_exactly_if_an_earlier_wait_would_have_resolved(
    seed: int,
) -> None:
    _, ended = await scenario(seed, early=WAITS)
    names, _ = await scenario(seed, early=[])
    clock, late, called = names["cluster"].clock, {}, {}
    for code in WAITS:
        called[code], late[code] = clock.now, eval(code.format("timeout=1"), names)
        await clock.advance(2)
    for code, wait in late.items():
        if wait.exception() is not None:
            found = re.search(r"missed a change, ([\d.]+) virtual seconds before the call", str(wait.exception()))
            assert bool(found) == (code in ended), (code, wait.exception())
            if found:
                assert (
                    0 < float(found[1]) <= called[code] - ended[code] + 0.1
                )  # the hint refers to the last change, not the first
                assert f"write change = {code.format('')} first" in str(wait.exception())


def test_wait_created_after_the_last_commit_fails_in_a_script_and_says_that_it_missed_the_change() -> None:
    async def main() -> None:
        cluster, leader = await led()
        await cluster[leader].group.execute(INC())
        await cluster.clock.advance(6)
        with pytest.raises(RuntimeError) as caught:
            await cluster[leader].group.when().committed().advanced()
        assert str(caught.value) == (
            f"committed().advanced() on {leader} cannot end, since nothing more can happen: it has missed a change, "
            f"6.000 virtual seconds before the call: the committed index of {leader} went from 0 to 1. To miss none, "
            "write change = group.when().committed().advanced() first, then cause the change, then await change"
        )

    run(main)


@virtual
async def test_wait_timeout_reports_no_missed_change_if_it_was_awaited_or_a_lasting_fault_followed_it() -> None:
    async def text_of(wait: Any) -> str:
        with pytest.raises(TimeoutError) as caught:
            await wait
        return str(caught.value)

    cluster, leader = await led(5)
    cluster.kill(leader)
    new = await cluster.when().leader_changed()
    assert "missed" not in await text_of(cluster.when().leader_changed(timeout=1))
    await cluster[new].group.execute(INC())
    cluster.kill(others(cluster, leader, new)[:2])
    assert "missed" not in await text_of(cluster[new].group.when().committed().advanced(timeout=1))


@virtual
async def test_missed_leader_is_dated_by_its_election_unless_the_message_names_the_view_of_a_follower():
    cluster = Cluster(3, seed=7)
    old = await cluster.when().leader_elected()
    await cluster.clock.advance(1)
    cluster.isolate(old)
    await cluster.clock.advance(20)
    new = cluster.leader()
    for peer in sorted("abc", key=lambda name: name == old):
        if peer == old:
            cluster.heal()
            await cluster.clock.advance(5)
        change = f"{new} became the leader" + (r"\." if peer == new else f" in the view of {peer}")
        with pytest.raises(TimeoutError, match=f"before the call: {change}"):
            await cluster[peer].group.when().leader_changed(timeout=1)
