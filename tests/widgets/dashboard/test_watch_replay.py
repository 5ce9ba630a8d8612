"""Tests the kernel's side of *Watch*: which part of a run is replayed, its captions, and what must stay unchanged.

The expected captions and violations come from the original run. The expected causes follow from each test's faults.
"""

import asyncio
import random
import weakref
from itertools import groupby

import pytest

from groupkit import Counter, GroupKey, Network, textbook
from groupkit.cluster.network import run_of
from groupkit_widgets.dashboard.episodes import episode_at
from groupkit_widgets.dashboard.explanation import can_replay
from groupkit_widgets.dashboard.slow_motion import SlowMotion, slow_motion_of
from tests.fake_time import in_wall_time
from tests.seeds import seeds
from tests.widgets.dashboard.viewer import Viewer, paused_cluster

LONGEST_REPLAY = 300  # seconds on the simulated wall clock


class Transcript:
    """Records the sentence of slow motion after every event, so that the result does not depend on the wall clock."""

    polls_after_weak_query = True

    def __init__(self, cluster):
        self.cluster, self.entries = cluster, []
        run_of(cluster).world.watchers[self] = None

    def poll(self):
        slow_motion = slow_motion_of(self.cluster)
        if slow_motion is not None and (sentence := slow_motion.sentence()) is not None:
            self.entries.append((self.cluster.clock.now, sentence.text))

    def end(self, error=None):
        pass

    def between(self, start, end):
        return [text for text, _ in groupby(text for time, text in self.entries if start <= time <= end)]


async def captions_of(explanation):
    """Watches a replay to its end, and returns its captions."""
    captions = []
    async with asyncio.timeout(LONGEST_REPLAY):
        while not explanation.is_over:
            captions.append(explanation.caption(explanation.cluster))
            await asyncio.sleep(0.5)
    return [caption for caption, _ in groupby(captions)]


def follower_of(cluster):
    return next(peer.id for peer in cluster if peer.id != cluster.leader())


CAUSES = {
    "kill": lambda cluster: cluster.kill(cluster.leader()),
    "node": lambda cluster: cluster.kill(cluster.leader()),
    "partition": lambda cluster: cluster.partition({cluster.leader(), follower_of(cluster)}),
    "freeze": lambda cluster: cluster.freeze(cluster.leader()),
    "write": lambda cluster: cluster[follower_of(cluster)].group.feed(Counter.Increment(1)),
}


@pytest.mark.further
@pytest.mark.parametrize("seed", seeds(1))
@pytest.mark.parametrize("cause", CAUSES)
def test_slow_motion_replay_shows_the_same_captions_as_the_live_run(cause, seed):
    async def main(_):
        cluster = await paused_cluster(seed=seed, **({"node": textbook.Raft} if cause == "node" else {}))
        if cause != "node":
            cluster.client(every=0.5)
        await cluster.clock.advance(2.25)
        SlowMotion(cluster, owner="test").start()
        live, began = Transcript(cluster), cluster.clock.now
        cluster.clock.resume()
        CAUSES[cause](cluster)
        await cluster.clock.sleep(15)
        cluster.clock.pause()

        outages = cluster.timeline.between(began).outages()
        effect_ends = outages["end"].iloc[0] if len(outages) else began + 1
        explanation = Viewer(cluster).explain(random.Random(seed).uniform(began, effect_ends))
        replayed = Transcript(explanation.cluster)
        await captions_of(explanation)

        end = explanation.cluster.clock.now
        assert began - 1 < explanation.episode.start < began and (cause == "write" or end >= effect_ends)
        assert replayed.between(began, end) == live.between(began, end) and len(live.between(began, end)) >= 3
        assert explanation.cluster.timeline.until(end).digest() == cluster.timeline.until(end).digest()

    in_wall_time(main)


@pytest.mark.further
@pytest.mark.parametrize("cause", ["kill", "partition", "write"])
def test_next_button_visits_every_caption_of_a_replay_in_order_and_stays_paused(cause):
    async def main(_):
        cluster = await paused_cluster()
        CAUSES[cause](cluster)
        await cluster.clock.advance(10)
        viewer = Viewer(cluster)
        watched = [caption for caption in await captions_of(viewer.explain(10.5)) if caption]

        explanation, skipped = viewer.explain(10.5), []
        viewer.click("explain", command="pause")
        while not explanation.is_over and len(skipped) < 30:
            skipped.append(explanation.caption(explanation.cluster))
            viewer.click("explain", command="next")
            assert explanation.cluster.clock.paused
        assert skipped == watched and len(watched) >= 3

    in_wall_time(main)


@pytest.mark.further
@pytest.mark.parametrize("first_bad_term", [1, 2, 99], ids=["before the replay", "during it", "never"])
def test_a_replay_shows_the_recorded_violations_without_calling_invariants(first_bad_term):
    calls = []

    def early_term(nodes):
        calls.append(None)
        return all(node.term < first_bad_term for node in nodes)

    def violations_of(cluster):
        return [row for row in cluster.recorder.rows if row[1] == "violation"]

    async def main(_):
        cluster = await paused_cluster(size=3, node=textbook.Raft, invariants=[early_term])
        cluster.kill(cluster.leader())
        await cluster.clock.advance(8)
        assert len(cluster.violations) == (first_bad_term < 99)
        calls.clear()

        explanation = Viewer(cluster).explain(10.05)
        assert explanation.cluster.clock.now == pytest.approx(explanation.episode.start)
        assert len(violations_of(explanation.cluster)) == (first_bad_term == 1)
        await captions_of(explanation)
        assert not calls and violations_of(explanation.cluster) == violations_of(cluster)
        explanation.close()

    in_wall_time(main)


