"""Scenarios for the tests of sweeps. Worker processes import them from this module."""

from pathlib import Path
from random import Random

import psutil

from groupkit import Cluster, ConsensusConfig


async def downtime(seed, peers, timeout=2.0):
    async with Cluster(peers, config=ConsensusConfig(election_timeout=timeout), record=False) as cluster:
        leader = await cluster.when().leader_elected()
        changed, crashed = cluster.when().leader_changed(), cluster.clock.now
        cluster.kill(leader)
        follower = await changed
        return {"downtime": cluster.clock.now - crashed, "new": str(follower)}


async def leader_of_three(seed):
    async with Cluster(3, record=False) as cluster:
        return {"leader": str(await cluster.when().leader_elected())}


async def drawn(seed, n=1):
    return {"sum": sum(Random(seed).random() for _ in range(n))}


async def sometimes(seed, bad=3):
    if seed == bad:
        raise ValueError(f"{seed} is bad")
    return {"square": seed * seed}


async def deadly_once(seed, marker, victim=7):
    """Kills its worker process the first time that it runs with the seed ``victim``."""
    if seed == victim and not Path(marker).exists():
        Path(marker).touch()
        psutil.Process().kill()
    return {"square": seed * seed}


async def deadly(seed, victim=7):
    if seed == victim:
        psutil.Process().kill()
    return {"square": seed * seed}
