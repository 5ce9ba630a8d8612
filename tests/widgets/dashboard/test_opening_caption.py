"""Tests that the first caption of a replay describes the whole fault, and stays long enough to be read.

The expected texts are written by hand.
"""

import asyncio

import pytest

from groupkit import Cluster
from groupkit_widgets.dashboard.episodes import episode_at
from groupkit_widgets.dashboard.scenes.opening import faults_text
from tests.fake_time import in_wall_time
from tests.helpers import virtual
from tests.widgets.dashboard.audience import WORDS_PER_SECOND
from tests.widgets.dashboard.viewer import Viewer, paused_cluster

FAULTS = {
    "b was killed": [("kill", "b")],
    "b, c and d were killed": [("kill", "d", "b", "c")],
    "a and b were frozen, and c was killed": [("freeze", "a"), ("kill", "c"), ("freeze", "b")],
    "a was killed, and b was frozen (plus 1 other change)": [("kill", "a"), ("freeze", "b"), ("isolate", "c")],
    "packet loss on all links became 60 %": [("set_loss", 0.6)],
    "latency on all links of c became 200 ms": [("set_latency", 0.2, "c")],
    "the links a–b and c–d were cut": [("cut", "a", "b"), ("cut", "d", "c")],
    "4 links were cut": [("cut", *pair) for pair in ("ab", "bc", "cd", "de")],
    "the disks of a and b became slow": [("slow_disk", "a", 1), ("slow_disk", "b", 2)],
}


@pytest.mark.further(main=4)
@pytest.mark.parametrize("text", FAULTS)
def test_opening_caption_of_a_replay_includes_every_simultaneous_fault(text):
    async def main(_):
        cluster = await paused_cluster(seconds=3)
        cluster.drift("e", 1.01)  # An earlier fault is not a part of the cause.
        await cluster.clock.advance(1)
        for method, *arguments in FAULTS[text]:
            getattr(cluster, method)(*arguments)
        await cluster.clock.advance(1)

        assert episode_at(cluster.timeline, 4.1).cause.text == text

    in_wall_time(main)


@pytest.mark.parametrize("delay", [0, 0.1], ids=["simultaneous", "later"])
def test_outage_replay_starts_with_the_fault_that_the_outage_explanation_gives_as_the_cause(delay):
    async def main(_):
        cluster = await paused_cluster(seconds=4.5)
        leader = cluster.leader()
        cluster.set_loss(0.7, peer=leader)
        await cluster.clock.advance(delay)
        cluster.unsynced_disk("a", 1)
        await cluster.clock.advance(15)

        card = cluster.timeline.explain(cluster.timeline.outages().iloc[0])
        assert "70% packet loss" in " ".join(str(card).split()).partition("Faults:")[0]
        cause = episode_at(cluster.timeline, card.start).cause
        assert (cause.time, cause.text) == (4.5, f"packet loss on all links of {leader} became 70 %")

    in_wall_time(main)


@pytest.mark.further
def test_outage_replay_starts_with_the_loss_of_the_majority_if_the_fault_that_caused_it_is_old():
    async def main(_):
        cluster = await paused_cluster(seconds=5, size=3)
        cluster.set_loss(0.6)
        for step in range(100):
            cluster.unsynced_disk("a", 1 + step)  # The latest fault is always an irrelevant one.
            await cluster.clock.advance(3)

        late = cluster.timeline.outages().query("start > 15 and reason == 'no_quorum'").iloc[0]
        cause = episode_at(cluster.timeline, late.start).cause
        assert cause.time == late.start and cause.text.endswith("lost contact with its majority")

    in_wall_time(main)


def test_opening_caption_of_a_replay_stays_long_enough_to_be_read():
    async def main(_):
        cluster = await paused_cluster()
        cluster.partition({cluster.leader()})
        await cluster.clock.advance(5)

        replay = Viewer(cluster).explain(11)
        opening = replay.caption(replay.cluster)
        await asyncio.sleep(len(opening.split()) / WORDS_PER_SECOND - 0.1)
        assert "the network was split" in opening and replay.caption(replay.cluster) == opening

    in_wall_time(main)


@pytest.mark.parametrize(
    ("calls", "text"),
    [
        ([("kill", "east", "c")], "all peers in east were killed, and c was killed"),
        ([("isolate", "east"), ("cut", "c", "d")], "east was isolated, and the link between c and d was cut"),
        ([("set_loss", 0.6, "east")], "packet loss on the links between east and west became 60 %"),
    ],
)
@virtual
async def test_opening_caption_names_a_place(calls, text):
    cluster = Cluster(5, places={"east": ["a", "b"], "west": ["c", "d", "e"]})
    for method, *arguments in calls:
        getattr(cluster, method)(*arguments)
    assert faults_text(cluster.timeline, 0) == text