def test_chart_of_a_watch_replay_is_not_marked_as_a_fork():
    async def main(_):
        cluster = await paused_cluster(size=3)
        for _ in range(20):
            CAUSES["write"](cluster)
            await cluster.clock.advance(0.2)
        viewer = Viewer(cluster)
        viewer.explain(11)
        original, replay = (message["meta"]["fork"] for message in viewer.sent if message["k"] == "full")
        assert replay == original

    in_wall_time(main)


def test_slow_motion_replay_begins_at_the_fault_request_or_election_that_led_to_the_chosen_time():
    async def main(_):
        cluster = await paused_cluster(size=3)
        cluster.client(every=1)
        leader, follower = cluster.leader(), follower_of(cluster)
        for action in [
            lambda: cluster[leader].group.feed(Counter.Increment(1)),  # at 10 s
            lambda: [cluster.kill(leader), cluster.kill(follower)],  # at 30 s
            lambda: cluster.restart(follower),  # at 50 s
        ]:
            action()
            await cluster.clock.advance(20)

        def cause_at(time):
            episode = episode_at(cluster.timeline, time)
            return episode and (episode.cause.kind, round(episode.cause.time))

        assert [cause_at(time) for time in (9.5, 10, 12)] == [("request", 10)] * 3
        assert [cause_at(time) for time in (30, 35, 49)] == [("fault", 30)] * 3
        assert cause_at(50.1) == ("fault", 50)
        assert cause_at(20) is None and cause_at(68) is None, "the requests of a client are routine"
        assert cause_at(cluster.timeline.leadership()["start"].min())[0] == "election"
        assert episode_at(cluster.timeline, 49).earliest_end < 35, "it does not sit through the whole outage"

    in_wall_time(main)


def test_slow_motion_replay_captions_a_follower_crash_and_stops_before_the_next_fault():
    async def main(_):
        cluster = await paused_cluster()
        follower = follower_of(cluster)
        cluster.kill(follower)
        await cluster.clock.advance(2)
        cluster.kill(cluster.leader())
        await cluster.clock.advance(5)

        explanation = Viewer(cluster).explain(10.5)
        before, after = await captions_of(explanation)
        assert f"just before 10.0 s, when {follower} " in before and after.startswith(f"At 10.0 s, {follower} ")
        assert 11.9 < explanation.cluster.clock.now < 12

    in_wall_time(main)


@pytest.mark.further
@pytest.mark.parametrize("in_fork", [False, True])
@pytest.mark.parametrize("slow", [False, True])
def test_replay_does_not_change_the_cluster_its_fork_slow_motion_or_the_static_image(in_fork, slow):
    async def main(_):
        cluster = await paused_cluster(size=3)
        cluster.kill(cluster.leader())
        await cluster.clock.advance(6)
        viewer = Viewer(cluster, slow_motion=slow)
        if in_fork:
            viewer.click("fork", time=15.0)
        selection = viewer.widget._selection
        source = selection.network

        def state():
            clock, script = source.clock, selection.as_cell(source)
            run = selection.network, source.timeline.digest(), clock.now, clock.paused, clock.pace
            return *run, slow_motion_of(source), script, viewer.widget._still()

        before = state()
        replay = weakref.ref(viewer.explain(10.5).cluster)
        await asyncio.sleep(4)
        viewer.click("explain", command="pause")
        paused_at = replay().clock.now
        await asyncio.sleep(60)
        assert replay().clock.now == paused_at > 10 and state() == before

        viewer.click("explain", command="end")
        viewer.click("explain", command="resume")  # This click comes too late.
        await asyncio.sleep(1)
        assert state() == before and (slow_motion_of(source) is not None) == slow
        assert replay() is None or replay().view()["ended"]

    in_wall_time(main)


@pytest.mark.further(main=1)
@pytest.mark.parametrize("what", ["page", "widget", "cluster"])
def test_replay_ends_when_the_page_widget_or_cluster_is_closed(what):
    async def main(_):
        cluster = await paused_cluster(size=3)
        cluster.kill(cluster.leader())
        await cluster.clock.advance(6)
        viewer = Viewer(cluster)
        viewer.click("show")
        replay = viewer.explain(10.5).cluster
        {"page": lambda: viewer.click("close"), "widget": viewer.widget.close, "cluster": cluster.close}[what]()
        await asyncio.sleep(1)
        assert replay.view()["ended"] and viewer.widget._selection.explanation is None

    in_wall_time(main)


def test_dashboard_sends_its_progress_while_it_prepares_a_replay(monkeypatch):
    monkeypatch.setattr("groupkit.cluster.replays.playback.SLICE", 10)

    async def main(_):
        cluster = await paused_cluster(size=3)
        cluster.kill("a")
        await cluster.clock.advance(1)
        viewer = Viewer(cluster)
        viewer.explain(10.5)
        percents = [message["percent"] for message in viewer.sent if message["k"] == "forking"]
        assert len(percents) > 3 and percents == sorted(percents)

    in_wall_time(main)


def test_slow_motion_replay_is_unavailable_for_a_run_that_cannot_be_forked():
    async def main(_):
        cluster = await paused_cluster(1, size=3)
        assert can_replay(cluster)
        cluster.at(5, "drop", lambda message: False)
        assert not can_replay(cluster) and not can_replay(cluster)
        network = Network()
        network.peer("a").groups().with_key(GroupKey.from_secret("x")).with_state_machine(Counter()).join()
        assert not can_replay(network)

    in_wall_time(main)
