"""Watches slow motion on a simulated wall clock."""

import asyncio
from itertools import groupby

from groupkit import Cluster, Counter, textbook
from groupkit.cluster.network import run_of
from groupkit_widgets import Dashboard
from tests.widgets.dashboard.claims import false_claims, sentences_of

LOOK = 0.25  # wall seconds between two looks
RAFT = {"machine": Counter}
NODE = {"node": textbook.Raft}


class Audience:
    """Looks at the dashboard of a cluster that has a leader. Each sentence is compared with the live cluster."""

    def __init__(self, size=5, seed=1, pace=1.0, **options):
        self.cluster = Cluster(size, seed=seed, pace=pace, **(options or RAFT))
        self.were_true = []  # the sentences of the last look
        self.checked = 0  # how many sentences it has checked

    async def begin(self, slow=True, after=6):
        await self.cluster.clock.advance(after)
        self.widget, self.sent = Dashboard(self.cluster, slow_motion=slow), []
        self.widget.send = self.sent.append
        return self.cluster

    def click(self, name, **request):
        self.widget._receive({"do": name, "page": "p", **request})

    @property
    def speed(self):
        return run_of(self.widget._selection.network).pump.pace.rate

    def check(self, caption):
        """Each sentence is true at each look, also one that stays after its scene."""
        false = false_claims(caption, self.cluster, self.were_true)
        assert not false, (false, caption, self.cluster.view()["peers"])
        self.were_true = sentences_of(caption)
        self.checked += len(self.were_true)

    async def watch(self, seconds):
        """Returns the sentences in their order, and the wall seconds for which the clock was slowed."""
        cluster, sentences, slow = self.cluster, [], 0.0
        pace = cluster.clock.pace
        for _ in range(round(seconds / LOOK)):
            await asyncio.sleep(LOOK)
            sentence = self.widget._selection.actions.caption(cluster)
            assert cluster.clock.pace == cluster.view()["pace"] == pace and not cluster.clock.paused
            self.check(sentence)
            assert sentence or self.speed == pace
            sentences.append(sentence)
            slow += LOOK * (self.speed < pace)
        return [sentence for sentence, _ in groupby(sentences) if sentence], slow


def followers(cluster):
    return [peer.id for peer in cluster if peer.id != cluster.leader()]
