"""Writes pickled matplotlib figures of the installed release of groupkit:  python tests/data/write_figures.py

``tests/releases/test_stored_figures.py`` opens them, and draws them again.

matplotlib opens only the pickles of its own version. After ``constraints.txt`` has got another version, run this script
again, with that matplotlib and with each of the ``RELEASES`` of groupkit.
"""

import json
import lzma
import pickle
from pathlib import Path

import matplotlib
from matplotlib import pyplot as plt
from matplotlib.collections import Collection
from matplotlib.text import Text

from groupkit import Cluster, Counter, __version__, fork, plot, run

RELEASES = ("0.13.0", "0.14.1")


def folder_of(release):
    return Path(__file__).parent / f"figures-{release}"


async def with_faults():
    """Returns a run whose leaders crash, freeze and are cut off. It ends with a burst of short faults."""
    cluster = Cluster(5, seed=1, machine=Counter)
    cluster.client(rate=1)
    await cluster.clock.advance(20)
    for fault in cluster.kill, cluster.freeze, cluster.isolate:
        fault(cluster.leader())
        await cluster.clock.advance(25)
        cluster.recover()
        await cluster.clock.advance(15)

    cluster.kill("a")
    cluster.restart("a", wipe=True)
    await cluster.clock.advance(10)
    for peer in "abcdeabcde":
        cluster.slow_disk(peer, 0.01)
        cluster.set_loss(0.1)
        await cluster.clock.advance(0.5)
        cluster.recover()
        await cluster.clock.advance(0.25)
    return cluster.timeline


async def with_lost_writes():
    cluster = Cluster(5, seed=2, machine=Counter, quorum="bonded")
    for peer in "ac":
        cluster.client(peer=peer, rate=1)
    await cluster.clock.advance(20)
    cluster.partition(["a", "b"])
    await cluster.clock.advance(40)
    cluster.recover()
    await cluster.clock.advance(40)
    return cluster.timeline


async def with_slow_network():
    cluster = Cluster(3, seed=3, machine=Counter)
    cluster.set_latency(0.03)
    cluster.client()
    await cluster.clock.advance(20)
    cluster.set_latency(0.2)
    await cluster.clock.advance(20)
    return cluster.timeline


async def figures():
    faults, lost, slow = await with_faults(), await with_lost_writes(), await with_slow_network()
    other = fork(faults, without=faults.faults().head(1))
    await other.clock.advance(faults.end - other.clock.now)

    shared = faults.plot(end=100, figsize=(10, 7))
    lost.plot(ax=shared.twinx())
    shared.figure.draw_without_rendering()  # A figure that was drawn also holds the shapes of that drawing.
    return {
        "faults": faults.plot().figure,
        "lost_writes": lost.plot(closeups=True).figure,
        "slow": slow.plot().figure,
        "fork": other.timeline.plot().figure,
        "leadership": plot.leadership(lost).figure,
        "roles": plot.roles(faults).figure,
        "two_runs": shared.figure,
    }


def drawn(figure):
    """Draws a figure. Returns its texts, and the number of its areas and lines."""
    figure.draw_without_rendering()
    texts = [text.get_text() for text in figure.findobj(Text) if text.get_text()]
    return {"texts": texts, "paths": sum(len(one.get_paths()) for one in figure.findobj(Collection))}


def facts_of(release, name):
    """Opens a stored figure. Returns what it shows, also in another size, and its axes after ``clear()``."""
    figure = pickle.loads(lzma.decompress((folder_of(release) / f"{name}.pickle.xz").read_bytes()))
    facts = {"opened": drawn(figure), "axes": len(figure.axes)}

    figure.set_size_inches(12, 8)
    figure.axes[0].set_xlim(15, 90)
    facts["zoomed"] = drawn(figure)

    figure.axes[0].clear()
    facts["axes after clear"] = len(figure.axes)
    figure.clear()
    plt.close(figure)
    return facts


async def write():
    folder = folder_of(__version__)
    folder.mkdir(exist_ok=True)
    facts = {}
    for name, figure in (await figures()).items():
        (folder / f"{name}.pickle.xz").write_bytes(lzma.compress(pickle.dumps(figure)))
        facts[name] = facts_of(__version__, name)
    stored = {"matplotlib": matplotlib.__version__, "figures": facts}
    (folder / "facts.json").write_text(json.dumps(stored) + "\n", encoding="utf-8")


if __name__ == "__main__":
    matplotlib.use("agg")
    run(write)
