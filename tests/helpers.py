"""Helpers that are used throughout the test suite."""

from __future__ import annotations

import asyncio
import functools
from collections.abc import Callable, Coroutine
from typing import Any

import groupkit
from groupkit import Cluster, Counter, PeerId

INC = Counter.Increment


def virtual(test: Callable[..., Coroutine[Any, Any, None]]) -> Callable[..., None]:
    """Turn an ``async def`` test into an ordinary test that runs on a new event loop, in virtual time.

    Put ``@virtual`` directly above the function, below any pytest markers. Fixtures and parameters work as usual::

        @pytest.mark.parametrize("peers", [3, 5])
        @virtual
        async def test_a_killed_leader_is_replaced(peers):
            cluster, leader = await led(peers)
            cluster.kill(leader)
            assert await cluster.when().leader_elected() != leader

    The test runs inside ``groupkit.run(..., seed=1)``. A cluster without its own ``seed=`` is therefore repeatable,
    and its clock advances as fast as possible while the test awaits it. Use ``cluster.clock.advance`` to let time pass,
    because ``asyncio.sleep`` in the test itself still waits for the wall clock.

    The test fails if it is still awaiting something after 120 seconds of wall-clock time. It also fails if anything
    reaches the loop's exception handler, such as an error in a callback.
    """

    @functools.wraps(test)
    def run(*args: Any, **kwargs: Any) -> None:
        complaints: list[Any] = []

        async def main() -> None:
            asyncio.get_running_loop().set_exception_handler(lambda loop, reported: complaints.append(reported))
            async with asyncio.timeout(120):  # wall-clock seconds
                await test(*args, **kwargs)

        groupkit.run(main, seed=1)
        assert not complaints, complaints

    return run


async def led(count: int = 3, **options: Any) -> tuple[Cluster, PeerId]:
    """Creates a cluster and waits until all peers follow one leader. Returns the cluster and the leader's name."""
    options.setdefault("machine", Counter)
    cluster = Cluster(count, **options)
    leader = await cluster.when().leader_elected()
    await cluster.when().converged()
    return cluster, leader


def others(cluster: Cluster, *but: str) -> list[PeerId]:
    """Returns the names of all peers except those in ``but``."""
    return [peer.id for peer in cluster if peer.id not in but]


async def pass_turns(n: int = 10) -> None:
    """Runs ``n`` iterations of the event loop, so that tasks that are ready can make progress."""
    for _ in range(n):
        await asyncio.sleep(0)


def unwrapped(report: object) -> str:
    """Returns a printed report on one line, without the spaces that align its columns."""
    return " ".join(str(report).split())
