"""A real kernel with a cluster that has autopause, and a reader who can wait until each play-out is over."""

IMPORTS = """
import asyncio, contextlib, math
from ipywidgets import Button
from groupkit import *
from groupkit.cluster.network import run_of
from groupkit.runtime.pump import pumps_by_loop

ADD = Counter.Increment(1)

async def read():
    pumps, idle_checks = pumps_by_loop[asyncio.get_running_loop()], 0
    while idle_checks < 5:  # A clock that wrongly runs on moves during these checks.
        await asyncio.sleep(0.001)
        is_playing = any(pump.autopause.is_playing_out and not pump.paused for pump in pumps)
        idle_checks = 0 if is_playing else idle_checks + 1
    print("read", flush=True)

async def write(cluster, peer):
    while True:
        with contextlib.suppress(CommandError):
            await cluster[peer].group.execute(ADD, timeout=2)
        await cluster.clock.sleep(0.7)

async def app(group):
    while True:
        await asyncio.sleep(0.9)
        group.feed(ADD)

reader, button = Button(), Button()
reader.on_click(lambda _: asyncio.create_task(read()))
button.on_click(lambda _: on_click())
"""
CREATE = "cluster = Cluster(5, machine=Counter, seed={seed}, pace={pace}, autopause=True, app_time='virtual')"


class Notebook:
    def __init__(self, front):
        self.front, self.run = front, front.run
        self._home = front.finish(front.start(IMPORTS))
        self._reader, self._button, self._readings = front.id_of("reader"), front.id_of("button"), 0

    def begin(self, seed=7, pace=300):
        self.run(CREATE.format(seed=seed, pace=pace), cellId="create")

    def read(self):
        self._readings += 1
        self.front.click(self._reader)
        self.wait_text("read", self._readings)

    def wait_text(self, text, count=1):
        """Waits until the tasks that clicks have started have printed ``text`` at least ``count`` times."""
        self.front.wait_text(self._home, text, count)

    def click(self, code):
        self.run(f"def on_click(): {code}")
        self.front.finish(self.front.click(self._button))

    def value(self, expression):
        return eval(self.run(f"print(repr(({expression})))").splitlines()[-1], {"PeerId": str})

    def seconds_of(self, cell):
        """Returns how much virtual time passes during a cell and its play-out."""
        before = self.value("cluster.clock.now")
        self.run(cell)
        self.read()
        return self.value("cluster.clock.now") - before
