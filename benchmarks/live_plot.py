"""``python -m benchmarks.live_plot FOLDER``: how a ``LivePlot`` moves, beside the groupkit of another checkout.

Five peers run at pace 1 with a client, and their leader is killed again and again. The plot draws
``timeline.committed().plot``. The wall clock is simulated: it counts processor time and jumps over every wait, so other
programs hardly change the figures. Each figure comes from a process of its own, which runs this file.

To see the effect of a change, create the second checkout with ``git worktree add``. The benchmark takes about five
minutes. Individual rounds vary with the speed of the processor, and the ``draw(ax)`` row of the output shows by how
much. A *stall* is a delay that the virtual clock does not make up afterwards. Short delays, such as the time to draw
one plot, are normally made up.
"""

from __future__ import annotations

import argparse
import asyncio
import json
import os
import random
import selectors
import subprocess
import sys
import time
import warnings
from itertools import pairwise
from pathlib import Path
from statistics import mean, median
from typing import Any, Final
from unittest.mock import patch

from groupkit import Cluster, Counter
from groupkit_widgets import Dashboard, LivePlot

CASES: Final = ("alone", "beside a dashboard", "with an app on wall time")
KILLS: Final = 4
APP_SLEEP: Final = 0.05  # seconds


class SkippingSelector(selectors.DefaultSelector):
    """Never sleeps, and adds up what it would have slept."""

    skipped = 0.0

    def select(self, timeout: float | None = None) -> Any:
        self.skipped += timeout or 0.0
        return super().select(0)


class SimulatedLoop(asyncio.SelectorEventLoop):
    """An event loop whose clock is the processor time, plus all waits."""

    def __init__(self) -> None:
        self._skipping = SkippingSelector()
        super().__init__(self._skipping)

    def time(self) -> float:
        return time.thread_time() + self._skipping.skipped


def show_dashboard(cluster: Cluster, frames: list[float]) -> Dashboard:
    """Returns a dashboard that a page has in view. The page confirms each frame, and notes its time in ``frames``."""
    dashboard: Any = Dashboard(cluster)

    def receive(content: dict[str, Any]) -> None:
        if "n" in content:
            frames.append(time.monotonic())
            cluster.post(dashboard._receive, {"do": "ack", "n": content["n"]})

    dashboard.send = receive
    for notice in ("open", "show"):
        dashboard._receive({"do": notice})
    return dashboard


async def measure(case: str, seed: int) -> dict[str, float]:
    """Returns the figures of one run."""
    now, chance = time.monotonic, random.Random(seed)
    cluster = Cluster(5, machine=Counter, seed=seed, pace=1.0, app_time="real")
    cluster.client(every=0.2)
    await cluster.clock.advance(5)
    statuses, pictures = [], []  # a picture is the time at which it was ready, and the status in it
    calls: list[tuple[float, float]] = []  # the start and the end of each call of ``draw``
    savings: list[float] = []  # the seconds from such an end to the picture
    steps: list[float] = []  # the times of the dashboard's frames, or of the app's steps

    async def app(group: Any) -> None:
        while True:
            await asyncio.sleep(APP_SLEEP)
            steps.append(now())

    def draw(ax: Any) -> None:
        statuses.append(cluster.status())
        called = now()
        cluster.timeline.committed().plot(ax=ax)
        calls.append((called, now()))

    dashboard = show_dashboard(cluster, steps) if "dashboard" in case else None
    if "app" in case:
        cluster.on_each_peer(app)
    plot = LivePlot(cluster, draw)
    plot.observe(lambda _: pictures.append((now(), statuses[-1])))
    plot.observe(lambda _: savings.append(now() - calls[-1][1]))
    await asyncio.sleep(8)  # the first picture is slow, and so its pause is long

    began, virtual_began, failovers = now(), cluster.clock.now, []
    for _ in range(KILLS):
        killed = now() + chance.uniform(1.5, 3)  # when the user clicks; the kill may have to wait for a picture
        await asyncio.sleep(killed - now())
        cluster.kill(old := cluster.leader())
        new = await cluster.when().leader_elected()
        failovers.append((old, killed, new, now()))
        await asyncio.sleep(3)
        cluster.restart(old)
    seconds, virtual_seconds = now() - began, cluster.clock.now - virtual_began

    to_kill, to_leader, whole = [], [], []
    for old, killed, new, elected in failovers:
        to_kill.append(next(at for at, status in pictures if at > killed and old in status.down) - killed)
        shown = next(at for at, status in pictures if at > killed and status.leader == new)
        to_leader.append(shown - elected)
        whole.append(shown - killed)
    events = cluster.timeline.events()
    figures = {
        "pictures a second": sum(at > began for at, _ in pictures) / seconds,
        "from a kill to its picture, s": mean(to_kill),
        "from an election to its picture, s": mean(to_leader),
        "from a kill to the picture of the new leader, s": mean(whole),
        "draw(ax), which is the same in both, s": median(end - start for start, end in calls),
        "from its end to the picture, s": median(savings),
        "virtual / wall time": virtual_seconds / seconds,
        "stalls": float(((events.kind == "stall") & (events.time > virtual_began)).sum()),
    }
    if gaps := [later - earlier for earlier, later in pairwise(steps) if earlier > began]:
        figures["frames or steps a second"] = len(gaps) / seconds
        figures["share of the time in gaps over 0.15 s"] = sum(gap for gap in gaps if gap > 0.15) / seconds
        figures["longest gap, s"] = max(gaps)
    await cluster.close()
    if dashboard is not None:
        dashboard.close()
    return figures


def measure_in(folder: Path, case: str, seed: int) -> dict[str, float]:
    """Runs ``measure`` in a new process, with the groupkit of the checkout ``folder``."""
    paths = os.pathsep.join([str(folder), str(folder / "widgets")])
    command = [sys.executable, "-P", __file__, str(folder), "--case", case, "--seed", str(seed)]
    environment = {**os.environ, "PYTHONPATH": paths, "MPLBACKEND": "agg"}
    figures: dict[str, float] = json.loads(subprocess.check_output(command, env=environment))
    return figures


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.live_plot", description="Measure a LivePlot.")
    parser.add_argument("folder", type=Path, help="a checkout of the release to compare with")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--case", choices=CASES, help="only this case")
    parser.add_argument("--seed", type=int, help=argparse.SUPPRESS)  # for ``measure_in``
    given = parser.parse_args()
    if not (given.folder / "groupkit" / "__init__.py").exists():
        parser.error(f"{given.folder} is no checkout of groupkit: make one with git worktree add")
    if given.seed is not None:
        warnings.filterwarnings("ignore", "an app awaits asyncio.sleep")
        loop = SimulatedLoop()
        with patch("time.monotonic", loop.time):  # the dashboard reads it
            print(json.dumps(loop.run_until_complete(measure(given.case, given.seed))))
        return
    folders = given.folder.resolve(), Path(__file__).resolve().parent.parent
    for case in [given.case] if given.case else CASES:
        rounds = [[measure_in(folder, case, seed) for folder in folders] for seed in range(given.rounds)]
        print(f"\n{case:<50}{'other':>8}{'this':>8}   this / other, in each round")
        for name in rounds[0][0]:
            pairs = [(other[name], this[name]) for other, this in rounds]
            medians = "".join(f"{median(figures):8.3f}" for figures in zip(*pairs))
            print(
                f"{name:<50}{medians}   {' '.join(f'{this / other:.2f}' for other, this in pairs if other)}", flush=True
            )


if __name__ == "__main__":
    main()
