"""Generated runs at the pace of a reader: a few faults, with pauses of a minute or two between them."""

import random
from contextlib import suppress
from functools import cache

from groupkit import Cluster, CommandError, Counter, run

LOADS = (None, 0.5, None, 5.0)  # seconds between the writes of a client, by seed; None: single writes


async def play(cluster, seed, turns=4):
    """Returns the times of the calls, each with what it did."""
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
    """The timeline of a run, and its calls."""

    async def main():
        async with Cluster((3, 5)[seed // 2 % 2], machine=Counter, seed=seed) as cluster:
            return cluster.timeline, await play(cluster, seed)

    return run(main)
