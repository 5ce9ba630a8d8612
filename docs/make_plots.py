"""Draw docs/plots/: each figure of the documentation, for a light page and for a dark one.

    python docs/make_plots.py [folder]

The runs come from seeds, so the figures are the same each time. The result of a cell is drawn by that cell.
"""

import json
import math
import re
import sys
from collections.abc import Callable
from functools import partial
from pathlib import Path

import matplotlib as mpl

mpl.use("agg")

import matplotlib.pyplot as plt
import pandas as pd
from matplotlib.axes import Axes
from PIL import Image

from groupkit import Cluster, ConsensusConfig, Counter, Timeline, check, plot, run, sweep
from tests.repository.cells import run_cell

ROOT = Path(__file__).parents[1]
SEED = 7
BRISK = ConsensusConfig(heartbeat_interval=0.2, election_timeout=0.8, election_timeout_jitter=0.4)
SPLIT, HEALED = 11.0, 15.0  # virtual seconds
COLOURS = 256  # of a picture: enough for these, and the files stay small
SEATS = [  # the example of histories.md
    check.Operation("ann", 0.0, 1.0, ("put", "seat", "ann")),
    check.Operation("bob", 0.5, 1.5, ("get", "seat"), "ann"),
    check.Operation("bob", 2.0, 3.0, ("put", "seat", "bob")),
    check.Operation("eve", 2.2, 3.4, ("get", "seat"), "bob"),
    check.Operation("ann", 4.0, 5.0, ("get", "seat"), "ann"),
    check.Operation("eve", 4.5, None, ("put", "seat", "eve")),
]
THEMES = {"light": "default", "dark": "dark_background"}


async def story() -> Timeline:
    """The leader dies, the first election has no winner, and later the new leader is cut off with one other peer."""
    async with Cluster(5, machine=Counter, config=BRISK, seed=SEED) as cluster:
        leader = await cluster.when().leader_elected()
        cluster.client(every=0.2)
        await until(cluster, 4.0)
        cluster.kill(leader)
        await until(cluster, 4.5)
        for peer in cluster:
            if peer.alive:
                cluster.timeout_now(peer)  # all at once, so the vote is split
        await until(cluster, 8.0)
        cluster.restart(leader)
        await until(cluster, SPLIT)
        cluster.partition({cluster.leader(), leader})
        await until(cluster, HEALED)
        cluster.heal()
        await until(cluster, 18.0)
        return cluster.timeline


async def seven_minutes() -> Timeline:
    """The leader is down for 5 s, a follower for 200 s, and the next leader is isolated for 6 s."""
    async with Cluster(5, machine=Counter, seed=SEED) as cluster:
        cluster.client(every=0.2)
        await until(cluster, 60)
        leader = cluster.leader()
        cluster.kill(leader)
        await until(cluster, 65)
        cluster.restart(leader)
        await until(cluster, 125)
        follower = max(peer.id for peer in cluster if peer.id != cluster.leader())
        cluster.kill(follower)
        await until(cluster, 325)
        cluster.restart(follower)
        await until(cluster, 355)
        cluster.isolate(cluster.leader())
        await until(cluster, 361)
        cluster.heal()
        await until(cluster, 420)
        return cluster.timeline


async def until(cluster: Cluster, time: float) -> None:
    """Wait until this virtual second."""
    await cluster.clock.sleep(time - cluster.clock.now)


async def waiting(seed: int, leader_lost_by: str, timeout: float = 2.0) -> dict[str, float]:
    """How long a client waits for a command after the leader has died or handed over, in virtual seconds."""
    async with Cluster(5, machine=Counter, config=ConsensusConfig(election_timeout=timeout), record=False) as cluster:
        leader = await cluster.when().leader_elected()
        client, heir = [peer.id for peer in cluster if peer.id != leader][:2]
        begun = cluster.clock.now
        if leader_lost_by == "crash":
            cluster.kill(leader)
        else:
            cluster[leader].group.transfer_leadership(heir)
        await cluster[client].group.execute(Counter.Increment(1))
        return {"seconds": cluster.clock.now - begun}


def beside_etcd() -> Axes:
    """The figures of ``dev.py bench --only etcd --json docs/plots/etcd.json``."""
    measured = json.loads((Path(__file__).parent / "plots" / "etcd.json").read_text(encoding="utf-8"))
    rows = [(system, one) for system, seconds in next(iter(measured["etcd"].values())).items() for one in seconds]
    return plot.cdf(pd.DataFrame(rows, columns=["system", "seconds"]), "seconds", by="system")


def below_its_cell(page: str, name: str) -> None:
    """Run the cells of ``page`` up to the picture ``name``. The figure of the last cell stays open."""
    before, _ = (ROOT / page).read_text(encoding="utf-8").split(f"plots/{name}-light.png")
    names: dict[str, object] = {"display": lambda widget: None}

    async def cells() -> None:
        for code in re.findall(r"```python\n(.*?)```", before, re.DOTALL):
            plt.close("all")
            await run_cell(code, page, names)

    run(cells)


def figures() -> dict[str, Callable[[], object]]:
    """What to draw, by name."""
    timeline = run(story, seed=SEED)
    lost = sweep(waiting, {"leader_lost_by": ["crash", "transfer"]}, 200, progress=False)
    crashes = sweep(waiting, {"timeout": [1.0, 2.0, 4.0], "leader_lost_by": ["crash"]}, 200, progress=False)
    return {
        "committed": partial(plot.committed, timeline),
        "closeups": run(seven_minutes, seed=SEED).plot,
        "first-cell": partial(below_its_cell, "README.md", "first-cell"),
        "waited": partial(below_its_cell, "README.md", "waited"),
        "what-if": partial(below_its_cell, "docs/what-if.md", "what-if"),
        "spacetime": partial(below_its_cell, "docs/guide.md", "spacetime"),
        "repair": partial(below_its_cell, "docs/recording.md", "repair"),
        "sequence": partial(below_its_cell, "docs/explore.md", "sequence"),
        "transfer": partial(plot.cdf, lost, "seconds", by="leader_lost_by", log=True),
        "unavailable": partial(plot.cdf, crashes, "seconds", by="timeout"),
        "etcd": beside_etcd,
        "history": check.linearizable(SEATS, check.KeyValueModel).plot,
    }


def main(folder: Path) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    drawings = figures()
    for theme, style in THEMES.items():
        for name, draw in drawings.items():
            with plt.style.context(style):
                draw()
                path = folder / f"{name}-{theme}.png"
                plt.savefig(path, dpi=144, bbox_inches=None if plt.gcf().get_layout_engine() else "tight")
                plt.close("all")
            Image.open(path).convert("RGB").quantize(COLOURS, dither=Image.Dither.NONE).save(path, optimize=True)
            print(f"{path.name}: {math.ceil(path.stat().st_size / 1000)} kB")


if __name__ == "__main__":
    main(Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).parent / "plots")
