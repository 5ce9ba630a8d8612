"""``python -m benchmarks.live_plot_memory``: whether the memory stays level while a ``LivePlot`` is redrawn.

The plot uses the backend of ``%matplotlib widget``, which creates several widgets for each figure. Install it with
``pip install ipympl``, or pass ``--backend agg``. The benchmark takes about three minutes.
"""

from __future__ import annotations

import argparse
import gc
from functools import partial
from typing import Final

import matplotlib
import psutil

from groupkit import Cluster, Counter, run
from groupkit_widgets import LivePlot

REPORTS: Final = 10


async def measure(redraws: int) -> list[float]:
    """Returns the resident memory in MB after each tenth of the redraws."""
    megabytes = []
    async with Cluster(3, machine=Counter, seed=7) as cluster:
        cluster.clock.pause()
        drawn: list[int] = []

        def draw(ax: matplotlib.axes.Axes) -> None:
            drawn.append(len(drawn))
            ax.plot(drawn[-20:])

        plot = LivePlot(cluster, draw)
        for _ in range(REPORTS):
            for _ in range(redraws // REPORTS):
                plot.redraw()
                assert plot.png
            gc.collect()
            megabytes.append(psutil.Process().memory_info().rss / 1e6)
        assert len(drawn) > redraws - REPORTS, "each request must have caused a redraw"
        plot.close()
    return megabytes


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.live_plot_memory", description=__doc__)
    parser.add_argument("--backend", default="module://ipympl.backend_nbagg")
    parser.add_argument("--redraws", type=int, default=1000)
    given = parser.parse_args()
    matplotlib.use(given.backend)
    print("redraws   memory")
    for report, megabytes in enumerate(run(partial(measure, given.redraws)), 1):
        print(f"{report * (given.redraws // REPORTS):7}{megabytes:6.0f} MB")


if __name__ == "__main__":
    main()
