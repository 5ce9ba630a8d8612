"""A stand-in for a widget's front end, which sends clicks and keeps the updates that it receives."""

import asyncio
from itertools import count

from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard
from groupkit_widgets.dashboard import live_widget

PATIENCE = 60  # the timeout in wall seconds, so that a test fails instead of hanging


class Wire:
    """Replaces a widget's front end: sends requests to the widget, and collects its messages in ``sent``."""

    def __init__(self, picture):
        self.picture = picture
        self.sent = []
        self.news = asyncio.Event()
        picture.send = self._send

    def _send(self, content, buffers=None):
        self.sent.append(content)
        self.news.set()

    def ask(self, **content):
        live_widget._post_to_loop(self.picture, {"page": "p", **content}, None)

    async def until(self, wanted):
        async with asyncio.timeout(PATIENCE):
            while not any(wanted(one) for one in self.sent):
                self.news.clear()
                await self.news.wait()
        return next(one for one in self.sent if wanted(one))

    async def rest(self, cluster):
        """Waits until the widget has no tick scheduled. On a slow computer, its next tick may be a long way off."""
        async with asyncio.timeout(PATIENCE):
            while self.picture._next_tick is not None:
                await cluster.clock.sleep(0.1)


def wired(kind=Dashboard, **options):
    cluster = Cluster(3, machine=Counter, seed=2, **{"pace": 20.0, **options})
    picture = kind(cluster)
    return cluster, picture, Wire(picture)


def is_kind(kind):
    return lambda one: one["k"] == kind


NUMBERS = count(1)


async def click(wire, do, **content):
    number = next(NUMBERS)
    wire.ask(do=do, id=number, **content)
    return await wire.until(lambda message: message.get("id") == number)


def last_full(wire):
    return [message for message in wire.sent if message["k"] == "full"][-1]
