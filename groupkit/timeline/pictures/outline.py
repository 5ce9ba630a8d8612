"""The outline of a run: what the figure of a live widget needs of the time before the rows that its page holds.

It has the newest changes only, and the committed indexes at a fixed number of times. So its size does not grow with
the run. The times are close together where the figure is not folded.
"""

from __future__ import annotations

from typing import Any, Final

from groupkit.timeline.analysis.periods import FAILED, periods_of
from groupkit.timeline.analysis.present import present_of
from groupkit.timeline.figure.folds import Fold, Folds, quiet
from groupkit.timeline.figure.story import election_time, start_of_newest, story_of
from groupkit.timeline.recording import Recording

CHANGES: Final = 40  # more than a wide panel has room for
FLOW_CHANGES: Final = 100
SAMPLES: Final = 1000
UNFOLDED_END: Final = 15  # elections: a page opens the newest fold as far as it has room


def outline(run: Recording) -> dict[str, Any]:
    """Returns the periods as ``found``, and the committed index of ``group`` and ``peers`` at each of ``times``."""
    start, end, election = start_of_newest(run, CHANGES), run.end, election_time(run.meta)
    periods = {n: period for n, period in periods_of(run.recorder).since(start).items() if period.kind != FAILED}
    edges = [time for period in periods.values() for time in (period.start, period.end) if time is not None]
    stretches = quiet([*edges, *newest_flow(run)], start, max(start, end - UNFOLDED_END * election), election, 1 / 4)
    folds = Folds([Fold(first, last, election / 2) for first, last in stretches])
    step = (folds.place(end) - start) / SAMPLES
    times = [start, *(round(folds.value(start + step * number), 6) for number in range(1, SAMPLES + 1))]
    present = present_of(run.recorder)
    return {
        "found": [period.as_json(number) for number, period in periods.items()],
        "times": times,
        "group": list(map(present.group.at, times)),
        "peers": {peer: list(map(line.at, times)) for peer, line in present.committed.items()},
    }


def newest_flow(run: Recording) -> list[float]:
    """Returns the newest times at which the flow of commits changed."""
    return [round(time, 6) for time in story_of(run.recorder).flow.changes(run.end, FLOW_CHANGES)]
