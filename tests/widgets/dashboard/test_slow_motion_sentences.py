"""Tests that the sentences of slow motion stay true if a viewer acts at random times, including during a scene.

``Audience`` compares each sentence with the state of the cluster.
"""

import random
from contextlib import suppress

import pytest

from groupkit import ChangeFailed, Counter
from tests.fake_time import in_wall_time
from tests.seeds import seeds
from tests.widgets.dashboard.audience import NODE, RAFT, Audience
from tests.widgets.dashboard.claims_of_writes import ENDINGS, endings_in
from tests.widgets.dashboard.scene_scenarios import (
    PLAIN,
    SNAPSHOTS,
    TWO_LEADERS,
    UNCONFIRMED,
    add,
    ignore_outcome,
    write_all,
)

OPTIONS = [RAFT, TWO_LEADERS, SNAPSHOTS, NODE, PLAIN, UNCONFIRMED, RAFT]
FAULTS = ["kill", "kill leader", "freeze", "partition", "one way", "recover", "recover", "recover", "timeout"]
DEGRADATIONS = ["slow disk", "power cut", "latency", "latency of a peer", "loss", "loss at a peer"]
CALLS = ["write", "write", "write", "write and kill", "write and isolate"]
CALLS_OF_RAFT = ["weak", "strong", "strong", "strong", "transfer", "voter", "voters", "impatient write"]


class Viewer:
    """Performs random actions on a cluster. Each of its writes adds a different number."""

    def __init__(self, cluster, luck, is_raft, degrades):
        self.cluster, self.luck = cluster, luck
        self.acts = FAULTS + CALLS + CALLS_OF_RAFT * is_raft + DEGRADATIONS * (2 if degrades else 0)
        self.number = 10

    async def act(self):
        cluster, luck = self.cluster, self.luck
        alive = [peer.id for peer in cluster if peer.alive]
        if len(alive) < 2:
            return cluster.recover()

        one, other = luck.sample(alive, 2)
        leader = cluster.leader() or one
        at = luck.choice([one, leader])
        match luck.choice(self.acts):
            case "kill":
                cluster.kill(one)
            case "kill leader":
                cluster.kill(leader)
            case "freeze":
                cluster.freeze(at)
            case "partition":
                cluster.partition({at, other} if len(alive) > 3 else {at})
            case "one way":
                cluster.cut(*luck.sample([leader, other if one == leader else one], 2), one_way=True)
            case "slow disk":
                cluster.slow_disk(at, luck.choice([0.01, 0.3, 3]))
            case "power cut":
                cluster.unsynced_disk(at, 30)
                self.number += 1
                add(cluster, self.number, leader)
                await cluster.clock.advance(0.5)
                cluster.kill(at)
                await cluster.clock.advance(0.5)
                cluster.restart(at)
            case "latency":
                cluster.set_latency(luck.choice([0.2, (0.3, 0.9), 1.5]))
            case "latency of a peer":
                cluster.set_latency(luck.choice([0.05, 1.5]), peer=at)
            case "loss":
                cluster.set_loss(luck.choice([0.2, 0.6]))
            case "loss at a peer":
                cluster.set_loss(0.7, peer=at)
            case "recover":
                cluster.recover()
            case "timeout" if "weak" in self.acts:
                cluster.timeout_now(one)
            case "write":
                self.number += 1
                add(cluster, self.number, at)
            case "write and kill" | "write and isolate" as act:
                self.number += 1
                add(cluster, self.number, at)
                await cluster.clock.advance(luck.uniform(0.001, 0.03))
                getattr(cluster, act.split()[-1])(leader)
            case "impatient write":
                self.number += 1
                cluster.isolate(leader)
                add(cluster, self.number, leader, timeout=luck.choice([0.001, 1]))
            case "weak" | "strong" as consistency:
                ignore_outcome(cluster[at].group.query(Counter.Value(), consistency))
            case "transfer" | "voter" | "voters" as change:
                with suppress(ChangeFailed):  # A request to remove the last voter fails immediately.
                    ignore_outcome(self._change(change, cluster[leader].group, one, other))

    def _change(self, change, group, *peers):
        if change == "transfer":
            return group.transfer_leadership(peers[0])
        peers = peers[: 1 if change == "voter" else 2]
        voters = group.voters()
        added, removed = [name for name in peers if name not in voters], [name for name in peers if name in voters]
        return group.change_voters(add=added, remove=removed)


def watch_a_viewer(seed, degrades=False):
    """Runs ten random actions, and returns the ``Audience`` that checked the sentences."""
    luck, options, audiences = random.Random(seed), OPTIONS[seed % len(OPTIONS)], []

    async def main(_):
        latency = luck.choice([(0.01, 0.015), 0.005, (0.002, 0.02)])
        audience = Audience(luck.choice([3, 4, 4, 5, 5, 6]), seed, latency=latency, **options)
        cluster = await audience.begin()
        await write_all(cluster, *range(1, luck.randrange(4)))
        viewer = Viewer(cluster, luck, is_raft=options is not NODE, degrades=degrades)
        for _ in range(10):
            audience.interrupt()
            await viewer.act()
            await audience.watch(luck.choice([0.5, 2, 4, 8, 12, 20, 40, 60]))
        audiences.append(audience)
        await cluster.close()

    in_wall_time(main)
    return audiences[0]


@pytest.mark.slow
# In seed 107, the leader appends an entry during a snapshot. In seed 188, only one of two peers refuses a check.
# In seed 55, a write follows the empty entry that replaces a follower's surplus.
@pytest.mark.parametrize("seed", sorted({*seeds(14), 55, 107, 188}))
def test_slow_motion_captions_stay_true_while_a_user_injects_faults_and_sends_requests(seed):
    assert watch_a_viewer(seed).checked > 20


@pytest.mark.slow
# In seeds 8 and 63, a candidate times out during its election. In 11 and 25, a slow disk delays a step-down.
@pytest.mark.parametrize("seed", sorted({*seeds(14), 8, 11, 25, 63}))
def test_slow_motion_captions_stay_true_with_faulty_disks_latency_and_packet_loss(seed):
    assert watch_a_viewer(seed, degrades=True).checked > 5


@pytest.mark.long
def test_random_user_actions_produce_all_five_final_slow_motion_captions_of_a_write():
    assert endings_in({caption for seed in seeds(60) for caption in watch_a_viewer(seed).captions}) == set(ENDINGS)
