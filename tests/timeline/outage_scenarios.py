"""Builds a run from a list of timed faults, and compares its outages."""

from groupkit import (
    Cluster,
    Counter,
    run,
)
from groupkit.timeline.analysis.outages import outages_of


def overlap(frame, start, end):
    return (frame["end"].clip(upper=end) - frame["start"].clip(lower=start)).clip(lower=0).sum()


def assert_is_the_end(part, whole):
    expected = [one for one in outages_of(whole) if one.end > part.start]
    found = outages_of(part)
    assert [one[:3] for one in found] == [(max(one.start, part.start), one.end, one.open) for one in expected]
    for one, original in zip(found, expected):
        if one.start == part.start:
            assert one.reason == "earlier"
        else:
            assert one.reason == original.reason


def story(*steps, clients=(), end=20, **options):
    """Returns the timeline of a run. ``steps`` alternates times and functions, which are called with the cluster."""

    async def main():
        async with Cluster(3, seed=7, **({"machine": Counter} | options)) as cluster:
            for arguments in clients:
                cluster.client(**arguments)
            for time, step in zip(steps[::2], steps[1::2]):
                await cluster.clock.advance(time - cluster.clock.now)
                step(cluster)
            await cluster.clock.advance(end - cluster.clock.now)
        return cluster.timeline

    return run(main)
