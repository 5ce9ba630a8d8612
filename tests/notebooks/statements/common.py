"""Reading times, commands and queries that the tests of several lessons use."""

import pytest

from groupkit import Counter, OutcomeUnknown

OTHER_PAUSES = [0, *(round(0.13 * number**1.5, 2) for number in range(1, 25))]
each_pause = pytest.mark.parametrize("pause", [pytest.param(60, marks=pytest.mark.further), *OTHER_PAUSES])
TWICE = range(2)
quick_or_slow = pytest.mark.parametrize("reading", [0, 60])
READ, ADD = ("read",), ("add", 1)


def counters(cluster):
    return [peer.node.machine.query(Counter.Value()) for peer in cluster if peer.alive]


def leaders(cluster):
    return [peer.id for peer in cluster if peer.alive and peer.group.role() == "leader"]


def followers(cluster):
    return [peer.id for peer in cluster if peer.id != cluster.leader()]


async def step_to_commit(cluster):
    """Steps until the leader commits an entry. Returns how many peers store it, and how many know of the commit."""
    leader = cluster[cluster.leader()].group
    index = leader.status().committed + 1
    cluster.clock.pause()
    while leader.status().committed < index:
        await cluster.clock.step()
    statuses = [peer.group.status() for peer in cluster]
    return sum(one.log_position.index >= index for one in statuses), sum(one.committed >= index for one in statuses)


async def answer(peer, call, timeout=3):
    """Returns the response to a request, or None if its outcome is unknown."""
    try:
        return await peer.request(call, timeout=timeout)
    except OutcomeUnknown:
        return None


def variant(node, **attributes):
    return type(node.__name__, (node,), attributes)
