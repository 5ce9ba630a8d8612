"""Tests *Next change*, which runs the clock until the next election, commit, fault or violation.

It pauses when the messages that follow the change are visible, and must not alter the run. The expected stops come from
the timeline's DataFrames, or from the test's own schedule.
"""

import asyncio
import math
import random

import pytest

from groupkit import Cluster, Counter, Node, fork, textbook
from groupkit.cluster.network import run_of
from groupkit_widgets import Dashboard
from groupkit_widgets.dashboard import next_change
from tests.helpers import virtual
from tests.widgets.dashboard.wire import Wire, click

IDLE = "the cluster is idle: no election, commit or fault for 3 s"


async def click_next_change(wire, cluster):
    """Clicks on Next change. Returns the time of the pause, and its caption."""
    wire.sent.clear()
    await click(wire, "next_change")
    await wire.until(lambda message: message["k"] == "done" and message.get("id") is None)
    wire.ask(do="open")
    frame = await wire.until(lambda message: message["k"] == "full")
    assert frame["paused"]
    return cluster.clock.now, frame["caption"]


async def run_with_failovers(seed):
    rng = random.Random(seed)
    cluster = Cluster(3, machine=Counter, seed=seed, pace=math.inf)
    for _ in range(3):
        leader = await cluster.when().leader_elected()
        await cluster.clock.sleep(rng.random())
        await cluster[rng.choice("abc")].group.execute(Counter.Increment(7))
        await cluster.clock.sleep(rng.random())
        cluster.kill(leader)
        cluster.at(rng.random(), "restart", leader)
        await cluster.clock.sleep(1)
    return cluster


def changes_of(timeline):
    """Maps the time of each change to a part of its expected caption, using the timeline's DataFrames."""
    committed = timeline.committed().max(axis=1).cummax().dropna().drop_duplicates()
    return {
        **{one.start: f"{one.peer} starts an election" for one in timeline.elections().itertuples() if not one.pre},
        **{one.start: f"{one.leader} leads term {one.term}" for one in timeline.leadership().itertuples()},
        **{time: f"is committed: index {index:.0f}," for time, index in committed.items() if index},
        **{one.time: f"{one.peer} was {one.verb}ed" for one in timeline.faults().itertuples()},
    }


@pytest.mark.further
@pytest.mark.parametrize("seed, pace", [(0, 1000.0), (1, math.inf), (2, 1000.0)])
def test_next_change_button_pauses_at_every_change_of_a_failover_run_and_nowhere_else(seed, pace):
    async def main():
        async with await run_with_failovers(seed) as run, fork(run.timeline, 0.0, pace=pace) as cluster:
            wire, messages = Wire(Dashboard(cluster)), run.timeline.messages()
            for time, words in sorted(changes_of(run.timeline).items()):
                now, caption = await click_next_change(wire, cluster)
                sent = messages[messages.sent == time]
                assert words in caption
                assert now == pytest.approx(time + 0.4 * (sent.arrived - time).min() if len(sent) else time)
            await cluster.clock.advance(run.clock.now - now)
            assert cluster.timeline.digest() == run.timeline.digest()

    asyncio.run(main())


@pytest.mark.further
@pytest.mark.parametrize(
    "node, words", [(None, "no longer leads term 1: it did not hear"), (textbook.Raft, "no longer leads")]
)
def test_next_change_button_pauses_once_when_a_leader_steps_down(node, words):
    async def main():
        async with Cluster(3, node=node, seed=1, pace=math.inf) as cluster:
            old = await cluster.when().leader_elected()
            await cluster.clock.sleep(0.5)
            cluster.isolate(old)
            cluster.at(6.0, "heal")
            wire, captions = Wire(Dashboard(cluster)), []
            while cluster.clock.now < 20:
                _, caption = await click_next_change(wire, cluster)
                captions += [(caption, cluster[old].node.role)] if "no longer leads" in caption else []
            [(caption, role)] = captions
            assert f"{old} {words}" in caption and role != "leader"

    asyncio.run(main())


