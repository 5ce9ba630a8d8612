"""Runs a cluster or a fork to its end, and compares two runs."""


async def finished(cluster, end):
    await cluster.clock.advance(max(0, end - cluster.clock.now))
    await cluster.close()
    return cluster.timeline


def same(one, other):
    assert one.digest() == other.digest(), one.diff(other)
