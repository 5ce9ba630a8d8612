"""Tests that a second fork of a recording, and a fork of a fork, are as exact as the first fork."""

import pytest

from groupkit import Cluster, Counter, Node, ReplayDiverged, Timeline, fork
from tests.helpers import virtual

SETTINGS = {"step": 1}


class Ticks(Node):
    shows = ("count",)
    count = 0

    def on_start(self):
        self.count += SETTINGS["step"]
        self.after(1, self.on_start)


@pytest.mark.parametrize("without_fault", [False, True])
@virtual
async def test_second_fork_raises_replay_diverged_if_a_global_variable_changes_the_run_before_the_fork_point(
    without_fault, monkeypatch
):
    async with Cluster(2, node=Ticks, seed=1) as cluster:
        cluster.at(5.5, "kill", "a")
        await cluster.clock.advance(10)
    without = cluster.timeline.faults() if without_fault else None
    fork(cluster.timeline, 5.5, without=without).close()
    monkeypatch.setitem(SETTINGS, "step", 10)
    with pytest.raises(ReplayDiverged):
        fork(cluster.timeline, 5.5, without=without)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("changed_first", [True, False])
@virtual
async def test_fork_of_a_fork_that_has_not_run_yet_repeats_the_recorded_message_drops(changed_first, tmp_path):
    async with Cluster(3, machine=Counter, seed=7) as cluster:
        await cluster.clock.advance(4)
        cluster.drift("c", 1.01)
        await cluster.clock.advance(2)
        cluster["a"].group.feed(Counter.Increment(1))
        await cluster.clock.advance(0.001)
        for message in cluster.in_flight():
            cluster.drop_message(message)
        await cluster.clock.advance(1)

    def dropped(timeline):
        return timeline.messages().query("fate == 'dropped'")[["sent", "src", "dst"]].to_numpy().tolist()

    drift = cluster.timeline.faults().iloc[0]
    first = fork(cluster.timeline, without=drift) if changed_first else fork(cluster.timeline, 5)
    first.timeline.save(tmp_path / "paused")
    second = fork(first.timeline, without=None if changed_first else drift)
    others = [first, second, fork(second.timeline), fork(Timeline.load(tmp_path / "paused"))]
    for other in others:
        await other.clock.advance(4)
        assert dropped(other.timeline) == dropped(cluster.timeline) != []
