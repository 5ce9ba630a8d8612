"""Generates runs that resemble a notebook session: a few faults, separated by pauses of 30 to 100 seconds."""

import random
from contextlib import suppress
from functools import cache

from groupkit import Cluster, CommandError, Counter, run

LOADS = (None, 0.5, None, 5.0)  # seconds between a client's writes, by seed; None means no client


async def play(cluster, seed, turns=4):
    """Performs random actions, and returns (time, action, leader at that time) for each one."""
    draw, calls = random.Random(seed), []
    if every := LOADS[seed % len(LOADS)]:
        cluster.client(every=every)
    for _ in range(turns):
        await cluster.clock.advance(draw.uniform(30, 100))
        leader, down = cluster.leader(), [peer.id for peer in cluster if not peer.alive]
        what = draw.choice(["recover", "kill", "write"] if down else ["kill", "kill", "isolate", "write"])
        if leader is None or (calls and calls[-1][1] == "isolate"):
            what = "recover"
        calls.append((cluster.clock.now, what, leader))
        if what == "write":
            with suppress(CommandError):
                await cluster[leader].group.execute(Counter.Increment(1))
        elif what == "recover":
            cluster.recover()
        else:
            getattr(cluster, what)(leader)
    await cluster.clock.advance(draw.uniform(30, 100))
    return calls


@cache
def long_run(seed):
    """Returns the timeline of a generated run, and the actions that were performed in it."""

    async def main():
        async with Cluster((3, 5)[seed // 2 % 2], machine=Counter, seed=seed) as cluster:
            return cluster.timeline, await play(cluster, seed)

    return run(main)
