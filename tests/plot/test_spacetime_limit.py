"""Tests the ``messages`` limit and the default window of ``plot.spacetime``, by counting the messages that it draws."""

from random import Random

import pytest
from matplotlib.collections import LineCollection
from matplotlib.figure import Figure

from groupkit import Cluster, Node, plot, run


class Chatty(Node):
    def on_start(self):
        self.broadcast("news", at=self.now)
        self.after((0.02, 0.1), self.on_start)

    def on_news(self, sender, at):
        pass


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
def test_spacetime_obeys_the_message_limit_and_draws_a_third_before_the_around_time(seed):
    random = Random(seed)
    most, latency = random.choice((3, 20, 45)), random.choice((0.4, 1.0))

    async def main():
        async with Cluster(random.choice((3, 5)), node=Chatty, latency=latency) as cluster:
            await cluster.clock.advance(4)
            return cluster.timeline

    timeline = run(main, seed=seed)
    for window in ({"start": 1.5}, {"end": 1.5}, {}, {"around": 1.5}):
        ax = plot.spacetime(timeline, ax=Figure().subplots(), messages=most, **window)
        lines = [line for one in ax.collections if isinstance(one, LineCollection) for line in one.get_segments()]
        sent = [start for (start, lane), (_, other_lane) in lines if lane != other_lane]
        assert len(sent) == most and "sent earlier or later" in ax.get_title("left")
    assert sum(time < 1.5 for time in sent) == most // 3


@pytest.mark.further
@pytest.mark.parametrize(("latency", "seconds"), [(0.01, 0), (0, 1)])
def test_spacetime_draws_messages_that_were_all_sent_at_the_same_time(latency, seconds):
    class Hello(Node):
        def on_start(self):
            self.broadcast("hello")

        def on_hello(self, sender):
            pass

    async def main():
        cluster = Cluster(2, node=Hello, latency=latency)
        await cluster.clock.advance(seconds)
        return cluster.timeline

    assert plot.spacetime(run(main), ax=Figure().subplots()).get_title("left").startswith("Messages: 2 from 0 to")
