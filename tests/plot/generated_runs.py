"""Generates runs with random faults, a partition and regular writes."""

from functools import cache

from groupkit import Cluster, Counter, run


@cache
def generated(seed):
    """Returns the timeline of a 30 s run. The seed also selects the number of peers and the quorum rule."""

    async def main():
        peers, quorum = (3, 5, 9, 25)[seed // 2 % 4], ("members", "bonded")[seed % 2]
        async with Cluster(peers, machine=Counter, quorum=quorum, seed=seed) as cluster:
            cluster.random_faults(seed)
            for turn in range(60):
                if turn == 25:
                    cluster.partition({cluster.leader() or "a"})
                if turn == 45:
                    cluster.heal()
                for peer in list(cluster)[:3]:
                    if peer.alive:
                        peer.group.execute(Counter.Increment(1)).add_done_callback(
                            lambda done: done.cancelled() or done.exception()
                        )
                await cluster.clock.advance(0.5)
            return cluster.timeline

    return run(main)
