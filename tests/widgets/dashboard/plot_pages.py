"""Pages that show a ``TimelinePlot``, whose JavaScript runs in Node.js."""

import itertools
from collections import deque
from pathlib import Path

import pytest

from groupkit import Cluster, Counter
from tests.page import ask_node

SCRIPT = Path(__file__).parents[2] / "js" / "plot_page.js"
NUMBERS = itertools.count()


class PlotPage:
    """A page whose messages, in both directions, wait until the test delivers them."""

    def __init__(self, plot):
        self.plot, self.number = plot, next(NUMBERS)
        self.inbox, self.outbox = deque(), deque([{"do": "open", "page": f"page {self.number}"}])
        self.shown = {}

    def do(self, **step):
        self.shown = ask_node({"number": self.number, **step}, SCRIPT)
        self.outbox += self.shown["sent"]
        return self.shown

    def headline(self, low, high):
        """Returns the headline of a window, once the kernel has answered."""
        self.do(words=[low, high])
        settle([self])
        return self.do(words=[low, high])["words"]["headline"]

    def read_one(self):
        if self.inbox:
            self.do(message=self.inbox.popleft())

    def write_one(self):
        if self.outbox:
            self.plot._receive(self.outbox.popleft())


def open_pages(plot, count=1):
    pages = [PlotPage(plot) for _ in range(count)]
    plot.send = lambda message: [page.inbox.append(message) for page in pages]
    settle(pages)
    return pages


def settle(pages):
    for _ in range(500):
        for page in pages:
            page.write_one()
            page.read_one()
        if not any(page.inbox or page.outbox for page in pages):
            return
    pytest.fail("the page and the kernel never stop talking")


async def busy_cluster(seconds, seed=7, size=5, every=0.25, **options):
    cluster = Cluster(size, machine=Counter, seed=seed, **options)
    cluster.clock.pause()
    cluster.client(every=every)
    await cluster.clock.advance(seconds)
    return cluster