@pytest.mark.further
@pytest.mark.parametrize("seed, node", [(0, None), (1, None), (2, textbook.Raft)])
def test_next_change_button_skips_commits_of_a_background_client_except_the_first_after_an_outage(seed, node):
    async def main():
        options = {"node": node} if node else {"machine": Counter}
        async with Cluster(3, seed=seed, pace=math.inf, **options) as cluster:
            leader = await cluster.when().leader_elected()
            await cluster.clock.sleep(1)
            command = "x" if node else Counter.Increment(1)  # The client sends the same command.
            cluster.client(every=0.2, **{"command": command} if node else {})
            await cluster.clock.sleep(1)
            wire, peer = Wire(Dashboard(cluster)), cluster[leader if node else "abc"[seed]]
            write = peer.request(command) if node else peer.group.execute(command)
            now, caption = await click_next_change(wire, cluster)
            assert write.done() and ("x" if node else "+1 is committed") in caption
            cluster.at(now + 3, "kill", leader)
            captions = []
            while cluster.clock.now < 60:
                captions.append(await click_next_change(wire, cluster))
            (outage,) = cluster.timeline.outages().itertuples()
            group = cluster.timeline.committed(corners=False).max(axis=1).cummax().drop_duplicates()
            first = group.index[group.index >= outage.end][0]
            stops = [time for time, text in captions if "committed" in text or "answers" in text]
            assert stops == [pytest.approx(first, abs=0.02)]

    asyncio.run(main())


def test_next_change_button_pauses_at_the_exact_time_of_an_invariant_violation():
    async def main():
        async with Cluster(3, machine=Counter, seed=1, pace=math.inf) as cluster:
            await cluster.when().leader_elected()
            await cluster.clock.sleep(1)
            wire, time = Wire(Dashboard(cluster)), cluster.clock.now
            world = run_of(cluster).world
            row = "violation", None, "invariant", ("invariant", "too late"), (), 0, 0
            cluster.client(every=1, peer=cluster.leader())
            world.at(time, world.record, *row)  # The leader sends the client's first write at the same time.
            assert await click_next_change(wire, cluster) == (time, "violation of invariant: too late")

    asyncio.run(main())


@pytest.mark.parametrize("calls", [["resume"], ["pause", "resume"]])
def test_running_to_the_next_change_is_cancelled_when_a_cell_resumes_the_clock(calls):
    async def main():
        async with Cluster(3, machine=Counter, pace=1000.0) as cluster:
            leader = await cluster.when().leader_elected()
            await cluster.clock.sleep(1)
            wire = Wire(Dashboard(cluster))
            await click(wire, "next_change")
            for call in calls:
                getattr(cluster.clock, call)()
            assert not next_change.watching(cluster)
            cluster[leader].group.execute(Counter.Increment(1))
            await cluster.clock.advance(1)
            assert not cluster.clock.paused

    asyncio.run(main())


class Boss(Node):
    role = "follower"

    def on_start(self):
        if self.id == "a":
            self.after(1.0, self.promote)

    def promote(self):
        self.role = "candidate" if self.role == "follower" else "leader"
        if self.role == "candidate":
            self.after(1.0, self.promote)


def test_next_change_button_pauses_at_custom_role_changes_and_then_says_that_the_cluster_is_idle():
    async def main():
        async with Cluster(2, node=Boss, pace=math.inf) as cluster:
            wire = Wire(Dashboard(cluster))
            stops = [await click_next_change(wire, cluster) for _ in range(3)]
            assert stops == [(1.0, "a is a candidate"), (2.0, "a leads"), (5.0, IDLE)]

    asyncio.run(main())


@pytest.mark.further(main=1)
@pytest.mark.parametrize("pace", [1000.0, math.inf])
def test_next_change_button_stops_on_an_idle_cluster_but_waits_for_a_scheduled_fault(pace):
    async def main():
        async with Cluster(3, seed=1, pace=pace) as cluster:
            cluster.clock.pause()
            await cluster.clock.advance(5)
            wire = Wire(Dashboard(cluster))
            now, caption = await click_next_change(wire, cluster)
            assert caption == IDLE
            cluster.at(10, "cut", "a", "b")
            assert (await click_next_change(wire, cluster))[0] == pytest.approx(now + 10)

    asyncio.run(main())


@pytest.mark.parametrize("action", ["pause", "resume", "step", "close", Dashboard])
def test_running_to_the_next_change_is_cancelled_by_a_clock_control_a_closed_page_or_a_new_dashboard(action):
    async def main():
        async with Cluster(3, pace=0.001) as cluster:
            wire = Wire(Dashboard(cluster))
            await click(wire, "next_change")
            await click(wire, "next_change")
            assert len(next_change.watching(cluster)) == 1
            if action is Dashboard:
                Dashboard(cluster)
            else:
                wire.ask(do=action)
            await click(wire, "recipe")
            assert not next_change.watching(cluster)

    asyncio.run(main())


@pytest.mark.parametrize("size", [1, 2, 5])
@virtual
async def test_next_change_caption_of_a_commit_shows_the_command_at_the_committed_index(size):
    cluster = Cluster(3, machine=Counter, seed=size)
    leader = await cluster.when().leader_elected()
    await cluster.clock.sleep(1)
    await cluster[leader].group.execute_many([Counter.Increment(10 * index) for index in range(1, size + 1)])
    assert next_change.newest_change(cluster).startswith(f"+{10 * size} is committed: index {size},")
