"""Watches a dashboard's slow motion on a simulated wall clock, and checks its captions."""

import asyncio
from itertools import groupby

from groupkit import Cluster, Counter, textbook
from groupkit.cluster.network import run_of
from groupkit_widgets import Dashboard
from groupkit_widgets.dashboard.slow_motion import slow_motion_of
from tests.widgets.dashboard.claims import false_claims, sentences_of

LOOK = 0.25  # wall seconds between two readings of the caption
WORDS_PER_SECOND = 4
MAX_WORDS = 32
MAX_SLOW_SECONDS = MAX_WORDS / WORDS_PER_SECOND
RAFT = {"machine": Counter}
NODE = {"node": textbook.Raft}


class Stopwatch:
    """Checks that each caption stays long enough to be read, and that none slows the clock for too long."""

    def __init__(self):
        self.caption = ""
        self.seconds = self.slow_seconds = 0.0
        self.is_excused = False  # The test has interrupted the caption, or has not watched all of it.
        self.earlier = set()

    def look(self, caption, is_slow):
        if caption != self.caption:
            needed = len(self.caption.split()) / WORDS_PER_SECOND
            assert self.is_excused or self.seconds > needed - LOOK, ("too fast", self.caption, self.seconds, caption)
            assert len(caption.split()) <= MAX_WORDS, ("too long", caption)
            self.earlier.add(self.caption)
            self.caption, self.seconds, self.slow_seconds = caption, 0.0, 0.0
            # An ending that stays in view at full speed can lose its last sentences. The rest has been read before.
            self.is_excused = not is_slow and any(one.startswith(caption) for one in self.earlier)

        self.seconds += LOOK
        self.slow_seconds += LOOK * is_slow
        assert self.slow_seconds <= MAX_SLOW_SECONDS + 2 * LOOK, ("too slow", caption)

    def interrupt(self):
        self.is_excused, self.slow_seconds = True, 0.0


class Audience:
    """Reads a dashboard's caption at regular intervals, and compares each sentence with the live cluster."""

    def __init__(self, size=5, seed=1, pace=1.0, **options):
        self.cluster = Cluster(size, seed=seed, pace=pace, **(options or RAFT))
        self.were_true = []  # the sentences of the previous check
        self.checked = 0  # how many sentences it has checked
        self.captions = set()  # every caption that it has checked
        self._stopwatch = Stopwatch()
        self._last_check = None  # the caption and the progress of the run at the last check
        self._last_look = None  # the wall time at which the caption was last read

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
        """Asserts that each sentence of the caption is true, even if its scene has already ended."""
        if self._last_check == (caption, self._progress()):
            return
        self._last_check = caption, self._progress()
        self.captions.add(caption)

        false = false_claims(caption, self.cluster, self.were_true)
        assert not false, (false, caption, self.cluster.view()["peers"])
        self.were_true = sentences_of(caption)
        self.checked += len(self.were_true)

    def _progress(self):
        return run_of(self.cluster).world.events, self.cluster.recorder.count

    def interrupt(self):
        """Ends the current series of requests and the current notice, as a click that sends a request does."""
        slow_motion_of(self.cluster).end_series()
        self._stopwatch.interrupt()

    async def watch(self, seconds):
        """Watches for ``seconds``, and returns the captions in order and the wall seconds spent in slow motion."""
        cluster, sentences, slow = self.cluster, [], 0.0
        pace, loop = cluster.clock.pace, asyncio.get_running_loop()
        has_looked_away = self._last_look is not None and loop.time() > self._last_look + LOOK / 2
        if self._last_check is not None and self._last_check[1] != self._progress():
            self._stopwatch.interrupt()  # The test has caused a fault or made a request.

        for _ in range(round(seconds / LOOK)):
            await asyncio.sleep(LOOK)
            sentence = self.widget._selection.actions.caption(cluster)
            assert cluster.clock.pace == cluster.view()["pace"] == pace and not cluster.clock.paused
            self.check(sentence)
            assert sentence or self.speed == pace
            self._stopwatch.look(sentence, self.speed < pace)
            if has_looked_away:
                self._stopwatch.interrupt()
            has_looked_away, self._last_look = False, loop.time()
            sentences.append(sentence)
            slow += LOOK * (self.speed < pace)
        return [sentence for sentence, _ in groupby(sentences) if sentence], slow


def followers(cluster):
    return [peer.id for peer in cluster if peer.id != cluster.leader()]
