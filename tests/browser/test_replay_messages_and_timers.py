"""Tests the positions of dropped, delayed and duplicated messages in a replay, and its election timers.

The positions were calculated from the latency of 0.1 s and the delays. The timers are compared with the live cluster.
"""

import json

import pytest

from groupkit import Cluster, Timeline, run
from groupkit.pictures.page import html_page
from tests.page import modules

pytestmark = pytest.mark.browser

PLACES = """async ([source, data, times]) => {
  const { ReplayStore } = await import(`${source}/replay/replay.js`);
  const { progressOf } = await import(`${source}/run/messages.js`);
  const store = new ReplayStore(data);
  return times.map((time) => store.inFlight(time, 0).map((one) => {
    const { fate = "", time: when = null } = store.fates.get(one.number) ?? {};
    return [one.src, one.dst, one.sent, progressOf(one, time), fate, when];
  }));
}"""


def run_with_message_faults():
    """Drop, delay and duplicate one each of three messages. Return the timeline, the send time and the senders."""

    async def main():
        async with Cluster(4, latency=0.1) as cluster:
            await cluster.when().converged()
            while len(cluster.in_flight()) < 3:
                await cluster.clock.advance(0.01)
            one, two, three = cluster.in_flight()
            sent = one.sent
            await cluster.clock.advance(sent + 0.02 - cluster.clock.now)
            cluster.drop_message(one)
            await cluster.clock.advance(0.03)
            cluster.delay_message(two, 0.15)
            cluster.duplicate_message(three, 0.1)
            await cluster.clock.advance(0.1)
            cluster.delay_message(two, 0.3)
            await cluster.clock.advance(1.0)
            return cluster.timeline, sent, (one.src, two.src, three.src)

    return run(main, seed=5)


def messages_in_flight(page, timeline, times):
    """For each time, list the replay's messages as [src, dst, sent, progress, fate, time of the fate]."""
    source = modules(page)
    return page.evaluate(PLACES, [source, json.loads(html_page.data(timeline)), times])


def test_replay_shows_dropped_and_delayed_messages_at_their_recorded_positions(page, tmp_path):
    timeline, sent, (one, two, three) = run_with_message_faults()
    timeline.save(tmp_path / "run.gz")
    for given in (timeline, Timeline.load(tmp_path / "run.gz")):
        at = [sent + 0.01, sent + 0.05, sent + 0.1, sent + 0.15, sent + 0.35, sent + 0.549]
        found = [
            {src: (round(part, 2), fate, when) for src, _, left, part, fate, when in moment if abs(left - sent) < 1e-5}
            for moment in messages_in_flight(page, given, at)
        ]
        assert [moment[two][0] for moment in found] == [0.1, 0.5, 0.62, 0.75, 0.87, 1.0]
        part, fate, when = found[0][one]
        assert (part, fate) == (0.1, "dropped") and when == pytest.approx(sent + 0.02, abs=2e-6)
        assert found[1][three][0] == 0.5


def test_replay_of_an_excerpt_ignores_message_drops_and_delays_after_its_end(page):
    timeline, sent, (one, two, three) = run_with_message_faults()
    (moment,) = messages_in_flight(page, timeline.until(sent + 0.019), [sent + 0.019])
    given = {src: (round(part, 2), fate) for src, _, left, part, fate, _ in moment if abs(left - sent) < 1e-5}
    assert given == dict.fromkeys((one, two, three), (0.19, ""))
    (moment,) = messages_in_flight(page, timeline.until(sent + 0.14), [sent + 0.14])
    assert [round(part, 2) for src, _, left, part, *_ in moment if src == two and abs(left - sent) < 1e-5] == [0.72]


TIMERS = """async ([source, data, times]) => {
  const { ReplayStore } = await import(`${source}/replay/replay.js`);
  const store = new ReplayStore(data);
  return times.map((time) => [...store.clusterAt(time).peers.values()].map((one) => [one.name, one.timer]));
}"""


def test_replay_shows_the_same_election_timers_as_the_live_cluster(page):
    seen = []

    async def main():
        async with Cluster(4) as cluster:
            for step in range(80):
                await cluster.clock.advance(0.1)
                peers = cluster.view(wires=False)["peers"]
                seen.append((cluster.clock.now, {name: peer["timer"] for name, peer in peers.items()}))
                if step == 40:
                    cluster.kill(cluster.leader())
                    seen.pop()
            return cluster.timeline

    timeline = run(main, seed=5)
    times = [time + 1e-6 for time, _ in seen]  # the page's times are rounded to microseconds
    found = page.evaluate(TIMERS, [modules(page), json.loads(html_page.data(timeline)), times])
    for (_, timers), given in zip(seen, found):
        for name, timer in given:
            expected = timers[name]
            assert (timer is None) == (expected is None)
            assert timer is None or timer[1:] == pytest.approx(expected[1:], abs=6e-5)
