"""``python -m benchmarks.waits``: the processor time of the things that a user waits for in a notebook.

A real kernel runs the README's first plot. It then runs the cell ``1`` on a paused cluster, with and without a
dashboard and a live plot, and stays idle for some seconds while the dashboard is in view. Finally, it plays an hour
with a client and three faults a minute, and repeats the cell ``1``, rewinds the dashboard and replays the run.
The results come from a single run, so they are rough.

To compare two versions, run this file with the Python of each one. Start both at the same time, so that they meet the
same load on the computer.
"""

from __future__ import annotations

import ast
import time
from collections.abc import Iterator
from typing import Any, Final

from jupyter_client.manager import start_new_kernel

CELLS: Final = 40
IDLE_SECONDS: Final = 8
SETUP: Final = """
import time
from groupkit import Cluster, Counter, replay
from groupkit_widgets import Dashboard, TimelinePlot

cluster = Cluster(5, machine=Counter, seed=7)
cluster.client(every=0.2)
cluster.clock.pause()

async def play_faults(count):
    for _ in range(count):
        await cluster.clock.advance(15)
        cluster.kill(await cluster.when().leader_elected())
        await cluster.clock.advance(5)
        cluster.recover()

await play_faults(1)
"""
WIDGETS: Final = "dashboard = Dashboard(cluster); display(dashboard, TimelinePlot(cluster))"
WATCH: Final = """
dashboard.send = lambda update: dashboard._pages.ack_all()  # as a page that shows it
dashboard._receive({"do": "open"})
dashboard._receive({"do": "show"})
"""
REWIND: Final = """
for query in ("machines", "mail"):
    dashboard._receive({"do": query, "time": cluster.clock.now - 60})
"""


def _run(client: Any, code: str) -> float:
    """Runs a cell, and returns the kernel's processor time after it."""
    expressions = {"time": "__import__('time').process_time()"}
    reply = client.execute_interactive(code, user_expressions=expressions, output_hook=lambda _: None)["content"]
    if reply["status"] != "ok":
        raise RuntimeError("\n".join(reply["traceback"]))
    return float(ast.literal_eval(reply["user_expressions"]["time"]["data"]["text/plain"]))


def _milliseconds(client: Any, code: str, repeats: int = 1) -> float:
    """Returns the kernel's mean processor time for a cell."""
    before = _run(client, "pass")
    times = [_run(client, code) for _ in range(repeats)]
    return 1000 * (times[-1] - before) / repeats


def measure(client: Any) -> Iterator[tuple[str, float]]:
    """Yields the name and the result of each measurement."""
    _run(client, SETUP)
    yield "first plot, ms", _milliseconds(client, "cluster.timeline.plot(figsize=(6, 3.5));")
    yield "cell 1 without widgets, ms", _milliseconds(client, "1", CELLS)
    _run(client, WIDGETS)
    yield "cell 1 with both widgets, ms", _milliseconds(client, "1", CELLS)

    before = _run(client, WATCH)
    time.sleep(IDLE_SECONDS)
    yield "paused dashboard, % of a core", 100 * (_run(client, "pass") - before) / IDLE_SECONDS

    _run(client, "dashboard._receive({'do': 'hide'})")
    _run(client, "await play_faults(180)")
    yield "cell 1 with both widgets after an hour, ms", _milliseconds(client, "1", CELLS)
    yield "first rewind after an hour, ms", _milliseconds(client, REWIND)
    yield "replay after an hour, ms", _milliseconds(client, "again = replay(cluster.timeline)")


def main() -> None:
    """Measures and prints."""
    manager, client = start_new_kernel()
    try:
        for name, result in measure(client):
            print(f"{name}: {result:.1f}", flush=True)
    finally:
        client.stop_channels()
        manager.shutdown_kernel(now=True)


if __name__ == "__main__":
    main()
