"""Tests that the work of a replay or a rewind does not multiply the number of restarts by the length of the log.

Each restart records the whole log. Work is counted in Python calls, which do not depend on the computer's load.
"""

import sys

from groupkit import Cluster, Counter, replay
from groupkit.timeline.compare import plainly_equal
from groupkit_widgets.dashboard.past import messages_around
from groupkit_widgets.dashboard.past_machines import machines_around
from tests.helpers import virtual

ENTRIES = 300


def count_calls(function, *arguments):
    count = 0

    def note(frame, event, _):
        nonlocal count
        count += event == "call"

    sys.setprofile(note)
    try:
        function(*arguments)
    finally:
        sys.setprofile(None)
    return count


async def measure_work(restarts):
    """Returns the calls that each reader makes for a run with a long log, followed by this many restarts."""
    async with Cluster(3, machine=Counter, seed=7) as cluster:
        leader = await cluster.when().leader_elected()
        follower = next(peer.id for peer in cluster if peer.id != leader)
        await cluster[leader].group.execute_many([Counter.Increment(1) for _ in range(ENTRIES)])
        await cluster.when().converged()
        for _ in range(restarts):
            cluster.kill(follower)
            cluster.restart(follower)

        async with replay(cluster.timeline) as again:
            return {
                "quick comparison": count_calls(plainly_equal, cluster.recorder, again.recorder, cluster.clock.now),
                "diff": count_calls(cluster.timeline.diff, again.timeline),
                "machines": count_calls(machines_around, cluster.recorder, 1.0),
            }


@virtual
async def test_a_further_restart_costs_each_reader_less_than_one_call_per_log_entry():
    few, many = await measure_work(restarts=3), await measure_work(restarts=8)
    calls_per_restart = {reader: (many[reader] - few[reader]) / 5 for reader in few}
    assert max(calls_per_restart.values()) < ENTRIES, calls_per_restart


@virtual
async def test_a_rewind_does_not_unpack_the_messages_of_the_whole_run():
    async with Cluster(3, machine=Counter, seed=7) as cluster:
        await cluster.clock.advance(3)
        before = list(cluster.recorder.sent)
        assert messages_around(cluster, 2.5)["msgs"]
        assert cluster.recorder.sent == before and any(type(message) is tuple for *_, message in before)
