"""``python -m benchmarks.history_plots [CHECKOUT]``: the time to draw a long history, and the height of its figure.

Each plot is created and saved as PNG, as a notebook does. The results are medians of three rounds, in processor time.
If you pass the folder of another checkout of groupkit, its rounds alternate with ours, and the ratio is printed too.
"""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path
from statistics import median
from typing import Final

ROUNDS: Final = 3
SIZES: Final = ((50, 5), (5000, 5), (5000, 200))  # calls and clients
# Each round is a new process, which imports groupkit from its working directory.
PROGRAM: Final = """
import io, sys, time
import matplotlib
matplotlib.use("agg")
from groupkit import check

def draw(calls, clients):
    history = [check.Operation(n % clients, n * 0.01, n * 0.01 + 0.005, ("write", n)) for n in range(calls)]
    start = time.process_time()
    figure = check.plot_history(history).figure
    figure.savefig(io.BytesIO(), format="png", bbox_inches="tight")
    return time.process_time() - start, figure.get_figheight()

draw(1, 1)  # loads pyplot and the fonts
print(*draw(*map(int, sys.argv[1:])))
"""


def measure(checkout: Path, calls: int, clients: int) -> tuple[float, float]:
    """Returns the seconds that one plot takes, and its height in inches."""
    command = [sys.executable, "-c", PROGRAM, str(calls), str(clients)]
    seconds, inches = map(float, subprocess.check_output(command, cwd=checkout).split())
    return seconds, inches


def main() -> None:
    """Prints a line for each size."""
    checkouts = [Path(__file__).parents[1], *map(Path, sys.argv[1:2])]
    for calls, clients in SIZES:
        rounds = [[measure(checkout, calls, clients) for checkout in checkouts] for _ in range(ROUNDS)]
        medians = [tuple(map(median, zip(*results))) for results in zip(*rounds)]
        (seconds, inches), *others = medians
        line = f"{calls:,} calls of {clients} clients: {seconds:.2f} s, {inches:.0f} inches"
        for other_seconds, other_inches in others:
            line += f"; the other takes {other_seconds / seconds:.1f} times as long, at {other_inches:.0f} inches"
        print(line)


if __name__ == "__main__":
    main()
