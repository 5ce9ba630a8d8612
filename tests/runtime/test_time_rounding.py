"""Tests that floating-point errors do not reorder events: ten steps of 0.1 s must reach an event due after 1 s.

Each test repeats its scenario from many starting times, to produce different rounding errors.
"""

from __future__ import annotations

from groupkit import Cluster, Node
from tests.helpers import led, virtual


@virtual
async def test_ten_steps_of_a_tenth_of_a_second_reach_events_due_after_one_second() -> None:
    cluster, _ = await led()  # start at an arbitrary time, rather than at 0
    for step in (cluster.clock.advance, cluster.clock.sleep):
        for _ in range(20):
            called: list[float] = []
            cluster.at(1.0, lambda _, called=called: called.append(1))
            cluster.at(1.0, "freeze", "a")
            timed = cluster.when().leader_changed(timeout=1.0)
            slept = cluster.clock.sleep(1.0)
            for _ in range(10):
                await step(0.1)
            assert called and cluster["a"].frozen and slept.done() and timed.done()
            cluster.thaw("a")
            await cluster.clock.advance(0.0371)


@virtual
async def test_advancing_one_second_runs_ten_chained_events_a_tenth_of_a_second_apart() -> None:
    cluster, _ = await led()
    for _ in range(20):
        steps: list[float] = []

        def step(cluster: Cluster, steps: list[float] = steps) -> None:
            steps.append(cluster.clock.now)
            if len(steps) < 10:
                cluster.at(0.1, step)

        cluster.at(0.1, step)
        await cluster.clock.advance(1.0)
        assert len(steps) == 10
        await cluster.clock.advance(0.0371)


class Steps(Node):
    """Counts how often a 1 s timer fires after the last of ten successive 0.1 s timers that were set later."""

    def __init__(self):
        self.late = self.rounds = 0
        self.count, self.due = 0, False

    def on_start(self):
        self.rounds += 1
        self.count, self.due = 0, False
        self.after(1.0, self.second)
        self.after(0.1, self.tenth)

    def second(self):
        self.due = True

    def tenth(self):
        self.count += 1
        if self.count < 10:
            self.after(0.1, self.tenth)
        else:
            self.late += not self.due
            self.after(0.0371, self.on_start)


@virtual
async def test_node_timers_due_at_the_same_time_fire_in_the_order_in_which_they_were_set() -> None:
    async with Cluster(1, node=Steps) as cluster:
        await cluster.clock.advance(21)
        node = cluster["a"].node
        assert (node.rounds, node.late) == (21, 0)
