"""A scenario in which a former leader has to discard entries."""

from groupkit import Counter


async def repair(cluster, after_each_step=lambda: None):
    """Cuts off the leader d together with a, and submits two commands to d.

    The other peers commit three commands, and the partition is healed at 14 s.
    """
    for until, step in {
        5: lambda: cluster.partition({"a", "d"}),
        5.001: lambda: cluster["d"].group.feed_many([Counter.Increment(1), Counter.Increment(2)]),
        11: lambda: cluster["e"].group.feed_many([Counter.Increment(10)] * 3),
        14: cluster.heal,
        20: lambda: cluster["e"].group.feed(Counter.Increment(10)),
        21: lambda: None,
    }.items():
        await cluster.clock.advance(until - cluster.clock.now)
        step()
        after_each_step()
